package page

import (
	"fmt"
	"slices"
	"strings"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"
)

// bar draws a full-width horizontal bar. Positions on it are fractions of its width.
func bar(label string, marks ...g.Node) g.Node {
	return h.SVG(h.Class("bar"), h.Role("img"), h.Aria("label", label), g.Group(marks))
}

func percent(share float64) string { return fmt.Sprintf("%.2f%%", 100*min(max(share, 0), 1)) }

// segment draws a segment of a bar.
func segment(class string, from, to float64) g.Node {
	return g.El("rect", h.Class(class), g.Attr("x", percent(from)), g.Attr("width", percent(max(to-from, 0.004))), g.Attr("height", "100%"))
}

func mark(class string, at float64) g.Node {
	return g.El("line", h.Class(class), g.Attr("x1", percent(at)), g.Attr("x2", percent(at)), g.Attr("y2", "100%"))
}

// draw renders the committed share of a resource and its thresholds.
func (l Line) draw() g.Node {
	label := fmt.Sprintf("%s committed: %.0f %%", l.What, 100*l.Share)
	above := ""
	if l.Level != "" && l.Level != "free" {
		above = ", above the " + l.Level + " threshold"
	}
	class := ""
	if l.overloaded() {
		class = "bad"
	}
	lines := fmt.Sprintf("thresholds at %.0f, %.0f and %.0f %%", 100*l.Blue, 100*l.Yellow, 100*l.Red)
	return h.Div(
		h.Small(g.Text(label), h.B(h.Class(class), g.Text(above)), g.Text("; "+lines)),
		bar(label+", "+lines, segment("used", 0, l.Share), mark("blue", l.Blue), mark("yellow", l.Yellow), mark("red", l.Red)),
	)
}

// overloaded reports whether instances should be moved off the node. Exceeding the blue threshold is not a
// problem: it only blocks new instances.
func (l Line) overloaded() bool { return l.Level == "yellow" || l.Level == "red" }

// problems describes the node's problems, or returns "" if it has none.
func (n *Node) problems() string {
	if n.Trouble != "" {
		return n.Trouble
	}
	var out []string
	for _, l := range n.Lines {
		if l.overloaded() {
			out = append(out, l.What+" above the "+l.Level+" threshold")
		}
	}
	return strings.Join(out, ", ")
}

// maxBars limits the targets in a timeline. The table below the timeline lists all targets.
const maxBars = 16

// timeline shows when the fault was active on each target, and its deadline.
func (c *Course) timeline(now time.Time) g.Node {
	if c.Began.IsZero() {
		return nil
	}
	from, to := c.Began, slices.MaxFunc([]time.Time{c.Deadline, c.Ended, c.Began.Add(time.Second)}, time.Time.Compare)
	if !c.Over && now.After(to) {
		to = now
	}
	at := func(t time.Time) float64 { return float64(t.Sub(from)) / float64(to.Sub(from)) }
	middle := from.Add(to.Sub(from) / 2)
	return h.Div(h.Class("timeline"),
		g.Map(c.Targets[:min(len(c.Targets), maxBars)], func(t Target) g.Node {
			if t.Began.IsZero() {
				return h.Div(h.Small(g.Text(t.Pod+": not started")), bar("not started"))
			}
			until, label := t.Ended, "ended after "
			if until.IsZero() {
				until, label = now, "active for "
			}
			label += until.Sub(t.Began).Round(time.Second).String()
			return h.Div(h.Small(g.Text(t.Pod+": "+label)), bar(label,
				g.If(t.Ended.IsZero(), segment("planned", at(t.Began), at(c.Deadline))), segment("force", at(t.Began), at(until)), g.If(!c.Over, mark("now", at(now)))))
		}),
		h.P(h.Class("soft"), h.Span(g.Text(Stamp(from))), h.Span(g.Text(Stamp(middle))), h.Span(g.Text(Stamp(to)))),
	)
}
