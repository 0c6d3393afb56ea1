package page

import (
	"cmp"
	"context"
	"slices"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/controller/api/query"
)

// A statement is highlighted from a spread of unevenFactor, if it has notableShare of the heaviest one's load.
const (
	unevenFactor = 3
	notableShare = 0.05
)

// databasePage shows the gateways, shards and statements of one database in one period.
type databasePage struct {
	view
	*query.Database
}

func (s Source) databasePage(ctx context.Context, r request) (Main, error) {
	v, err := r.view()
	if err != nil {
		return Main{}, err
	}

	d, err := query.KindDatabase.Ask(ctx, s.Queries, v.namespace, v.spec())
	if err != nil {
		return Main{}, err
	}
	if d.Widened {
		v = v.widenedTo(d.From, d.To)
	}
	p := databasePage{v, d}
	if v.digest != "" {
		return v.main(v.database, p.statementPage()), nil
	}
	body := g.Group{
		p.header(), p.verdict(), h.Div(h.Class("split"), p.traffic(), g.If(!v.export, p.incidentList())), p.topology(),
		p.statements(), p.gatewayStatements(), p.heatMaps(),
		p.findingList("Other findings", p.Findings[len(p.leading()):]), p.changes(),
	}
	return v.main(v.database, body), nil
}

// ofMember returns the view of a member's page, for the same period.
func (p databasePage) ofMember(name string) view {
	v := p.view
	pod, container, _ := strings.Cut(name, "/")
	v.database = ""
	v.pod = pod
	if container != "" {
		v.server = name
	}
	return v
}

func (p databasePage) header() g.Node {
	var engines []string
	for _, m := range p.Members() {
		if m.Engine != "" && !slices.Contains(engines, m.Engine) {
			engines = append(engines, m.Engine)
		}
	}

	title := text(p.Name)
	if p.digest != "" {
		title = g.Group{p.ofDigest("").link(title), text("Statement " + p.digest)}
	}

	return h.Header(h.Class("title"),
		h.H1(p.fleetLink(), title), note(joined(strings.Join(engines, ", "), p.Size())), p.databaseLinks())
}

// leading returns the findings that the verdict shows: none or one.
func (p databasePage) leading() []query.MemberFinding {
	if len(p.Findings) == 0 || !p.Counts(p.Findings[0].Finding.Value) {
		return nil
	}
	return p.Findings[:1]
}

func (p databasePage) verdict() g.Node {
	const maxMentioned = 2
	level, title := p.Verdict()
	var when string
	var lines g.Group
	rest := slices.Clone(p.Findings)
	for _, f := range p.leading() {
		when = p.when(f.Finding.Value)
		lines = append(lines, p.explanation(f))
		rest = slices.DeleteFunc(rest, func(x query.MemberFinding) bool {
			return x.Finding == f.Finding || x.Member == f.Member && f.Member != "" || !p.Counts(x.Finding.Value)
		})
	}

	for _, f := range rest[:min(len(rest), maxMentioned)] {
		label := "Also: "
		if p.live && f.Finding.Value.GetUntil() != nil {
			label = "Earlier: "
		} else if !isProblem(f.Finding.Value) {
			label = "Notice: "
		}
		lines = append(lines, h.P(h.B(g.Text(label)), text(f.Title())))
	}

	return h.Section(h.Class("card answer "+printable(level)),
		h.Div(badge(level), h.H2(text(capitalized(title))), h.Small(g.Text(when))), lines,
		g.If(p.Omissions() != "", note(p.Omissions())), p.missingData(), p.wideningNote())
}

func (p databasePage) missingData() g.Node {
	var missing []string
	for _, m := range p.Members() {
		if m.Error != "" {
			missing = append(missing, m.Name+prefixed(" on ", m.Node))
		}
	}
	for _, gap := range p.Gaps {
		missing = append(missing, gap.Member+" (earlier, on "+gap.Node+")")
	}
	return g.If(missing != nil, h.P(h.B(g.Text("No data, so not in the sums: ")), text(joinNames(missing))))
}

func (p databasePage) explanation(x query.MemberFinding) g.Node {
	f := x.Finding.Value
	member := p.ofMember(x.Member)
	member.export = member.export || x.Member == "" // a statement's page belongs to a member
	buttons := g.Group{
		member.statementButton(partsOf(f).digest), member.findingRecords(f), member.wholeIncidentButton(f),
		member.ofDigest("").link(h.Class("button"), text("Open "+x.Member)),
	}
	return g.Group{member.bullets(f.GetEvidence()), nextStep(f), g.If(!member.export, h.Div(h.Class("actions"), buttons))}
}

