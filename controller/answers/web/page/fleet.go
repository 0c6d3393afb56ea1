package page

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// instancePath returns the URL of an instance's page, relative to the fleet page.
func instancePath(i *query.InstanceState) string {
	path := "instances/" + url.PathEscape(i.Namespace) + "/" + url.PathEscape(i.Pod)
	return withQuery(path, map[string]string{"server": i.Server})
}

// rowsPerPage limits the table rows on a page.
const rowsPerPage = 500

func (s Source) fleetPage(ctx context.Context, r request) (Main, error) {
	input := newForm(r.query)
	f := Fleet{
		By:        By(input.text("by")),
		Namespace: input.namespace(),
		Host:      input.name("host"),
		request:   r,
		filter: filter{
			search: input.text("q"),
			state:  input.text("state"),
			grade:  input.text("grade"),
			site:   input.text("zone"),
			engine: input.text("engine"),
		},
	}
	if !input.valid() {
		return invalidInput("Fleet", namespaceForm(input, r)), nil
	}

	err := s.Fleet(ctx, &f)
	if err != nil && statusOf(err) != http.StatusBadGateway {
		return Main{}, inputError{err, failedInput("Fleet", namespaceForm(input, r), err)}
	}
	if err != nil {
		return Main{}, err
	}

	f.applyFilters()
	return f.Main(), nil
}

// Main renders the fleet overview.
func (f Fleet) Main() Main {
	title := "Fleet"
	for _, chosen := range []string{f.Namespace, f.Host} {
		if chosen != "" {
			title += ": " + chosen
		}
	}

	return Main{title: title, body: g.Group{
		h.H1(text(title)),
		f.tiles(),
		g.If(f.Host != "" && f.Agents != nil, h.P(h.A(h.Href(nodePath(f.Host)), g.Text("NUMA nodes and thresholds of this host")))),
		f.databases(),
		h.Section(h.Class("card"), f.viewLinks(), f.filters(), f.table()),
	}}
}

// tiles count the selected instances. Each leads to those that it counts.
func (f Fleet) tiles() g.Node {
	counts := map[string]int{}
	faults := 0
	for i := range f.Instances {
		faults += len(f.Instances[i].Faults)
		for state, has := range instanceStates {
			if has(&f.Instances[i]) {
				counts[state]++
			}
		}
	}

	of := func(state string, n int, what string) g.Node {
		narrowed := f
		narrowed.filter.state = joinedStates(f.filter.state, state)
		return tile(narrowed.viewURL(ByInstance, f.Host), strconv.Itoa(n), what, state == stateProblem && n > 0)
	}
	return h.Div(h.Class("tiles"),
		of("", len(f.Instances), nounFor(len(f.Instances), "instance")),
		of(stateProblem, counts[stateProblem], "with problems"),
		of(stateFault, faults, nounFor(faults, "active fault")),
		g.If(counts[stateUnknown] > 0, of(stateUnknown, counts[stateUnknown], "of unknown health")),
		f.agents(),
	)
}

func nounFor(n int, noun string) string {
	_, inflected, _ := strings.Cut(units.Counted(n, noun), " ")
	return inflected
}

// table renders the instances in the selected view.
func (f Fleet) table() g.Node {
	switch {
	case len(f.Instances)+len(f.Machines) > 0:
	case len(f.unfiltered) > 0:
		return empty("No instance matches the search and the filters.")
	case f.Restricted:
		return empty("No instances found. You see only the namespaces in which you have permission to list DatabasePolicies, " +
			"for example through the ClusterRole mooring-view.")
	default:
		return empty("No instances found. Choose another namespace, or declare your database pods with a DatabasePolicy.")
	}

	switch f.By {
	case ByHost:
		return f.byHost()
	case ByDatabase:
		return f.byDatabase()
	case ByData:
		return f.byCluster(false, "No data nodes found.")
	case ByGateway:
		return f.byCluster(true,
			"No gateways found. Gateways are poolers and routers, TiDB and FerretDB servers, and pods whose app.kubernetes.io/component label marks them as gateways.")
	}
	return f.list()
}

