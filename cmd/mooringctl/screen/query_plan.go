package screen

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/units"
)

// QueryPlan renders the output of query-plan.
type QueryPlan struct {
	Columns int
	// Now has the zone in which times are shown.
	Now time.Time
}

// Sections returns the statement, its plans, its tables and the advice.
func (q QueryPlan) Sections(r *agentpb.QueryPlanReply) []string {
	sections := []string{q.wrapped("", strings.TrimSuffix("digest "+r.GetDigest()+": "+r.GetText(), ": "))}
	for i, p := range r.GetPlans() {
		title := "Earlier plan"
		if i == 0 && r.GetUnavailable() == "" {
			title = "Current plan"
		}
		sections = append(sections, q.Tree(title, p))
	}

	sections = append(sections, q.tables(r.GetTables()))
	for _, index := range r.AdvisedIndexes() {
		sections = append(sections, q.advice(index))
	}

	switch {
	case len(r.GetAdvice()) > 0:
	case r.GetAdviceIncomplete():
		sections = append(sections, "Mooring cannot tell whether an index would help. The notes give the reason.")
	case len(r.GetTables()) > 0:
		sections = append(sections, "No index is advised.")
	}

	var notes string
	for _, note := range r.GetNotes() {
		notes += q.wrapped("Note: ", note)
	}
	return append(sections, notes)
}

func (q QueryPlan) wrapped(first, text string) string {
	var b strings.Builder
	writeLine(&b, q.Columns, "", first, text)
	return b.String()
}

// Tree draws one plan, and marks the operators that have much of its cost.
func (q QueryPlan) Tree(title string, p *agentpb.ExecutionPlan) string {
	t := table{head: []string{"", "SHARE", "ROWS", "COST", "OPERATOR"}, left: map[int]bool{4: true}}
	var add func(n *agentpb.PlanNode, branch, indent string)
	add = func(n *agentpb.PlanNode, branch, indent string) {
		mark := " "
		text := n.Title()
		if n.Costly() {
			mark = "▶"
		}
		if n.GetAlias() != "" {
			text += " as " + n.GetAlias()
		}
		if len(n.GetColumns()) > 0 {
			text += " (" + strings.Join(n.GetColumns(), ", ") + ")"
		}
		t.add(mark, fmt.Sprintf("%.0f%%", 100*n.GetCostShare()), dash(n.Rows != nil, fmt.Sprintf("%.0f", n.GetRows())),
			dash(n.Cost != nil, units.CompactNumber(n.GetCost())), branch+text)
		for i, child := range n.GetChildren() {
			if i < len(n.GetChildren())-1 {
				add(child, indent+"├─ ", indent+"│  ")
			} else {
				add(child, indent+"└─ ", indent+"   ")
			}
		}
	}
	add(cmp.Or(p.GetRoot(), &agentpb.PlanNode{}), "", "")
	if p.GetDatabase() != "" {
		title += " in database " + p.GetDatabase()
	}
	clock := func(at time.Time) string {
		at = at.In(q.Now.Location())
		if at.Format(time.DateOnly) != q.Now.Format(time.DateOnly) {
			return at.Format(time.DateTime)
		}

		return at.Format(time.TimeOnly)
	}
	title += fmt.Sprintf(", seen from %s to %s (%s)", clock(p.GetFirstSeen().AsTime()), clock(p.GetLastSeen().AsTime()), p.BasisText())
	return q.wrapped("", title) + strings.Join(t.lines(), "\n")
}

func (q QueryPlan) tables(all []*agentpb.PlannedTable) string {
	if len(all) == 0 {
		return ""
	}

	t := table{
		head: []string{"TABLE", "ROWS", "DATA", "INDEX DATA", "ANALYZED", "CHANGED ROWS", "INDEXES"},
		left: map[int]bool{0: true, 6: true},
	}
	for _, x := range all {
		age := max(time.Second, q.Now.Sub(x.GetAnalyzed().AsTime()).Round(time.Second))
		row := []string{
			x.GetSchema() + "." + x.GetName(), dash(x.Rows != nil, fmt.Sprint(x.GetRows())), units.Size(x.GetDataBytes()),
			units.Size(x.GetIndexBytes()),
			dash(x.Analyzed != nil, units.CompactDuration(age)+" ago"), dash(x.ModifiedRows != nil, fmt.Sprint(x.GetModifiedRows())),
		}
		if len(x.GetIndexes()) == 0 {
			t.add(append(row, "none")...)
		}

		for _, index := range x.GetIndexes() {
			t.add(append(row, index.Description())...)
			row = make([]string, len(row))
		}
	}
	return strings.Join(t.lines(), "\n")
}

// advice does not wrap the DDL, so that it can be copied.
func (q QueryPlan) advice(a agentpb.AdvisedIndex) string {
	t := table{head: []string{"INDEX", "CALLS/S", "DIGEST", "TEXT"}, left: map[int]bool{0: true, 2: true, 3: true}}
	for _, s := range a.GetHelps() {
		t.add("helps", units.CompactNumber(s.GetCallsPerSecond()), s.GetDigest(), s.GetText())
	}
	for _, s := range a.GetWrites() {
		t.add("slows", units.CompactNumber(s.GetCallsPerSecond()), s.GetDigest(), s.GetText())
	}
	t.fitStatements(q.Columns)

	text := q.wrapped("", "Index advice, "+a.Verdict())
	for _, statement := range a.Statements {
		text += "  " + Clean(statement) + "\n"
	}
	if a.GetUndo() != "" {
		text += "It takes about " + units.Bytes(a.GetBytes()) + ". To undo it:\n  " + Clean(a.GetUndo()) + "\n"
	}
	return text + strings.Join(t.lines(), "\n")
}
