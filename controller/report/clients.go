package report

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/units"
)

// Impact indicates whether a fault affected servers or clients.
type Impact string

// The impacts. Affected and Unaffected both require evidence.
const (
	Affected      Impact = "affected"
	Unaffected    Impact = "unaffected"
	ImpactUnknown Impact = "unknown"
)

// clientImpact is the impact on the clients of one instance, or of all instances.
type clientImpact struct {
	impact Impact
	reason string
	// unused is set if the instance had no clients.
	unused bool
}

func impactf(impact Impact, format string, args ...any) clientImpact {
	return clientImpact{impact: impact, reason: fmt.Sprintf(format, args...)}
}

// observation contains the steps of one instance that no other experiment distorted.
type observation struct {
	pod   string
	fault fault
	// during overlaps the fault, and after follows it.
	before, during, after []measure.Step
	lasted                float64
	// latest contains the metrics of the last step before the fault, even if another experiment
	// distorted it.
	latest measure.Figures
	// used is set if a statement or a remote client was seen during the fault or the minute before it.
	used bool
}

func (r *Report) observe(pod string, steps []measure.Step) *observation {
	o := &observation{pod: pod, fault: parseFault(r.Plan.Fault), lasted: r.Lasted}
	for _, s := range steps {
		if s.End() > -time.Minute.Seconds() && s.At < max(r.Lasted, 0.001) {
			o.used = o.used || s.Figures[measure.Rate] > 0 || s.Figures[measure.RemoteClients] > 0
		}

		overlaps := func(x Other) bool { return x.From.Before(r.at(s.End())) && x.To.After(r.at(s.At)) }
		switch {
		case s.End() <= 0:
			o.latest = s.Figures
			if r.quiet(&s) {
				o.before = append(o.before, s)
			}
		case slices.ContainsFunc(r.otherExperiments, overlaps):
		case s.At < max(r.Lasted, 0.001):
			o.during = append(o.during, s)
		default:
			o.after = append(o.after, s)
		}
	}
	return o
}

// Extremes returns the lowest and highest value of a metric. known is false if no step has it.
func Extremes(steps []measure.Step, f measure.Figure) (low, high float64, known bool) {
	low = math.Inf(1)
	for _, s := range steps {
		if v, ok := s.Figures[f]; ok {
			low = min(low, v)
			high = max(high, v)
			known = true
		}
	}
	return low, high, known
}

// limit returns the highest normal value of a network metric. known is false without a baseline.
func (o *observation) limit(f measure.Figure) (limit float64, known bool) {
	_, high, known := Extremes(o.before, f)
	switch {
	case f != measure.RoundTrip:
		return 1.5*high + 0.25, known // tolerates two stray events in a step
	case o.fault.kind == "net-delay":
		return high + max(o.fault.delay/2, 0.001), known
	}
	return 1.5*high + 0.05, known // clients delay acknowledgements by about 40 ms
}

// rose describes how a metric changed, from its baseline to the worst step of the whole outage.
func (o *observation) rose(f measure.Figure) string {
	limit, _ := o.limit(f)
	_, worst, _ := Extremes(o.outage(func(s *measure.Step) bool { return s.Figures[f] > limit }), f)
	return fmt.Sprintf("%s on %s rose from %s to %s", FigureTitle(f), o.pod, f.Text(average(o.before)), f.Text(measure.Figures{f: worst}))
}

// abnormal returns the first of the given metrics that exceeds its limit in any step.
func (o *observation) abnormal(steps []measure.Step, figures ...measure.Figure) (measure.Figure, bool) {
	for _, f := range figures {
		limit, known := o.limit(f)
		if _, high, _ := Extremes(steps, f); known && high > limit {
			return f, true
		}
	}
	return "", false
}

func (o *observation) killed() bool {
	return slices.ContainsFunc(o.during, func(s measure.Step) bool { return s.OOMKills > 0 })
}

// stallSeconds is how much longer than in the baseline a statement must run to count as stalled.
const stallSeconds = 5