func (p databasePage) findingList(title string, all []query.MemberFinding) g.Node {
	return g.If(len(all) > 0, card(title, g.Map(all, func(x query.MemberFinding) g.Node {
		f := x.Finding.Value
		key := printable(cmp.Or(x.Member, f.GetTitle()) + f.GetKind())
		return h.Details(h.Class("finding"), g.If(p.export, g.Attr("open")), h.Data("key", key),
			h.Summary(badge(f.GetSeverity()), h.B(text(capitalized(x.Title()))), h.Small(g.Text(p.when(f)))),
			p.explanation(x))
	})))
}

func (p databasePage) statements() g.Node {
	if len(p.Statements) == 0 {
		return card("Statements", empty("No statements were timed on the shards in this period."))
	}
	t := dataTable{columns: []string{
		"Statement", "Load", "Load by shard", "Shards", "Calls/s", "Most calls", "Slowest mean", "Other shards",
	}}

	var highest float32
	for _, s := range p.Statements {
		highest = max(highest, highestOf(s.Loads))
	}

	for _, s := range p.Statements {
		slow := s.MedianSeconds > 0 && s.Slowest.Value >= unevenFactor*s.MedianSeconds
		hot := s.Shards > 1 && s.CallsPerSecond >= 1 &&
			s.Busiest.Value >= unevenFactor*(1-s.Busiest.Value)/float64(s.Shards-1)
		notable := s.Load >= notableShare*p.Statements[0].Load
		opened := s.Heaviest
		if slow {
			opened = s.Slowest
		}
		others := durationCell(nil)
		if s.MedianSeconds > 0 {
			others = cell{g.Text(seconds(s.MedianSeconds)), true, s.MedianSeconds}
		}
		t.add(cell{content: p.ofMember(opened.Member).statementLink(s.Digest, s.Text)},
			numberCell(s.Load), spreadCell(s, highest),
			cell{p.ofDigest(s.Digest).link(g.Textf("Compare %d of %d", s.Shards, len(p.Shards))), true, float64(s.Shards)},
			numberCell(s.CallsPerSecond),
			p.extremeCell(s.Digest, s.Busiest, percentage, hot && notable),
			p.extremeCell(s.Digest, s.Slowest, seconds, slow && notable), others)
	}
	return h.Section(h.Class("card summed"), h.H2(g.Text("Statements, summed over shards")), t.draw(),
		note("Other shards is the median of their means. Members keep only their heaviest statements, so light ones can be "+
			"undercounted."))
}

// gatewayStatements has the statements as the applications send them. The shards may get them rewritten or compressed.
func (p databasePage) gatewayStatements() g.Node {
	t := dataTable{columns: []string{"Statement", "Load", "Calls/s", "Slowest mean"}}
	for _, s := range p.GatewayStatements {
		t.add(cell{content: p.statementLink(s.Digest, s.Text)}, numberCell(s.Load), numberCell(s.CallsPerSecond),
			p.extremeCell(s.Digest, s.Slowest, seconds, false))
	}
	return g.If(p.GatewayStatements != nil, h.Section(h.Class("card summed"), h.H2(g.Text("Statements at the gateways")), t.draw()))
}

func (p databasePage) extremeCell(digest string, e query.Extreme, format func(float64) string, uneven bool) cell {
	if e.Value == 0 {
		return durationCell(nil)
	}
	return cell{g.Group{
		h.Span(g.If(uneven, h.Class("bad")), g.Text(format(e.Value))),
		h.Small(p.ofMember(e.Member).ofDigest(digest).link(text(e.Shard))),
	}, true, e.Value}
}

// spreadCell draws a statement's load on each shard. With many shards, a bar is the highest of several neighbors.
func spreadCell(s query.Statement, top float32) cell {
	const maxBars = 20
	var bars []float32
	for neighbors := range slices.Chunk(s.Loads, 1+(len(s.Loads)-1)/maxBars) {
		bars = append(bars, slices.Max(neighbors))
	}
	return cell{sparkline(bars, top), true, float64(slices.Max(bars))}
}
