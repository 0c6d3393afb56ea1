package page

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	recordsPath  = "records"
	recordsTitle = "Records"
)

// recordsPage shows a search of records, or one execution.
type recordsPage struct {
	view
	input *form
	reply *query.Records
}

// with changes the search, and returns to its first page.
func (v view) with(changes map[string]string) view {
	v.search = maps.Clone(v.search)
	v.search["before"], v.search["execution"] = "", ""
	maps.Copy(v.search, changes)
	return v
}

func (s Source) recordsPage(ctx context.Context, r request) (Main, error) {
	f := newForm(r.query)
	if f.text("namespace") == "" {
		r.query.Set("namespace", s.Namespace)
	}

	v := view{
		namespace: f.namespace(),
		now:       r.now,
		search:    map[string]string{},
	}
	for _, name := range []string{"order", "execution", "before"} {
		v.search[name] = f.text(name)
	}
	for _, field := range searchFields() {
		v.search[field.name] = f.text(field.name)
	}
	v.search["namespace"] = v.namespace

	usual := defaultPeriod
	if f.text("trace") != "" { // a user who has a trace ID need not know its time
		usual = maxPeriod
	}
	v = v.withPeriod(f, usual)

	spec := v.searchSpec(f)
	if !f.valid() {
		return invalidInput(recordsTitle, v.searchForm(f)), nil
	}
	if v.namespace == "" {
		return emptyInput(recordsTitle, v.searchForm(f), "Enter a namespace to search its records."), nil
	}

	format := f.text("export")
	if format != "" {
		spec.Records.Limit = v1alpha1.MaxRecords
	}

	reply, err := ask[query.Records](ctx, s, v.namespace, spec)
	if err != nil {
		return failedInput(recordsTitle, v.searchForm(f), err), nil
	}

	p := &recordsPage{
		view:  v,
		input: f,
		reply: reply,
	}
	if format != "" {
		return p.download(format)
	}
	return Main{title: recordsTitle, body: p.draw(), static: true}, nil
}

func (p *recordsPage) download(format string) (Main, error) {
	name := "records-" + p.namespace + "-" + p.to.Format("20060102-1504") + "." + format
	var content strings.Builder
	switch format {
	case "csv":
		content.WriteString("\ufeff") // without it, Excel does not read the file as UTF-8
		page := func(context.Context, v1alpha1.DiagnosticQuerySpec) (*query.Records, error) { return p.reply, nil }
		_, err := query.ExportCSV(context.Background(), &content, page, v1alpha1.DiagnosticQuerySpec{Records: &v1alpha1.RecordSearch{}}, 1, func(int, int) {})
		return download(name, "text/csv", content.String()), err
	case "json":
		err := json.NewEncoder(&content).Encode(p.reply)
		return download(name, "application/json", content.String()), err
	}
	return Main{}, fmt.Errorf("%w: export=%q must be csv or json", errInvalid, format)
}

func (p *recordsPage) draw() g.Node {
	title := "Records"
	if p.search["execution"] != "" {
		title = "Execution"
	}
	header := h.Header(h.Class("title"), h.H1(p.fleetLink(), g.Text(title)), h.P(), p.downloadLink("csv"), p.downloadLink("json"))
	failures := g.Map(p.reply.Failures(), func(s string) g.Node { return h.P(h.Class("alert"), text(sentence(s))) })
	dropped := card("What is missing", h.Ul(g.Map(p.reply.Dropped(p.now.Location()), func(s string) g.Node { return h.Li(text(s)) })))
	if p.search["execution"] == "" {
		return g.Group{header, p.searchForm(p.input), failures, p.layers(), p.results(), dropped}
	}
	if len(p.reply.Records) == 0 {
		return g.Group{header, failures, h.Section(h.Class("card"), empty("This execution is not stored.")), dropped}
	}
	return g.Group{header, failures, p.execution(p.reply.Records[0]), p.layers(), dropped}
}

func (p *recordsPage) downloadLink(format string) g.Node {
	v := p.view
	v.search = maps.Clone(v.search)
	v.search["export"] = format
	return h.A(h.Class("button"), h.Href(v.url()), g.Attr("download"), g.Text("Export "+strings.ToUpper(format)))
}

func (p *recordsPage) results() g.Node {
	t := p.recordTable()
	if len(p.reply.GroupBy) > 0 {
		t = p.groupTable()
	}
	var older g.Node
	if n := len(p.reply.Records); n > 0 && uint64(n) < p.reply.Matched && p.search["order"] != "slowest" {
		next := p.with(map[string]string{"before": exactTime(p.reply.Records[n-1].End())})
		older = h.P(next.link(h.Class("button"), g.Text("Older")))
	}
	return h.Section(h.Class("card records"), h.H2(g.Text(p.reply.Count())), t.draw(), older,
		g.If(p.search["table"]+p.search["rule"] != "", note("A table behind a view, a procedure or a trigger is not seen.")),
		g.If(p.reply.Matched == 0, note("Only slow and failed statements, DDL, privilege changes, refused logins and the "+
			"matches of audit rules have records.")))
}

func exactTime(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }

func (p *recordsPage) executionLink(r query.Record, content ...g.Node) g.Node {
	v := p.view
	v.search = map[string]string{
		"namespace": p.namespace, "pod": r.Record.Value.GetPod(), "execution": exactTime(r.End()), "digest": r.Record.Value.GetDigest(),
	}
	return v.link(content...)
}

func (p *recordsPage) recordTable() dataTable {
	t := dataTable{columns: []string{"Statement", "Ended", "Member", "Kind", "Error", "User", "Client", "Tags", "Took", "Rows"}}
	for _, r := range p.reply.Records {
		x, sql := r.Record.Value, printable(r.Text())
		t.add(cell{content: p.executionLink(r, h.Code(h.Class("sql"), h.Title(sql), g.Text(sql)))}, textCell(p.clock(r.End())),
			textCell(r.Member), textCell(joined(append([]string{x.GetKind()}, x.GetRules()...)...)), textCell(errorText(x.GetEngine(), x.GetCode())),
			textCell(x.GetUser()), textCell(cmp.Or(r.Workload, x.GetClient())), textCell(joined(r.Tags()...)),
			durationCell(x.GetDuration()), numberCell(float64(x.GetRows())))
	}
	return t
}

// groupTable links each group to its records.
func (p *recordsPage) groupTable() dataTable {
	t := dataTable{columns: slices.Concat(p.reply.GroupBy, []string{"First", "Last", "Records", "Failed", "Total", "Longest"})}
	for _, m := range p.reply.Groups {
		x, filters := m.Value, map[string]string{"group": ""}
		var row []cell
		for i, key := range p.reply.KeysOf(x) {
			dimension := p.reply.GroupBy[i]
			if name, isTag := strings.CutPrefix(dimension, state.TagDimension); isTag {
				filters["tag"] = name + "=" + key
			} else {
				filters[dimension] = key
				if key == "" {
					filters = map[string]string{}
				}
			}
			if dimension == agentpb.ByDigest {
				key = joined(key, x.GetText())
			}
			row = append(row, textCell(key))
		}
		count := numberCell(float64(x.GetCount()))
		count.content = g.Text(fmt.Sprint(x.GetCount()))
		if _, exact := filters["group"]; exact && len(x.GetKeys()) > 0 {
			count.content = p.with(filters).link(count.content)
		}
		t.add(append(row, textCell(p.clock(x.GetFirst().AsTime())), textCell(p.clock(x.GetLast().AsTime())), count,
			numberCell(float64(x.GetFailed())), durationCell(x.GetTotal()), durationCell(x.GetLongest()))...)
	}
	return t
}
