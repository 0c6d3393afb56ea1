package page

import (
	"cmp"
	"slices"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// healthOrder starts with the worst.
var healthOrder = []string{
	agentpb.HealthCritical, agentpb.HealthWarning, agentpb.HealthUnknown, agentpb.HealthSilenced, agentpb.HealthOK,
}

// healthOf is at least a warning if the instance has a problem.
func healthOf(i *query.InstanceState) string {
	if i.Trouble != "" && i.Health != agentpb.HealthCritical {
		return agentpb.HealthWarning
	}
	return cmp.Or(i.Health, agentpb.HealthUnknown)
}

// latestLoad is negative if it is unknown.
func latestLoad(i *query.InstanceState) float64 {
	if len(i.Trend) == 0 {
		return -1
	}
	return float64(i.Trend[len(i.Trend)-1])
}

// The states by which instances can be selected.
const (
	stateProblem = "problem"
	stateFault   = "fault"
	stateUnknown = "unknown"
)

var instanceStates = map[string]func(*query.InstanceState) bool{
	stateProblem: func(i *query.InstanceState) bool { return i.Trouble != "" },
	stateFault:   func(i *query.InstanceState) bool { return len(i.Faults) > 0 },
	stateUnknown: func(i *query.InstanceState) bool { return healthOf(i) == agentpb.HealthUnknown },
}

// joinedStates selects the instances that have both some states and another.
func joinedStates(states, another string) string {
	all := strings.Fields(states + " " + another)
	slices.Sort(all)
	return strings.Join(slices.Compact(all), " ")
}

// filter selects instances. An empty field selects all.
type filter struct {
	search string
	// state has keys of instanceStates, separated by spaces.
	state  string
	grade  string
	site   string
	engine string
}

// searchWords returns the words of a search in lower case, without the kind in a name such as pod/NAME.
func searchWords(search string) []string {
	words := strings.Fields(strings.ToLower(search))
	for i := range words {
		for _, kind := range []string{"pod/", "node/", "nodepool/"} {
			words[i] = strings.TrimPrefix(words[i], kind)
		}
	}
	return words
}

// containsAll ignores the case of the text. The words must be in lower case.
func containsAll(text string, words []string) bool {
	text = strings.ToLower(text)
	return !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(text, word) })
}

func (f *Fleet) matches(i *query.InstanceState) bool {
	is := func(wanted, value string) bool { return wanted == "" || wanted == value }
	about := joined(i.Namespace+"/"+i.Pod, i.Namespace+"/"+i.Server, i.Namespace+"/"+i.Database, i.Cluster,
		i.Role, i.Engine, i.Grade, i.Node, i.Trouble, healthOf(i))
	if !containsAll(about, searchWords(f.filter.search)) {
		return false
	}

	for state := range strings.FieldsSeq(f.filter.state) {
		has := instanceStates[state]
		if has == nil || !has(i) {
			return false
		}
	}
	return is(f.Namespace, i.Namespace) && is(f.Host, i.Node) &&
		is(f.filter.grade, i.Grade) && is(f.filter.site, i.Site) && is(f.filter.engine, i.Engine)
}

// applyFilters keeps the selected instances, and sorts the sick ones first.
func (f *Fleet) applyFilters() {
	f.unfiltered = f.Instances
	f.Instances = slices.DeleteFunc(slices.Clone(f.Instances), func(i query.InstanceState) bool { return !f.matches(&i) })
	if len(f.Instances) > rowsPerPage { // the busiest belong on the first page
		slices.SortStableFunc(f.Instances, func(a, b query.InstanceState) int { return cmp.Compare(latestLoad(&b), latestLoad(&a)) })
	}
	slices.SortStableFunc(f.Instances, func(a, b query.InstanceState) int {
		return cmp.Or(slices.Index(healthOrder, healthOf(&a))-slices.Index(healthOrder, healthOf(&b)), len(b.Faults)-len(a.Faults))
	})
}

// options returns the sorted values that a field has in the fleet, and the given ones.
func (f Fleet) options(field func(*query.InstanceState) string, values ...string) []string {
	for i := range f.unfiltered {
		values = append(values, field(&f.unfiltered[i]))
	}
	slices.Sort(values)
	return slices.DeleteFunc(slices.Compact(values), func(s string) bool { return s == "" })
}

