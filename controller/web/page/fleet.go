package page

import (
	"net/url"
	"slices"
	"strconv"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/guard"
	"github.com/mooring-dev/mooring/controller/report"
)

// instancePath returns the URL of an instance's page, relative to the fleet page.
func instancePath(i *Instance) string {
	path := "instances/" + url.PathEscape(i.Namespace) + "/" + url.PathEscape(i.Pod)
	return withQuery(path, map[string]string{"server": i.Server})
}

// maxRows limits the table rows on a page.
const maxRows = 500

// Main renders the fleet overview.
func (f Fleet) Main() Main {
	troubled, faults, unknown := 0, 0, 0
	for i := range f.Instances {
		faults += len(f.Instances[i].Faults)
		if f.Instances[i].Trouble != "" {
			troubled++
		} else if f.Instances[i].health() == agentpb.HealthUnknown {
			unknown++
		}
	}
	title := "Fleet"
	for _, chosen := range []string{f.Namespace, f.Host} {
		if chosen != "" {
			title += ": " + chosen
		}
	}
	return Main{title: title, body: g.Group{
		h.H1(text(title)),
		h.Div(h.Class("tiles"),
			tile(strconv.Itoa(len(f.Instances)), "instances", false),
			tile(strconv.Itoa(troubled), "with problems", troubled > 0),
			tile(strconv.Itoa(faults), "active faults", false),
			g.If(unknown > 0, tile(strconv.Itoa(unknown), "of unknown health", false)),
			f.agents(),
		),
		g.If(f.Host != "" && f.Agents != nil, h.P(h.A(h.Href(nodePath(f.Host)), g.Text("NUMA nodes and thresholds of this host")))),
		f.databases(),
		h.Section(h.Class("card"), f.viewLinks(), f.filters(), f.table()),
	}}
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
	case ByData:
		return f.byCluster(false, "No data nodes found.")
	case ByGateway:
		return f.byCluster(true, "No gateways found. Gateways are poolers and routers, TiDB and FerretDB servers, and pods whose app.kubernetes.io/component label marks them as gateways.")
	}
	return f.list()
}

// viewURL returns the URL of the fleet overview for a view and a host, with the same filters.
func (f Fleet) viewURL(by By, host string) string {
	return withQuery("./", map[string]string{
		"by": string(by), "namespace": f.Namespace, "host": host,
		"q": f.filter.search, "grade": f.filter.grade, "zone": f.filter.site, "engine": f.filter.engine,
	})
}

// viewLinks renders the links that switch between the views of the fleet.
func (f Fleet) viewLinks() g.Node {
	link := func(by By, label string) g.Node {
		return h.A(h.Href(f.viewURL(by, f.Host)), current(by == f.By), g.Text(label))
	}
	return h.Div(h.Class("tabs"),
		link(ByInstance, "Instances"), link(ByHost, "Hosts"), link(ByData, "Data nodes"), link(ByGateway, "Gateways"))
}

func tile(value, what string, bad bool) g.Node {
	class := ""
	if bad {
		class = "bad"
	}
	return h.Div(h.Class(class), h.B(g.Text(value)), g.Text(what))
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
	return tile(strconv.Itoa(connected)+" of "+strconv.Itoa(all), "agents connected", connected < all)
}

// omittedNote renders the number of omitted rows.
func omittedNote(n int, what string) g.Node {
	if n <= 0 {
		return nil
	}
	return h.P(h.Class("soft"), g.Textf("%d more %s are not shown. Search or filter to see them.", n, what))
}

var (
	loadTitles     = []string{"CPU", "Memory", "Statements/s", "p99", "Errors/s", "Lag"}
	instanceTitles = slices.Concat([]string{"Instance", "State", "Namespace", "Cluster", "Role", "Host"}, loadTitles)
)

// row renders an instance as a row of the fleet table.
func (i *Instance) row() g.Node {
	return row(instanceTitles, slices.Concat([]g.Node{
		h.A(h.Href(instancePath(i)), g.Text(i.Pod)), i.stateCell(), g.Text(i.Namespace), g.Text(i.Cluster), g.Text(i.Role), g.Text(i.Node),
	}, i.load())...)
}

// load returns the cells for the columns in loadTitles.
func (i *Instance) load() []g.Node {
	measured := func(f guard.Figure) g.Node {
		if _, ok := i.Figures[f]; !ok {
			return g.Text("–")
		}
		return g.Text(f.Text(i.Figures))
	}
	return []g.Node{i.cpu(), i.memory(), measured(guard.Rate), measured(guard.P99), measured(guard.Errors), measured(guard.Lag)}
}

func (i *Instance) cpu() g.Node {
	limit := guard.Figures{guard.CPU: i.CPULimit}
	if _, ok := i.Figures[guard.CPU]; !ok {
		return g.Text("–")
	}
	return share(guard.CPU.Text(i.Figures), i.Figures[guard.CPU], i.CPULimit, guard.CPU.Text(limit))
}

