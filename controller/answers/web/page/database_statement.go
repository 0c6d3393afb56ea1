package page

import (
	"cmp"
	"slices"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/controller/api/query"
)

// statementPage shows one statement on all shards. All figures of the database are then those of the statement.
func (p databasePage) statementPage() g.Node {
	content := empty("This statement was not among the heaviest of any member in this period.")
	if all := slices.Concat(p.Statements, p.GatewayStatements); len(all) > 0 {
		content = sqlBlock(statementText(p.digest, all[0].Text))
	}
	findings := slices.DeleteFunc(slices.Clone(p.Findings), func(x query.MemberFinding) bool {
		return x.Finding.Value.GetDigest() != p.digest
	})
	return g.Group{
		p.header(), h.Section(h.Class("card"), content, p.missingData()), p.statementByShard(),
		p.findingList("Findings about this statement", findings), p.traffic(), p.heatMaps(),
	}
}

// statementByShard lists the members that ran the statement, with the highest load first.
func (p databasePage) statementByShard() g.Node {
	type row struct {
		shard string
		query.Member
	}
	var rows []row
	var means []float64
	var calls float64
	add := func(shard string, members []query.Member) {
		for _, m := range members {
			if m.Activity != nil && m.Activity.CallsPerSecond+m.Activity.Load > 0 {
				rows = append(rows, row{shard, m})
			}
		}
	}
	for _, s := range p.Shards {
		add(s.Label(), s.Members)
	}

	for _, r := range rows {
		calls = calls + r.Activity.CallsPerSecond
		means = append(means, r.Activity.MeanSeconds)
	}

	slices.Sort(means)
	slices.SortStableFunc(rows, func(a, b row) int { return cmp.Compare(b.Activity.Load, a.Activity.Load) })
	onShards := len(rows)
	add("(gateway)", p.Gateways)
	t := dataTable{columns: []string{"Shard", "Member", "Mean", "Load", "Calls/s", "Share of calls", "Errors/s"}}
	for i, r := range rows {
		mean := meanCell(r.Activity)
		share := durationCell(nil)
		if i < onShards && calls > 0 {
			share = shareCell(r.Activity.CallsPerSecond / calls)
			if median := means[(len(means)-1)/2]; median > 0 && r.Activity.MeanSeconds >= unevenFactor*median {
				mean.content = h.Span(h.Class("bad"), mean.content, g.Text(", "+number(r.Activity.MeanSeconds/median)+"× the median"))
			}
		}
		t.add(textCell(r.shard), cell{content: g.Group{p.ofMember(r.Name).link(text(r.Name)), h.Small(g.Text(" " + r.Role))}},
			mean, numberCell(r.Activity.Load), numberCell(r.Activity.CallsPerSecond), share, errorsCell(r.Activity))
	}

	return g.If(rows != nil, h.Section(h.Class("card by-shard"), h.H2(g.Text("By shard")), t.draw(),
		note("A member leads to its waits and plans. Rates are those of the time in which the statement was among its heaviest.")))
}