// stalled describes a statement that ran unusually long, or is empty. A few blocked statements, such as
// commits that wait for a synchronous replica, change neither the rate nor the p99 of a read-heavy workload.
func (o *observation) stalled() string {
	_, usual, _ := Extremes(o.before, measure.OldestRunning)
	if _, oldest, _ := Extremes(o.during, measure.OldestRunning); oldest > usual+stallSeconds {
		return fmt.Sprintf("a statement on %s ran for at least %.0f s, and may have been blocked by the fault", o.pod, math.Floor(oldest))
	}
	return ""
}

// unmeasured explains why the statement metrics cannot show that clients were unaffected, or returns "".
func (o *observation) unmeasured() string {
	_, _, before := Extremes(o.before, measure.Rate)
	_, _, during := Extremes(o.during, measure.Rate)
	unread := func(s measure.Step) bool {
		_, known := s.Figures[measure.Errors]
		return !known && s.Figures[measure.Rate] > 0
	}
	switch {
	case !during:
		return "there are no statement measurements of " + o.pod + " for this fault"
	case !before:
		return "there is no baseline for " + o.pod
	case slices.ContainsFunc(o.during, unread):
		return "the errors of " + o.pod + " could not be read"
	}
	return o.stalled()
}

// normal returns the normal range of the server's metrics. A drop in the rate before the fault started
// does not count as an impact.
func (o *observation) normal() normal {
	n := normalOf(o.before)
	n.rate = min(n.rate, normalOf(o.before[max(0, len(o.before)-2):]).rate)
	return n
}

// harm describes the impact on clients that the server's metrics show in a step, or returns "".
func (o *observation) harm(n normal, s *measure.Step) string {
	rate, timed := answeredRate(s.Figures)
	errors, _ := s.Figures.LeastErrors()
	exceeds := func(f measure.Figure) bool {
		limit, known := n.limits[f]
		v, _ := s.Figures.Least(f)
		return known && v > limit
	}
	switch {
	case s.Away || s.Restarts > 0:
		return "the server in " + o.pod + " stopped or restarted"
	case exceeds(measure.Errors) && errors > 1.5*n.failing*rate:
		for _, other := range o.outage(func(s *measure.Step) bool { return !n.contains(s) }) {
			seen, _ := other.Figures.LeastErrors()
			errors = max(errors, seen)
		}
		return fmt.Sprintf("%s on %s rose to %s", FigureTitle(measure.Errors), o.pod, units.Number(errors))
	case exceeds(measure.P99):
		return o.rose(measure.P99)
	case timed && rate < n.rate:
		return o.fell(n)
	}
	return ""
}

// ofTarget determines the impact on the clients of a target.
func (o *observation) ofTarget(t *Target) clientImpact {
	if t.hadNoHits() {
		return impactf(ImpactUnknown, "the fault had no hits on %s", o.pod)
	}
	if o.fault.hitsStatements() && t.Hits > 0 {
		return impactf(Affected, "the fault hit %s on %s", units.Counted(t.Hits, "statement"), o.pod)
	}

	// An Undisturbed recovery state means that the change was harmless, such as a promotion.
	n := o.normal()
	disturbed := o.used && t.Recovery.State != Undisturbed
	if disturbed && o.stopped(n) {
		return impactf(Affected, "%s", o.worstHarm(n))
	}
	if f, ok := o.abnormal(o.during, measure.RoundTrip, measure.Retransmissions); ok {
		return impactf(Affected, "%s", o.rose(f))
	}
	failure, failed := o.abnormal(o.during, measure.FailedConnects, measure.Resets)
	if o.used {
		if failed && !o.fault.selective {
			return impactf(Affected, "%s", o.rose(failure))
		}
		if harm := o.worstHarm(n); harm != "" && disturbed {
			return impactf(Affected, "%s", harm)
		}
		if blocked := o.blocked(); blocked != "" {
			return impactf(Affected, "%s", blocked)
		}
	}
	if why := o.unmeasured(); why != "" {
		return impactf(ImpactUnknown, "%s", why)
	}
	_, _, polled := Extremes(o.during, measure.RemoteClients)
	switch {
	case failed:
		return impactf(ImpactUnknown, "%s, but it is unknown whose connections they were", o.rose(failure))
	case !o.used && !polled:
		return impactf(ImpactUnknown, "the connections of %s were not measured", o.pod)
	case !o.used && o.fault.kind != "net-refuse":
		return clientImpact{impact: Unaffected, reason: o.pod + " had no clients", unused: true}
	}
	if why := o.doubt(t); why != "" {
		return impactf(ImpactUnknown, "%s", why)
	}
	return impactf(Unaffected, "the measurements of %s stayed at their baseline", o.pod)
}

