package report

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/units"
)

// An agent's steps do not start and end with a fault. A step that also covers other time shows less than the whole harm.

const (
	// edgeSeconds is how far a step may reach outside a fault, and still count as within it.
	edgeSeconds = 0.25
	// stalledShare is the share of its usual rate below which a server answers only probes and health checks.
	stalledShare = 0.1
	// steadyShare is how much the rate of a step next to an outage may differ from the usual one, and be no part of it.
	steadyShare = 0.05
)

// within reports whether a step describes only the time of a fault.
func within(s *measure.Step, lasted float64) bool {
	if s.Away {
		return s.At < max(lasted, 0.001) // the instance was absent in every part of the step
	}
	return s.At >= -edgeSeconds && s.End() <= lasted+edgeSeconds
}

// answeredRate returns the statements per second whose reply reached a client.
func answeredRate(f measure.Figures) (rate float64, known bool) {
	rate, known = f[measure.Rate]
	return max(0, rate-f[measure.Abandoned]), known
}

// measureDuring sets the averages of the steps that overlap the fault. later are the steps after them.
func (t *Target) measureDuring(r *Report, overlapping, later []measure.Step) {
	var inside []measure.Step
	for _, s := range overlapping {
		if within(&s, r.Lasted) {
			s.Figures = t.withoutStaleFigures(s.Figures)
			inside = append(inside, s)
		}
	}

	t.During = average(inside)
	if len(inside) == 0 {
		t.around = average(overlapping)
	}

	// A server that is cut off learns of its lag only afterwards.
	for _, s := range slices.Concat(overlapping, later) {
		lagAtEnd := s.Figures[measure.Lag] - max(0, s.End()-r.Lasted)
		_, seen, _ := Extremes(inside, measure.Lag)
		if usual := t.Before[measure.Lag] + 1; seen <= usual && lagAtEnd > usual+s.Seconds {
			delete(t.During, measure.Lag)
		}
	}
}

// withoutStaleFigures omits the good latencies of a step in which nothing was answered. They are those of probes, or
// of the time before.
func (t *Target) withoutStaleFigures(f measure.Figures) measure.Figures {
	rate, known := answeredRate(f)
	if usual := t.Before[measure.Rate]; !known || usual < 1 || rate >= stalledShare*usual {
		return f
	}

	f = maps.Clone(f)
	for _, latency := range []measure.Figure{measure.P50, measure.P99, measure.RoundTrip} {
		if f[latency] <= 1.5*t.Before[latency] {
			delete(f, latency)
		}
	}
	if f[measure.Lag] <= t.Before[measure.Lag] {
		delete(f, measure.Lag)
	}
	return f
}

// underFault returns the averages that show the fault's effect best. Those of a short fault understate it.
func (t *Target) underFault() measure.Figures {
	if t.around != nil {
		return t.around
	}
	return t.During
}

// outage returns the steps that overlap the fault, and those that follow for as long as the harm lasts.
func (o *observation) outage(harmed func(*measure.Step) bool) []measure.Step {
	steps := slices.Clone(o.during)
	for i := range o.after {
		if !harmed(&o.after[i]) {
			break
		}
		steps = append(steps, o.after[i])
	}
	return steps
}

// fell describes the lowest statement rate of the whole outage.
func (o *observation) fell(n normal) string {
	low := func(s *measure.Step) bool {
		rate, known := answeredRate(s.Figures)
		return known && rate < n.rate
	}

	lowest := math.Inf(1)
	exact := false
	for _, s := range o.outage(low) {
		rate, known := answeredRate(s.Figures)
		if known && (rate < lowest || rate == lowest && !exact) {
			lowest = rate
			exact = rate == 0 || within(&s, o.lasted)
		}
	}

	usual := measure.Figures{measure.Rate: baselineRate(o.before, average(o.before)[measure.Rate])}
	text := fmt.Sprintf("%s on %s fell from %s to %s", FigureTitle(measure.Rate), o.pod, measure.Rate.Text(usual), units.Number(lowest))
	if !exact {
		text += " or less"
	}
	return text
}

// stopped reports whether the server answered almost nothing in a step of the fault.
func (o *observation) stopped(n normal) bool {
	usual := 2 * n.rate
	return slices.ContainsFunc(o.during, func(s measure.Step) bool {
		rate, known := answeredRate(s.Figures)
		return known && rate < stalledShare*usual
	})
}

// worstHarm describes the worst impact on clients that the server's metrics show, or returns "".
func (o *observation) worstHarm(n normal) string {
	for _, s := range o.during {
		if s.Away || s.Restarts > 0 {
			return o.harm(n, &s)
		}
	}
	if o.stopped(n) {
		return o.fell(n)
	}

	for i := range o.during {
		if harm := o.harm(n, &o.during[i]); harm != "" {
			return harm
		}
	}
	return ""
}

