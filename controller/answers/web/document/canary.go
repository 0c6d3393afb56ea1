package document

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

// canarySection shows the canary's measurements and the failover timeline, or nothing if the experiment had no canary.
func canarySection(r *report.Report) g.Node {
	c := r.Canary
	if c == nil {
		return nil
	}

	return h.Section(
		h.Div(h.Class("measures"), g.Map(c.Measurements(), func(m report.Measurement) g.Node { return canaryMeasurement(c, m) })),
		failoverTimeline(c, time.Duration(r.Lasted*float64(time.Second))),
		h.Div(h.Class("columns"), g.Map(c.Details(), sectionTable)),
		g.If(c.ReplicationMode() != "", soft("Replication before the fault: %s.", c.ReplicationMode())),
		soft("Measured by a canary client that wrote through Service %s. %s", c.Service, c.Message),
		h.H2(g.Text("Experiment")),
	)
}

// canaryMeasurement shows one measurement, with the result of the named objective if the experiment has it.
func canaryMeasurement(c *report.Canary, m report.Measurement) g.Node {
	class := ""
	result := g.Node(nil)
	if i := slices.IndexFunc(c.Objectives, func(o v1alpha1.ObjectiveStatus) bool { return o.Name == m.Objective }); i >= 0 {
		o := c.Objectives[i]
		class = strings.ToLower(string(o.Result))
		result = h.P(h.Strong(g.Textf("Objective %s:", class)), g.Text(" "+o.Message))
	}
	if m.Alarm {
		class = "missed"
	}
	return h.Div(h.Class(class), h.Small(g.Text(m.Title)), h.B(g.Text(m.Value)), h.Small(g.Text(m.Detail)), result)
}

func sectionTable(s report.Section) g.Node {
	if len(s.Rows) == 0 {
		return nil
	}
	rows := g.Map(s.Rows, func(row []string) g.Node { return h.Tr(g.Map(row, cell)) })
	return h.Div(h.H3(g.Text(s.Title)), table("figures", s.Head, rows))
}

// timeScale maps the canary's clock to the width of the timeline.
type timeScale struct {
	origin, from, to time.Time
	// tick is the distance between grid lines.
	tick time.Duration
}

// scaleOf covers all events and periods, with a margin on both sides.
func scaleOf(c *report.Canary) timeScale {
	origin := c.Origin()
	all := []time.Time{origin, origin.Add(5 * time.Second)}
	for _, e := range c.Timeline {
		all = append(all, e.Time.Time)
	}

	for _, harm := range c.Harms() {
		for _, p := range harm.Periods {
			all = append(all, p.Start.Time, p.End.Time)
		}
	}

	from := slices.MinFunc(all, time.Time.Compare)
	to := slices.MaxFunc(all, time.Time.Compare)
	span := min(to.Sub(from), 30*24*time.Hour) // bounds the arithmetic if a clock was far off
	s := timeScale{origin: origin, from: from.Add(-span / 12), to: from.Add(span + span/12)}
	for _, n := range []time.Duration{1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 1800, 3600} {
		s.tick = n * time.Second
		if span <= 5*s.tick {
			return s
		}
	}

	s.tick = (span / 4).Truncate(time.Hour)
	return s
}

// x is the position of a time in percent.
func (s timeScale) x(t time.Time) float64 {
	return math.Max(0, math.Min(100, 100*t.Sub(s.from).Seconds()/s.to.Sub(s.from).Seconds()))
}

func (s timeScale) ticks() (all []time.Time) {
	for t := s.origin.Add(s.from.Sub(s.origin).Truncate(s.tick)); t.Before(s.to) && len(all) < 12; t = t.Add(s.tick) {
		all = append(all, t)
	}
	return all
}

// label names a tick. Near the right edge, a centered label would leave the page.
func (s timeScale) label(t time.Time) g.Node {
	anchor := "middle"
	if s.x(t) > 95 {
		anchor = "end"
	}
	return g.El("text", percent("x", s.x(t)), g.Attr("y", "14"), g.Attr("text-anchor", anchor),
		g.Text(formatOffset(t.Sub(s.origin).Seconds())))
}

// bar draws a period. It has a minimum width, so that a very short period is visible.
func (s timeScale) bar(class string, from, to time.Time) g.Node {
	return g.El("rect", h.Class(class), percent("x", s.x(from)), percent("width", max(0.4, s.x(to)-s.x(from))),
		g.Attr("y", "25%"), g.Attr("height", "50%"))
}

func (s timeScale) bars(class string, all []v1alpha1.Period) g.Node {
	return g.Map(all, func(p v1alpha1.Period) g.Node { return s.bar(class, p.Start.Time, p.End.Time) })
}

// lane is one row of the timeline. Each step has its own, so that labels cannot overlap.
func (s timeScale) lane(title, detail, value string, marks ...g.Node) g.Node {
	grid := g.Map(s.ticks(), func(t time.Time) g.Node {
		return g.El("line", h.Class("grid"), percent("x1", s.x(t)), percent("x2", s.x(t)), g.Attr("y2", "100%"))
	})
	return g.Group{
		h.Div(h.B(g.Text(title)), h.Small(g.Text(detail))), h.Span(g.Text(value)),
		h.Div(h.SVG(h.Aria("hidden", "true"), grid, g.Group(marks))),
	}
}

// failoverTimeline draws the steps of the failover above what the canary experienced. lasted is the fault's duration.
func failoverTimeline(c *report.Canary, lasted time.Duration) g.Node {
	if len(c.Timeline) == 0 {
		return nil
	}

	s := scaleOf(c)
	lanes := g.Map(c.Timeline, func(e v1alpha1.FailoverEvent) g.Node {
		x := s.x(e.Time.Time)
		mark := g.El("line", h.Class("stem"), percent("x1", s.x(s.origin)), percent("x2", x), g.Attr("y1", "50%"), g.Attr("y2", "50%"))
		if e.Step == v1alpha1.StepFault {
			mark = s.bar("fault", e.Time.Time, e.Time.Add(lasted))
		}
		return s.lane(report.StepTitle(e.Step), strings.Trim(e.Pod+": "+e.Evidence, ": "), report.Offset(e.Time.Sub(s.origin)),
			mark, g.El("circle", percent("cx", x), g.Attr("cy", "50%"), g.Attr("r", "6")))
	})
	for _, harm := range c.Harms() {
		up := g.If(harm.Watched, s.bar("up", s.from, s.to))
		lanes = append(lanes, s.lane(harm.Title, harm.Detail, harm.Value, up, s.bars("down", harm.Periods)))
	}

	labels := g.Map(s.ticks(), s.label)
	return g.Group{
		h.H3(g.Text("Failover timeline")),
		h.Div(h.Class("lanes"), lanes,
			h.Div(h.Small(g.Textf("Time since %s UTC", report.Clock(s.origin)))), h.Span(), h.Div(h.SVG(h.Aria("hidden", "true"), labels))),
	}
}

func percent(name string, v float64) g.Node { return g.Attr(name, fmt.Sprintf("%.2f%%", v)) }
