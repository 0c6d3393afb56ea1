package page

import (
	"fmt"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/controller/api/query"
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

// commitmentBar renders the committed share of a resource and its thresholds.
func commitmentBar(l query.Commitment) g.Node {
	label := fmt.Sprintf("%s committed: %.0f %%", l.What, 100*l.Share)
	above := ""
	if l.Level != "" && l.Level != "free" {
		above = ", above the " + l.Level + " threshold"
	}

	class := ""
	if isOverloaded(l) {
		class = "bad"
	}

	lines := fmt.Sprintf("thresholds at %.0f, %.0f and %.0f %%", 100*l.Blue, 100*l.Yellow, 100*l.Red)
	return h.Div(
		h.Small(g.Text(label), h.B(h.Class(class), g.Text(above)), g.Text("; "+lines)),
		bar(label+", "+lines, segment("used", 0, l.Share), mark("blue", l.Blue), mark("yellow", l.Yellow), mark("red", l.Red)),
	)
}

// isOverloaded reports whether instances should be moved off the node. Exceeding the blue threshold is not a
// problem: it only blocks new instances.
func isOverloaded(l query.Commitment) bool { return l.Level == "yellow" || l.Level == "red" }

// nodeProblems describes the node's problems, or returns "" if it has none.
func nodeProblems(n *query.NodeState) string {
	if n.Trouble != "" {
		return n.Trouble
	}
	if poolConflict(n) != "" {
		return poolConflict(n)
	}

	var out []string
	for _, l := range n.Lines {
		if isOverloaded(l) {
			out = append(out, l.What+" above the "+l.Level+" threshold")
		}
	}
	return strings.Join(out, ", ")
}
