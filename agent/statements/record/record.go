package record

import (
	"cmp"
	"net/netip"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// Record kinds. KindRead to KindStatement are also statement classes. KindStatement means that no other
// class applies, or that the class is unknown.
const (
	KindSlow      = "slow"
	KindFailed    = "failed"
	KindRead      = "read"
	KindWrite     = "write"
	KindDDL       = "ddl"
	KindPrivilege = "privilege"
	KindStatement = "statement"
	KindLogin     = "login"
	KindRefused   = "refused"
	KindLogout    = "logout"
	// KindGap is a period in which an audit missed statements.
	KindGap = "gap"
	// KindTransaction is a transaction that has been open for too long.
	KindTransaction = "transaction"
	// KindDrop selects DROP and TRUNCATE in a search. No record has it.
	KindDrop = "drop"
)

// Codes that the agent adds to those of the protocols. CodeAborted means that the connection closed
// before the reply. CodeUnknown means that the result of a login is unknown.
const (
	CodeAborted = "aborted"
	CodeUnknown = "unknown"
)

// Kinds lists the kinds.
func Kinds() []string {
	return []string{
		KindSlow, KindFailed, KindRead, KindWrite, KindDDL, KindPrivilege, KindStatement, KindLogin, KindRefused, KindLogout,
		KindGap, KindTransaction,
	}
}

// category is a group of records with a common rate limit.
type category uint8

// The groups are reads and writes, unclassified statements, DDL, privilege changes, sessions and audit
// gaps.
const (
	readsAndWrites category = iota
	unclassified
	definitions
	privileges
	sessions
	gaps
	categoryCount
)

// categoryOf returns a record's rate limit group. It prefers the class to the kind, because a client can
// make any statement fail or run slowly.
func categoryOf(rec *Record) category {
	switch cmp.Or(rec.Class, rec.Kind) {
	case KindStatement, KindTransaction:
		return unclassified
	case KindDDL:
		return definitions
	case KindPrivilege:
		return privileges
	case KindLogin, KindRefused, KindLogout:
		return sessions
	case KindGap:
		return gaps
	}
	return readsAndWrites
}

// Record is one line of the output.
type Record struct {
	Time      time.Time `json:"time"`
	Node      string    `json:"node"`
	Namespace string    `json:"namespace,omitempty"`
	Pod       string    `json:"pod,omitempty"`
	Instance  string    `json:"instance"`
	Engine    string    `json:"engine"`
	Kind      string    `json:"kind"`
	Class     string    `json:"class,omitempty"`
	User      string    `json:"user,omitempty"`
	Database  string    `json:"database,omitempty"`
	Client    string    `json:"client,omitempty"`
	Digest    string    `json:"digest,omitempty"`
	Statement string    `json:"statement,omitempty"`
	Operation string    `json:"operation,omitempty"`
	Code      string    `json:"code,omitempty"`
	// Statements is the number of statements in the request, or 0 if there was only one.
	Statements uint32 `json:"statements,omitempty"`

	DurationSeconds  float64 `json:"durationSeconds,omitempty"`
	FirstByteSeconds float64 `json:"firstByteSeconds,omitempty"`
	BlockedSeconds   float64 `json:"blockedSeconds,omitempty"`

	Rows          uint64 `json:"rows,omitempty"`
	RequestBytes  uint64 `json:"requestBytes,omitempty"`
	ResponseBytes uint64 `json:"responseBytes,omitempty"`

	// Abandoned is true if the client disconnected before the reply.
	Abandoned bool `json:"abandoned,omitempty"`
	// Traceparent is the W3C trace context of a slow or failed statement.
	Traceparent string `json:"traceparent,omitempty"`

	// These split DurationSeconds of a slow statement, as state.TimeSplit does.
	CPUSeconds          float64 `json:"cpuSeconds,omitempty"`
	RunQueueSeconds     float64 `json:"runQueueSeconds,omitempty"`
	DiskSeconds         float64 `json:"diskSeconds,omitempty"`
	ClientSeconds       float64 `json:"clientSeconds,omitempty"`
	AsleepSeconds       float64 `json:"asleepSeconds,omitempty"`
	QueuedSeconds       float64 `json:"queuedSeconds,omitempty"`
	UnattributedSeconds float64 `json:"unattributedSeconds,omitempty"`
	DiskReadBytes       uint64  `json:"diskReadBytes,omitempty"`

	// Since, Reason and Ongoing describe an audit gap from Since to Time. Ongoing is true if the gap had
	// not ended at Time.
	Since   time.Time `json:"since,omitzero"`
	Reason  string    `json:"reason,omitempty"`
	Ongoing bool      `json:"ongoing,omitempty"`

	// Role and Application are as in Settings.
	Role        string `json:"role,omitempty"`
	Application string `json:"application,omitempty"`
	// Proxy is the peer that has named Client in a PROXY protocol header.
	Proxy string `json:"proxy,omitempty"`
	// Tags are the statement's business tags, and Rules the audit rules that it matches.
	Tags  state.Tags `json:"tags,omitempty"`
	Rules Names      `json:"rules,omitempty"`
	// Tables and Drops are only for a Keeper. Drops is true for DROP and TRUNCATE.
	Tables sqltext.TableUses `json:"-"`
	Drops  bool              `json:"-"`
	// Temporary is what a change does to temporary tables, also only for a Keeper.
	Temporary *sqltext.TemporaryDDL `json:"-"`
	// Ordinary tells a Keeper that only an audit of its class has caused the record.
	Ordinary bool `json:"-"`
}

func (r *Record) setTimeSplit(t state.TimeSplit) {
	r.CPUSeconds = t.CPU.Seconds()
	r.RunQueueSeconds = t.RunQueue.Seconds()
	r.DiskSeconds = t.Disk.Seconds()
	r.ClientSeconds = t.Client.Seconds()
	r.AsleepSeconds = t.Asleep.Seconds()
	r.QueuedSeconds = t.Queued.Seconds()
	r.UnattributedSeconds = t.Unattributed.Seconds()
	r.DiskReadBytes = t.DiskReadBytes
}

// Statement is a finished statement that the probe reported.
type Statement struct {
	ID                           string
	Slow, Failed, Audited        bool
	Operation, Code              string
	Ended                        time.Time
	Duration, FirstByte, Blocked time.Duration
	RequestBytes, ResponseBytes  uint64
	Rows                         uint64
	Statements                   uint32
	Connection                   uint64
	Client                       netip.AddrPort
	// Peer is the client if the probe has found it in another way. Unlike Client, it does not identify the session.
	Peer netip.AddrPort
	// Digest, Text and Privileges come from package digest. Privileges is true if the statement changes
	// permissions. Class is the class of the whole text. If it is empty, Operation determines the class.
	Digest, Text, Class string
	Privileges          bool
	// Abandoned is true if the client disconnected before the reply.
	Abandoned bool
	// Traceparent is the W3C trace context from a comment of the statement, or "".
	Traceparent string
	// Time breaks Duration down by wait class.
	Time state.TimeSplit
	// Settings, if set, replace the current ones, because the request has changed those.
	Settings *Settings
	// These are as in Record. A statement with Rules has a record even if it is not Audited.
	Tags      state.Tags
	Rules     Names
	Tables    sqltext.TableUses
	Drops     bool
	Temporary *sqltext.TemporaryDDL
	// Change is true if the statement changes the schema or permissions. The Keeper gets it even if it is not Audited.
	Change bool
	// Large is true for a write of so many rows that it has a record even if it is not Audited.
	Large bool
}

// Session is a completed login attempt or a logout. Kind is KindLogin, KindRefused or KindLogout.
type Session struct {
	ID, Kind       string
	Connection     uint64
	Client         netip.AddrPort
	User, Database string
	Code           string
	At             time.Time
	// Application and Encoding are as in Settings.
	Application, Encoding string
	// Source is the real client if Client is a proxy.
	Source netip.AddrPort
	// Peer is as in Statement.
	Peer netip.AddrPort
}

// Origin identifies an instance in its records.
type Origin struct {
	Namespace, Pod, Engine string
	// Sessions enables records of logins and logouts.
	Sessions bool
	// HistoryKey names the instance for the Keeper.
	HistoryKey string
}

// kindOf returns the record kind for a statement, or "" if the statement is not recorded.
func kindOf(s *Statement) string {
	switch {
	case s.Failed:
		return KindFailed
	case s.Slow:
		return KindSlow
	case s.Audited, s.Rules != "", s.Change, s.Large:
		return classOf(s)
	}
	return ""
}

// classOf returns the audit class of a statement.
func classOf(s *Statement) string {
	switch {
	case s.Privileges:
		return KindPrivilege
	case s.Class != "":
		return s.Class
	}

	switch s.Operation {
	case "select", "show", "read", "fetch":
		return KindRead
	case "insert", "update", "delete", "replace", "copy", "write", "call":
		return KindWrite
	case "ddl", "admin":
		return KindDDL
	}
	return KindStatement
}