func (f Fleet) filters() g.Node {
	choice := func(name, chosen string, field func(*query.InstanceState) string, more ...string) g.Node {
		all := f.options(field, append(more, chosen)...)
		return h.Select(h.Name(name), h.Aria("label", name), g.If(len(all) == 0, h.Disabled()),
			h.Option(h.Value(""), g.Text("All "+name+"s")),
			g.Map(all, func(s string) g.Node { return h.Option(g.If(s == chosen, h.Selected()), text(s)) }))
	}
	namespace := choice("namespace", f.Namespace, func(i *query.InstanceState) string { return i.Namespace })
	if f.OneNamespace {
		namespace = h.Label(g.Text("Namespace "), h.Input(h.Name("namespace"), h.Value(f.Namespace), g.Attr("size", "10")))
	}

	return h.Form(h.Class("toolbar filters"), h.Action("./"), h.Role("search"),
		searchInput(f.filter.search, "Search names, hosts and findings"),
		namespace,
		choice("state", f.filter.state, func(*query.InstanceState) string { return "" }, stateProblem, stateFault, stateUnknown),
		choice("grade", f.filter.grade, func(i *query.InstanceState) string { return i.Grade }),
		choice("zone", f.filter.site, func(i *query.InstanceState) string { return i.Site }),
		choice("engine", f.filter.engine, func(i *query.InstanceState) string { return i.Engine }),
		hidden("by", string(f.By)), hidden("host", f.Host), hidden("sort", f.request.query.Get("sort")),
		h.NoScript(h.Button(g.Text("Apply"))),
	)
}

func searchInput(value, hint string) g.Node {
	return h.Input(h.Type("search"), h.Name("q"), h.Value(printable(value)), h.Aria("label", "Search"), h.AutoComplete("off"),
		h.Placeholder(hint+" (/)"))
}

// list renders one row for each instance.
func (f Fleet) list() g.Node {
	t := dataTable{columns: []string{"Instance", "Health", "Load, 10 min", "Calls/s", "p99", "Errors/s", "CPU", "Memory", "Lag"}}

	top := float32(1)
	for i := range f.Instances {
		top = max(top, highestOf(f.Instances[i].Trend))
	}

	for _, i := range f.Instances {
		name := h.A(h.Href(instancePath(&i)), g.If(f.Namespace == "", h.Span(text(i.Namespace+"/"))), h.B(text(cmp.Or(i.Server, i.Pod))))
		load := durationCell(nil)
		if latestLoad(&i) >= 0 {
			load = numberCell(latestLoad(&i))
			load.content = h.Div(h.Class("load "+healthOf(&i)), sparkline(i.Trend, top), h.Span(load.content))
		}
		t.add(cell{content: g.Group{name, h.Small(text(joined(i.Engine, i.Role, i.Grade, i.Node)))}}, healthCell(&i), load,
			figureCell(&i, measure.Rate, 0), figureCell(&i, measure.P99, 0), figureCell(&i, measure.Errors, 0),
			figureCell(&i, measure.CPU, i.CPULimit), figureCell(&i, measure.MemoryInUse, i.MemoryLimit), figureCell(&i, measure.Lag, 0))
	}
	return h.Div(h.Class("fleet"), t.paged(f.request, rowsPerPage))
}

func healthCell(i *query.InstanceState) cell {
	line := joined(prefixed("fault: ", joinNames(i.Faults)), capitalized(i.Trouble))
	if line == "" && healthOf(i) == agentpb.HealthUnknown {
		line = cmp.Or(capitalized(i.Missing), "Not diagnosed yet")
	}
	line = printable(line)
	return cell{
		h.Div(h.Class("health"), badge(healthOf(i)), h.Span(h.Title(line), g.Text(line))),
		true, float64(len(healthOrder) - slices.Index(healthOrder, healthOf(i))),
	}
}

// figureCell renders a current metric, and its limit unless that is 0.
func figureCell(i *query.InstanceState, f measure.Figure, limit float64) cell {
	if _, hidden := i.Figures[measure.ErrorsSeen]; hidden && f == measure.Errors {
		return optionalCell(nil)
	}
	v, ok := i.Figures[f]
	if !ok {
		return durationCell(nil)
	}
	return cell{g.Group{g.Text(valueText(f, v)), g.If(limit > 0, h.Small(g.Text(" of "+valueText(f, limit))))}, true, v}
}
