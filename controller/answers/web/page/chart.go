package page

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/controller/answers/web/document"
)

// series is one metric of a chart. class selects its color.
type series struct {
	figure      measure.Figure
	name, class string
}

// chart draws metrics over the clock times of a view. Positions are percentages, so that it fits any width without
// scaling its labels.
type chart struct {
	view         view
	title        string
	areas, lines []series
	// unit is the metric that sets the format, and is compared with earlier.
	unit measure.Figure
	// The At of a step counts from the start of the view.
	steps, earlier []measure.Step
	wide           bool
	marks          g.Node
}

// shape returns an SVG element with the given attribute names and values.
func shape(name, class string, content g.Node, attributes ...string) g.Node {
	all := g.Group{g.If(class != "", h.Class(class)), content}
	for pair := range slices.Chunk(attributes, 2) {
		all = append(all, g.Attr(pair[0], pair[1]))
	}
	return g.El(name, all)
}

func peak(steps []measure.Step, f measure.Figure) (highest float64) {
	for _, s := range steps {
		highest = max(highest, s.Figures[f])
	}
	return highest
}

// position returns where a time is on the axis, from 0 to 1.
func (v view) position(t time.Time) float64 {
	return min(max(float64(t.Sub(v.from))/float64(v.length()), 0), 1)
}

// draw returns nil if the chart would be empty.
func (c chart) draw() g.Node {
	top := max(peak(c.steps, c.unit), peak(c.steps, atGateways(c.unit)), peak(c.earlier, c.unit))
	if top == 0 {
		return nil
	}
	c.areas = slices.DeleteFunc(slices.Clone(c.areas), func(s series) bool {
		return peak(c.steps, s.figure) < top/400 // less than a pixel
	})

	// A limit far above the values would flatten them, so only the legend has it.
	limit := peak(c.steps, cpuLimit)
	limitAbove := limit > 1.25*top && slices.ContainsFunc(c.lines, func(s series) bool { return s.figure == cpuLimit })
	c.lines = slices.DeleteFunc(slices.Clone(c.lines), func(s series) bool {
		return peak(c.steps, s.figure) == 0 || s.figure == cpuLimit && limitAbove
	})
	for _, s := range c.lines {
		top = max(top, peak(c.steps, s.figure))
	}
	if c.unit != measure.P99 && c.unit != meanLatency && c.unit != measure.RoundTrip && c.unit != measure.Lag {
		top = max(top, 0.004) // numbers without a unit have three decimals
	}
	plot := document.NewPlot(c.view.length().Seconds(), c.unit, top)
	paths, legend := c.paths(plot)
	if limitAbove {
		legend = append(legend, h.Span(g.Text("CPU limit: "+number(limit))))
	}

	class := "chart"
	if c.wide {
		class += " main"
	}
	return h.Figure(h.Class(class),
		h.FigCaption(h.B(g.Text(c.title)), g.If(len(legend) > 1 || c.wide, legend)),
		h.Div(h.Class("plot"), h.TabIndex("0"), h.Role("group"), c.data(),
			h.Aria("label", c.title+", at most "+valueText(c.unit, peak(c.steps, c.unit))+". Arrow keys read the values."),
			h.SVG(c.gaps(), c.valueAxis(plot.Top()), c.timeAxis(),
				shape("svg", "", paths, "viewBox", plot.ViewBox(), "preserveAspectRatio", "none"), c.marks),
		),
	)
}

func (c chart) paths(plot document.Plot) (paths, legend g.Group) {
	add := func(s series, path string) {
		if path != "" {
			paths = append(paths, shape("path", s.class, nil, "d", path))
			legend = append(legend, h.Span(h.I(h.Class(s.class)), g.Text(s.name)))
		}
	}
	var stacked []measure.Figure
	for _, s := range c.areas {
		stacked = append(stacked, s.figure)
	}

	for i, path := range plot.Stack(c.steps, stacked) {
		add(c.areas[i], path)
	}

	for _, s := range c.lines {
		add(s, plot.Line(c.steps, s.figure))
	}

	add(series{name: c.view.compare + " before", class: "earlier"}, plot.Line(c.earlier, c.unit))
	return paths, legend
}

