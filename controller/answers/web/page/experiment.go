package page

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/controller/answers/web/document"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// maxBars limits the targets in a timeline. The table below the timeline lists all targets.
const maxBars = 16

func (s Source) experimentPage(ctx context.Context, r request) (Main, error) {
	all, err := s.experiments(ctx, r, r.part("namespace"))
	if err != nil {
		return Main{}, err
	}

	e, err := named(all, r.part("name"))
	if err != nil {
		return Main{}, err
	}

	fleet := Fleet{Namespace: e.Namespace}
	if !e.finished() && len(e.Status.Targets) > 0 {
		_ = s.Fleet(ctx, &fleet) // a user who may not see the metrics still sees the experiment
	}

	list := withQuery("experiments", map[string]string{"namespace": e.Namespace})
	body := g.Group{
		h.Header(h.Class("title"),
			h.H1(h.A(h.Href(list), text(e.Namespace)), text(e.Name)),
			note("Experiment"),
			e.reportLinks(previousRuns(all)[e.path()], h.Class("button")),
		),
		e.answer(),
		h.Section(h.Class("card"), e.facts(r.now), e.timeline(r.now), e.targets(fleet.Instances)),
		e.events(),
		g.If(e.Spec.Scenario != nil, h.Section(h.Class("card"), document.Guidance(e.Spec.Scenario))),
	}
	return Main{title: e.Name, body: body}, nil
}

func (e experiment) answer() g.Node {
	v := e.verdict()
	title := "Verdict: " + v.label
	if v.label == "" {
		v.level = "notice"
		title = "No verdict: the phase is " + e.phase()
	}

	abort := fmt.Sprintf("kubectl mooring chaos abort %s -n %s", e.Name, e.Namespace)
	return h.Section(h.Class("card answer "+v.level),
		h.Div(badge(v.level), h.H2(text(title))),
		g.If(v.reason != "", h.P(text(sentence(v.reason)))),
		g.If(!e.finished(), g.Group{h.P(g.Text("To stop it now:")), commandBlock(abort)}),
	)
}

func (e experiment) timeOf(t *metav1.MicroTime) time.Time { return kube.TimeOf(t).In(e.zone) }

func (e experiment) facts(now time.Time) g.Node {
	var all g.Group
	fact := func(name, value string) {
		all = append(all, g.If(value != "", h.Div(h.Dt(g.Text(name)), h.Dd(text(value)))))
	}

	fact("Fault", e.fault())
	fact("Target", "policy "+e.Spec.Target.Policy+": "+e.target())
	fact("Phase", e.phase())
	fact("Requested by", e.Status.RequestedBy)
	fact("Started", dateTime(e.timeOf(e.Status.StartedAt)))
	fact("Ended", dateTime(e.timeOf(e.Status.EndedAt)))

	remaining := e.timeOf(e.Status.Deadline).Sub(now).Round(time.Second)
	if !e.finished() && remaining > 0 {
		fact("Time remaining", seconds(remaining.Seconds()))
	}
	if e.Status.StartedAt != nil {
		fact("Hits", strconv.FormatInt(e.Status.Hits, 10))
	}

	v := e.Status.Verdict
	if v != nil {
		fact("Server", string(v.Server))
		fact("Clients", string(v.Clients))
		fact("Canary", string(v.Canary))
	}
	if v != nil && v.RecoveryTime != nil {
		fact("Recovery time (RTO)", string(*v.RecoveryTime))
	}
	if v != nil && v.DataLossWindow != nil {
		fact("Data-loss window (RPO)", string(*v.DataLossWindow))
	}
	return h.Dl(h.Class("facts"), all)
}

