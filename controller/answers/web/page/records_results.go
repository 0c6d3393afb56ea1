package page

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const (
	groupsPerPage = 100
	// maxTrail is the number of earlier pages that an address remembers, because a cursor only leads forward.
	maxTrail = 10
)

func (p *recordsPage) results() g.Node {
	title := units.Counted(p.reply.Matched, "record")
	var rows g.Node
	if len(p.reply.GroupBy) > 0 {
		title += " in " + units.Counted(len(p.reply.Groups)+p.reply.MoreGroups, "group")
		rows = p.groups()
	} else {
		rows = g.Group{p.recordTable().draw(), p.recordPager()}
	}

	tooMany := fmt.Sprintf("An export has the first %d. Choose a shorter period to export the others.", query.MaxExported)
	return h.Section(h.Class("card records"), h.H2(g.Text(title)), rows,
		note(printable(p.reply.Headline())),
		g.If(len(p.reply.GroupBy) == 0 && p.reply.Matched > query.MaxExported, note(tooMany)),
		g.If(p.search["table"]+p.search["rule"] != "",
			note("Only an audit rule sees a table behind a view. A table behind a procedure or a trigger is not seen.")),
		g.If(p.reply.Matched == 0, note("Without an audit, only slow and failed statements, DDL, privilege changes, refused logins "+
			"and writes of more than 1,000 rows have records.")),
	)
}

// sortedByServer lets a table have only the two orders of a search, which cover all that match.
func (p *recordsPage) sortedByServer(t dataTable, usual, slowest string) dataTable {
	t.partial = true
	t.sortLinks = map[string]string{
		usual:   p.pinned().with(map[string]string{"order": ""}).url(),
		slowest: p.pinned().with(map[string]string{"order": "slowest"}).url(),
	}

	t.order = "-" + usual
	if p.search["order"] == "slowest" {
		t.order = "-" + slowest
	}
	return t
}

func (p *recordsPage) recordTable() dataTable {
	t := dataTable{columns: []string{"Statement", "Ended", "Member", "Kind", "Error", "User", "Client", "Tags", "Took", "Rows"}}
	for _, r := range p.reply.Records {
		x := r.Record.Value
		sql := printable(r.Text())
		rows := countCell(x.GetRows())
		if measure.RowsOf(x) == "" {
			rows = optionalCell(nil)
		}

		t.add(
			cell{content: p.executionLink(r, h.Code(h.Class("sql"), h.Title(sql), g.Text(sql)))},
			textCell(p.clock(r.End())),
			textCell(r.Member),
			detailedCell(x.GetKind(), prefixed("rule ", joined(x.GetRules()...))),
			detailedCell(x.GetCode(), errorName(x.GetEngine(), x.GetCode())),
			detailedCell(x.GetUser(), prefixed("in ", x.GetDatabase())),
			detailedCell(x.GetClient(), joined(r.Workload, x.GetApplication())),
			textCell(joined(r.Tags()...)),
			durationCell(x.GetDuration()),
			rows,
		)
	}
	return p.sortedByServer(t, "Ended", "Took")
}

func detailedCell(value, detail string) cell {
	return cell{content: g.Group{text(value), g.If(detail != "", h.Small(text(detail)))}}
}

// recordPager keeps the position of each earlier page in the parameter trail, as the skipped records and the cursor.
func (p *recordsPage) recordPager() g.Node {
	cursor := p.input.text("cursor")
	if cursor == "" && p.reply.Next == "" {
		return nil
	}

	address := func(skipped, cursor string, trail []string) string {
		position := map[string]string{"skipped": skipped, "cursor": cursor, "trail": strings.Join(trail, " ")}
		return p.pinned().with(position).url()
	}
	skipped, _ := strconv.Atoi(p.input.text("skipped")) // anything else counts from the start
	trail := strings.Fields(p.input.text("trail"))

	var previous, next string
	if len(trail) > 0 {
		earlier, itsCursor, _ := strings.Cut(trail[len(trail)-1], ":")
		previous = address(earlier, itsCursor, trail[:len(trail)-1])
	}
	if p.reply.Next != "" {
		longer := append(trail, fmt.Sprint(skipped, ":", cursor))
		next = address(strconv.Itoa(skipped+len(p.reply.Records)), p.reply.Next, longer[max(0, len(longer)-maxTrail):])
	}

	first := g.If(cursor != "", button(address("", "", nil), "First"))
	return pager(skipped, len(p.reply.Records), int(p.reply.Matched), previous, next, first)
}

// groups can be sorted by any column if the reply has all of them.
func (p *recordsPage) groups() g.Node {
	t := p.groupTable()
	if p.reply.MoreGroups == 0 {
		return t.paged(p.request, groupsPerPage)
	}

	t = p.sortedByServer(t, "Records", "Total")
	var links g.Node
	t.rows, links = pageOf(p.request, t.rows, groupsPerPage)
	limit := fmt.Sprintf("Only the first %d groups are listed and exported. Add a filter to see the others.", len(p.reply.Groups))
	return g.Group{t.draw(), links, note(limit)}
}

// groupTable links each count to its records.
func (p *recordsPage) groupTable() dataTable {
	var t dataTable
	for _, dimension := range p.reply.GroupBy {
		t.columns = append(t.columns, capitalized(dimension))
	}
	t.columns = append(t.columns, "First", "Last", "Records", "Failed", "Total", "Longest")

	for _, m := range p.reply.Groups {
		x := m.Value
		var row []cell
		for i, key := range p.reply.KeysOf(x) {
			row = append(row, keyCell(p.reply.GroupBy[i], key, x))
		}

		count := countCell(x.GetCount())
		if len(x.GetKeys()) == len(p.reply.GroupBy) { // the others have no keys
			count.content = p.ofGroup(x).link(count.content)
		}

		first := x.GetFirst().AsTime()
		last := x.GetLast().AsTime()
		t.add(append(row,
			cell{g.Text(p.clock(first)), true, float64(first.Unix())},
			cell{g.Text(p.clock(last)), true, float64(last.Unix())},
			count,
			countCell(x.GetFailed()),
			durationCell(x.GetTotal()),
			durationCell(x.GetLongest()),
		)...)
	}
	return t
}

func keyCell(dimension, key string, x *agentpb.RecordGroup) cell {
	switch dimension {
	case agentpb.ByDigest:
		sql := printable(x.GetText())
		return cell{content: g.Group{h.Code(h.Class("sql"), h.Title(sql), text(sql)), h.Small(text(key))}}
	case agentpb.ByError:
		return textCell(errorText("", key))
	}
	return textCell(key)
}

// ofGroup selects by the group's keys. A filter with the same value can match more, such as a user's roles.
func (p *recordsPage) ofGroup(x *agentpb.RecordGroup) view {
	keys, _ := url.ParseQuery(p.search["in"]) // searchSpec has checked it
	for i, key := range x.GetKeys() {
		keys.Set(p.reply.GroupBy[i], key)
	}
	return p.pinned().with(map[string]string{"group": "", "in": keys.Encode()})
}

// groupKeys reads the parameter "in" as a RecordSearch.InGroup.
func (f *form) groupKeys() []string {
	keys, err := url.ParseQuery(f.text("in"))
	if err != nil {
		f.reject("link", "the link is damaged: its group cannot be read")
	}

	var pairs []string
	for dimension := range keys {
		pairs = append(pairs, dimension+"="+keys.Get(dimension))
	}
	slices.Sort(pairs)
	return pairs
}
