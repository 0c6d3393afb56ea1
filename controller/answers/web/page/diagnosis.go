package page

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/sql/sqlformat"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// findings renders each finding with its evidence. waiting is the chain at this moment, which a finding may not have yet.
func (p *instancePage) findings(all []*agentpb.Finding, waiting *agentpb.Blocking) g.Node {
	var items g.Group
	for i, f := range all {
		chain := f.GetBlocking()
		evidence := f.GetEvidence()
		parts := partsOf(f)
		if f.GetUntil() == nil && (chain != nil || len(parts.unchained) < len(evidence)) {
			if chain == nil {
				chain = waiting
			}
			waiting = nil
		}

		if chain != nil {
			evidence = parts.unchained
		}

		inVerdict := i == 0 && isProblem(f) && (!p.live || f.GetUntil() == nil)
		items = append(items, h.Details(h.Class("finding"), g.If(inVerdict || p.export, g.Attr("open")),
			h.Data("key", fmt.Sprint(f.GetKind(), inVerdict)),
			h.Summary(badge(f.GetSeverity()), h.B(p.headline(f.GetTitle())), g.Text(" "), h.Small(g.Text(p.when(f)))),
			p.blockers(chain, parts.endCommand), p.bullets(evidence), g.If(!inVerdict, nextStep(f)),
			g.If(!p.export, p.statementButton(parts.digest)),
			p.findingRecords(f), p.wholeIncidentButton(f),
			g.If(isProblem(f), p.around(f).exportLink("Export this incident")),
		))
	}

	// The rest is folded, so that the statements stay near the chart.
	const unfolded = 2
	if more := len(items) - unfolded; more > 1 && !p.export {
		items = g.Group{items[:unfolded], h.Details(h.Class("more"), h.Summary(g.Textf("%d more findings", more)), items[unfolded:])}
	}
	return g.If(items != nil || waiting != nil, card("Findings", p.blockers(waiting, ""), items))
}

func (v view) statementButton(digest string) g.Node {
	return g.If(digest != "", v.ofDigest(digest).link(h.Class("button"), g.Text("Open the statement")))
}

// wholeIncidentButton leads from a past period to an incident of which it shows only a part.
func (v view) wholeIncidentButton(f *agentpb.Finding) g.Node {
	from, to := span(f, v.now)
	if v.live || v.export || !isProblem(f) || !from.Before(v.from) && !to.After(v.to) {
		return nil
	}
	return v.around(f).link(h.Class("button"), g.Text("Open the whole incident"))
}

// digestMention finds the IDs that become links in any text.
var digestMention = regexp.MustCompile(`digest ([0-9a-f]{16})\b`)

// withDigests renders a text in which render replaces each mention of a digest.
func withDigests(s string, render func(id string) g.Node) (all g.Group) {
	s = printable(s)
	done := 0
	for _, at := range digestMention.FindAllStringSubmatchIndex(s, -1) {
		all = append(all, g.Text(s[done:at[0]]), render(s[at[2]:at[3]]))
		done = at[1]
	}
	return append(all, g.Text(s[done:]))
}

// headline renders the title of a finding with the statement's text. Titles have only its ID, because events show them.
func (p *instancePage) headline(title string) g.Node {
	return withDigests(capitalized(title), func(id string) g.Node {
		for _, d := range p.reply.GetDigests() {
			if d.GetId() == id && d.GetText() != "" {
				short := sqltext.Shorten(d.GetText(), 72)
				return g.Group{h.Code(text(short)), g.If(short != d.GetText(), g.Text(" (digest "+id+")"))}
			}
		}
		return g.Text("digest " + id)
	})
}

func (v view) bullets(lines []string) g.Node {
	return g.If(len(lines) > 0, h.Ul(g.Map(lines, func(s string) g.Node { return h.Li(withDigests(s, v.digestLink)) })))
}

func (v view) digestLink(id string) g.Node { return v.ofDigest(id).link(g.Text("digest " + id)) }

// nextStep renders a finding's advice, with each of its commands as a block that can be copied.
func nextStep(f *agentpb.Finding) g.Node {
	rest := printable(f.GetNext())
	label := g.Node(h.B(g.Text("Next step: ")))

	var all g.Group
	for _, command := range partsOf(f).commands {
		before, after, found := strings.Cut(rest, command)
		if found {
			all = append(all, h.P(label, g.Text(before)), commandBlock(sqlformat.Format(command)))
			label = nil
			rest = capitalized(strings.TrimSpace(after))
		}
	}
	return append(all, g.If(rest != "", h.P(label, g.Text(rest))))
}

// blockers renders a chain as a tree. It omits the commands that are part of the advice.
func (v view) blockers(b *agentpb.Blocking, advised string) g.Node {
	rest := b.GetChain()
	if len(rest) == 0 {
		return nil
	}

	listed := int32(0)
	var below func(depth int32) g.Node
	below = func(depth int32) g.Node {
		var items g.Group
		for len(rest) > 0 && rest[0].GetDepth() > depth {
			link := rest[0]
			rest = rest[1:]
			listed = listed + min(link.GetDepth(), 1)
			items = append(items, h.Li(v.session(link, advised), below(link.GetDepth())))
		}
		return g.If(items != nil, h.Ul(items))
	}
	tree := below(-1)
	caption := fmt.Sprintf("Blockers at %s: %d waiting", v.clock(b.GetTime().AsTime()), b.GetWaiting())
	if listed < b.GetWaiting() {
		caption += fmt.Sprintf(", of which %d are listed", listed)
	}

	if b.GetGuess() {
		caption += ". This is a guess from open transactions and their tables, which the server has not confirmed"
	}
	return h.Div(h.Class("tree"), note(caption+"."), tree)
}

func (v view) session(link *agentpb.ChainLink, advised string) g.Node {
	s := link.GetSession()
	name := "Unknown session"
	if s.GetId() != 0 {
		name = fmt.Sprint("Session ", s.GetId())
	}

	activity := s.GetState()
	if s.GetAge() != nil {
		activity += " for " + seconds(s.GetAge().AsDuration().Seconds())
	}

	client := joined(prefixed("user ", s.GetUser()), prefixed("database ", s.GetDatabase()), s.GetWorkload(), s.GetClient())
	return h.Div(
		h.P(h.B(text(joined(name, s.GetApplication()))), g.Text(" "), text(joined(activity, s.GetWait())),
			h.Small(g.Text(" "+printable(client)))),
		g.If(s.GetText()+s.GetDigest() != "", v.statementLink(s.GetDigest(), s.GetText())),
		g.If(link.GetEndCommand() != "" && link.GetEndCommand() != advised,
			g.Group{h.P(g.Text("To end it:")), commandBlock(link.GetEndCommand())}),
	)
}

func layers(m query.Message[*agentpb.Layers]) g.Node {
	l := m.Value
	t := dataTable{columns: []string{"Instance", "Engine", "Connected to", "Calls/s", "Mean"}}
	for _, x := range slices.Concat(l.GetGateways(), l.GetDataNodes()) {
		t.add(textCell(x.GetName()), textCell(x.GetEngine()), textCell(strings.Join(x.GetBackends(), ", ")),
			optionalCell(x.StatementsPerSecond), durationCell(x.GetMean()))
	}
	return card("Gateways and data nodes", t.draw(), note("Statement time: "+explain.LayersSummary(l)+"."),
		g.Map(l.GetNotMeasured(), func(s string) g.Node { return note("Not measured: " + s) }))
}
