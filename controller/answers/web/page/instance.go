package page

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/measure"
	verdicts "github.com/mooring-dev/mooring/agent/api/verdict"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const needsRole = "To see statements and blockers, you need the ClusterRole mooring-diagnose in this namespace."

// serverIn returns the named server, or else the first one with data.
func serverIn(p *query.PodPeriod, name string) query.Instance {
	i := slices.IndexFunc(p.Instances, func(in query.Instance) bool { return in.Name == name })
	if i < 0 {
		i = slices.IndexFunc(p.Instances, func(in query.Instance) bool { return in.Diagnosis.Value != nil })
	}
	if len(p.Instances) == 0 {
		return query.Instance{}
	}
	return p.Instances[max(i, 0)]
}

// instancePage shows one server, or one of its statements, in one period.
type instancePage struct {
	view
	// axis is the view without the time before the history starts.
	axis                view
	period              *query.PodPeriod
	shown, earlier      query.Instance
	reply               *agentpb.DiagnoseReply
	steps, earlierSteps []measure.Step
	// comparison is the verdict against the earlier period, or nil.
	comparison g.Node
}

func (s Source) instancePage(ctx context.Context, r request) (Main, error) {
	v, err := r.view()
	if err != nil {
		return Main{}, err
	}

	var earlier *query.PodPeriod
	var earlierErr error
	var comparison g.Node
	var wg sync.WaitGroup
	if v.compare != "" {
		wg.Go(func() { comparison = s.comparedVerdict(ctx, v) })
		wg.Go(func() { earlier, earlierErr = query.KindPeriod.Ask(ctx, s.Queries, v.namespace, v.compared().spec()) })
	}

	period, err := query.KindPeriod.Ask(ctx, s.Queries, v.namespace, v.spec())
	wg.Wait()
	if err != nil {
		return Main{}, err
	}

	p := newInstancePage(v, period, serverIn(period, v.server))
	p.comparison = comparison
	if earlierErr != nil {
		p.earlier.Error = earlierErr.Error()
	} else if earlier != nil {
		p.compareWith(earlier)
	}
	return v.main(v.pod, p.draw()), nil
}

func newInstancePage(v view, period *query.PodPeriod, shown query.Instance) *instancePage {
	if e := shown.Diagnosis.Value.GetExplain(); e.GetWidened() {
		v = v.widenedTo(e.GetFrom().AsTime(), e.GetTo().AsTime())
	}

	p := &instancePage{view: v, axis: v, period: period, shown: shown, reply: shown.Diagnosis.Value}
	for _, in := range period.Incidents {
		first := in.Diagnosis.Value.GetIncidents().GetSince().AsTime().Truncate(time.Second)
		if in.Name == shown.Name && first.After(v.from) && first.Before(v.to) {
			p.axis = v.between(first, v.to)
		}
	}

	p.steps = stepsOf(p.reply, p.axis.from, period.Peers)
	return p
}

// instance returns the present state of the shown server.
func (p *instancePage) instance() query.InstanceState {
	if i := slices.IndexFunc(p.period.Others, func(x query.InstanceState) bool { return x.Server == p.shown.Name }); i >= 0 {
		return p.period.Others[i]
	}
	return p.period.Instance
}

// unmeasured returns how much of the period has no steps, in all and at its end.
func (p *instancePage) unmeasured() (total, atEnd time.Duration) {
	length := p.axis.length().Seconds()
	var covered, end float64
	for _, s := range p.steps {
		end = min(s.End(), length)
		covered += max(0, end-max(s.At, 0))
	}
	return time.Duration(length-covered) * time.Second, time.Duration(length-end) * time.Second
}

func (p *instancePage) compareWith(earlier *query.PodPeriod) {
	p.earlier = serverIn(earlier, p.shown.Name)
	p.earlierSteps = stepsOf(p.earlier.Diagnosis.Value, p.axis.compared().from, earlier.Peers)
}

