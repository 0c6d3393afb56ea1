package page

import (
	"cmp"
	"context"
	"fmt"
	"net/url"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/query"
)

func numaPath(namespace, pod string) string {
	return "instances/" + url.PathEscape(namespace) + "/" + url.PathEscape(pod) + "/numa"
}

// numaSection is the part of a node's page that has the memory of each instance on each NUMA node.
func (s Source) numaSection(ctx context.Context, n *query.NodeState) g.Node {
	if n.Trouble != "" {
		return nil
	}

	reply, err := query.KindNUMA.Ask(ctx, s.Queries, "", query.NUMARequest{Node: n.Name})
	if err != nil {
		return h.Section(h.H2(g.Text("NUMA placement")), empty("The placement is unknown: "+err.Error()))
	}
	return h.Section(h.H2(g.Text("NUMA placement")), g.Map(reply.Machines, drawMachine))
}

// numaPage has the cost of each migration of one instance, with the commands that start it.
func (s Source) numaPage(ctx context.Context, r request) (Main, error) {
	pod := r.part("pod")
	reply, err := query.KindNUMA.Ask(ctx, s.Queries, r.part("namespace"), query.NUMARequest{Pod: pod})
	if err != nil {
		return Main{}, err
	}

	own := &query.InstanceState{Namespace: r.part("namespace"), Pod: pod}
	body := g.Group{h.Header(h.Class("title"), h.H1(h.A(h.Href(instancePath(own)), text(pod)), g.Text("NUMA placement")))}
	for _, m := range reply.Machines {
		body = append(body, h.Section(h.H2(text("Machine "+m.Name)), drawMachine(m)))
		for _, in := range m.Instances {
			if in.Pod == pod {
				body = append(body, drawMigrations(m, in))
			}
		}
	}
	return Main{title: "NUMA placement of " + pod, body: body}, nil
}

func drawMachine(m query.Machine) g.Node {
	switch {
	case m.Error != "":
		return h.P(h.Class("bad"), text("The placement is unknown: "+m.Error))
	case len(m.Instances) == 0:
		return empty("No instance runs on this machine.")
	}

	table := dataTable{columns: []string{"Instance", "Role", "Pinned to"}}
	for _, n := range m.Nodes {
		table.columns = append(table.columns, fmt.Sprintf("Memory on NUMA node %d", n.ID))
	}
	table.columns = append(table.columns, "Remote memory", "State")

	for _, in := range m.Instances {
		table.add(placementRow(m, in)...)
	}
	return table.draw()
}

func placementRow(m query.Machine, in query.PlacedInstance) []cell {
	name := textCell(in.Pod)
	if in.Namespace != "" {
		name = cell{content: h.A(h.Href(numaPath(in.Namespace, in.Pod)), text(in.Namespace+"/"+in.Pod))}
	}

	row := []cell{name, textCell(in.Role), textCell(cmp.Or(in.PinnedTo, "not pinned"))}
	for _, n := range m.Nodes {
		row = append(row, bytesCell(in.MemoryOn(n.ID), in.Bytes[n.ID]))
	}

	var remote int64
	if in.RemoteBytes != nil {
		remote = *in.RemoteBytes
	}
	return append(row, bytesCell(in.Remote(), remote), textCell(in.Message))
}

func bytesCell(label string, bytes int64) cell {
	return cell{content: text(label), numeric: true, value: float64(bytes)}
}

func drawMigrations(m query.Machine, in query.PlacedInstance) g.Node {
	if in.Policy == "" {
		return h.Section(h.H2(g.Text("Change the placement")), h.P(g.Text("A pin requires a policy:")),
			commandBlock("kubectl mooring adopt -n "+in.Namespace))
	}

	options := g.Map(in.Migrations, func(migration query.Migration) g.Node {
		return g.Group{
			h.H3(g.Textf("Pin to NUMA node %d", migration.To)),
			h.P(text(capitalized(joined(cmp.Or(migration.Error, migration.Cost), spareOn(m, migration.To))))),
			g.If(migration.Error == "", commandBlock(migration.Command(in))),
		}
	})
	unpin := g.Group{h.H3(g.Text("Unpin")), commandBlock(fmt.Sprintf("kubectl mooring unpin %s -n %s", in.Pod, in.Namespace))}

	return h.Section(
		h.H2(g.Text("Change the placement")),
		h.P(g.Text("These commands need the permissions and approvals of a resize, and are recorded like one.")),
		g.If(len(in.Migrations) == 0, empty("There are no estimates while its memory migrates.")),
		options,
		g.If(in.PinnedTo != "", unpin),
	)
}

func spareOn(m query.Machine, id int32) string {
	for _, n := range m.Nodes {
		if n.ID == id {
			return fmt.Sprintf("%s CPUs and %s are spare there", units.Cores(n.RoomMillicores), units.Bytes(n.RoomBytes))
		}
	}
	return ""
}
