package document

import (
	"slices"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/controller/report"
)

// Beside compares two runs of an experiment. It renders Table, and one chart per metric with the most
// affected target of each run.
func Beside(name, other string, one, two *report.Report) g.Node {
	from := min(one.From, two.From)
	a := axis{from: from, to: max(one.To, two.To, from+1)}
	var all []chart
	for _, c := range charts {
		charted := func(f measure.Figure) bool { return curveOf(one, f) != nil || curveOf(two, f) != nil }
		f := c.lines[max(0, slices.IndexFunc(c.lines, charted))]

		var both []curve
		for i, r := range []*report.Report{one, two} {
			both = append(both, curve{[]string{"first run", "second run"}[i], f, curveOf(r, f)})
		}
		all = append(all, a.chart(c.title, max(one.Lasted, two.Lasted), both...))
	}

	rows := report.Table(one, two)
	for _, row := range rows {
		for i := range row {
			row[i] = WithReadableTimes(row[i], time.UTC)
		}
	}
	return g.Group{
		table("", []string{"", "First run: " + name, "Second run: " + other}, g.Map(rows, func(line []string) g.Node {
			return h.Tr(h.Th(g.Text(line[0])), cell(line[1]), cell(line[2]))
		})),
		chartGrid(all),
	}
}

// curveOf returns the steps of the most affected target that has a metric in any step, or nil. A server that answers
// nothing has no average during the fault, but has a chart.
func curveOf(r *report.Report, f measure.Figure) []measure.Step {
	measured := func(t report.Target) bool {
		_, _, known := report.Extremes(t.Steps, f)
		return known
	}

	if t := r.MostAffected(f, f != measure.Rate); t != nil && measured(*t) {
		return t.Steps
	}
	if i := slices.IndexFunc(r.Targets, measured); i >= 0 {
		return r.Targets[i].Steps
	}
	return nil
}