// doubt explains why a target's clients may have been affected although its metrics were normal, or
// returns "".
func (o *observation) doubt(t *Target) string {
	if why := o.fault.blindSpot(); why != "" {
		return why
	}

	before := average(o.before)
	during := average(o.during)
	waited := func(w measure.Figure) bool { return during[measure.Waiting+w] > before[measure.Waiting+w]+0.05 }
	switch {
	case before[measure.Rate] == 0 || during[measure.Rate] == 0:
		return "the clients of " + o.pod + " sent too few statements to compare"
	case o.killed():
		return "the kernel killed processes of " + o.pod + ", so clients may have lost their connections"
	case waited("throttled") || waited("run-queue"):
		return o.pod + " waited longer for a CPU, and the time before it reads a request is not measured"
	case t.Recovery.State != Undisturbed:
		return o.pod + " did not stay at its baseline, so clients may have had stale or late results"
	case !o.fault.needsRoundTrip():
		return ""
	}

	low, _, baseline := Extremes(o.before, measure.RoundTrip)
	_, _, measured := Extremes(o.during, measure.RoundTrip)
	if !baseline || !measured {
		return "the round-trip time to the clients of " + o.pod + " was not measured both before and during the fault"
	}
	if o.fault.someClients {
		low = 0 // the baseline is that of the slowest client, which the fault may not include
	}
	if limit, _ := o.limit(measure.RoundTrip); o.fault.kind == "net-delay" && low+o.fault.delay <= limit {
		return "the delay is smaller than the normal variation of the round-trip time on " + o.pod
	}
	return ""
}

// ofBystander determines the impact on the clients of an instance that was not a target, such as a
// primary that waits for a synchronous replica. A change there can have other causes, so only a
// sustained change counts.
func (o *observation) ofBystander() clientImpact {
	n := o.normal()
	if limit, known := n.limits[measure.P99]; known && o.fault.kind == "net-delay" {
		// A statement that waits for the target takes at least as long as the delay.
		n.limits[measure.P99] = max(limit, o.fault.delay/2)
	}

	// After an earlier experiment, the baseline can be minutes old and from a different load.
	rate, timed := o.latest[measure.Rate]
	stale := timed && rate < n.rate
	if stale {
		n.rate = 0
	}

	var harms []string
	whole := 0
	wholeHarmed := 0
	for i := range o.during {
		s := &o.during[i]
		harm := o.harm(n, s)
		if harm != "" {
			harms = append(harms, harm)
		}
		if s.At >= 0 && s.End() <= o.lasted {
			whole++
			if harm != "" {
				wholeHarmed++
			}
		}
	}

	switch why := o.unmeasured(); {
	case o.used && len(harms) > 1 && 2*wholeHarmed > whole:
		return impactf(Affected, "%s", o.worstHarm(n))
	case o.used && o.blocked() != "":
		return impactf(Affected, "%s", o.blocked())
	case why != "":
		return impactf(ImpactUnknown, "%s", why)
	case !o.used:
		return clientImpact{impact: Unaffected, unused: true}
	case stale:
		return impactf(ImpactUnknown, "the statement rate on %s was below its baseline before the fault started", o.pod)
	case len(harms) > 0:
		return impactf(ImpactUnknown, "%s, but too briefly to attribute it to the fault", harms[0])
	}
	return impactf(Unaffected, "the measurements of %s stayed at their baseline", o.pod)
}

