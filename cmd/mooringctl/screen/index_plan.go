package screen

import (
	"fmt"
	"strings"

	"github.com/mooring-dev/mooring/agent/sql/indexplan"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// IndexPlan renders the output of index-plan.
type IndexPlan struct {
	Columns int
	// Wide shows lists in full.
	Wide bool
}

// Without Wide, these limit the statements of an index, and the entries of a list that needs no action.
const (
	briefStatements = 3
	briefEntries    = 5
)

// briefText is the width of a statement that is named before a reason.
const briefText = 60

// Sections returns the additions, the drops, and what the plan has not decided.
func (v IndexPlan) Sections(p *query.IndexPlan) []string {
	sections := []string{
		v.wrapped("", "Index plan for "+p.Name+": "+p.Basis()),
		v.wrapped("", p.AddSummary()),
	}
	for i, a := range p.Add {
		heading := v.wrapped(fmt.Sprintf("%d. ", i+1), a.Title()+": "+a.Effect(p.Load))
		sections = append(sections, heading+v.steps(a.Steps())+v.statements("Helps", a.Helps)+v.statements("Slows", a.Writes))
	}

	sections = append(sections, v.wrapped("", p.DropSummary()))
	for i, d := range p.Drop {
		heading := v.wrapped(fmt.Sprintf("%d. ", i+1), d.String()+": "+d.Description())
		sections = append(sections, heading+v.steps(d.Steps()))
	}

	var leftOut, undecided, unexamined, gaps []string
	for _, a := range p.LeftOut {
		leftOut = append(leftOut, a.Title()+": "+a.Reason)
	}
	for _, d := range p.Undecided {
		undecided = append(undecided, d.String()+": "+d.Description())
	}
	for _, s := range p.Unexamined {
		unexamined = append(unexamined, s.Digest+" ("+Cut(s.Text, briefText)+"): "+s.Reason)
	}
	for _, gap := range p.Gaps {
		gaps = append(gaps, gap.Description(len(p.Members)))
	}

	return append(sections,
		v.list("Left out", v.shortened(leftOut, briefEntries)),
		v.list("Undecided", v.shortened(undecided, briefEntries)),
		v.list("Statements not fully examined", v.shortened(unexamined, briefEntries)),
		v.list("Unknown", gaps),
	)
}

func (v IndexPlan) wrapped(first, text string) string {
	var b strings.Builder
	writeLine(&b, v.Columns, "", first, text)
	return b.String()
}

// steps does not wrap the statements, so that they can be copied.
func (v IndexPlan) steps(steps []indexplan.Step) (text string) {
	for _, step := range steps {
		text += fmt.Sprintf("   %-7s %s\n", step.Label+":", Clean(step.Statement))
	}
	return text
}

func (v IndexPlan) statements(label string, all []indexplan.Statement) (text string) {
	var lines []string
	for _, s := range all {
		lines = append(lines, s.Digest+" "+s.Text)
	}

	for _, line := range v.shortened(lines, briefStatements) {
		text += Cut(fmt.Sprintf("   %-7s %s", label+":", Clean(line)), v.Columns) + "\n"
	}
	return text
}

func (v IndexPlan) shortened(lines []string, limit int) []string {
	if v.Wide || len(lines) <= limit+1 {
		return lines
	}
	return append(lines[:limit:limit], fmt.Sprintf("and %d more, which -o wide lists", len(lines)-limit))
}

func (v IndexPlan) list(title string, lines []string) (text string) {
	if len(lines) == 0 {
		return ""
	}

	for _, line := range lines {
		text += v.wrapped("- ", line)
	}
	return title + ":\n" + text
}
