package page

import (
	_ "embed" // for page.css and live.js
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/controller/report"
)

//go:embed page.css
var style string

//go:embed live.js
var script string

// Stylesheet returns the CSS of all pages.
func Stylesheet() string { return report.Stylesheet() + style }

// Script returns the JavaScript for live updates.
func Script() string { return script }

// Main is the content of a page below the navigation bar.
type Main struct {
	title string
	body  g.Node
	// static disables live updates.
	static bool
	// Halted is true if the kill switch is on.
	Halted bool
}

// Render writes only the content, for a live update.
func (m Main) Render(w io.Writer) error {
	if err := m.node().Render(w); err != nil {
		return fmt.Errorf("write page: %w", err)
	}
	return nil
}

func (m Main) node() g.Node {
	if !m.Halted {
		return m.body
	}
	return g.Group{h.P(h.Class("bad"), g.Text("The kill switch is on. No fault can start in this cluster.")), m.body}
}

// Write writes the whole page.
func (f Frame) Write(w io.Writer, m Main) error {
	link := func(to, text string) g.Node { return h.A(h.Href(to), g.Text(text)) }
	newer := g.Group{h.Script(h.Src("/live.js"), h.Defer()), h.NoScript(h.Meta(g.Attr("http-equiv", "refresh"), h.Content("15")))}
	if m.static {
		newer = nil
	}
	return writeDocument(w, m.title, newer,
		h.Nav(h.B(g.Text("Mooring")), link("/", "Fleet"), g.If(f.Nodes, link("/nodes", "Nodes")), link("/experiments", "Experiments"), link("/reports", "Reports"),
			h.Form(h.Method("post"), h.Action("/logout"), h.Small(g.Text(f.User+" ")), h.Button(g.Text("Log out")))),
		h.P(h.ID("stale"), h.Class("bad"), g.Attr("hidden"), g.Text("Live updates have stopped. Reload the page.")),
		h.Main(m.node()), h.Footer(h.Class("soft"), g.Text("As of "), h.Span(h.ID("as-of"), g.Text(Stamp(f.Now))), g.Text(".")),
	)
}

// Login writes the login form. message explains why the previous token was rejected, and is
// empty on the first attempt.
func Login(w io.Writer, message string) error {
	var bad g.Node
	if message != "" {
		bad = h.P(h.Class("bad"), g.Text(message))
	}
	return writeDocument(w, "Log in", nil, h.Main(h.Class("login"),
		h.H1(g.Text("Mooring")),
		h.P(g.Text("Log in with a Kubernetes token for this cluster. You can see the namespaces in which you have permission to list DatabasePolicies.")), bad,
		h.Form(h.Method("post"), h.Action("/login"),
			h.Label(h.For("token"), g.Text("Token")),
			h.Input(h.ID("token"), h.Name("token"), h.Type("password"), h.AutoComplete("off"), h.Required(), h.AutoFocus()),
			h.Button(g.Text("Log in"))),
		h.P(h.Class("soft"), g.Text("For a service account: "), h.Code(g.Text("kubectl create token NAME"))),
	))
}

// Apart writes a page with a single message, such as "not found".
func Apart(w io.Writer, title, text string) error {
	return writeDocument(w, title, nil, h.Main(h.H1(g.Text(title)), h.P(g.Text(text)), h.P(h.A(h.Href("/"), g.Text("Back to the fleet overview")))))
}

func writeDocument(w io.Writer, title string, head g.Node, body ...g.Node) error {
	err := h.Doctype(h.HTML(h.Lang("en"),
		h.Head(
			h.Meta(h.Charset("utf-8")), h.Meta(h.Name("viewport"), h.Content("width=device-width, initial-scale=1")),
			h.Meta(h.Name("color-scheme"), h.Content("light dark")), h.TitleEl(g.Text(title+" · Mooring")),
			h.Link(h.Rel("stylesheet"), h.Href("/style.css")), head,
		),
		h.Body(body...),
	)).Render(w)
	if err != nil {
		return fmt.Errorf("write page: %w", err)
	}
	return nil
}

func table(class string, titles []string, rows g.Node) g.Node {
	return h.Div(h.Class("wide"), h.Table(h.Class(class), h.THead(h.Tr(g.Map(titles, func(s string) g.Node { return h.Th(g.Text(s)) }))), h.TBody(rows)))
}

// row renders a table row. titles are the column headings.
func row(titles []string, contents ...g.Node) g.Node { return h.Tr(cells(titles, contents...)) }

// cells renders table cells that carry their column headings. Narrow screens stack the cells and hide
// the table header.
func cells(titles []string, contents ...g.Node) g.Group {
	var out g.Group
	for i, c := range contents {
		out = append(out, h.Td(g.Attr("data-t", titles[i]), c))
	}
	return out
}

// share renders a value with a bar that shows its share of the limit. A limit of 0 means no limit.
func share(text string, value, limit float64, limitText string) g.Node {
	if limit <= 0 {
		return g.Text(text)
	}
	return g.Group{g.Text(text + " of " + limitText), h.Meter(g.Attr("min", "0"), g.Attr("max", "1"), g.Attr("high", "0.9"), h.Value(fmt.Sprintf("%.3f", min(value/limit, 1))))}
}

// Stamp formats a time of day in UTC.
func Stamp(t time.Time) string { return t.UTC().Format("15:04:05 UTC") }

func clock(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.DateTime)
}

// joinNames joins the first three names with commas, and appends the number of remaining names.
func joinNames(all []string) string {
	const most = 3
	if len(all) > most {
		all = append(slices.Clone(all[:most]), fmt.Sprintf("and %d more", len(all)-most))
	}
	return strings.Join(all, ", ")
}