// viewURL returns the URL of the fleet overview for a view and a host, with the same filters.
func (f Fleet) viewURL(by By, host string) string {
	return withQuery("./", map[string]string{
		"by": string(by), "namespace": f.Namespace, "host": host,
		"q": f.filter.search, "state": f.filter.state, "grade": f.filter.grade, "zone": f.filter.site, "engine": f.filter.engine,
	})
}

// viewLinks renders the links that switch between the views of the fleet.
func (f Fleet) viewLinks() g.Node {
	link := func(by By, label string) g.Node {
		return h.A(h.Href(f.viewURL(by, f.Host)), current(by == f.By), g.Text(label))
	}
	return h.Div(h.Class("tabs"),
		link(ByInstance, "Instances"), link(ByDatabase, "Databases"), link(ByHost, "Hosts"),
		link(ByData, "Data nodes"), link(ByGateway, "Gateways"))
}

func tile(address, value, what string, bad bool) g.Node {
	class := ""
	if bad {
		class = "bad"
	}
	return h.Div(h.Class(class), h.A(h.Href(address), h.B(g.Text(value)), g.Text(what)))
}

func (f Fleet) agents() g.Node {
	if f.Agents == nil {
		return nil
	}
	all := 0
	for _, n := range f.Agents {
		all += n
	}
	connected := f.Agents["connected"]
	return tile("nodes", strconv.Itoa(connected)+" of "+strconv.Itoa(all), "agents connected", connected < all)
}

var (
	loadTitles     = []string{"CPU", "Memory", "Statements/s", "p99", "Errors/s", "Lag"}
	instanceTitles = slices.Concat([]string{"Instance", "State", "Namespace", "Cluster", "Role", "Host"}, loadTitles)
)

// instanceRow renders an instance as a row of the fleet table.
func instanceRow(i *query.InstanceState) g.Node {
	return row(instanceTitles, slices.Concat([]g.Node{
		h.A(h.Href(instancePath(i)), g.Text(i.Pod)), instanceStateCell(i), g.Text(i.Namespace), g.Text(i.Cluster), g.Text(i.Role),
		g.Text(i.Node),
	}, loadCells(i))...)
}

// loadCells returns the cells for the columns in loadTitles.
func loadCells(i *query.InstanceState) []g.Node {
	measured := func(f measure.Figure) g.Node {
		if _, ok := i.Figures[f]; !ok {
			return g.Text("–")
		}
		return g.Text(f.Text(i.Figures))
	}
	return []g.Node{
		cpuCell(i), memoryCell(i), measured(measure.Rate), measured(measure.P99), measured(measure.Errors), measured(measure.Lag),
	}
}

func cpuCell(i *query.InstanceState) g.Node {
	limit := measure.Figures{measure.CPU: i.CPULimit}
	if _, ok := i.Figures[measure.CPU]; !ok {
		return g.Text("–")
	}
	return share(measure.CPU.Text(i.Figures), i.Figures[measure.CPU], i.CPULimit, measure.CPU.Text(limit))
}

func memoryCell(i *query.InstanceState) g.Node {
	limit := measure.Figures{measure.MemoryInUse: i.MemoryLimit}
	if _, ok := i.Figures[measure.MemoryInUse]; !ok {
		return g.Text("–")
	}
	return share(measure.MemoryInUse.Text(i.Figures), i.Figures[measure.MemoryInUse], i.MemoryLimit, measure.MemoryInUse.Text(limit))
}

// stateCell renders the active faults and the problem. If there are neither, it renders the text well.
func stateCell(faults []string, trouble, well string) g.Node {
	if len(faults) == 0 && trouble == "" {
		return g.Group{h.Class("says"), g.Text(well)}
	}
	return g.Group{
		h.Class("says"), g.If(len(faults) > 0, h.B(g.Text("fault: "+joinNames(faults)+" "))),
		g.If(trouble != "", h.Span(h.Class("bad"), g.Text(trouble))),
	}
}

func instanceStateCell(i *query.InstanceState) g.Node {
	return stateCell(i.Faults, i.Trouble, "ready")
}
