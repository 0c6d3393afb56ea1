package document

import (
	_ "embed" // for page.css
	"strings"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"
)

//go:embed page.css
var style string

// Stylesheet returns the CSS of reports. It uses only element and class selectors.
func Stylesheet() string { return style }

// htmlDocument returns a self-contained HTML document without scripts.
func htmlDocument(title string, body ...g.Node) g.Node {
	return h.Doctype(h.HTML(h.Lang("en"),
		h.Head(
			h.Meta(h.Charset("utf-8")),
			h.Meta(g.Attr("http-equiv", "Content-Security-Policy"), h.Content("default-src 'none'; style-src 'unsafe-inline'")),
			h.Meta(h.Name("viewport"), h.Content("width=device-width, initial-scale=1")),
			h.Meta(h.Name("color-scheme"), h.Content("light dark")),
			h.TitleEl(g.Text(title)),
			h.StyleEl(g.Raw(style)),
		),
		h.Body(body...),
	))
}

// pair returns one entry of a definition list.
func pair(title string, text ...g.Node) g.Node { return g.Group{h.Dt(g.Text(title)), h.Dd(text...)} }

// commands renders text, with the parts between backticks as code.
func commands(text string) g.Node {
	var out g.Group
	for {
		before, rest, _ := strings.Cut(text, "`")
		command, after, closed := strings.Cut(rest, "`")
		if !closed {
			return append(out, g.Text(text))
		}
		out = append(out, g.Text(before), h.Code(g.Text(command)))
		text = after
	}
}

// list renders a bulleted list, or returns nil if there are no items.
func list(title string, items []string, show func(string) g.Node) g.Node {
	if len(items) == 0 {
		return nil
	}
	var heading g.Node
	if title != "" {
		heading = h.H3(g.Text(title))
	}
	return g.Group{heading, h.Ul(g.Map(items, func(s string) g.Node { return h.Li(show(s)) }))}
}

func table(class string, titles []string, rows g.Group) g.Node {
	return h.Table(h.Class(class), h.THead(h.Tr(g.Map(titles, func(s string) g.Node { return h.Th(g.Text(s)) }))), h.TBody(rows))
}

func cell(text string) g.Node { return h.Td(g.Text(text)) }

func soft(format string, values ...any) g.Node {
	return h.P(h.Class("soft"), g.Textf(format, values...))
}

// moment renders a time in UTC as a machine-readable <time> element.
func moment(t time.Time, layout string) g.Node {
	return h.Time(h.DateTime(t.UTC().Format(time.RFC3339)), g.Text(t.UTC().Format(layout)))
}
