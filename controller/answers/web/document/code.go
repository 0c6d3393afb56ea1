package document

import (
	"strings"
	"unicode"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"
)

// CodeBlock renders a statement or a command with its lines. what is its class, and names it for screen readers.
// The button is hidden
// unless the page has a script for it.
func CodeBlock(what, text string) g.Node {
	// A bidirectional override would show another text than the one that is copied.
	visible := strings.Map(func(r rune) rune {
		if r != '\n' && r != '\t' && !unicode.IsGraphic(r) {
			return '?'
		}
		return r
	}, text)

	return h.Div(h.Class("code"),
		h.Pre(h.Class(what), g.Text(visible)),
		h.Button(h.Type("button"), h.Class("copy"), g.Attr("hidden"), h.Aria("label", "Copy the "+what), g.Text("Copy")),
	)
}