func (p *instancePage) draw() g.Node {
	if p.digest != "" {
		return g.Group{p.header(), p.statement(), p.comparison, p.load(), p.plans(), p.metrics()}
	}
	findings := p.allFindings()
	return g.Group{
		p.header(), p.verdict(findings), p.comparison, p.load(),
		h.Div(h.Class("split"), p.findings(findings, p.shown.Sessions.Value.GetBlocking()), p.incidentList()),
		p.tables(), p.metrics(), g.Map(p.period.Layers, layers), p.coverage(),
	}
}

func (p *instancePage) header() g.Node {
	i := p.instance()
	title := text(p.pod)
	if p.digest != "" {
		title = g.Group{p.ofDigest("").link(title), text("Statement " + p.digest)}
	}

	server := func(in query.Instance) g.Node {
		other := p.view
		other.server = in.Name
		return other.link(current(in.Name == p.shown.Name), text(in.Name))
	}
	return h.Header(h.Class("title"),
		h.H1(p.fleetLink(), p.databaseLink(i.Database), title),
		note(joined(cmp.Or(i.Engine, cmp.Or(p.reply.GetExplain().GetEngine(), "pod"))+prefixed(" in namespace ", i.Namespace), i.Role,
			prefixed("cluster ", i.Cluster), prefixed("grade ", i.Grade), prefixed("on ", i.Node), i.Site,
			prefixed("NUMA node ", i.Zone))),
		g.If(len(p.period.Instances) > 1, h.Div(h.Class("choices"), g.Map(p.period.Instances, server))),
		p.instanceLinks(),
	)
}

func prefixed(prefix, value string) string {
	if value == "" {
		return ""
	}
	return prefix + value
}

// allFindings returns the findings of the server and its cluster. Problems come before notices, and in a live view
// ongoing ones come first. Otherwise the agent's order applies, which puts a cause before its effects.
func (p *instancePage) allFindings() []*agentpb.Finding {
	all := slices.Clone(p.reply.GetExplain().GetFindings())
	for _, l := range p.period.Layers {
		all = append(all, l.Value.GetFindings()...)
	}

	rank := func(f *agentpb.Finding) int {
		switch {
		case !isProblem(f):
			return 2
		case p.live && f.GetUntil() != nil:
			return 1
		case p.isAbout(f):
			return -1
		}
		return 0
	}
	slices.SortStableFunc(all, func(a, b *agentpb.Finding) int { return rank(a) - rank(b) })
	return all
}

