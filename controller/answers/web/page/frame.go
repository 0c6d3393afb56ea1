package page

import (
	"cmp"
	"embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"strings"
	"sync"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/answers/web/document"
)

//go:embed *.css *.js
var assets embed.FS

// joinedAssets returns the content of the files that match some patterns.
func joinedAssets(patterns ...string) string {
	var all strings.Builder
	added := map[string]bool{}
	for _, pattern := range patterns {
		names, _ := fs.Glob(assets, pattern) // the patterns are constants
		for _, name := range names {
			content, _ := assets.ReadFile(name) // it is embedded
			if !added[name] {
				all.Write(content)
			}
			added[name] = true
		}
	}
	return all.String()
}

var (
	// stylesheet starts with the rules that the others refine.
	stylesheet = sync.OnceValue(func() string {
		return document.Stylesheet() + joinedAssets("page.css", "diagnosis.css", "*.css")
	})
	// exportScript works without a server.
	exportScript = sync.OnceValue(func() string { return joinedAssets("chart.js", "table.js", "copy.js") })
	liveScript   = sync.OnceValue(func() string { return exportScript() + joinedAssets("update.js", "live.js") })
)

// Stylesheet returns the CSS of all pages.
func Stylesheet() string { return stylesheet() }

// Main is the content of a page below the navigation bar.
type Main struct {
	title string
	body  g.Node
	// status is that of the response, or 0 for success.
	status int
	// static disables live updates.
	static bool
	// redirect is the address of the page to show instead.
	redirect string
	// File is the name under which an exported page is saved.
	File string
	// contentType and content are set for a file that is no page.
	contentType string
	content     func(io.Writer) error
	// untrusted is true for a file that other users have written. The browser shows it in a sandbox.
	untrusted bool
	// Halted is true if the kill switch is on.
	Halted bool
}

// Status returns the HTTP status.
func (m Main) Status() int {
	if m.redirect != "" {
		return http.StatusSeeOther
	}
	return cmp.Or(m.status, http.StatusOK)
}

// Render writes only the content, for a live update.
func (m Main) Render(w io.Writer) error {
	if m.body == nil {
		return errors.New("this address has no live updates")
	}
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
	if m.content != nil {
		return m.content(w)
	}
	if m.File != "" {
		return writeExport(w, m)
	}

	onController := f.User != ""
	head := g.Group{
		h.Base(h.Href(cmp.Or(f.Base, "/"))), h.Link(h.Rel("stylesheet"), h.Href(cmp.Or(f.Base, "/")+"style.css")),
		h.Script(h.Src("live.js"), h.Defer()),
		g.If(onController, h.Script(h.Src("access.js"), h.Defer())),
		g.If(!m.static, h.NoScript(h.Meta(g.Attr("http-equiv", "refresh"), h.Content("15")))),
	}
	return writeHTML(w, m.title, head, g.If(!m.static, h.Class("live")),
		h.Nav(h.B(g.Text("Mooring")), g.Map(routes(), f.menuLink),
			h.Small(h.Class("updated"), g.Text("Updated "), h.Span(h.ID("as-of"), g.Text(f.Now.Format(stampLayout)))),
			g.If(onController, h.Form(h.Method("post"), h.Action("logout"),
				h.Small(g.Text(f.User+" ")), h.Button(g.Text("Log out"))))),
		h.P(h.ID("stale"), h.Class("alert"), h.Role("alert"), g.Attr("hidden")),
		h.Main(m.node()),
	)
}

func (f Frame) menuLink(x route) g.Node {
	return g.If(x.menu != "" && f.Access&x.needs == x.needs, h.A(h.Href(cmp.Or(x.pattern[1:], "./")), g.Text(x.menu)))
}

// Login writes the login form. message explains why the previous token was rejected, and is
// empty on the first attempt. next is the address to open afterwards.
func Login(w io.Writer, message, next string) error {
	var bad g.Node
	if message != "" {
		bad = h.P(h.Class("bad"), g.Text(message))
	}

	return writeDocument(w, "Log in", h.Main(h.Class("login"),
		h.H1(g.Text("Mooring")),
		h.P(g.Text("Log in with a Kubernetes token for this cluster. You can see the namespaces in which you have permission to list DatabasePolicies.")), bad,
		h.Form(h.Method("post"), h.Action("/login"),
			h.Input(h.Type("hidden"), h.Name("next"), h.Value(next)),
			h.Label(h.For("token"), g.Text("Token")),
			h.Input(h.ID("token"), h.Name("token"), h.Type("password"), h.AutoComplete("off"), h.Required(), h.AutoFocus()),
			h.Button(g.Text("Log in"))),
		h.P(h.Class("soft"), g.Text("For a service account: "), h.Code(g.Text("kubectl create token NAME"))),
	))
}

// Apart writes a page with a single message, such as "not found". base is the path of the fleet page.
func Apart(w io.Writer, base, title, text string) error {
	return writeDocument(w, title,
		h.Main(h.H1(g.Text(title)), h.P(g.Text(text)), h.P(h.A(h.Href(base), g.Text("Back to the fleet overview")))))
}

func writeDocument(w io.Writer, title string, body g.Node) error {
	return writeHTML(w, title, h.Link(h.Rel("stylesheet"), h.Href("/style.css")), body)
}

func writeHTML(w io.Writer, title string, head g.Node, body ...g.Node) error {
	err := h.Doctype(h.HTML(h.Lang("en"),
		h.Head(
			h.Meta(h.Charset("utf-8")), h.Meta(h.Name("viewport"), h.Content("width=device-width, initial-scale=1")),
			h.Meta(h.Name("color-scheme"), h.Content("light dark")), h.TitleEl(g.Text(title+" · Mooring")),
			head,
		),
		h.Body(body...),
	)).Render(w)
	if err != nil {
		return fmt.Errorf("write page: %w", err)
	}
	return nil
}

func table(class string, titles []string, rows g.Node) g.Node {
	return h.Div(h.Class("wide"),
		h.Table(h.Class(class), h.THead(h.Tr(g.Map(titles, func(s string) g.Node { return h.Th(g.Text(s)) }))), h.TBody(rows)))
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
	return g.Group{
		g.Text(text + " of " + limitText),
		h.Meter(g.Attr("min", "0"), g.Attr("max", "1"), g.Attr("high", "0.9"), h.Value(fmt.Sprintf("%.3f", min(value/limit, 1)))),
	}
}

const stampLayout = "15:04:05 MST"

// dateTime formats a time in its own zone. It returns "" for the zero value.
func dateTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Format(document.DateTimeLayout)
}

// joinNames joins the first three names with commas, and appends the number of remaining names.
func joinNames(all []string) string {
	const most = 3
	return units.AbbreviateWithComma(all, most)
}
