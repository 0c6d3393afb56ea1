package query

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// Verdict says whether a database is as good as it was in an earlier period.
type Verdict string

// The verdicts.
const (
	AsGood  Verdict = "as-good"
	Unknown Verdict = "unknown"
	Worse   Verdict = "worse"
)

// Text returns the verdict in words.
func (v Verdict) Text() string {
	if v == AsGood {
		return "as good"
	}
	return string(v)
}

// Comparison answers a query of type Compare.
type Comparison struct {
	Namespace string  `json:"namespace"`
	Database  string  `json:"database"`
	Verdict   Verdict `json:"verdict"`
	// Reason is the message of the check that has decided.
	Reason string `json:"reason"`
	// Pending is true if waiting can settle the verdict. Complete is true if the later period has ended.
	Pending  bool `json:"pending"`
	Complete bool `json:"complete"`
	// Change is when the change started. It is absent if two periods were requested.
	Change time.Time `json:"change,omitzero"`
	// Before and After are the measured parts of the periods.
	Before Span `json:"before"`
	After  Span `json:"after"`
	// EarlierDays has the age in days of each earlier pair of periods that was considered.
	EarlierDays []int   `json:"earlierDays,omitempty"`
	Checks      []Check `json:"checks"`

	// Changes are those that Mooring has recorded from the start of Before to the end of After, sorted by time.
	Changes       []Change       `json:"changes,omitempty"`
	Differences   []Difference   `json:"differences,omitempty"`
	Interruptions []Interruption `json:"interruptions,omitempty"`
	Groups        []GroupChange  `json:"groups,omitempty"`
	// Statements starts with the slower ones, by the time that they have added.
	Statements []StatementChange `json:"statements,omitempty"`
	Errors     []ErrorChange     `json:"errors,omitempty"`
	Clients    []MissingClient   `json:"missingClients,omitempty"`
	Copies     []LostCopy        `json:"lostCopies,omitempty"`
	// Series covers both periods, and the interruption.
	Series []Point  `json:"series,omitempty"`
	Notes  []string `json:"notes,omitempty"`
}

// Span is a period.
type Span struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// Length is 0 for a period that has not started.
func (s Span) Length() time.Duration { return max(0, s.To.Sub(s.From)) }

// Check is one part of the verdict.
type Check struct {
	Name    string  `json:"name"`
	Verdict Verdict `json:"verdict"`
	Message string  `json:"message"`
}

// RoleGateway is the role of poolers, routers and servers without data.
const RoleGateway = "gateway"

// Group is the members that have one role in one shard. Shard is empty for gateways, and if there is only one.
type Group struct {
	Shard string `json:"shard,omitempty"`
	Role  string `json:"role"`
}

// String names the group in a sentence.
func (g Group) String() string {
	name := g.Role
	if name != "primary" {
		name += "s"
	}
	if g.Shard == "" {
		return name
	}
	return name + " of " + g.Shard
}

// Cost describes the calls of one statement or group in one period.
type Cost struct {
	Calls          uint64  `json:"calls"`
	CallsPerSecond float64 `json:"callsPerSecond"`
	// OwnSeconds is the mean time of a call without OutsideSeconds, which is the wait for clients and for CPUs that
	// others use.
	OwnSeconds     float64 `json:"ownSeconds"`
	OutsideSeconds float64 `json:"outsideSeconds"`
	RowsPerCall    float64 `json:"rowsPerCall"`
	// Errors is absent if replies were not read.
	Errors *uint64 `json:"errors,omitempty"`
}

// GroupChange has the totals of a group.
type GroupChange struct {
	Group
	Before Cost `json:"before"`
	After  Cost `json:"after"`
	// Ratio is that of the own time for the earlier mix of statements. It is 0 if none can be compared.
	Ratio float64 `json:"ratio"`
	// MembersBefore and MembersAfter are the pods that had the role, the busiest first.
	MembersBefore []string `json:"membersBefore,omitempty"`
	MembersAfter  []string `json:"membersAfter,omitempty"`
}

