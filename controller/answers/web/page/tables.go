package page

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// cell is a part of a dataTable. A numeric one is sorted by its value, which is negative if it is unknown.
type cell struct {
	content g.Node
	numeric bool
	value   float64
}

func textCell(s string) cell    { return cell{content: text(s)} }
func numberCell(v float64) cell { return cell{g.Text(number(v)), true, v} }

// countCell is not rounded, because a count can be compared with what it opens.
func countCell(n uint64) cell { return cell{g.Text(fmt.Sprint(n)), true, float64(n)} }

func timeCell(t time.Time) cell { return cell{text(dateTime(t)), true, float64(t.Unix())} }

func shareCell(v float64) cell {
	if v < 0 {
		return optionalCell(nil)
	}
	return cell{g.Text(percentage(v)), true, v}
}

func optionalCell(v *float64) cell {
	if v == nil {
		return cell{h.Small(g.Text("unknown")), true, -1}
	}
	return numberCell(*v)
}

func durationCell(d *durationpb.Duration) cell {
	if d == nil {
		return cell{text(""), true, -1}
	}
	return cell{g.Text(seconds(d.AsDuration().Seconds())), true, d.AsDuration().Seconds()}
}

// loadCell renders a load beside a bar.
func loadCell(load float64, label string, segments ...g.Node) cell {
	return cell{h.Div(h.Class("load"), h.Title(label), bar(label, segments...), h.Span(g.Text(number(load)))), true, load}
}

// dataTable is a table that the script can sort by any column.
type dataTable struct {
	title, note string
	columns     []string
	rows        [][]cell
	// partial is true if the rows are only a part of the result. The script does not sort them then.
	partial bool
	// sortLinks has an address for each column by which the server can sort a partial table. order is the column by
	// which it has, after a minus sign if it descends.
	sortLinks map[string]string
	order     string
}

func (t *dataTable) add(row ...cell) { t.rows = append(t.rows, row) }

func (t dataTable) draw() g.Node {
	if len(t.rows) == 0 {
		return nil
	}

	var head g.Group
	for i, name := range t.columns {
		head = append(head, h.Th(g.If(t.rows[0][i].numeric, h.Class("n")), t.heading(name)))
	}

	return h.Div(h.Class("scroll"), h.Table(h.Class("data"), g.If(t.partial, h.Data("partial", "")), h.THead(h.Tr(head)),
		h.TBody(g.Map(t.rows, func(row []cell) g.Node {
			return h.Tr(g.Map(row, func(c cell) g.Node {
				return h.Td(g.If(c.numeric, g.Group{h.Class("n"), h.Data("value", fmt.Sprintf("%.12g", c.value))}), c.content)
			}))
		}))))
}

func (t dataTable) heading(name string) g.Node {
	if !t.partial {
		return h.Button(g.Text(name))
	}

	address := t.sortLinks[name]
	return g.Group{
		g.If(t.order == name, h.Aria("sort", "ascending")),
		g.If(t.order == "-"+name, h.Aria("sort", "descending")),
		h.A(g.If(address != "", h.Href(address)), g.Text(name)),
	}
}

// tables renders who and what caused the load. The script turns the sections into tabs.
func (p *instancePage) tables() g.Node {
	if p.period.Restricted {
		return h.Section(h.Class("card"), empty(needsRole))
	}

	all := slices.DeleteFunc(append([]dataTable{
		p.statements(), p.transactions(),
		p.loadBy("application"), p.loadBy("user"), p.loadBy("client"), p.loadBy("database"), p.loadBy("wait"),
		p.connections(), p.changes("Changes", isMarked), p.changes("New statements", isFirstCall), p.errorLog(),
	}, p.loadByTags()...), func(t dataTable) bool { return len(t.rows) == 0 })
	key := func(t dataTable) g.Node { return h.Data("tab", strings.ToLower(t.title)) }
	return g.If(len(all) > 0, h.Section(h.Class("card tables"),
		h.Div(h.Class("tabs"), g.Attr("hidden"), g.Map(all, func(t dataTable) g.Node {
			return h.Button(key(t), g.Text(t.title), h.Small(g.Textf(" %d", len(t.rows))))
		})),
		g.Map(all, func(t dataTable) g.Node { return h.Section(key(t), h.H2(g.Text(t.title)), t.draw(), note(t.note)) }),
	))
}

func (p *instancePage) loadBy(dimension string) dataTable {
	t := dataTable{
		title: capitalized(dimension) + "s", columns: []string{capitalized(dimension), "Load", "Share"},
		note: "This load is sampled from the sessions, so it can differ from the chart.",
	}
	own := slices.DeleteFunc(slices.Clone(p.reply.GetLoad()), func(l *agentpb.SessionLoad) bool {
		return l.GetDimension() != dimension || l.GetSessions() <= 0
	})
	total := 0.0
	for _, l := range own {
		total += l.GetSessions()
	}

	for _, l := range own {
		share := l.GetSessions() / total
		load := loadCell(l.GetSessions(), percentage(share), segment("plain", 0, share))
		for _, before := range p.earlier.Diagnosis.Value.GetLoad() {
			if before.GetDimension() == dimension && before.GetName() == l.GetName() {
				load.content = g.Group{load.content, h.Small(h.Class("change"), g.Text("was "+number(before.GetSessions())))}
			}
		}
		t.add(textCell(joined(l.GetWorkload(), l.GetName())), load, shareCell(share))
	}
	return t
}

func (p *instancePage) transactions() dataTable {
	t := dataTable{
		title:   "Transactions",
		columns: []string{"Transaction", "Open", "Calls/s", "Statements", "In database", "In application", "Rollbacks"},
		note: "Open is the average number of open transactions. The statements and times are means for one transaction, " +
			"which is counted when it ends.",
	}
	for _, x := range p.reply.GetTransactions() {
		sequence := h.Ol(g.Map(x.GetStatements(), func(s string) g.Node { return h.Li(p.statementLink("", s)) }))
		if len(x.GetStatements()) == 0 {
			sequence = g.Text("(other transactions)")
		}
		length := x.GetInDatabase().AsDuration() + x.GetInApplication().AsDuration()
		t.add(cell{content: sequence}, numberCell(length.Seconds()*x.GetCallsPerSecond()), numberCell(x.GetCallsPerSecond()),
			numberCell(x.GetStatementCount()), durationCell(x.GetInDatabase()), durationCell(x.GetInApplication()),
			shareCell(x.GetRollbackShare()))
	}
	return t
}
