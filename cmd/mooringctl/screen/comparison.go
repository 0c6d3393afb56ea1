package screen

import (
	"fmt"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// Comparison renders the output of compare.
type Comparison struct {
	Columns int
	Zone    *time.Location
}

// maxComparedGroups keeps the report of a large database on a screen.
const maxComparedGroups = 12

// Sections returns the verdict, followed by its evidence.
func (v Comparison) Sections(r *query.Comparison) []string {
	return []string{
		v.verdict(r),
		v.checks(r),
		v.changes(r),
		v.interruptions(r),
		v.statements(r),
		v.details(r),
		v.losses(r),
		v.groups(r),
		v.list("Notes", r.Notes),
	}
}

func (v Comparison) line(b *strings.Builder, first, text string) {
	writeLine(b, v.Columns, "", first, text)
}

func (v Comparison) list(title string, lines []string) string {
	if len(lines) == 0 {
		return ""
	}

	var b strings.Builder
	b.WriteString(title + ":\n")
	for _, line := range lines {
		v.line(&b, "  ", line)
	}
	return b.String()
}

func (v Comparison) clock(t time.Time) string { return t.In(v.Zone).Format(time.TimeOnly) }

func (v Comparison) span(s query.Span) string {
	if s.Length() == 0 {
		return "starts at " + s.From.In(v.Zone).Format(time.DateTime+" MST")
	}

	from := s.From.In(v.Zone)
	to := s.To.In(v.Zone)
	layout := time.TimeOnly
	if from.Format(time.DateOnly) != to.Format(time.DateOnly) {
		layout = time.DateTime
	}
	return fmt.Sprintf("%s to %s (%s)", from.Format(time.DateTime), to.Format(layout+" MST"),
		units.ExactDuration(s.Length().Round(time.Second)))
}

func (v Comparison) verdict(r *query.Comparison) string {
	var b strings.Builder
	v.line(&b, strings.ToUpper(r.Verdict.Text())+"  ", r.Namespace+"/"+r.Database+": "+r.Reason)

	b.WriteString("\n")
	v.line(&b, "Before: ", v.span(r.Before))
	if !r.Change.IsZero() {
		v.line(&b, "Change: ", r.Change.In(v.Zone).Format(time.DateTime+" MST"))
	}
	v.line(&b, "After:  ", v.span(r.After))
	if len(r.EarlierDays) > 0 {
		v.line(&b, "Usual:  ", r.EarlierDaysText())
	}
	return b.String()
}

func (v Comparison) checks(r *query.Comparison) string {
	width := 0
	for _, c := range r.Checks {
		width = max(width, len(c.Name))
	}

	var b strings.Builder
	for _, c := range r.Checks {
		v.line(&b, fmt.Sprintf("%-*s  %-7s  ", width, c.Name, c.Verdict.Text()), c.Message)
	}
	return b.String()
}

func (v Comparison) changes(r *query.Comparison) string {
	var lines []string
	for _, c := range r.Changes {
		lines = append(lines, fmt.Sprintf("%s %s on %s: %s", v.clock(c.Time), c.Kind, c.Member, c.Detail))
	}
	for _, d := range r.Differences {
		lines = append(lines, fmt.Sprintf("%s of the %s: %s, now %s", d.Name, d.Group, d.Before, d.After))
	}

	if len(lines) == 0 {
		lines = []string{"nothing that Mooring has recorded"}
	}
	return v.list("What changed", lines)
}

func (v Comparison) interruptions(r *query.Comparison) string {
	var lines []string
	for _, i := range r.Interruptions {
		lines = append(lines, fmt.Sprintf("%s, %s to %s: %s", i.Group, v.clock(i.From), v.clock(i.To), i.Text()))
	}
	return v.list("Interruption", lines)
}

func ownTime(c query.Cost) string { return dash(c.OwnSeconds > 0, units.Seconds(c.OwnSeconds)) }

func ratioText(ratio float64) string { return dash(ratio > 0, units.Digits(ratio)+"x") }

func (v Comparison) statements(r *query.Comparison) string {
	const maxSame = 5

	t := table{
		head: []string{"TREND", "BEFORE", "AFTER", "RATIO", "CALLS/S", "ON", "DIGEST", "STATEMENT"},
		left: map[int]bool{0: true, 5: true, 6: true, 7: true},
	}
	same := 0
	for i := range r.Statements {
		s := &r.Statements[i]
		if s.Trend == query.TrendSame {
			same++
		}
		if same > maxSame {
			break
		}

		t.add(string(s.Trend), ownTime(s.Before), ownTime(s.After), ratioText(s.Ratio()),
			units.CompactNumber(s.After.CallsPerSecond), s.Where(), s.Digest, query.StatementLabel(s.Digest, s.Text))
	}

	if len(t.rows) == 0 {
		return ""
	}
	t.fitStatements(v.Columns)
	return strings.Join(t.lines(), "\n")
}

// details explains the statements that have changed.
func (v Comparison) details(r *query.Comparison) string {
	const maxDetailed = 5

	var sections []string
	for i := range r.Statements {
		s := &r.Statements[i]
		if s.Cause == "" && s.FormerDigest == "" || len(sections) == maxDetailed {
			continue
		}

		var b strings.Builder
		v.line(&b, "", fmt.Sprintf("Digest %s (%s): %s", s.Digest, s.Trend, query.StatementLabel(s.Digest, s.Text)))
		if s.FormerDigest != "" {
			v.line(&b, "  replaces:    ", query.StatementLabel(s.FormerDigest, s.FormerText))
		}
		if s.Cause != "" {
			v.line(&b, "  difference:  ", s.DifferenceText())
		}

		before := s.PlanBefore.Value
		after := s.PlanAfter.Value
		switch {
		case s.PlanChanged():
			v.line(&b, "  plan before: ", before.Summary(after))
			v.line(&b, "  plan after:  ", after.Summary(before))
		case before != nil && after != nil:
			v.line(&b, "  same plan:   ", after.Summary(nil))
		case after != nil:
			v.line(&b, "  plan after:  ", after.Summary(nil))
		}
		sections = append(sections, b.String())
	}
	return strings.Join(sections, "\n")
}

func (v Comparison) losses(r *query.Comparison) string {
	var codes []string
	for _, e := range r.Errors {
		codes = append(codes, fmt.Sprintf("%s: %d, and %d before", e.Code, e.After, e.Before))
	}

	var clients []string
	for _, c := range r.Clients {
		clients = append(clients, fmt.Sprintf("%s, last seen at %s; %s", c.Name(), v.clock(c.LastSeen), c.Fate()))
	}

	var copies []string
	for _, c := range r.Copies {
		copies = append(copies, c.Pod+": "+c.Reason)
	}
	return Sections(v.list("New errors", codes), v.list("Clients that did not return", clients), v.list("Lost copies", copies))
}

func (v Comparison) groups(r *query.Comparison) string {
	t := table{
		head: []string{"MEMBERS", "CALLS/S", "OWN TIME", "SAME MIX", "OUTSIDE WAITS", "ERRORS"},
		left: map[int]bool{0: true},
	}

	groups := r.SlowestGroups()
	for _, g := range groups[:min(len(groups), maxComparedGroups)] {
		both := func(format func(query.Cost) string) string { return format(g.Before) + " → " + format(g.After) }
		t.add(g.String(),
			both(func(c query.Cost) string { return units.CompactNumber(c.CallsPerSecond) }),
			both(ownTime),
			ratioText(g.Ratio),
			both(func(c query.Cost) string { return units.Seconds(c.OutsideSeconds) }),
			both(query.Cost.ErrorsText))
	}

	if len(t.rows) == 0 {
		return ""
	}
	lines := t.lines()
	if len(groups) > maxComparedGroups {
		lines = append(lines, fmt.Sprintf("and %d more: use -o html or -o json", len(groups)-maxComparedGroups))
	}
	return strings.Join(lines, "\n")
}