// verdict renders the answer: the leading problem and the next step.
func (p *instancePage) verdict(findings []*agentpb.Finding) g.Node {
	var first *agentpb.Finding
	if len(findings) > 0 && isProblem(findings[0]) {
		first = findings[0]
	}

	var present query.InstanceState
	if p.live || first == nil && p.now.Sub(p.to) < stepInterval {
		present = p.instance()
	}

	missing, missingAtEnd := p.unmeasured()
	own := p.reply.GetExplain().GetVerdict()
	level := agentpb.HealthOK
	title := "No problems found in this period"
	when := ""
	var lines g.Group
	line := func(label string, content g.Node) { lines = append(lines, h.P(h.B(g.Text(label+" ")), content)) }
	switch {
	case present.Health == agentpb.HealthCritical && !present.Finding: // the server is down
		level = present.Health
		title = present.Trouble
		if first != nil && first.GetUntil() == nil {
			line("Also:", text(first.GetTitle()))
			lines = append(lines, nextStep(first))
		} else {
			line("Next step:", g.Text("see whether and why its container ended."))
			lines = append(lines, commandBlock("kubectl mooring diagnose -n "+p.namespace+" "+p.pod))
		}
	case first != nil && (!p.live || first.GetUntil() == nil):
		level = first.GetSeverity()
		title = first.GetTitle()
		when = p.when(first)
		lines = append(lines, nextStep(first))
		if present.Trouble != "" && !present.Finding {
			line("Also:", text(present.Trouble))
		}
	// The fleet learns of a finding's end a step later.
	case present.Trouble != "" && (!present.Finding || first == nil):
		level = healthOf(&present)
		title = present.Trouble
	case len(p.steps) == 0:
		level = agentpb.HealthUnknown
		title = "No measurements are available"
	case missingAtEnd > time.Minute:
		level = agentpb.HealthUnknown
		title = "No measurements after " + p.clock(p.to.Add(-missingAtEnd))
	case present.Health == agentpb.HealthSilenced:
		level = present.Health
		title = "The policy silences a finding"
	case own.GetBasis() == agentpb.BasisNoAnswer:
		level = agentpb.HealthCritical
		title = own.GetReason()
	case own.GetValue() == agentpb.VerdictUnknown:
		level = agentpb.HealthUnknown
		title = own.GetReason()
		when = own.GetMeasured()
		line("Next step:", text(own.GetNext()))
	case present.Health == agentpb.HealthUnknown && own == nil && present.Missing != "":
		level = present.Health
		title = present.Missing
	case present.Health == agentpb.HealthUnknown && own == nil:
		level = present.Health
		title = "Not diagnosed yet"
		when = "The agent needs a minute of measurements."
	case missing > time.Minute && !p.live:
		level = agentpb.HealthUnknown
		title = "No problems found, but " + seconds(missing.Seconds()) + " were not measured"
	case missing > time.Minute || first != nil:
		title = "No problems found now"
	}

	if level == agentpb.HealthOK {
		if v := p.diagnosed(own, present); !v.Succeeds() {
			level = query.HealthOf(v)
			title = v.Reason()
		}
	}
	if level == agentpb.HealthOK && own.GetValue() == agentpb.VerdictHealthy {
		line("Evidence:", text(own.Text()))
	}

	if p.live && first.GetUntil() != nil {
		line("Earlier:", g.Group{p.around(first).link(p.headline(first.GetTitle())), h.Small(g.Text(" " + p.when(first)))})
	}
	if t := p.shown.Termination; t != nil {
		line("Last exit:", text(t.String()))
	}
	if p.shown.Error != "" {
		line("No data:", text(p.shown.Error))
	}

	if len(present.Faults) > 0 {
		line("Injected fault:", text(joinNames(present.Faults)))
	}
	if n := len(p.reply.GetExplain().GetNotMeasured()); n > 0 && level == agentpb.HealthOK {
		when = "What was not measured is listed at the end of the page."
	}

	return h.Section(h.Class("card answer "+printable(level)),
		h.Div(badge(level), h.H2(p.headline(title)), h.Small(g.Text(when))), lines, p.wideningNote())
}

// diagnosed returns what the agent has concluded, because the absence of findings on the page is no evidence.
func (p *instancePage) diagnosed(own *agentpb.Verdict, present query.InstanceState) verdicts.Verdict {
	switch {
	case own.GetValue() == agentpb.VerdictHealthy:
		return verdicts.Good(p.pod, own.GetValue())
	case own.GetValue() == agentpb.VerdictProblem:
		return verdicts.Bad(own.GetReason())
	case p.reply.GetExplain() != nil && !p.period.Restricted:
		return verdicts.Good(p.pod, "a diagnosis without findings")
	}
	return query.ReadHealth(present.Health, p.pod, "no diagnosis of this period is available")
}

func (p *instancePage) coverage() g.Node {
	list := func(title string, lines []string) g.Node {
		return g.If(len(lines) > 0, h.Details(h.Class("card"), g.If(p.export, g.Attr("open")),
			h.Summary(g.Textf("%s (%d)", title, len(lines))), p.bullets(lines)))
	}
	e := p.reply.GetExplain()
	return g.Group{list("Not measured", e.GetNotMeasured()), list("Checked", e.GetChecked())}
}
