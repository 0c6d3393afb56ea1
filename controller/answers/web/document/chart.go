package document

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/report"
)

// The size of a chart in SVG units, which equal pixels. A wide screen shows more charts per row, not
// larger ones.
const (
	chartWidth  = 340
	chartHeight = 150
	chartLeft   = 56
	chartRight  = 332
	chartTop    = 8
	chartEnd    = 128
)

// chart contains the computed layout of one chart.
type chart struct {
	Title string
	// Label describes the chart for screen readers.
	Label string
	Lines []line
	// Fault and Width are the x position and the width of the shaded fault period.
	Fault, Width string
	Up, Along    []tick
}

type line struct{ Name, Class, Path string }

type tick struct{ At, Text string }

// charts lists the charts of each target in display order.
var charts = []struct {
	title string
	lines []measure.Figure
	names []string
}{
	{"Statements per second", []measure.Figure{measure.Rate}, []string{""}},
	{"Statement latency", []measure.Figure{measure.P99, measure.P50}, []string{"p99", "median"}},
	{"Client round-trip time", []measure.Figure{measure.RoundTrip}, []string{""}},
	{"Retransmissions per second", []measure.Figure{measure.Retransmissions}, []string{""}},
	{"Failures per second", []measure.Figure{measure.Resets, measure.FailedConnects}, []string{"resets", "connects"}},
	{"Errors per second", []measure.Figure{measure.Errors}, []string{""}},
	{"Replication lag", []measure.Figure{measure.Lag}, []string{""}},
	{"CPU usage (cores)", []measure.Figure{measure.CPU}, []string{""}},
	{"Memory usage", []measure.Figure{measure.MemoryInUse}, []string{""}},
}

// targetCharts returns the charts of a target. The chart of a metric that was not measured has no lines.
func targetCharts(t *report.Target, r *report.Report) []chart {
	var out []chart
	if len(t.Steps) == 0 {
		return nil
	}

	a := axis{from: r.From, to: max(r.To, r.From+1)}
	for _, c := range charts {
		var curves []curve
		for i, f := range c.lines {
			curves = append(curves, curve{c.names[i], f, t.Steps})
		}
		d := a.chart(c.title, r.Lasted, curves...)
		d.Label = cmp.Or(strings.Join(t.Changed(c.lines...), "; "), d.Label)
		out = append(out, d)
	}

	if d := loadChart(t, a, r.Lasted); len(d.Lines) > 0 {
		out = slices.Insert(out, 2, d)
	}
	return out
}

// curve is the time series of one metric.
type curve struct {
	name  string
	of    measure.Figure
	steps []measure.Step
}

func (c curve) peak() (highest float64) {
	for _, s := range c.steps {
		highest = max(highest, s.Figures[c.of])
	}
	return highest
}

// chart lays out curves on a shared scale, in the unit of the first curve. It shades the fault period,
// whose duration in seconds is lasted.
func (a axis) chart(title string, lasted float64, curves ...curve) chart {
	d := chart{Title: title, Fault: coordinate(a.x(0)), Width: coordinate(max(2, a.x(lasted)-a.x(0)))}
	for _, c := range curves {
		a.top = max(a.top, c.peak())
	}

	of := curves[0].of
	a.top = ceiling(of, a.top)
	d.Label = title
	for i, c := range curves {
		if path := a.path(c.steps, c.of); path != "" {
			d.Lines = append(d.Lines, line{c.name, string('a' + rune(i)), path})
			d.Label += "; " + strings.TrimSpace(c.name+" at most "+of.Text(measure.Figures{of: c.peak()}))
		}
	}

	for _, share := range []float64{0, 0.5, 1} {
		d.Up = append(d.Up, tick{coordinate(a.y(a.top * share)), of.Text(measure.Figures{of: a.top * share})})
	}

	d.Along = a.timeTicks()
	return d
}

// axis converts times and values to chart coordinates.
type axis struct{ from, to, top float64 }

func (a axis) x(seconds float64) float64 {
	at := (min(max(seconds, a.from), a.to) - a.from) / (a.to - a.from)
	return chartLeft + at*(chartRight-chartLeft)
}

func (a axis) y(v float64) float64 {
	return chartEnd - min(max(v/a.top, 0), 1)*(chartEnd-chartTop)
}

// path draws each step as a horizontal line, because its value is an average over the step. Periods
// without measurements appear as gaps.
func (a axis) path(steps []measure.Step, f measure.Figure) string {
	var b strings.Builder
	until := math.Inf(-1)
	for _, s := range steps {
		v, ok := s.Figures[f]
		if !ok || s.End() <= a.from || s.At >= a.to {
			continue
		}
		if s.At > until+0.5 {
			fmt.Fprintf(&b, "M%s %s", coordinate(a.x(s.At)), coordinate(a.y(v)))
		} else {
			fmt.Fprintf(&b, "V%s", coordinate(a.y(v)))
		}
		fmt.Fprintf(&b, "H%s", coordinate(a.x(s.End())))
		until = s.End()
	}
	return b.String()
}