// stallPeriods returns the periods in which the member may have answered less than least statements per second. A
// period must start during the fault, because a later drop may only mean that clients are idle.
func (m *Member) stallPeriods(r *Report, least float64) []span {
	usual := m.baselineRate()
	// The backlog at the end of an outage can raise the rate of its last step.
	partial := func(s activity) bool { return s.to > 0 && s.rate >= 0 && math.Abs(s.rate-usual) > steadyShare*usual }

	var periods []span
	stands := false
	for i, s := range m.steps {
		stands = s.to > 0 && s.rate >= 0 && s.rate < least && (stands || s.from < max(r.Lasted, longStep.Seconds()))
		if !stands {
			continue
		}

		period := span{max(0, s.from), s.to}
		if i > 0 && (partial(m.steps[i-1]) || m.steps[i-1].from < 0) {
			period.from = max(0, m.steps[i-1].from)
		}
		if next := i + 1; next < len(m.steps) && partial(m.steps[next]) {
			period.to = m.steps[next].to
		}
		periods = append(periods, period)
	}

	if periods == nil && r.Lasted < longStep.Seconds() {
		return m.briefStall(r, usual)
	}
	return periods
}

// briefStall finds an outage that fills no step, by the statements that the steps around the fault lack.
func (m *Member) briefStall(r *Report, usual float64) []span {
	const deviations = 3

	var missing, length, end float64
	for _, s := range m.steps {
		if s.to > 0 && s.from < r.Lasted && s.rate >= 0 {
			missing += (usual - s.rate) * (s.to - s.from)
			length += s.to - s.from
			end = s.to
		}
	}

	if missing <= deviations*math.Sqrt(usual*length) || missing < (1-stalledShare)*usual*r.Lasted {
		return nil
	}
	return []span{{0, end}}
}

// blockedPeriods returns the periods in which statements were blocked. Reads can hide blocked writes in the rate.
func (m *Member) blockedPeriods(r *Report) (periods []span) {
	// A replica's baseline says nothing about its statements after a promotion.
	role := Untold
	for _, s := range m.Roles {
		if s.At <= 0 {
			role = s.Role
		}
	}

	hasBaseline := len(m.steps) > 0 && m.steps[0].to <= 0
	if role == Replica || !hasBaseline || parseFault(r.Plan.Fault).hitsStatements() {
		return nil
	}

	var usualOldest, usualAbandoned float64
	for _, s := range m.steps {
		if s.to <= 0 {
			usualOldest = max(usualOldest, s.oldest)
			usualAbandoned = max(usualAbandoned, s.abandoned)
		}
	}

	for i, s := range m.steps {
		// A statement that is still blocked at the end of a step ends within the next.
		end := m.steps[min(i+1, len(m.steps)-1)].to
		start := s.to - s.oldest
		switch {
		case s.to <= 0:
		case s.oldest > usualOldest+stallSeconds && start > -longStep.Seconds() && start < r.Lasted:
			periods = append(periods, span{max(0, min(start, s.from)), end})
		case s.abandoned > abandonedLimit(usualAbandoned) && s.from < r.Lasted:
			periods = append(periods, span{max(0, s.from), s.to})
		}
	}
	return append(periods, m.timeoutPeriods(r)...)
}

// timeoutPeriods finds statements that block until their clients cancel them. The server then replies, so they only
// show as a latency of seconds throughout a fault that slows nothing down.
func (m *Member) timeoutPeriods(r *Report) []span {
	const (
		minTimeout = 1
		minFactor  = 20
	)

	var usual, end float64
	var whole int
	for _, s := range m.steps {
		blocked := s.p99 >= max(minTimeout, minFactor*usual)
		inside := s.from >= -edgeSeconds && s.to <= r.Lasted+edgeSeconds
		switch {
		case s.to <= 0:
			usual = max(usual, s.p99)
		case inside && !blocked:
			return nil
		case inside:
			whole++
			end = s.to
		case s.from < r.Lasted, blocked && s.from <= end+edgeSeconds:
			end = s.to
		}
	}

	if whole == 0 || usual == 0 || parseFault(r.Plan.Fault).slows() {
		return nil
	}
	return []span{{0, end}}
}

// abandonedLimit returns the highest normal rate of statements whose client gives up.
func abandonedLimit(usual float64) float64 { return 1.5*usual + 0.25 }

// blocked describes statements that were blocked for a whole step of the fault, or returns "".
func (o *observation) blocked() string {
	inside := slices.DeleteFunc(slices.Clone(o.during), func(s measure.Step) bool { return !within(&s, o.lasted) })
	_, usualOldest, baseline := Extremes(o.before, measure.OldestRunning)
	if _, oldest, _ := Extremes(inside, measure.OldestRunning); baseline && oldest > usualOldest+stallSeconds {
		_, oldest, _ = Extremes(o.during, measure.OldestRunning)
		return fmt.Sprintf("a statement on %s was blocked, and ran for at least %.0f s", o.pod, math.Floor(oldest))
	}

	_, usual, baseline := Extremes(o.before, measure.Abandoned)
	if _, abandoned, _ := Extremes(inside, measure.Abandoned); baseline && abandoned > abandonedLimit(usual) {
		return fmt.Sprintf("statements on %s were blocked until their clients gave up, %s per second", o.pod, units.Number(abandoned))
	}
	return ""
}
