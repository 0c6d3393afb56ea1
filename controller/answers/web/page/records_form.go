package page

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// searchField is a parameter of the search of records.
type searchField struct {
	name  string
	label string
	hint  string
	// rare fields are folded while they are empty.
	rare bool
	// read copies a value that is not empty to the query.
	read func(f *form, spec *query.RecordsRequest)
}

func searchFields() []searchField {
	type spec = query.RecordsRequest
	return []searchField{
		{name: "database", label: "Database", read: func(f *form, s *spec) { s.Database = f.name("database") }},
		{name: "kind", label: "Kind", read: func(f *form, s *spec) { s.Records.Kinds = listOf(f.text("kind")) }},
		{name: "min", label: "At least", hint: "such as 500 ms", read: func(f *form, s *spec) {
			s.Records.MinMicroseconds = f.duration("min").Microseconds()
		}},
		{name: "group", label: "Group by", hint: "such as user, tag:route", read: func(f *form, s *spec) {
			s.Records.GroupBy = listOf(f.text("group"))
		}},
		{name: "pod", label: "Pod", rare: true, read: func(f *form, s *spec) {
			s.Pod, _, _ = strings.Cut(f.name("pod"), "/") // a member can have its container after the pod
		}},
		{name: "user", label: "User", rare: true, read: func(f *form, s *spec) { s.Records.User = f.text("user") }},
		{name: "client", label: "Client", hint: "an address or a network", rare: true, read: func(f *form, s *spec) {
			s.Records.Client = f.text("client")
		}},
		{name: "application", label: "Application", rare: true, read: func(f *form, s *spec) {
			s.Records.Application = f.text("application")
		}},
		{name: "dbname", label: "Database in the server", hint: "in MySQL, the schema", rare: true, read: func(f *form, s *spec) {
			s.Records.Database = strings.TrimPrefix(f.text("dbname"), "in ")
		}},
		{name: "table", label: "Table", hint: "with or without its schema", rare: true, read: func(f *form, s *spec) {
			s.Records.Table = f.text("table")
		}},
		{name: "error", label: "Error code", rare: true, read: func(f *form, s *spec) { s.Records.Error = firstWord(f.text("error")) }},
		{name: "tag", label: "Tags", hint: "NAME=VALUE", rare: true, read: func(f *form, s *spec) {
			s.Records.Tags = strings.Split(f.text("tag"), separator)
		}},
		{name: "rule", label: "Audit rule", hint: "a name, or * for any", rare: true, read: func(f *form, s *spec) {
			s.Records.Rule = strings.TrimPrefix(f.text("rule"), "rule ")
		}},
		{name: "digest", label: "Digest", rare: true, read: func(f *form, s *spec) {
			s.Digest, _, _ = strings.Cut(strings.TrimPrefix(strings.ToLower(f.text("digest")), "digest "), separator)
		}},
		{name: "trace", label: "Trace ID", hint: "or a traceparent", rare: true, read: func(f *form, s *spec) {
			s.Records.TraceID = f.text("trace")
		}},
	}
}

func listOf(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ' ' })
}

func firstWord(text string) string {
	word, _, _ := strings.Cut(text, " ")
	return word
}

// searchSpec reads the search of a view. It tries each field alone, so that the form can say which one is wrong.
func (v view) searchSpec(f *form) query.RecordsRequest {
	spec := query.RecordsRequest{PeriodRequest: v.spec()}
	spec.Records = &v1alpha1.RecordSearch{
		Slowest:   f.text("order") == "slowest",
		Execution: f.exactTime("execution"),
		InGroup:   f.groupKeys(),
	}

	for _, field := range searchFields() {
		if f.text(field.name) == "" {
			continue
		}
		field.read(f, &spec)

		alone := query.RecordsRequest{Records: &v1alpha1.RecordSearch{}}
		field.read(f, &alone)
		if _, err := query.RecordFilter(alone); err != nil {
			f.reject(field.name, err.Error())
		}
	}

	if spec.Records.Execution != nil && spec.Pod == "" {
		f.reject("pod", "an execution requires its pod")
	}
	return spec
}

// exactTime reads a parameter that only links set.
func (f *form) exactTime(name string) *metav1.MicroTime {
	if f.text(name) == "" {
		return nil
	}

	at, err := time.Parse(time.RFC3339, f.text(name))
	if err != nil {
		f.reject("link", fmt.Sprintf("the link is damaged: %s=%q must be an RFC 3339 time", name, f.text(name)))
	}
	return &metav1.MicroTime{Time: at}
}

// searchForm has the usual fields, and folds the others.
func (v view) searchForm(f *form) g.Node {
	usual := g.Group{f.input("namespace", "Namespace", "")}
	var rare g.Group
	usesRare := false
	for _, field := range searchFields() {
		switch {
		case field.name == "kind":
			usual = append(usual, f.choice(field.name, field.label, "all", agentpb.StoredKinds()...))
		case field.rare:
			rare = append(rare, f.input(field.name, field.label, field.hint))
			usesRare = usesRare || cmp.Or(f.text(field.name), f.problems[field.name]) != ""
		default:
			usual = append(usual, f.input(field.name, field.label, field.hint))
		}
	}

	kept := v.periodParameters()
	toolbar := v.with(nil).toolbar()
	if cmp.Or(f.problems["since"], f.problems["from"], f.problems["to"]) != "" {
		usual = append(usual, periodInputs(f))
		kept = map[string]string{}
		toolbar = nil
	}
	kept["order"] = f.text("order")
	kept["in"] = f.text("in")
	kept[narrowed] = v.search[narrowed]

	inGroup := h.P(text("Only the group "+joined(f.groupKeys()...)+". "), v.with(map[string]string{"in": ""}).link(g.Text("Show all")))

	return h.Section(h.Class("card"), toolbar,
		g.If(f.problems["link"] != "", alert(f.problems["link"])),
		h.Form(h.Action(recordsPath),
			h.Div(h.Class("search"), usual, h.Button(g.Text("Search"))),
			h.Details(h.Class("fields"), g.If(usesRare, g.Attr("open")), h.Summary(g.Text("More filters")), h.Div(h.Class("search"), rare)),
			g.Map(slices.Sorted(maps.Keys(kept)), func(name string) g.Node { return hidden(name, kept[name]) }),
		),
		g.If(f.text("in") != "", inGroup),
	)
}
