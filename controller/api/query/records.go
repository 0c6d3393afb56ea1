package query

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/verdict"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Records answers a query of that type.
type Records struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
	// Matched also counts the records beyond the limit.
	Matched uint64   `json:"matched"`
	Records []Record `json:"records,omitempty"`
	// Packed replaces Records if the search is uncounted. EachPage converts it.
	Packed *PackedRecords `json:"packed,omitempty"`
	// Next is the cursor of the following page, if there is one.
	Next string `json:"next,omitempty"`
	// Groups replace Records if GroupBy is set.
	GroupBy []string                        `json:"groupBy,omitempty"`
	Groups  []Message[*agentpb.RecordGroup] `json:"groups,omitempty"`
	// MoreGroups counts the groups beyond the limit.
	MoreGroups int `json:"moreGroups,omitempty"`
	// Ungrouped counts the records in the group "(other)", which has the keys beyond the limit of a search. The sums of
	// the other groups can lack those records.
	Ungrouped uint64 `json:"ungrouped,omitempty"`
	// Path follows a trace or an execution. It is nil if none was found.
	Path *Path `json:"path,omitempty"`
	// Members are those that were searched.
	Members []SearchedMember `json:"members"`
	// MissingNodes could not be asked, so the reply is incomplete.
	MissingNodes []string `json:"missingNodes,omitempty"`
	// Unchecked has the further reasons for which it is incomplete.
	Unchecked []string `json:"unchecked,omitempty"`
	// Result and Basis describe Verdict. EachPage sets them, because any page can change it.
	Result string `json:"result,omitempty"`
	verdict.Basis
}

// Record is a record of one member of a database.
type Record struct {
	// Member is as Instance.Name.
	Member  string `json:"member"`
	Shard   string `json:"shard,omitempty"`
	Gateway bool   `json:"gateway,omitempty"`
	// Workload owns the client's pod.
	Workload string `json:"workload,omitempty"`
	// Probable is true in a Path for a record that matches only by its statement and time.
	Probable bool                     `json:"probable,omitempty"`
	Record   Message[*agentpb.Record] `json:"record"`
}

// End returns when the execution ended, by its node's clock.
func (r Record) End() time.Time { return r.Record.Value.GetTime().AsTime() }

// Duration returns how long it took.
func (r Record) Duration() time.Duration { return r.Record.Value.GetDuration().AsDuration() }

// Start returns when it started.
func (r Record) Start() time.Time { return r.End().Add(-r.Duration()) }

// TraceID returns "" if the record has no trace context.
func (r Record) TraceID() string { return agentpb.TraceIDOf(r.Record.Value.GetTraceparent()) }

// Tags returns the business tags as NAME=VALUE, sorted.
func (r Record) Tags() (tags []string) {
	for name, value := range r.Record.Value.GetTags() {
		tags = append(tags, name+"="+value)
	}
	slices.Sort(tags)
	return tags
}

// Text returns the statement, or else what is known of it.
func (r Record) Text() string {
	switch x := r.Record.Value; {
	case x.GetStatement() != "":
		return x.GetStatement()
	case x.GetKind() == "refused":
		return "(login)"
	case agentpb.IsStatement(x.GetDigest()):
		return "(digest " + x.GetDigest() + ", no text available)"
	default:
		return "(" + cmp.Or(x.GetOperation(), x.GetKind()) + ", no text available)"
	}
}

// SearchedMember says what is missing from the records of one member.
type SearchedMember struct {
	Name string `json:"name"`
	// Error is why all are missing.
	Error string                        `json:"error,omitempty"`
	Gaps  []Message[*agentpb.RecordGap] `json:"gaps,omitempty"`
	Notes []string                      `json:"notes,omitempty"`
	// Incomplete is true if one of the gaps can have records that match the search.
	Incomplete bool `json:"incomplete,omitempty"`
}

// Count says how many records match, and how many of them the reply has.
func (r *Records) Count() string { return r.countWith(len(r.Records)) }

func (r *Records) countWith(shown int) string {
	text := fmt.Sprintf("%d records match", r.Matched)
	if r.Matched == 1 {
		text = "1 record matches"
	}
	switch {
	case r.MoreGroups > 0:
		text += fmt.Sprintf(" in %d groups, of which %d are shown", len(r.Groups)+r.MoreGroups, len(r.Groups))
	case len(r.Groups) == 0 && uint64(shown) < r.Matched:
		text += fmt.Sprintf(", of which %d are shown", shown)
	}
	return text
}

// KeysOf returns a key of a group for each of GroupBy.
func (r *Records) KeysOf(g *agentpb.RecordGroup) []string {
	if len(g.GetKeys()) != len(r.GroupBy) {
		return slices.Repeat([]string{"(other)"}, len(r.GroupBy))
	}
	return slices.Clone(g.GetKeys())
}