// judgeClients sets the impacts of a target, and extends its recovery to the end of the impact on clients.
func (r *Report) judgeClients(t *Target, m *Memory) {
	o := r.observe(t.Pod, t.Steps)
	found := o.ofTarget(t)
	r.impacts = append(r.impacts, found)
	t.Clients = found.impact
	t.ClientsReason = clip(found.reason)
	if t.Recovery.State == Undisturbed && found.impact != Affected {
		if why := o.unseen(t, m); why != "" {
			t.Recovery = Recovery{State: Unknown}
			r.missing("Effect on %s: %s", t.Pod, why)
		}
	}

	switch state := t.Recovery.State; {
	case state == Recovered, state == NotYet, o.killed():
		t.Server = Affected
	case state == Undisturbed && t.ErrorsUnknown == "" && !o.fault.freezes():
		t.Server = Unaffected
	default:
		t.Server = ImpactUnknown
	}
	if found.impact != Affected || t.Recovery.State != Undisturbed && t.Recovery.State != Recovered {
		return
	}
	t.Recovery.State = Recovered
	for _, s := range slices.Concat(o.during, o.after) {
		if o.lingering(&s) != "" {
			t.Recovery.Seconds = max(t.Recovery.Seconds, round(s.End()-r.Lasted))
		} else if s.At >= r.Lasted {
			return
		}
	}
	if len(o.after) > 0 {
		t.Recovery = Recovery{State: Unknown}
		r.missing("Recovery of %s: its clients' connections or statements had not returned to their baseline", t.Pod)
	}
}

// unseen explains why normal metrics do not show that a target was unaffected, or returns "".
func (o *observation) unseen(t *Target, m *Memory) string {
	_, _, hasLag := Extremes(o.during, measure.Lag)
	switch {
	case t.hadNoHits():
		return ""
	case o.fault.freezes():
		return "the fault froze its server, but no statement or probe measured that"
	case !o.used && !hasLag && len(m.Roles) == 0 && !o.fault.slows():
		return "it had no clients, and no probe"
	}
	return ""
}

// lingering names a measure by which clients are still affected in a step, or returns "".
func (o *observation) lingering(s *measure.Step) string {
	f, found := o.abnormal([]measure.Step{*s}, measure.RoundTrip, measure.Retransmissions, measure.FailedConnects, measure.Resets,
		measure.Abandoned)
	if found {
		return FigureTitle(f)
	}

	_, usualOldest, _ := Extremes(o.before, measure.OldestRunning)
	if s.Figures[measure.OldestRunning] > usualOldest+stallSeconds {
		return "the age of the oldest running statement"
	}
	return ""
}

// clients combines the impacts on the clients of all instances.
func (r *Report) clients() clientImpact {
	for _, impact := range []Impact{Affected, ImpactUnknown} {
		if i := slices.IndexFunc(r.impacts, func(c clientImpact) bool { return c.impact == impact }); i >= 0 {
			return r.impacts[i]
		}
	}

	i := slices.IndexFunc(r.impacts, func(c clientImpact) bool { return !c.unused })
	switch {
	case i < 0:
		return impactf(ImpactUnknown, "no client traffic was observed")
	case i > 0:
		return impactf(Unaffected, "%s, and %s", r.impacts[0].reason, r.impacts[i].reason)
	}
	return r.impacts[0]
}

// idle reports whether every instance was measured and none had a client.
func (r *Report) idle() bool {
	return !slices.ContainsFunc(r.impacts, func(c clientImpact) bool { return !c.unused })
}

// server combines the impacts on the targets' servers.
func (r *Report) server() Impact {
	switch {
	case slices.ContainsFunc(r.Targets, func(t Target) bool { return t.Server == Affected }):
		return Affected
	case len(r.Targets) == 0 || slices.ContainsFunc(r.Targets, func(t Target) bool { return t.Server != Unaffected }):
		return ImpactUnknown
	}
	return Unaffected
}

// sentence states the impact on clients and its evidence.
func (c clientImpact) sentence() string {
	switch c.impact {
	case Affected:
		return "Clients were affected: " + clip(c.reason) + "."
	case Unaffected:
		return "Clients were not affected: " + clip(c.reason) + "."
	}
	return "The effect on clients is unknown: " + clip(c.reason) + "."
}
