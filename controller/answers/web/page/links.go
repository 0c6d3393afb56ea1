package page

import (
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"
)

// databaseLinks are the buttons in the header of a database's page.
func (p databasePage) databaseLinks() g.Node {
	if p.export {
		return nil
	}
	return h.Div(h.Class("buttons"),
		button(inspectionAddress(p.namespace, p.Name, ""), "Inspection"),
		button(capacityAddress(p.namespace, ""), "Capacity"),
		button(indexPlanAddress(p.namespace, p.Name), "Index plan"),
		button(p.comparisonPath(), "Check a change"),

		p.exportLink("Export"),
	)
}

// instanceLinks are the buttons in the header of an instance's page.
func (p *instancePage) instanceLinks() g.Node {
	if p.export {
		return nil
	}

	database := p.instance().Database
	return h.Div(h.Class("buttons"),
		g.If(p.digest != "" && database != "", button(p.ofDatabase(database).url(), "Compare all shards")),
		g.If(database != "", button(indexPlanAddress(p.namespace, database), "Index plan")),
		g.If(p.digest == "", button(numaPath(p.instance().Namespace, p.instance().Pod), "NUMA")),

		p.exportLink("Export"),
	)
}

func button(address, label string, attributes ...g.Node) g.Node {
	return h.A(h.Class("button"), h.Href(address), g.Group(attributes), g.Text(label))
}