// Trend says what has become of a statement.
type Trend string

// The trends, in the order of a report.
const (
	TrendSlower Trend = "slower"
	// TrendFailing means that most of its calls now fail.
	TrendFailing Trend = "failing"
	// TrendUncertain is slower at times, or for a reason other than the change.
	TrendUncertain Trend = "uncertain"
	// TrendUsual is slower, as at the same time of earlier days.
	TrendUsual  Trend = "usual"
	TrendFaster Trend = "faster"
	TrendNew    Trend = "new"
	TrendGone   Trend = "gone"
	// TrendVarying has another mean, but only because of a few intervals.
	TrendVarying Trend = "varying"
	TrendSame    Trend = "same"
)

// StatementChange is one statement on all groups of a role in which it has the same trend.
type StatementChange struct {
	Digest string `json:"digest"`
	Text   string `json:"text,omitempty"`
	// FormerDigest and FormerText are those of the statement that it has replaced.
	FormerDigest string  `json:"formerDigest,omitempty"`
	FormerText   string  `json:"formerText,omitempty"`
	Trend        Trend   `json:"trend"`
	Groups       []Group `json:"groups"`
	Before       Cost    `json:"before"`
	After        Cost    `json:"after"`
	// Cause is the kind of time that has changed most: cpu, disk, asleep, queued, throttled or unattributed.
	Cause string `json:"cause,omitempty"`
	// The plans are absent if they are unknown.
	PlanBefore Message[*agentpb.ExecutionPlan] `json:"planBefore,omitzero"`
	PlanAfter  Message[*agentpb.ExecutionPlan] `json:"planAfter,omitzero"`
}

// Ratio is that of the own time of a call, or 0 if a period has none.
func (s *StatementChange) Ratio() float64 {
	if s.Before.OwnSeconds == 0 {
		return 0
	}
	return s.After.OwnSeconds / s.Before.OwnSeconds
}

// PlanChanged reports whether both plans are known, and differ.
func (s *StatementChange) PlanChanged() bool {
	before := s.PlanBefore.Value
	after := s.PlanAfter.Value
	return before != nil && after != nil && before.GetFingerprint() != after.GetFingerprint()
}

// Difference is a property of a group that has another value after the change.
type Difference struct {
	Group
	Name   string `json:"name"`
	Before string `json:"before"`
	After  string `json:"after"`
}

// Interruption is what the clients of a group met between both periods.
type Interruption struct {
	Group
	Span
	// LostSeconds is the time in which the usual traffic sends the calls that are missing. It is an estimate.
	LostSeconds       float64 `json:"lostSeconds"`
	Errors            uint64  `json:"errors"`
	FailedConnections uint64  `json:"failedConnections"`
}

// ErrorChange is an error code that is new or more frequent.
type ErrorChange struct {
	Code   string `json:"code"`
	Before uint64 `json:"before"`
	After  uint64 `json:"after"`
}

// MissingClient was connected before the change, and is not at the end.
type MissingClient struct {
	Address string `json:"address"`
	// Workload is known only for a pod of the same namespace.
	Workload string    `json:"workload,omitempty"`
	LastSeen time.Time `json:"lastSeen"`
	// Running is true if its pod still runs.
	Running bool `json:"running"`
}

// LostCopy is a member that could take over before the change, and cannot at the end.
type LostCopy struct {
	Shard  string `json:"shard,omitempty"`
	Pod    string `json:"pod"`
	Reason string `json:"reason"`
}

// Point has the totals of the database in a part of a period. A negative value is unknown.
type Point struct {
	Span
	CallsPerSecond  float64 `json:"callsPerSecond"`
	OwnSeconds      float64 `json:"ownSeconds"`
	OutsideSeconds  float64 `json:"outsideSeconds"`
	ErrorsPerSecond float64 `json:"errorsPerSecond"`
}