// Failures says why the answer is incomplete. It returns nil if it is complete.
func (r *Records) Failures() (lines []string) {
	for _, m := range r.Members {
		if m.Error != "" {
			lines = append(lines, m.Name+" was not searched: "+m.Error)
		}
	}
	for _, node := range r.MissingNodes {
		lines = append(lines, fmt.Sprintf("node %q was not searched: run `kubectl mooring status` to check its agent", node))
	}

	var incomplete []string
	for _, m := range r.Members {
		if m.Incomplete {
			incomplete = append(incomplete, m.Name)
		}
	}
	if incomplete != nil {
		lines = append(lines, "the answer may lack matching records of "+someOf(incomplete)+": see the notes on what is missing")
	}

	if r.Ungrouped > 0 {
		lines = append(lines, fmt.Sprintf("there are too many groups, so %d records count as (other), and the sums may lack them: "+
			"add a filter, or group by fewer dimensions", r.Ungrouped))
	}
	return append(lines, r.Unchecked...)
}

// addFailures takes over from a later page what that lacks.
func (r *Records) addFailures(page *Records) {
	for _, m := range page.Members {
		at := slices.IndexFunc(r.Members, func(known SearchedMember) bool { return known.Name == m.Name })
		if at < 0 {
			r.Members = append(r.Members, m)
			continue
		}

		known := &r.Members[at]
		known.Error = cmp.Or(known.Error, m.Error)
		known.Incomplete = known.Incomplete || m.Incomplete
		for _, g := range m.Gaps {
			sameCause := func(k Message[*agentpb.RecordGap]) bool {
				return k.Value.GetKind() == g.Value.GetKind() && k.Value.GetReason() == g.Value.GetReason()
			}
			if !slices.ContainsFunc(known.Gaps, sameCause) {
				known.Gaps = append(known.Gaps, g)
			}
		}
	}

	r.MissingNodes = slices.Compact(slices.Sorted(slices.Values(append(r.MissingNodes, page.MissingNodes...))))
}

// Dropped describes the records that the searched members lack, with times in a zone. It returns at least one line.
func (r *Records) Dropped(zone *time.Location) (lines []string) {
	members := map[string][]string{}
	for _, m := range r.Members {
		own := slices.Clone(m.Notes)
		for _, g := range m.Gaps {
			own = append(own, gapText(g.Value, zone))
		}
		for _, line := range own {
			members[line] = append(members[line], m.Name)
			if len(members[line]) == 1 {
				lines = append(lines, line)
			}
		}
	}

	for i, line := range lines {
		lines[i] = someOf(members[line]) + ": " + line
	}
	if lines == nil {
		return []string{"no member that was searched reports dropped records in this period"}
	}
	return lines
}

// someOf names the first few members.
func someOf(names []string) string {
	const named = 3
	if more := len(names) - named; more > 1 {
		return fmt.Sprintf("%s, and %d more", strings.Join(names[:named], ", "), more)
	}
	return strings.Join(names, ", ")
}

// RecordFilter converts and validates the search of a query.
func RecordFilter(spec RecordsRequest) (*agentpb.RecordFilter, error) {
	s := cmp.Or(spec.Records, &v1alpha1.RecordSearch{})
	f := &agentpb.RecordFilter{
		Kinds: s.Kinds, MinDuration: durationpb.New(time.Duration(s.MinMicroseconds) * time.Microsecond), Digest: spec.Digest,
		User: s.User, Client: s.Client, Table: s.Table, Code: s.Error, TraceId: agentpb.TraceIDOf(s.TraceID), Rule: s.Rule,
		Database: s.Database, Application: s.Application, Tags: map[string]string{}, Group: map[string]string{},
	}
	for _, tag := range s.Tags {
		name, value, ok := strings.Cut(tag, "=")
		if !ok || name == "" {
			return nil, errors.New("a tag must have the form NAME=VALUE, such as route=/pay")
		}
		f.Tags[name] = value
	}
	for _, part := range s.InGroup {
		dimension, key, ok := strings.Cut(part, "=")
		if !ok {
			return nil, errors.New("a group must have the form DIMENSION=KEY, such as user=app")
		}
		f.Group[dimension] = key
	}

	switch {
	case s.Limit < 0 || s.Limit > v1alpha1.MaxRecords:
		return nil, fmt.Errorf("the limit must be from 1 to %d", v1alpha1.MaxRecords)
	case s.Execution != nil && spec.Pod == "":
		return nil, errors.New("an execution requires its pod")
	}
	return f, agentpb.CheckSearch(f, s.GroupBy)
}
