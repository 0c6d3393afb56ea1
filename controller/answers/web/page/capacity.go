package page

import (
	"cmp"
	"context"
	"errors"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/forecast"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const (
	capacityPath  = "capacity"
	capacityTitle = "Capacity"
	// capacityRows is the length of each table's page.
	capacityRows = 24
)

func capacityAddress(namespace, pool string) string {
	return withQuery(capacityPath, map[string]string{"namespace": namespace, "pool": pool})
}

// capacityPage shows what fills when, in a namespace, a pool or the fleet.
func (s Source) capacityPage(ctx context.Context, r request) (Main, error) {
	f := newForm(r.query)
	namespace := cmp.Or(f.namespace(), s.Namespace)

	spec := query.CapacityRequest{
		Pool: f.name("pool"),
	}

	form := h.Form(h.Class("scope"), h.Action(capacityPath),
		f.input("namespace", "Namespace", ""),
		f.input("pool", "Pool", ""),
		h.Button(g.Text("Show")),
	)
	if !f.valid() {
		return invalidInput(capacityTitle, form), nil
	}

	result, err := query.KindCapacity.Ask(ctx, s.Queries, namespace, spec)
	if namespace == "" && errors.Is(err, query.ErrForbidden) {
		return emptyInput(capacityTitle, form, "You may not see the whole fleet. Choose a namespace."), nil
	}

	if err != nil {
		return failedInput(capacityTitle, form, err), nil
	}

	result.Conclude(query.ScopeOf(namespace, spec.Pool), forecast.Horizon)

	body := g.Group{
		h.Header(h.Class("title"), h.H1(text(capacityTitle+prefixed(": ", joined(namespace, spec.Pool)))), form),
		h.P(h.B(text(result.Summary()))),
		g.Map(result.Gaps(), note),
		whatIfLinks(namespace),
		capacityCharts(result),
		capacityCard(r, "filling", fillingTable(result.Filling())),
		capacityCard(r, "pools", placeTable("Pools", "Pool", result.Pools, poolCell)),
		capacityCard(r, "nodes", placeTable("Nodes", "Node", result.Nodes, nodeNameCell)),
		capacityCard(r, "numa", placeTable("NUMA nodes", "NUMA node", result.NUMANodes, nodeNameCell)),
		capacityCard(r, "instances", instanceCapacityTable(result.Instances)),
		capacityCard(r, "volumes", volumeTable(result.Volumes)),
		capacityCard(r, "limits", adviceTable(result.Advice())),
		capacityCard(r, "collide", pairTable("Peaks that collide", result.Colliding)),
		capacityCard(r, "complement", pairTable("Peaks that complement each other", result.Complementary)),
	}

	m := Main{
		title:  capacityTitle,
		body:   h.Div(h.Class("capacity"), body),
		static: true,
	}

	return m, nil
}

// capacityCard returns nil for an empty table.
func capacityCard(r request, list string, t dataTable) g.Node {
	if len(t.rows) == 0 {
		return nil
	}

	return card(t.title, t.paged(r.ofList(list), capacityRows), g.If(t.note != "", note(t.note)))
}

func linkCell(address, label string) cell {
	return cell{content: h.A(h.Href(address), text(label))}
}

func poolCell(pool query.PlaceCapacity) cell {
	if pool.Name == "" {
		return textCell(pool.Title())
	}

	return linkCell(capacityAddress("", pool.Name), pool.Name)
}

func nodeNameCell(place query.PlaceCapacity) cell {
	node, _, _ := strings.Cut(place.Name, "/")

	return linkCell(nodePath(node), place.Name)
}

func instanceNameCell(in query.InstanceCapacity) cell {
	if in.Namespace == "" {
		return textCell(in.Pod)
	}

	return linkCell("instances/"+in.Name(), in.Name())
}