// timeTicks returns the ticks of the time axis, relative to the start of the fault.
func (a axis) timeTicks() []tick {
	const most = 5
	step := 10.0
	for _, s := range []float64{10, 30, 60, 120, 300, 600, 1800, 3600, 7200, 21600, 43200} {
		step = s
		if (a.to-a.from)/step <= most {
			break
		}
	}

	var out []tick
	for at := math.Ceil(a.from/step) * step; at <= a.to && len(out) <= 2*most; at += step {
		// A label at the right edge would be clipped.
		if x := a.x(at); x <= chartRight-8 {
			out = append(out, tick{coordinate(x), formatOffset(at)})
		}
	}
	return out
}

// formatOffset formats a signed offset in seconds, minutes or hours.
func formatOffset(s float64) string {
	if s == 0 {
		return "0"
	}

	sign := "+"
	if s < 0 {
		sign = "−"
		s = -s
	}

	switch {
	case s >= 3600 && math.Mod(s, 1800) == 0:
		return sign + units.Number(s/3600) + " h"
	case s >= 60 && math.Mod(s, 30) == 0:
		return sign + units.Number(s/60) + " min"
	}
	return sign + units.Number(s) + " s"
}

// ceiling rounds v up to a round number for the top of the y axis, of which v fills at least three quarters. Memory
// uses binary units.
func ceiling(f measure.Figure, v float64) float64 {
	unit := 1.0
	if f == measure.MemoryInUse {
		for v/unit >= 1000 {
			unit *= 1024
		}
	}
	if v <= 0 || math.IsInf(v, 0) || math.IsNaN(v) {
		return 1
	}

	size := math.Pow(10, math.Floor(math.Log10(v/unit)))
	for _, n := range []float64{1, 1.2, 1.5, 2, 2.5, 3, 4, 5, 6, 8, 10} {
		if n*size*unit >= v*(1-1e-6) { // a float32 can be a little above a round value
			return n * size * unit
		}
	}
	return v
}

func coordinate(v float64) string { return strconv.FormatFloat(math.Round(v*10)/10, 'f', -1, 64) }

// chartGrid renders charts in a grid. It returns nil if there are none.
func chartGrid(all []chart) g.Node {
	if len(all) == 0 {
		return nil
	}
	return g.Group{
		h.Div(h.Class("charts"), g.Map(all, func(c chart) g.Node { return h.Figure(c.caption(), c.draw()) })),
		soft("The shaded area shows when the fault was active. Time 0 is the start of the fault."),
	}
}

func (c chart) caption() g.Node {
	if len(c.Lines) == 0 {
		return h.FigCaption(h.B(g.Text(c.Title)), h.Span(g.Text("not measured")))
	}
	return h.FigCaption(h.B(g.Text(c.Title)), g.Map(c.Lines, func(l line) g.Node {
		if l.Name == "" {
			return nil
		}
		return h.Span(h.I(h.Class(l.Class)), g.Text(l.Name))
	}))
}

// draw renders the chart as SVG. The HTML library has no helpers for SVG shapes.
func (c chart) draw() g.Node {
	if len(c.Lines) == 0 {
		return nil
	}

	// shape builds an element from attribute names and values. An odd last argument is its text.
	shape := func(name string, attributes ...string) g.Node {
		var in g.Group
		for i := 0; i+1 < len(attributes); i += 2 {
			in = append(in, g.Attr(attributes[i], attributes[i+1]))
		}
		if len(attributes)%2 > 0 {
			in = append(in, g.Text(attributes[len(attributes)-1]))
		}
		return g.El(name, in)
	}
	return h.SVG(g.Attr("viewBox", fmt.Sprintf("0 0 %d %d", chartWidth, chartHeight)), h.Role("img"),
		h.Aria("label", cmp.Or(c.Label, c.Title)),
		shape("rect", "class", "fault", "x", c.Fault, "y", coordinate(chartTop), "width", c.Width, "height", coordinate(chartEnd-chartTop)),
		g.Map(c.Up, func(t tick) g.Node {
			return g.Group{
				shape("line", "class", "grid", "x1", coordinate(chartLeft), "x2", coordinate(chartRight), "y1", t.At, "y2", t.At),
				shape("text", "x", coordinate(chartLeft-5), "y", t.At, "dy", "4", "text-anchor", "end", t.Text),
			}
		}),
		g.Map(c.Along, func(t tick) g.Node {
			return g.Group{
				shape("line", "class", "grid", "x1", t.At, "x2", t.At, "y1", coordinate(chartEnd), "y2", coordinate(chartEnd+4)),
				shape("text", "x", t.At, "y", coordinate(chartEnd+16), "text-anchor", "middle", t.Text),
			}
		}),
		g.Map(c.Lines, func(l line) g.Node { return shape("path", "class", l.Class, "d", l.Path) }),
	)
}