func (i *Instance) memory() g.Node {
	limit := guard.Figures{guard.MemoryInUse: i.MemoryLimit}
	if _, ok := i.Figures[guard.MemoryInUse]; !ok {
		return g.Text("–")
	}
	return share(guard.MemoryInUse.Text(i.Figures), i.Figures[guard.MemoryInUse], i.MemoryLimit, guard.MemoryInUse.Text(limit))
}

// stateCell renders the active faults and the problem. If there are neither, it renders the text well.
func stateCell(faults []string, trouble, well string) g.Node {
	if len(faults) == 0 && trouble == "" {
		return g.Group{h.Class("says"), g.Text(well)}
	}
	return g.Group{h.Class("says"), g.If(len(faults) > 0, h.B(g.Text("fault: "+joinNames(faults)+" "))), g.If(trouble != "", h.Span(h.Class("bad"), g.Text(trouble)))}
}

func (i *Instance) stateCell() g.Node {
	return stateCell(i.Faults, i.Trouble, "ready")
}

// Detail renders an instance with its metrics of the last half hour. missing explains why they are
// unavailable, if they are. nodes is true if the user may view nodes.
func (i *Instance) Detail(steps []guard.Step, from float64, findings []report.Finding, missing string, nodes bool) Main {
	host := g.Text(i.Node)
	if nodes {
		host = h.A(h.Href(nodePath(i.Node)), host)
	}
	titles := slices.Concat([]string{"State"}, loadTitles)
	var past g.Node = h.P(h.Class("soft"), g.Text("No measurements are available: "+missing))
	if missing == "" {
		past = g.Group{report.Charts(steps, from, 0), h.P(h.Class("soft"), g.Text("Time 0 is now.")), report.Findings(findings)}
	}
	return Main{title: i.Pod, body: g.Group{
		h.H1(g.Text(i.Pod)),
		h.P(h.Class("soft"), g.Textf("%s in namespace %s, %s of cluster %s, on ", i.Engine, i.Namespace, or(i.Role, "an instance"), or(i.Cluster, "no name")),
			host, g.If(i.Zone != "", g.Text(", NUMA node "+i.Zone))),
		table("numbers", titles, row(titles, slices.Concat([]g.Node{i.stateCell()}, i.load())...)),
		past,
		h.P(g.Text("In a terminal, run "), h.Code(g.Textf("kubectl mooring diagnose -n %s %s", i.Namespace, i.Pod)), g.Text(".")),
	}}
}

func or(text, otherwise string) string {
	if text == "" {
		return otherwise
	}
	return text
}

func nodePath(name string) string { return "nodes?node=" + url.QueryEscape(name) }

// Nodes renders nodes and the placement of their instances. after is the name of the last node if
// another page follows, and "" otherwise.
func Nodes(all []Node, after string) Main {
	var more g.Node
	if after != "" {
		more = h.P(h.A(h.Href("nodes?after="+url.QueryEscape(after)), g.Text("More nodes")))
	}
	return Main{title: "Nodes", body: g.Group{
		h.H1(g.Text("Nodes")),
		h.Div(h.Class("nodes"), g.Map(all, func(n Node) g.Node { return n.draw() })),
		g.If(len(all) == 0, h.P(h.Class("soft"), g.Text("No node runs a Mooring agent."))),
		more,
	}}
}

func (n *Node) draw() g.Node {
	if n.Trouble != "" {
		return h.Section(h.H2(g.Text(n.Name)), h.P(h.Class("bad"), g.Text(n.Trouble)))
	}
	return h.Section(
		h.H2(g.Text(n.Name)), h.Small(g.Text("agent "+n.Version)),
		g.Map(n.Lines, Line.draw),
		g.Map(n.Zones, func(z Zone) g.Node {
			used := guard.Figures{guard.MemoryInUse: z.Total - z.Free}
			total := guard.Figures{guard.MemoryInUse: z.Total}
			return h.Div(h.Class("zone"),
				h.Small(g.Textf("NUMA node %d, CPUs %s, %s of %s in use", z.ID, z.CPUs, guard.MemoryInUse.Text(used), guard.MemoryInUse.Text(total))),
				h.Meter(g.Attr("min", "0"), g.Attr("max", "1"), g.Attr("high", "0.9"), h.Value(strconv.FormatFloat(1-z.Free/max(z.Total, 1), 'f', 3, 64))),
				g.Map(z.Lines, Line.draw),
				instanceList(z.Instances),
			)
		}),
		g.If(len(n.Loose) > 0, h.Div(h.Small(g.Text("On several NUMA nodes:")), instanceList(n.Loose))),
	)
}

func instanceList(all []Instance) g.Node {
	all = slices.Clone(all)
	return h.Ul(g.Map(all, func(i Instance) g.Node {
		return h.Li(h.A(h.Href(instancePath(&i)), g.Text(i.Pod)), g.If(i.Role != "", h.Small(g.Text(" "+i.Role))), g.If(len(i.Faults) > 0, h.B(g.Text(" fault"))))
	}))
}
