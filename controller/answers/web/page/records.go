package page

import (
	"context"
	"maps"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	recordsPath  = "records"
	recordsTitle = "Records"
	// narrowed is the parameter with which a search by trace ID has the period of its address.
	narrowed = "narrowed"
)

// recordsPage shows a search of records, or one execution.
type recordsPage struct {
	view
	request request
	input   *form
	reply   *query.Records
}

// with changes the search, and returns to its first page.
func (v view) with(changes map[string]string) view {
	v.search = maps.Clone(v.search)
	v.search["execution"] = ""
	maps.Copy(v.search, changes)
	return v
}

// pinned keeps the period of a live view, so that a link leads to the same records as the page counts.
func (v view) pinned() view {
	v.live = false
	return v
}

// searchView reads the parameters that all pages of a search share.
func searchView(f *form, now time.Time) view {
	v := view{
		namespace: f.namespace(),
		now:       now,
		search:    map[string]string{},
	}
	for _, name := range []string{"order", "execution", "in"} {
		v.search[name] = f.text(name)
	}
	for _, field := range searchFields() {
		v.search[field.name] = f.text(field.name)
	}
	v.search["namespace"] = v.namespace

	if f.text("trace") == "" {
		return v.withPeriod(f, defaultPeriod)
	}

	// A user who has a trace ID need not know its time. Only the links of a trace's own page can narrow its period.
	v.search[narrowed] = "1"
	if f.text(narrowed) == "" {
		return v.last(maxPeriod)
	}
	return v.withPeriod(f, maxPeriod)
}

func (s Source) recordsPage(ctx context.Context, r request) (Main, error) {
	f := newForm(r.query)
	f.preset("namespace", s.Namespace)

	v := searchView(f, r.now)
	spec := v.pinned().searchSpec(f)
	if !f.valid() {
		return invalidInput(recordsTitle, v.searchForm(f)), nil
	}
	if v.namespace == "" {
		return emptyInput(recordsTitle, v.searchForm(f), "Enter a namespace to search its records."), nil
	}

	search := func(ctx context.Context, spec query.RecordsRequest) (*query.Records, error) {
		return query.KindRecords.Ask(ctx, s.Queries, v.namespace, spec)
	}

	requested := spec.Clone()
	requested.Records.Cursor = f.text("cursor")
	if len(spec.Records.GroupBy) > 0 {
		requested.Records.Limit = v1alpha1.MaxRecords
	}

	reply, err := search(ctx, requested)
	if err != nil {
		return failedInput(recordsTitle, v.searchForm(f), err), nil
	}

	p := &recordsPage{
		view:    v,
		request: r,
		input:   f,
		reply:   reply,
	}
	if f.text("export") != "" {
		return p.download(ctx, f.text("export"), search, spec)
	}
	return Main{title: recordsTitle, body: p.draw(), static: true}, nil
}

func (p *recordsPage) draw() g.Node {
	title := recordsTitle
	if p.search["execution"] != "" {
		title = "Execution"
	}

	header := h.Header(h.Class("title"), h.H1(p.fleetLink(), g.Text(title)), p.downloadLink("csv"), p.downloadLink("json"))
	failures := g.Map(p.reply.Verdict().Basis().NotChecked, alert)
	missing := h.Details(h.Class("card"), g.If(len(failures) > 0, g.Attr("open")),
		h.Summary(g.Text("What is missing")),
		h.Ul(g.Map(p.reply.Dropped(p.now.Location()), func(s string) g.Node { return h.Li(text(s)) })),
	)

	switch {
	case p.search["execution"] == "":
		return g.Group{header, p.searchForm(p.input), failures, p.layers(), p.results(), missing}
	case len(p.reply.Records) == 0:
		return g.Group{header, failures, h.Section(h.Class("card"), empty("This execution is not stored.")), missing}
	}
	return g.Group{header, failures, p.execution(p.reply.Records[0]), p.layers(), missing}
}

func exactTime(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }

func (p *recordsPage) executionLink(r query.Record, content ...g.Node) g.Node {
	v := p.view
	v.search = map[string]string{
		"namespace": p.namespace,
		"pod":       r.Record.Value.GetPod(),
		"execution": exactTime(r.End()),
		"digest":    r.Record.Value.GetDigest(),
	}
	return v.link(content...)
}
