package page

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const recordsPath = "records"

// searchField is a parameter of the search that has an input.
type searchField struct{ name, label, example string }

var searchFields = []searchField{
	{"namespace", "Namespace", ""}, {"database", "Database", "all"}, {"pod", "Pod", "all"},
	{"trace", "Trace ID", "or a traceparent"}, {"min", "At least", "500ms"}, {"digest", "Digest", ""},
	{"user", "User", ""}, {"client", "Client", "10.2.0.0/16"}, {"table", "Table", "billing.cards"},
	{"error", "Error code", "40P01"}, {"tag", "Tag", "route=/pay"}, {"rule", "Audit rule", "* for any"},
	{"group", "Group by", "user,table or tag:route"},
}

// searchParameters have no text input.
var searchParameters = []string{"kind", "order", "execution", "before"}

// recordsPage shows a search of records, or one execution.
type recordsPage struct {
	view
	reply *query.Records
}

// recordsView returns a search in the same period and scope.
func (v view) recordsView(search map[string]string) view {
	all := map[string]string{"namespace": v.namespace, "database": v.database, "pod": v.pod, "digest": v.digest}
	maps.Copy(all, search)
	return view{namespace: v.namespace, now: v.now, from: v.from, to: v.to, live: v.live, export: v.export, search: all}
}

// with changes the search, and returns to its first page.
func (v view) with(changes map[string]string) view {
	v.search = maps.Clone(v.search)
	v.search["before"], v.search["execution"] = "", ""
	maps.Copy(v.search, changes)
	return v
}

// recordsButton leads to the records of a view. Those of a statement start with the slowest.
func (v view) recordsButton() g.Node {
	if v.digest != "" {
		return v.slowestButton(v.digest)
	}
	return g.If(!v.export && v.search == nil, v.recordsView(nil).link(h.Class("button"), g.Text("Records")))
}

func (v view) slowestButton(digest string) g.Node {
	search := v.recordsView(map[string]string{"digest": digest, "order": "slowest"})
	return g.If(!v.export, search.link(h.Class("button"), g.Text("Slowest executions")))
}

func (s Source) recordsPage(ctx context.Context, q url.Values, now time.Time) (Main, error) {
	v := view{now: now.Truncate(time.Second), search: map[string]string{}}
	for _, f := range searchFields {
		v.search[f.name] = strings.TrimSpace(q.Get(f.name))
	}
	for _, name := range searchParameters {
		v.search[name] = q.Get(name)
	}
	v.namespace = cmp.Or(v.search["namespace"], s.Namespace)
	v.search["namespace"] = v.namespace
	if v.search["trace"] != "" && !q.Has("since") { // a user who has a trace ID need not know its time
		q.Set("since", maxPeriod.String())
	}
	v, err := v.withPeriod(q)
	if err != nil {
		return Main{}, err
	}
	p := &recordsPage{view: v}
	spec, err := v.searchSpec()
	if err != nil || v.namespace == "" {
		hint := "Enter a namespace to search its records."
		if err != nil {
			hint = sentence(err.Error())
		}
		return Main{title: "Records", static: true, body: g.Group{p.form(), h.P(h.Class("alert"), text(hint))}}, nil
	}
	format := q.Get("export")
	if format != "" {
		spec.Records.Limit = v1alpha1.MaxRecords
	}

	p.reply, err = s.Records(ctx, v.namespace, spec)
	if err != nil {
		return Main{}, err
	}

	if format != "" {
		return p.download(format)
	}
	return Main{title: "Records", body: p.draw(), static: true, interactive: true}, nil
}

func (v view) searchSpec() (spec v1alpha1.DiagnosticQuerySpec, _ error) {
	q, spec := v.search, v.spec()
	spec.Type, spec.Policy, spec.Pod, spec.Digest = v1alpha1.QueryRecords, "", q["pod"], q["digest"]
	spec.Database = q["database"]
	split := func(list string) []string {
		return strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ' ' })
	}
	spec.Records = &v1alpha1.RecordSearch{
		Kinds: split(q["kind"]), User: q["user"], Client: q["client"], Table: q["table"], Error: q["error"], Rule: q["rule"],
		TraceID: q["trace"], Slowest: q["order"] == "slowest", GroupBy: split(q["group"]),
	}
	if q["tag"] != "" {
		spec.Records.Tags = []string{q["tag"]}
	}
	least, err := time.ParseDuration(cmp.Or(q["min"], "0s"))

	spec.Records.MinMicroseconds = least.Microseconds()
	if err != nil {
		return spec, fmt.Errorf("the duration %q needs a unit, as in 500ms", q["min"])
	}

	for name, field := range map[string]**metav1.MicroTime{"execution": &spec.Records.Execution, "before": &spec.Records.Before} {
		if at, err := time.Parse(time.RFC3339, q[name]); err == nil {
			*field = &metav1.MicroTime{Time: at}
		} else if q[name] != "" {
			return spec, fmt.Errorf("%s=%q must be an RFC 3339 time", name, q[name])
		}
	}
	if v.namespace != "" && validation.IsDNS1123Label(v.namespace) != nil {
		return spec, fmt.Errorf("%q is not the name of a namespace", v.namespace)
	}
	_, err = query.RecordFilter(spec)
	return spec, err
}

func (p *recordsPage) download(format string) (Main, error) {
	m, content := Main{File: "records-" + p.namespace + "-" + p.to.Format("20060102-1504") + "." + format}, &strings.Builder{}
	var err error
	switch format {
	case "csv":
		m.contentType = "text/csv"
		content.WriteString("\ufeff") // without it, Excel does not read the file as UTF-8
		err = p.reply.WriteCSV(content)
	case "json":
		m.contentType = "application/json"
		err = json.NewEncoder(content).Encode(p.reply)
	default:
		err = fmt.Errorf("%w: export=%q must be csv or json", errInvalid, format)
	}
	m.content = content.String()
	return m, err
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
		return g.Group{header, p.form(), failures, p.layers(), p.results(), dropped}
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

func (p *recordsPage) form() g.Node {
	input := func(f searchField) g.Node {
		return h.Label(g.Text(f.label), h.Input(h.Name(f.name), h.Value(p.search[f.name]), h.Placeholder(f.example)))
	}
	choice := func(name, label, unset string, values ...string) g.Node {
		return h.Label(g.Text(label), h.Select(h.Name(name), h.Option(h.Value(""), g.Text(unset)),
			g.Map(values, func(value string) g.Node { return h.Option(g.If(p.search[name] == value, h.Selected()), g.Text(value)) })))
	}
	var period g.Group
	for name, value := range p.periodParameters() {
		period = append(period, hidden(name, value))
	}
	return h.Section(h.Class("card"), p.with(nil).toolbar(), h.Form(h.Class("search"), h.Action(recordsPath),
		g.Map(searchFields, input), choice("kind", "Kind", "all", agentpb.StoredKinds()...), choice("order", "Order", "latest", "slowest"),
		period, h.Button(g.Text("Search"))))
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
			textCell(r.Member), textCell(joined(append([]string{x.GetKind()}, x.GetRules()...)...)), textCell(x.GetCode()),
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
