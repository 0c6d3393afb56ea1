package page

import (
	"cmp"
	"math"
	"strings"
	"unicode"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/sql/sqlformat"
	"github.com/mooring-dev/mooring/controller/answers/web/document"
)

// number formats a value with at most three significant digits.
func number(v float64) string {
	switch {
	case v >= 999500:
		return number(v/1e6) + "M"
	case v >= 999.5:
		return number(v/1e3) + "k"
	case v > 0 && v < 0.001:
		return "<0.001"
	}
	return measure.Rate.Text(measure.Figures{measure.Rate: v})
}

func seconds(v float64) string { return measure.P99.Text(measure.Figures{measure.P99: v}) }

func percentage(share float64) string { return number(math.Round(1000*share)/10) + "%" }

// valueText formats a value in the unit of a metric.
func valueText(f measure.Figure, v float64) string {
	switch f {
	case meanLatency, atGateways(meanLatency), measure.P99, measure.Lag, measure.RoundTrip:
		return seconds(v)
	case measure.MemoryInUse:
		return f.Text(measure.Figures{f: v})
	}
	return number(v)
}

// capitalized leaves a first word alone that looks like a name or a command, such as p99 or orders-0.
func capitalized(s string) string {
	word, _, _ := strings.Cut(s, " ")
	isName := strings.ContainsFunc(strings.TrimRight(word, ":,"), func(r rune) bool { return r < 'a' || r > 'z' })
	if word == "" || isName || word == "kubectl" || word == "mooringctl" || word == "fsync" {
		return s
	}
	return strings.ToUpper(s[:1]) + s[1:]
}

func sentence(s string) string { return strings.TrimSuffix(capitalized(s), ".") + "." }

// badge renders a severity or health as a word. The style adds a shape and a color.
func badge(level string) g.Node {
	label := capitalized(level)
	if level == "ok" {
		label = "OK"
	}
	return h.Span(h.Class("badge "+printable(level)), text(label))
}

func card(title string, content ...g.Node) g.Node {
	return h.Section(h.Class("card"), h.H2(g.Text(title)), g.Group(content))
}

func note(s string) g.Node { return h.P(h.Class("soft"), text(s)) }

func text(s string) g.Node { return g.Text(cmp.Or(printable(s), "–")) }

// printable replaces control characters in names that clients choose. HTML escaping keeps them, but a carriage return
// ends a line of a server-sent event, and a bidirectional override reorders the text around it.
func printable(s string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsGraphic(r) {
			return '?'
		}
		return r
	}, s)
}

// folded hides what needs no action below its summary.
func folded(summary string, content ...g.Node) g.Node {
	return h.Details(h.Class("more"), h.Summary(text(summary)), g.Group(content))
}

// sqlBlock renders a statement with a line for each clause, and a button that copies it.
func sqlBlock(statement string) g.Node {
	return document.CodeBlock("statement", sqlformat.Format(statement))
}

// commandBlock renders a command or a script as it is, with a button that copies it.
func commandBlock(command string) g.Node { return document.CodeBlock("command", command) }
