package page

import (
	"context"
	"fmt"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/sql/indexplan"
	"github.com/mooring-dev/mooring/controller/api/query"
)

func indexPlanAddress(namespace, database string) string {
	return "databases/" + namespace + "/" + database + "/indexes"
}

// indexPlanPage shows the index plan of a database. It reads the servers' indexes again only on request.
func (s Source) indexPlanPage(ctx context.Context, r request) (Main, error) {
	v, err := r.view()
	if err != nil {
		return Main{}, err
	}

	spec := query.AuditRequest{
		Database: v.database,
		Refresh:  r.query.Get("action") == "refresh",
	}
	plans, err := query.KindIndexes.Ask(ctx, s.Queries, v.namespace, spec)
	if err != nil {
		return Main{}, err
	}

	address := indexPlanAddress(v.namespace, v.database)
	if spec.Refresh {
		return Main{redirect: address}, nil
	}

	title := "Index plan: " + v.database
	body := g.Group{
		h.Header(h.Class("title"),
			h.H1(text(title)),
			button(v.url(), "Database"),
			button(address+"?action=refresh", "Read the servers again"),
		),
		g.If(plans.Running, h.P(g.Text("Some servers are still being read. "), button(address, "Reload"))),
		g.Map(plans.Databases, v.indexPlan),
	}
	return Main{title: title, body: body, static: true}, nil
}

func (v view) indexPlan(p query.IndexPlan) g.Node {
	var additions, drops g.Group
	for i, a := range p.Add {
		additions = append(additions,
			h.H3(text(fmt.Sprintf("%d. %s", i+1, a.Title()))),
			note(sentence(a.Effect(p.Load))),
			indexSteps(a.Steps()),
			v.affectedStatements("Statements that it helps", a.Helps),
			v.affectedStatements("Writes that pay for it", a.Writes),
		)
	}
	for i, d := range p.Drop {
		drops = append(drops,
			h.H3(text(fmt.Sprintf("%d. %s", i+1, d.String()))),
			note(sentence(d.Description())),
			indexSteps(d.Steps()),
		)
	}

	gap := func(gap indexplan.Gap) g.Node { return h.Li(text(gap.Description(len(p.Members)) + ".")) }
	return g.Group{
		note(p.Basis() + ". Mooring runs none of these statements."),
		g.If(len(p.Gaps) > 0, card("Unknown", h.Ul(g.Map(p.Gaps, gap)))),
		card("Indexes to add", h.P(text(p.AddSummary())), additions, leftOutIndexes(p.LeftOut), v.unexaminedStatements(p.Unexamined)),
		card("Indexes to drop", h.P(text(p.DropSummary())), drops, undecidedIndexes(p.Undecided)),
	}
}

// indexSteps puts consecutive statements with one label into one block.
func indexSteps(steps []indexplan.Step) g.Node {
	var blocks g.Group
	var script string
	for i, step := range steps {
		script += step.Statement
		if i+1 < len(steps) && steps[i+1].Label == step.Label {
			script += "\n"
			continue
		}

		blocks = append(blocks, h.Dt(g.Text(step.Label)), h.Dd(commandBlock(script)))
		script = ""
	}
	return h.Dl(h.Class("index-steps"), blocks)
}

func (v view) affectedStatements(title string, all []indexplan.Statement) g.Node {
	t := dataTable{columns: []string{title, "Calls/s", "Time per second"}}
	for _, s := range all {
		t.add(cell{content: v.statementLink(s.Digest, s.Text)}, numberCell(s.CallsPerSecond),
			cell{g.Text(units.Seconds(s.Load)), true, s.Load})
	}
	return g.If(len(all) > 0, t.draw())
}

func leftOutIndexes(all []indexplan.Addition) g.Node {
	t := dataTable{columns: []string{"Index", "Reason"}}
	for _, a := range all {
		t.add(textCell(a.Title()), textCell(a.Reason))
	}
	return g.If(len(all) > 0, folded(fmt.Sprintf("Left out (%d)", len(all)), t.draw()))
}

func (v view) unexaminedStatements(all []indexplan.Statement) g.Node {
	t := dataTable{columns: []string{"Statement", "Reason"}}
	for _, s := range all {
		t.add(cell{content: v.statementLink(s.Digest, s.Text)}, textCell(s.Reason))
	}
	return g.If(len(all) > 0, folded(fmt.Sprintf("Statements not fully examined (%d)", len(all)), t.draw()))
}

func undecidedIndexes(all []indexplan.Drop) g.Node {
	t := dataTable{columns: []string{"Index", "Evidence"}}
	for _, d := range all {
		t.add(textCell(d.String()), textCell(d.Description()))
	}
	return g.If(len(all) > 0, folded(fmt.Sprintf("Undecided (%d)", len(all)), t.draw()))
}