// gaps shades the times without measurements, which would otherwise look idle.
func (c chart) gaps() (all g.Group) {
	// The step in progress is no gap.
	const shortest = 15
	length := c.view.length().Seconds()
	end := 0.0
	gapUntil := func(at float64) {
		if at-end <= shortest {
			return
		}
		all = append(all, segment("gap", end/length, at/length))
		if c.wide && at-end > length/12 {
			all = append(all, shape("text", "time", g.Text("no data"), "x", percent((end+at)/2/length), "y", "40%"))
		}
	}
	for _, s := range c.steps {
		if _, measured := s.Figures[c.unit]; measured || !c.wide {
			gapUntil(s.At)
			end = max(0, s.End())
		}
	}

	gapUntil(length)
	return all
}

func (c chart) valueAxis(top float64) (all g.Group) {
	parts := 2.0
	if c.wide {
		parts = roundParts(top)
	}

	for i := 0.0; i <= parts; i++ {
		y := percent(1 - i/parts)
		label := valueText(c.unit, top*i/parts)
		if i == 0 {
			label = "0"
		}
		all = append(all,
			shape("line", "grid", nil, "x2", "100%", "y1", y, "y2", y),
			shape("text", "value", g.Text(label), "x", "-6", "y", y, "dy", "4"))
	}
	return all
}

// roundParts returns the number of parts that divide a round value into round values.
func roundParts(top float64) float64 {
	switch fmt.Sprintf("%.1e", top)[:3] {
	case "1.0", "2.5", "5.0":
		return 5
	case "1.5", "3.0", "6.0":
		return 3
	}
	return 4
}

func (c chart) timeAxis() (all g.Group) {
	const (
		s    = time.Second
		m    = time.Minute
		hour = time.Hour
	)
	v := c.view
	ticks := time.Duration(4)
	if c.wide {
		ticks = 12
	}

	var step time.Duration
	for _, step = range []time.Duration{
		10 * s, 30 * s, m, 2 * m, 5 * m, 15 * m, 30 * m, hour, 2 * hour, 6 * hour, 12 * hour, day, 2 * day, 4 * day,
		7 * day, 14 * day, 28 * day, 56 * day, 112 * day, 224 * day,
	} {
		if v.length() <= step*ticks {
			break
		}
	}

	year, month, first := v.from.Date()
	for n := 0; ; n += int(step.Seconds()) {
		t := time.Date(year, month, first, 0, 0, n, 0, v.from.Location())
		layout := "15:04"
		switch {
		case v.position(t) > 0.98:
			return all
		case t.Before(v.from):
			continue
		case step < m:
			layout = time.TimeOnly
		case t.Hour()+t.Minute() == 0:
			layout = "Jan 2"
		}
		all = append(all, shape("text", "time", g.Text(t.Format(layout)), "x", percent(v.position(t)), "y", "100%", "dy", "16"))
	}
}

// data has what the script needs to show the values under the pointer, and to select a period.
func (c chart) data() g.Node {
	all := slices.Concat(c.areas, c.lines)
	var names [][2]string
	for _, s := range all {
		names = append(names, [2]string{s.name, s.class})
	}

	var rows [][]any
	for _, step := range c.steps {
		start := c.view.from.Add(time.Duration(step.At * float64(time.Second)))
		row := []any{math.Round(step.At), math.Round(step.End()), c.view.clock(start)}
		for _, s := range all {
			value := "unknown"
			if v, ok := step.Figures[s.figure]; ok {
				value = valueText(s.figure, v)
			}
			row = append(row, value)
		}
		rows = append(rows, row)
	}

	data, _ := json.Marshal(map[string]any{ // all numbers are finite
		"from": c.view.from.Unix(), "seconds": c.view.length().Seconds(), "series": names, "steps": rows,
	})
	return h.Data("chart", string(data))
}

// highestOf returns -1 if no value is known.
func highestOf(values []float32) float32 { return slices.Max(append([]float32{-1}, values...)) }

// sparkline draws a small load chart. All rows of a table must have the same top. Negative values are unknown.
func sparkline(values []float32, top float32) g.Node {
	if len(values) == 0 || slices.Max(values) < 0 {
		return nil
	}

	const height = 24
	highest := slices.Max(values)
	var path strings.Builder
	for i, v := range values {
		if v >= 0 {
			fmt.Fprintf(&path, "M%d %dv-%.0fh3V%[2]dz", 4*i, height, max(1, height*v/max(highest, top, 1e-6)))
		}
	}

	return shape("svg", "spark",
		g.Group{g.El("title", g.Text("Load, at most "+number(float64(highest)))), shape("path", "", nil, "d", path.String())},
		"viewBox", fmt.Sprint(0, 0, 4*len(values), height), "preserveAspectRatio", "none", "role", "img")
}