// timeline shows when the fault was active on each target, and its deadline.
func (e experiment) timeline(now time.Time) g.Node {
	from := e.timeOf(e.Status.StartedAt)
	if from.IsZero() {
		return nil
	}

	deadline := e.timeOf(e.Status.Deadline)
	ends := []time.Time{deadline, e.timeOf(e.Status.EndedAt), from.Add(time.Second)}
	if !e.finished() {
		ends = append(ends, now)
	}
	to := slices.MaxFunc(ends, time.Time.Compare)
	at := func(t time.Time) float64 { return float64(t.Sub(from)) / float64(to.Sub(from)) }

	lane := func(t v1alpha1.ChaosTargetStatus) g.Node {
		if t.StartedAt == nil {
			return h.Div(h.Small(text(t.Pod+": not started")), bar("not started"))
		}

		until := now
		label := "active for "
		if t.EndedAt != nil {
			until = t.EndedAt.Time
			label = "ended after "
		}
		label += seconds(until.Sub(t.StartedAt.Time).Round(time.Second).Seconds())

		start := at(t.StartedAt.Time)
		return h.Div(h.Small(text(t.Pod+": "+label)), bar(label,
			g.If(t.EndedAt == nil, segment("planned", start, at(deadline))),
			segment("force", start, at(until)),
			g.If(!e.finished(), mark("now", at(now))),
		))
	}

	ticks := []time.Time{from, from.Add(to.Sub(from) / 2), to}
	return h.Div(h.Class("timeline"),
		g.Map(e.Status.Targets[:min(len(e.Status.Targets), maxBars)], lane),
		h.P(h.Class("soft"), g.Map(ticks, func(t time.Time) g.Node { return h.Span(g.Text(t.Format(stampLayout))) })),
	)
}

// targets lists each target with its current metrics, or with its result if the experiment has finished.
func (e experiment) targets(instances []query.InstanceState) g.Node {
	t := dataTable{columns: []string{"Instance", "State", "Role", "Host", "Hits"}}
	if e.finished() {
		t.columns = append(t.columns, "Rollback verified")
	} else {
		t.columns = append(t.columns, "Calls/s", "p99", "Errors/s")
	}

	for _, target := range e.Status.Targets {
		instance := query.InstanceState{
			Namespace: e.Namespace,
			Pod:       target.Pod,
		}
		i := slices.IndexFunc(instances, func(x query.InstanceState) bool { return x.Namespace == e.Namespace && x.Pod == target.Pod })
		if i >= 0 {
			instance = instances[i]
		}

		state := g.Group{h.B(text(string(target.State))), g.Text(" " + printable(document.WithReadableTimes(target.Message, e.zone)))}
		row := []cell{
			{content: h.A(h.Href(instancePath(&instance)), text(target.Pod))},
			{content: h.Div(h.Class("wrapped"), state)},
			textCell(target.Role),
			textCell(target.Node),
			countCell(uint64(target.Hits)),
		}
		if e.finished() {
			row = append(row, textCell(rollbackOf(target)))
		} else {
			row = append(row, figureCell(&instance, measure.Rate, 0), figureCell(&instance, measure.P99, 0),
				figureCell(&instance, measure.Errors, 0))
		}
		t.add(row...)
	}
	return t.draw()
}

func rollbackOf(t v1alpha1.ChaosTargetStatus) string {
	switch {
	case t.EndedAt == nil:
		return ""
	case t.Recovered:
		return "yes"
	}
	return "no"
}

func (e experiment) events() g.Node {
	conditions := slices.SortedStableFunc(slices.Values(e.Status.Conditions), func(a, b metav1.Condition) int {
		return a.LastTransitionTime.Compare(b.LastTransitionTime.Time)
	})

	event := func(c metav1.Condition) g.Node {
		class := "says"
		if e.isSetback(c) {
			class = "says bad"
		}
		return h.Tr(
			h.Td(g.Text(dateTime(c.LastTransitionTime.In(e.zone)))),
			h.Td(h.Class(class), text(c.Type+": "+document.WithReadableTimes(c.Message, e.zone))),
		)
	}
	return g.If(len(conditions) > 0, card("Timeline", table("times", []string{"Time", "Event"}, g.Map(conditions, event))))
}
