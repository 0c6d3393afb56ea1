package page

import (
	"cmp"
	"html"
	"regexp"
	"slices"
	"strconv"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"
)

// ofList returns the request for one of several lists, each of which has its own page and order.
func (r request) ofList(name string) request {
	r.list = name + "-"
	return r
}

// pageOf returns the rows of the requested page, and the links to the others. A page beyond the end is the last.
func pageOf[T any](r request, rows []T, size int) ([]T, g.Node) {
	if len(rows) <= size {
		return rows, nil
	}

	parameter := r.list + "page"
	last := (len(rows) + size - 1) / size
	n, _ := strconv.Atoi(r.query.Get(parameter)) // anything else is the first page
	n = min(max(n, 1), last)

	address := func(n int) string {
		if n < 1 || n > last {
			return ""
		}
		return r.address(map[string]string{parameter: strconv.Itoa(n)})
	}
	first := (n - 1) * size
	shown := rows[first:min(first+size, len(rows))]
	return shown, pager(first, len(shown), len(rows), address(n-1), address(n+1))
}

// pager says which rows a page has. An empty address means that there is no such page.
func pager(skipped, shown, total int, previous, next string, more ...g.Node) g.Node {
	link := func(address, label string) g.Node {
		return g.If(address != "", h.A(h.Class("button"), h.Href(address), g.Text(label)))
	}
	return h.Div(h.Class("pager"),
		h.Span(g.Textf("%d to %d of %d", skipped+1, skipped+shown, total)),
		g.Group(more),
		link(previous, "Previous"),
		link(next, "Next"),
	)
}

// paged draws one page of a table. If there are several, the headings are links that sort all rows.
func (t dataTable) paged(r request, size int) g.Node {
	parameter := r.list + "sort"
	order := r.query.Get(parameter)
	if len(t.rows) == 0 || len(t.rows) <= size && order == "" {
		return t.draw()
	}

	t.partial = true
	t.order = order
	t.sortLinks = map[string]string{}
	for i, name := range t.columns {
		next := name
		if order == name || t.rows[0][i].numeric && order != "-"+name {
			next = "-" + name
		}
		t.sortLinks[name] = r.address(map[string]string{parameter: next, r.list + "page": ""})
	}

	var links g.Node
	t.rows, links = pageOf(r, t.sortedRows(), size)
	return g.Group{t.draw(), links}
}

// sortedRows has the same order as the script.
func (t dataTable) sortedRows() [][]cell {
	name, descending := strings.CutPrefix(t.order, "-")
	column := slices.Index(t.columns, name)
	if column < 0 {
		return t.rows
	}

	type keyedRow struct {
		cells []cell
		text  string
	}
	var keyed []keyedRow
	for _, row := range t.rows {
		keyed = append(keyed, keyedRow{row, row[column].sortText()})
	}

	slices.SortStableFunc(keyed, func(a, b keyedRow) int {
		if descending {
			a, b = b, a
		}
		return cmp.Or(cmp.Compare(a.cells[column].value, b.cells[column].value), cmp.Compare(a.text, b.text))
	})

	var sorted [][]cell
	for _, row := range keyed {
		sorted = append(sorted, row.cells)
	}
	return sorted
}

var (
	htmlTag = regexp.MustCompile(`<[^>]*>`)
	digits  = regexp.MustCompile(`\d+`)
)

// sortText returns what a text cell shows. It pads numbers, so that db-2 comes before db-10.
func (c cell) sortText() string {
	if c.numeric || c.content == nil {
		return ""
	}

	var markup strings.Builder
	_ = c.content.Render(&markup) // a Builder does not fail
	shown := html.UnescapeString(htmlTag.ReplaceAllString(markup.String(), ""))
	return digits.ReplaceAllStringFunc(strings.ToLower(shown), func(number string) string {
		return strings.Repeat("0", max(0, 12-len(number))) + number
	})
}
