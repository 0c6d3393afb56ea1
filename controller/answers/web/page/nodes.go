package page

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strconv"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/ordering"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const nodesPerPage = 60

func nodePath(name string) string { return "nodes/" + url.PathEscape(name) }

// nodes returns all nodes if the name is empty.
func (s Source) nodes(ctx context.Context, name string) ([]query.NodeState, error) {
	return query.KindNodes.Ask(ctx, s.Queries, "", query.NodesRequest{Node: name})
}

// nodesPage starts with the nodes that have problems.
func (s Source) nodesPage(ctx context.Context, r request) (Main, error) {
	f := newForm(r.query)
	name := f.name("node")
	if objectName.MatchString(name) {
		r.parts["node"] = name
		return s.nodePage(ctx, r)
	}

	all, err := s.nodes(ctx, "")
	if err != nil {
		return Main{}, err
	}

	words := searchWords(f.text("q"))
	selected := slices.DeleteFunc(slices.Clone(all), func(n query.NodeState) bool {
		return !containsAll(joined(n.Name, prefixed("NodePool ", n.Pool), nodeProblems(&n)), words)
	})
	slices.SortStableFunc(selected, func(a, b query.NodeState) int { return ordering.TrueFirst(needsAction(&a), needsAction(&b)) })
	shown, links := pageOf(r, selected, nodesPerPage)

	body := g.Group{
		h.H1(g.Text("Nodes")),
		h.Form(h.Class("toolbar filters"), h.Action("nodes"), h.Role("search"), searchInput(f.text("q"), "Search nodes and pools")),
		h.Div(h.Class("nodes"), g.Map(shown, func(n query.NodeState) g.Node { return nodeCard(&n) })),
		g.If(len(all) == 0, empty("No node runs a Mooring agent.")),
		g.If(len(all) > 0 && len(selected) == 0, empty("No node matches the search.")),
		links,
	}
	return Main{title: "Nodes", body: body}, nil
}

func (s Source) nodePage(ctx context.Context, r request) (Main, error) {
	found, err := s.nodes(ctx, r.part("node"))
	if err != nil {
		return Main{}, err
	}
	if len(found) == 0 {
		return Main{}, ErrNotFound
	}

	n := &found[0]
	header := h.Header(h.Class("title"), h.H1(h.A(h.Href("nodes"), g.Text("Nodes")), text(n.Name)))
	return Main{title: n.Name, body: g.Group{header, s.nodeSections(ctx, r, n)}}, nil
}

// nodeSections are the parts of a node's page.
func (s Source) nodeSections(ctx context.Context, r request, n *query.NodeState) g.Node {
	return g.Group{
		h.Div(h.Class("nodes single"), nodeCard(n)),
		s.numaSection(ctx, n),
	}
}

func needsAction(n *query.NodeState) bool {
	all := slices.Concat(n.Loose, n.Unseen)
	for _, z := range n.Zones {
		all = append(all, z.Instances...)
	}
	return nodeProblems(n) != "" || troubled(all) != ""
}

func poolConflict(n *query.NodeState) string {
	if len(n.ConflictingPools) == 0 {
		return ""
	}
	return "no thresholds apply, because several NodePools select the node: " + joinNames(n.ConflictingPools)
}

func nodeCard(n *query.NodeState) g.Node {
	pool := "no NodePool"
	if n.Pool != "" || n.Trouble != "" || poolConflict(n) != "" {
		pool = prefixed("NodePool ", n.Pool)
	}

	unseen := "Not running"
	if n.Trouble != "" {
		unseen = "State unknown"
	}

	return h.Section(
		h.H2(h.A(h.Href(nodePath(n.Name)), text(n.Name))),
		h.Small(g.Text(printable(joined(pool, prefixed("agent ", n.Version))))),
		g.If(n.Trouble != "", h.P(h.Class("bad"), text(capitalized(n.Trouble)))),
		g.If(poolConflict(n) != "", h.P(h.Class("bad"), text(capitalized(poolConflict(n))))),
		instanceGroup(unseen, n.Unseen),
		g.Map(n.Lines, commitmentBar),
		g.Map(n.Zones, numaNodeCard),
		instanceGroup("On several NUMA nodes", n.Loose),
	)
}

func numaNodeCard(z query.NUMANodeState) g.Node {
	used := valueText(measure.MemoryInUse, z.Total-z.Free)
	total := valueText(measure.MemoryInUse, z.Total)
	share := strconv.FormatFloat(1-z.Free/max(z.Total, 1), 'f', 3, 64)
	return h.Div(h.Class("zone"),
		h.Small(g.Textf("NUMA node %d, CPUs %s, %s of %s in use", z.ID, z.CPUs, used, total)),
		h.Meter(g.Attr("min", "0"), g.Attr("max", "1"), g.Attr("high", "0.9"), h.Value(share)),
		g.Map(z.Lines, commitmentBar),
		instanceList(z.Instances),
	)
}

func instanceGroup(title string, all []query.InstanceState) g.Node {
	return g.If(len(all) > 0, h.Div(h.Class("zone"), h.Small(g.Text(title)), instanceList(all)))
}

func instanceList(all []query.InstanceState) g.Node {
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b query.InstanceState) int { return ordering.TrueFirst(a.Trouble != "", b.Trouble != "") })

	return h.Ul(g.Map(all, func(i query.InstanceState) g.Node {
		return h.Li(
			h.A(h.Href(instancePath(&i)), text(i.Namespace+"/"+cmp.Or(i.Server, i.Pod))),
			h.Small(g.Text(" "+printable(i.Role)+" ")),
			g.If(len(i.Faults) > 0, h.B(text("fault: "+joinNames(i.Faults)+" "))),
			g.If(i.Trouble != "", g.Group{badge(healthOf(&i)), h.Div(text(capitalized(i.Trouble)))}),
			g.If(i.Trouble == "" && healthOf(&i) != agentpb.HealthOK, badge(healthOf(&i))),
		)
	}))
}
