package report

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// canary shows the canary's measurements and the failover timeline, or nothing if the experiment had no canary.
func (r *Report) canary() g.Node {
	c := r.Canary
	if c == nil {
		return nil
	}
	writes, logins := c.writes(), c.logins()
	return h.Section(
		h.Div(h.Class("measures"),
			c.measure("Write downtime (RTO)", c.downtime(writes), c.downtimeDetail(writes), writes.ongoing(), v1alpha1.ObjectiveMaxDowntime),
			c.measure("Could not connect", c.downtime(logins), c.downtimeDetail(logins), logins.ongoing(), v1alpha1.ObjectiveMaxConnectDowntime),
			c.measure("Lost commits (RPO)", c.lost(), c.lostDetail(), false, v1alpha1.ObjectiveMaxLostCommits),
			c.measure("Split brain", c.splitBrainState(), c.splitBrainDetail(), c.HasSplitBrain(), ""),
			c.measure("Writes of unknown outcome", c.unanswered(), c.unansweredDetail(), false, ""),
		),
		c.drawTimeline(time.Duration(r.Lasted*float64(time.Second))),
		h.Div(h.Class("columns"), c.latency().html(), c.unknownWrites().html()),
		g.If(c.replication() != "", soft("Replication before the fault: %s.", c.replication())),
		soft("Measured by a canary client that wrote through Service %s. %s", c.Service, c.Message),
		h.H2(g.Text("Experiment")),
	)
}

// measure shows one measurement, with the result of the named objective if the experiment has it.
func (c *Canary) measure(title, value, detail string, alarm bool, objective string) g.Node {
	class, result := "", g.Node(nil)
	if i := slices.IndexFunc(c.Objectives, func(o v1alpha1.ObjectiveStatus) bool { return o.Name == objective }); i >= 0 {
		o := c.Objectives[i]
		class = strings.ToLower(string(o.Result))
		result = h.P(h.Strong(g.Textf("Objective %s:", class)), g.Text(" "+o.Message))
	}
	if alarm {
		class = "missed"
	}
	return h.Div(h.Class(class), h.Small(g.Text(title)), h.B(g.Text(value)), h.Small(g.Text(detail)), result)
}

func (s Section) html() g.Node {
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

// scale covers all events and periods, with a margin on both sides.
func (c *Canary) scale() timeScale {
	origin := c.origin()
	all := []time.Time{origin, origin.Add(5 * time.Second)}
	for _, e := range c.Timeline {
		all = append(all, e.Time.Time)
	}
	for _, p := range slices.Concat(c.writes().periods(), c.logins().periods(), c.lostPeriods(), c.splitPeriods()) {
		all = append(all, p.Start.Time, p.End.Time)
	}
	from, to := slices.MinFunc(all, time.Time.Compare), slices.MaxFunc(all, time.Time.Compare)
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

// drawTimeline draws the steps of the failover above what the canary experienced. lasted is the fault's duration.
func (c *Canary) drawTimeline(lasted time.Duration) g.Node {
	if len(c.Timeline) == 0 {
		return nil
	}
	s := c.scale()
	lanes := g.Map(c.Timeline, func(e v1alpha1.FailoverEvent) g.Node {
		x := s.x(e.Time.Time)
		mark := g.El("line", h.Class("stem"), percent("x1", s.x(s.origin)), percent("x2", x), g.Attr("y1", "50%"), g.Attr("y2", "50%"))
		if e.Step == v1alpha1.StepFault {
			mark = s.bar("fault", e.Time.Time, e.Time.Add(lasted))
		}
		return s.lane(stepTitle(e.Step), strings.Trim(e.Pod+": "+e.Evidence, ": "), offset(e.Time.Sub(s.origin)),
			mark, g.El("circle", percent("cx", x), g.Attr("cy", "50%"), g.Attr("r", "6")))
	})
	if c.Downtime != nil {
		lanes = append(lanes, s.lane("Write downtime", "no write was acknowledged", c.downtime(c.writes()),
			s.bar("up", s.from, s.to), s.bars("down", c.writes().periods())))
	}
	if c.ConnectDowntime != nil {
		lanes = append(lanes, s.lane("Could not connect", "no new login succeeded", c.downtime(c.logins()),
			s.bar("up", s.from, s.to), s.bars("down", c.logins().periods())))
	}
	if lost := c.lostPeriods(); len(lost) > 0 {
		lanes = append(lanes, s.lane("Lost commits", "acknowledged, but missing after recovery", c.lost(), s.bars("down", lost)))
	}
	for _, p := range c.splitBrainPeriods() {
		lanes = append(lanes, s.lane("Split brain", strings.Join(clipped(p.Pods), " and ")+" accepted writes",
			c.format(length(p.Period)), s.bar("down", p.Start.Time, p.End.Time)))
	}
	labels := g.Map(s.ticks(), s.label)
	return g.Group{
		h.H3(g.Text("Failover timeline")),
		h.Div(h.Class("lanes"), lanes,
			h.Div(h.Small(g.Textf("Time since %s UTC", clock(s.origin)))), h.Span(), h.Div(h.SVG(h.Aria("hidden", "true"), labels))),
	}
}

func (d outage) periods() []v1alpha1.Period {
	if d.WriteDowntime == nil {
		return nil
	}
	return d.Periods
}

func (c *Canary) lostPeriods() []v1alpha1.Period {
	if c.LostCommits == nil || c.LostCommits.Window == nil {
		return nil
	}
	return []v1alpha1.Period{*c.LostCommits.Window}
}

func (c *Canary) splitBrainPeriods() []v1alpha1.SplitBrainPeriod {
	if c.SplitBrain == nil {
		return nil
	}
	return c.SplitBrain.Periods
}

func (c *Canary) splitPeriods() (all []v1alpha1.Period) {
	for _, p := range c.splitBrainPeriods() {
		all = append(all, p.Period)
	}
	return all
}

func percent(name string, v float64) g.Node { return g.Attr(name, fmt.Sprintf("%.2f%%", v)) }
