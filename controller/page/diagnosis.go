package page

import (
	"fmt"
	"strings"
	"time"
	"unicode"

	"google.golang.org/protobuf/types/known/durationpb"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/agentpb"
	"github.com/mooring-dev/mooring/agent/explain"
	"github.com/mooring-dev/mooring/controller/query"
	"github.com/mooring-dev/mooring/controller/report"
)

// WithDiagnosis adds blockers, findings, top statements and layers to the page of an instance. r is nil for a user
// who may not see them.
func (m Main) WithDiagnosis(r *query.Reply) Main {
	if r == nil {
		m.body = g.Group{m.body, note("To see statements and blockers, you need the ClusterRole mooring-diagnose in this namespace.")}
		return m
	}
	m.body = g.Group{m.body, g.Map(r.Instances, diagnosis), g.Map(r.Layers, func(l query.Message[*agentpb.Layers]) g.Node {
		return g.Group{
			h.H2(g.Text("Gateways and data nodes")),
			h.Pre(h.Class("wide"), g.Text(explain.LayersText(l.Value))), findings(l.Value.GetFindings()),
		}
	})}
	return m
}

func diagnosis(in query.Instance) g.Node {
	page := in.Diagnosis.Value.GetExplain()
	return g.Group{
		h.H2(g.Text("Diagnosis of " + in.Name)),
		g.If(in.Error != "", h.P(h.Class("bad"), text(in.Error))),
		blockers(in.Sessions.Value.GetBlocking()),
		g.If(len(page.GetFindings()) == 0 && len(page.GetChecked()) > 0, h.P(g.Text("No problems were found."))),
		findings(page.GetFindings()),
		digests(in.Diagnosis.Value.GetDigests()),
		g.If(len(page.GetNotMeasured()) > 0, g.Group{h.H3(g.Text("Not measured")), g.Map(page.GetNotMeasured(), note)}),
	}
}

func findings(all []*agentpb.Finding) g.Node {
	var out []report.Finding
	for _, f := range all {
		when := ", since " + Stamp(f.GetSince().AsTime())
		if f.GetSinceAtLeast() {
			when += " or earlier"
		}
		if f.GetUntil() != nil {
			when += ", until " + Stamp(f.GetUntil().AsTime())
		}
		x := report.Finding{Severity: f.GetSeverity() + when, Title: printable(f.GetTitle()), Next: printable(f.GetNext())}
		for _, e := range f.GetEvidence() {
			x.Evidence = append(x.Evidence, printable(e))
		}
		out = append(out, x)
	}
	return report.Findings(out)
}

func blockers(b *agentpb.Blocking) g.Node {
	if b == nil {
		return nil
	}
	titles := []string{"Session", "State", "For", "Wait", "User", "Database", "Application", "Client", "Statement"}
	var rows, commands g.Group
	for _, link := range b.GetChain() {
		s, id := link.GetSession(), "unknown"
		if s.GetId() != 0 {
			id = fmt.Sprint(s.GetId())
		}
		rows = append(rows, row(titles,
			g.Text(strings.Repeat("↳ ", min(max(int(link.GetDepth()), 0), 8))+id), text(s.GetState()), elapsed(s.GetAge(), time.Second),
			text(s.GetWait()), text(s.GetUser()), text(s.GetDatabase()), text(s.GetApplication()),
			text(strings.TrimSpace(s.GetWorkload()+" "+s.GetClient())), statement(or(s.GetText(), s.GetDigest()))))
		if link.GetEndCommand() != "" {
			commands = append(commands, h.P(g.Textf("To end session %s: ", id), h.Code(text(link.GetEndCommand()))))
		}
	}
	return g.Group{
		h.H3(g.Textf("Blockers (%d waiting)", b.GetWaiting())),
		g.If(b.GetGuess(), note("This is a guess from open transactions and their tables. The server has not confirmed it.")),
		table("", titles, rows), commands,
	}
}

func digests(all []*agentpb.DigestLoad) g.Node {
	if len(all) == 0 {
		return nil
	}
	titles := []string{"Load", "Calls/s", "Mean", "Digest", "Statement"}
	return g.Group{h.H3(g.Text("Top statements")), table("", titles, g.Map(all, func(d *agentpb.DigestLoad) g.Node {
		return row(titles, g.Textf("%.2f", d.GetLoad()), g.Textf("%.2f", d.GetCallsPerSecond()),
			elapsed(d.GetMean(), time.Microsecond), text(d.GetId()), statement(d.GetText()))
	}))}
}

func elapsed(d *durationpb.Duration, unit time.Duration) g.Node {
	if d == nil {
		return text("")
	}
	return g.Text(d.AsDuration().Round(unit).String())
}

func statement(s string) g.Node { return g.Group{h.Class("says"), h.Code(text(s))} }

func note(s string) g.Node { return h.P(h.Class("soft"), text(s)) }

func text(s string) g.Node { return g.Text(or(printable(s), "–")) }

// printable replaces control characters in names that clients choose. HTML escaping keeps them, but a carriage return
// ends a line of a server-sent event, and a bidirectional override reorders the text around it.
func printable(s string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsGraphic(r) {
			return '?'
		}
		return r
	}, s)
}
