package document

import (
	"strings"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/report"
)

// loadChart stacks the wait classes. It has no lines if the agent did not split any time.
func loadChart(t *report.Target, a axis, lasted float64) chart {
	totals := make([]measure.Step, len(t.Steps))
	for i, s := range t.Steps {
		totals[i] = measure.Step{At: s.At, Seconds: s.Seconds, Figures: measure.Figures{measure.Load: 0}}
		for _, f := range report.LoadFigures() {
			totals[i].Figures[measure.Load] += s.Figures[f]
		}
		a.top = max(a.top, totals[i].Figures[measure.Load])
	}

	d := a.chart("Load by wait class", lasted, curve{of: measure.Load, steps: totals})
	d.Label = strings.Join(t.Changed(report.LoadFigures()...), "; ")
	d.Lines = nil
	a.top = ceiling(measure.Load, a.top)
	for i, area := range (Plot{a}).Stack(t.Steps, report.LoadFigures()) {
		if class := state.WaitClasses()[i]; area != "" {
			d.Lines = append(d.Lines, line{class.Label(), "area " + string(class), area})
		}
	}
	return d
}
