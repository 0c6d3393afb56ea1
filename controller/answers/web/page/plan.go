package page

import (
	"slices"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/sql/sqlformat"
)

// plans renders a statement's plans, its index advice and its tables. They are those of now, whatever the period.
func (p *instancePage) plans() g.Node {
	r := p.shown.Plan.Value
	if r == nil {
		return nil
	}
	all := r.GetPlans()
	var drawn, older g.Group
	for i, plan := range all {
		title := "Earlier plan"
		other := all[max(0, i-1)]
		if i == 0 {
			title = "Current plan"
			other = all[min(1, len(all)-1)]
			if r.GetUnavailable() != "" {
				title = "Last known plan"
			}
		}

		var advice []*agentpb.IndexAdvice
		if i == 0 {
			advice = r.GetAdvice()
		}

		tree := p.plan(title, plan, other, advice)
		if i < 2 {
			drawn = append(drawn, tree)
		} else {
			older = append(older, tree)
		}
	}
	notes := r.GetNotes()
	if peer := p.shown.PeerPlan; peer != nil && len(all) > 0 {
		if peer.Differs(all[0]) {
			drawn = append(drawn, p.plan("Plan on "+peer.Name+", shard "+peer.Shard, peer.Plan.Value, all[0], nil))
		} else {
			notes = append([]string{peer.Comparison(all[0])}, notes...)
		}
	}
	return g.Group{
		card("Execution plan",
			g.If(r.GetUnavailable() != "", note(sentence("no current plan: "+r.GetUnavailable()))),
			h.Div(h.Class("plans"), drawn),
			g.If(older != nil, h.Details(g.If(p.export, g.Attr("open")), h.Data("key", "plans"),
				h.Summary(g.Textf("Older plans (%d)", len(older))), h.Div(h.Class("plans"), older))),
			g.Map(notes, func(s string) g.Node { return note(sentence(s)) })),
		g.If(len(r.GetAdvice()) > 0, card("Index advice", g.Map(r.AdvisedIndexes(), p.indexAdvice))),
		g.If(len(r.GetTables()) > 0, p.plannedTables(r.GetTables())),
	}
}

// plan draws a tree, and marks the operators that the other plan lacks. Every plan has a costliest operator, so that
// is a problem only if an advised index would help it, or if the other plan does without it for much less.
func (v view) plan(title string, plan, other *agentpb.ExecutionPlan, advice []*agentpb.IndexAdvice) g.Node {
	const worseFactor = 2
	isWorse := other.GetRoot().GetCost() > 0 && plan.GetRoot().GetCost() >= worseFactor*other.GetRoot().GetCost()

	shared := map[string]bool{}
	for n := range other.GetRoot().All() {
		shared[n.Title()] = true
	}
	var draw func(n *agentpb.PlanNode) g.Node
	draw = func(n *agentpb.PlanNode) g.Node {
		differs := !shared[n.Title()]
		needsIndex := slices.ContainsFunc(advice, func(a *agentpb.IndexAdvice) bool {
			return n.GetTable() == "" || n.GetTable() == a.GetTable() // a sort has no table
		})
		isProblem := n.Costly() && (needsIndex || differs && isWorse)
		return h.Li(operator(n, differs, isProblem), g.If(len(n.GetChildren()) > 0, h.Ul(g.Map(n.GetChildren(), draw))))
	}
	seen := "seen from " + v.clock(plan.GetFirstSeen().AsTime()) + " to " + v.clock(plan.GetLastSeen().AsTime())
	return h.Div(h.Class("plan"), h.H3(text(title)),
		note(joined(capitalized(plan.BasisText()), prefixed("database ", plan.GetDatabase()), seen)),
		h.Ul(draw(plan.GetRoot())))
}

func operator(n *agentpb.PlanNode, differs, isProblem bool) g.Node {
	var rows, cost string
	if n.Rows != nil {
		rows = "rows " + number(n.GetRows())
	}
	if n.Cost != nil {
		cost = "cost " + number(n.GetCost())
	}

	class := "operator"
	share := percentage(n.GetCostShare())
	if isProblem {
		class += " costly"
	}

	details := joined(prefixed("as ", n.GetAlias()), prefixed("by ", strings.Join(n.GetColumns(), ", ")), rows, cost)
	return h.Div(h.Class(class),
		h.Span(h.B(text(n.Title())), g.If(differs, h.Mark(g.Text("differs"))), h.Small(g.Text(printable(details)))),
		bar(share+" of the cost", g.If(n.GetCostShare() >= 0.005, segment("share", 0, n.GetCostShare()))), h.Span(g.Text(share)))
}

func (v view) indexAdvice(a agentpb.AdvisedIndex) g.Node {
	list := func(title string, all []*agentpb.AffectedStatement) g.Node {
		t := dataTable{columns: []string{title, "Calls/s"}}
		for _, s := range all {
			t.add(cell{content: v.statementLink(s.GetDigest(), s.GetText())}, numberCell(s.GetCallsPerSecond()))
		}
		return g.If(len(all) > 0, t.draw())
	}

	var script []string
	for _, statement := range a.Statements {
		script = append(script, sqlformat.Format(statement))
	}
	return g.Group{
		commandBlock(strings.Join(script, "\n")),
		note(sentence(a.Verdict()) + " This DDL does not block writes. Mooring creates no index."),
		g.If(a.GetUndo() != "", folded("Undo (frees about "+units.Bytes(a.GetBytes())+")", commandBlock(a.GetUndo()))),
		list("Statements that it helps", a.GetHelps()), list("Writes that pay for it", a.GetWrites()),
		g.If(len(a.GetWrites()) == 0, note("No write that would maintain it is among the tracked statements.")),
	}
}

func (v view) plannedTables(all []*agentpb.PlannedTable) g.Node {
	size := func(bytes int64) cell {
		return cell{g.Text(units.FormatBytes(float64(bytes), number)), true, float64(bytes)}
	}
	t := dataTable{columns: []string{"Table", "Indexes", "Statistics", "Rows", "Data", "Index data"}}
	for _, x := range all {
		rows := optionalCell(nil)
		statistics := "unknown"
		if x.Rows != nil {
			rows = numberCell(float64(x.GetRows()))
		}
		if x.Analyzed != nil {
			statistics = seconds(max(1, v.now.Sub(x.GetAnalyzed().AsTime()).Seconds())) + " old"
		}
		if x.GetModifiedRows() > 0 {
			statistics += ", " + units.Counted(x.GetModifiedRows(), "row") + " changed"
		}

		indexes := g.Map(x.GetIndexes(), func(index *agentpb.TableIndex) g.Node { return h.Div(text(index.Description())) })
		t.add(textCell(x.GetSchema()+"."+x.GetName()), cell{content: indexes}, textCell(statistics), rows,
			size(x.GetDataBytes()), size(x.GetIndexBytes()))
	}
	return card("Tables", t.draw())
}
