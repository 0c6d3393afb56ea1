package report

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/measure"
)

const (
	// longStep is the longest gap in an agent's history that the report ignores.
	longStep = 20 * time.Second
	// goneAfter is how early a history may end before the instance counts as gone. An agent records no
	// step for an instance that it has not seen for this long.
	goneAfter = 30 * time.Second
)

// withAbsence fills each gap in the history since the fault started with a step that marks the instance
// as absent, for example after its pod was killed. The agent records the restart in the step after the
// gap, so the restart is moved into the new step.
func withAbsence(steps []measure.Step) []measure.Step {
	var out []measure.Step
	for i, s := range steps {
		if i > 0 && s.At > 0 && s.At-steps[i-1].End() > longStep.Seconds() {
			gone := absentStep(steps[i-1].End(), s.At, &s)
			gone.Restarts = s.Restarts
			s.Restarts = 0
			out = append(out, gone)
		}
		out = append(out, s)
	}
	return out
}

// withFinalAbsence appends an absent step if the instance had not returned by the end of the report.
func withFinalAbsence(steps []measure.Step, to float64) []measure.Step {
	if n := len(steps); n > 0 && to-steps[n-1].End() > goneAfter.Seconds() {
		return append(steps, absentStep(steps[n-1].End(), to, &steps[n-1]))
	}
	return steps
}

// absentStep returns a step in which the instance was absent. Its statement rate is zero if other has a rate,
// and unknown otherwise.
func absentStep(from, to float64, other *measure.Step) measure.Step {
	from = max(0, from)
	s := measure.Step{At: round(from), Seconds: round(to - from), Figures: measure.Figures{}, Away: true}
	if _, measured := other.Figures[measure.Rate]; measured {
		s.Figures[measure.Rate] = 0
	}
	return s
}

// Recovery describes how an instance recovered from the fault.
type Recovery struct {
	State RecoveryState `json:"state"`
	// Seconds is an upper bound on the time from the end of the fault to the recovery. In state NotYet,
	// it is how long the instance was observed.
	Seconds float64 `json:"seconds"`
}

// RecoveryState indicates whether an instance recovered.
type RecoveryState string

// The recovery states.
const (
	// Undisturbed means that all metrics stayed in their normal range.
	Undisturbed RecoveryState = "undisturbed"
	Recovered   RecoveryState = "recovered"
	NotYet      RecoveryState = "notYet"
	// Unknown means that there are too few measurements to decide.
	Unknown RecoveryState = "unknown"
)

// round rounds to three decimal places.
func round(v float64) float64 { return math.Round(v*1000) / 1000 }

// measure fills in the averages and the recovery.
func (t *Target) measure(r *Report, m *Memory) {
	var before, rest []measure.Step
	noisy := false
	for _, s := range t.Steps {
		switch {
		case s.End() > 0:
			rest = append(rest, s)
		case r.quiet(&s):
			before = append(before, s)
		default:
			noisy = true
		}
	}

	if noisy && len(before) == 0 {
		r.missing("Baseline of %s: other experiments affected its database cluster shortly before this one", t.Pod)
	}

	// An instantaneous fault, such as a signal, is assigned the step in which it occurred.
	in := func(s measure.Step) bool { return s.At < max(r.Lasted, 0.001) }
	t.ErrorsUnknown = errorsUnknown(rest)
	t.Before = average(before)
	later := slices.DeleteFunc(slices.Clone(rest), in)
	t.measureDuring(r, slices.DeleteFunc(slices.Clone(rest), func(s measure.Step) bool { return !in(s) }), later)
	t.After = average(later)
	t.Recovery = t.recovered(r, m, normalOf(before), rest)
	if late, seen := r.lateRecovery(t); seen && t.Recovery.State == NotYet {
		t.Recovery = late
		t.NotBack = ""
	}

	if o := r.cutShort(); o != nil && t.Recovery.State == NotYet {
		t.Recovery = Recovery{State: Unknown}
		t.NotBack = ""
		r.missing("Recovery of %s: experiment %s affected its database cluster before recovery could be measured", t.Pod, o.Name)
	}
}

// recovered determines the recovery of a target. It tolerates a lower statement rate after the fault,
// because clients may be idle or use another instance. After a promotion or demotion, which may be the
// expected result, it ignores rate and latency.
func (t *Target) recovered(r *Report, m *Memory, n normal, steps []measure.Step) Recovery {
	last := Turn{Role: Untold}
	if k := len(m.Roles); k > 0 {
		last = m.Roles[k-1]
	}

	since := last.Since.Sub(r.Began).Seconds()
	demoted := t.wasDeposed(r, m)
	if demoted || t.Role == string(Replica) && last.Role == Primary && since > 0 {
		n.changed = since
	}

	found := recovery(n, steps, r.Lasted)
	if found.State == NotYet {
		n.rateUntil = r.Lasted
		found = recovery(n, steps, r.Lasted)
	}

	back := found.State == Undisturbed || found.State == Recovered
	switch {
	case last.Role == Silent && since > 0 && r.To-since >= longStep.Seconds() && !m.moved:
		t.NotBack = "the server stopped responding to the agent on its node"
	case back && last.Role == Untold && n.rate > 0 && answersNothing(steps, r.Lasted):
		t.NotBack = "clients were connected, but no statement was answered after the fault"
	case back && demoted:
		return Recovery{Recovered, round(max(found.Seconds, since-r.Lasted))}
	}

	if t.NotBack != "" && found.State != NotYet {
		return Recovery{NotYet, round(r.To - r.Lasted)}
	}
	if found.State == Undisturbed {
		return r.recoveryFromSilence(m)
	}
	return found
}

// recoveryFromSilence judges a server whose metrics stayed normal, which they also do if it hangs without clients.
func (r *Report) recoveryFromSilence(m *Memory) Recovery {
	found := Recovery{State: Undisturbed}
	for i, turn := range m.Roles {
		since := turn.Since.Sub(r.Began).Seconds()
		if turn.Role != Silent || since < 0 || since > r.Lasted+longStep.Seconds() {
			continue
		}
		if i+1 == len(m.Roles) || m.Roles[i+1].Role == Untold {
			return Recovery{State: Unknown}
		}
		found = Recovery{Recovered, round(max(0, m.Roles[i+1].Since.Sub(r.Ended).Seconds()))}
	}
	return found
}

// answersNothing reports whether clients are connected but no statement was answered after the fault ended.
func answersNothing(steps []measure.Step, lasted float64) bool {
	answered := func(s measure.Step) bool { return s.At >= lasted && s.Figures[measure.Rate] > 0 }
	return !slices.ContainsFunc(steps, answered) && steps[len(steps)-1].Figures[measure.Connections] > 0
}

// average returns the time-weighted average of each metric, over the steps that have it.
func average(steps []measure.Step) measure.Figures {
	sum := measure.Figures{}
	length := measure.Figures{}
	for _, s := range steps {
		for f, v := range s.Figures {
			sum[f] += v * s.Seconds
			length[f] += s.Seconds
		}
	}

	maps.DeleteFunc(sum, func(f measure.Figure, _ float64) bool { return length[f] <= 0 })
	for f := range sum {
		sum[f] = significant(sum[f] / length[f])
	}

	averageErrors(sum, steps)
	if len(sum) == 0 {
		return nil
	}
	return sum
}

// significant rounds to four significant digits, because no measurement is more precise.
func significant(v float64) float64 {
	if v == 0 || math.IsNaN(v) || math.IsInf(v, 0) {
		return 0
	}
	scale := math.Pow(10, 3-math.Floor(math.Log10(math.Abs(v))))
	if math.IsInf(scale, 0) || scale == 0 {
		return v
	}
	return math.Round(v*scale) / scale
}

// normal is the normal range of an instance's metrics, derived from the time before the fault.
type normal struct {
	// rate is the minimum statements per second, or 0 for no minimum. limits has the maximum of
	// each other metric.
	rate   float64
	limits measure.Figures
	// failing is the share of statements that failed. work roughly estimates the number of concurrent
	// statements.
	failing, work float64
	// rateUntil is the time until which the minimum rate applies.
	rateUntil float64
	// changed is when the instance's role changed. After that, its rate and latency are not comparable
	// with the baseline.
	changed float64
}

// normalOf derives the normal range from the baseline steps, with a margin for normal variation.
func normalOf(before []measure.Step) normal {
	n := normal{limits: measure.Figures{}, rateUntil: math.Inf(1), changed: math.Inf(1)}
	mean := average(before)
	// Below one statement per second, a step without statements is normal.
	if rate := baselineRate(before, mean[measure.Rate]); rate >= 1 {
		errors, _ := mean.LeastErrors()
		n.rate = rate / 2
		n.failing = errors / mean[measure.Rate]
		n.work = rate * mean[measure.P99]
	}

	for _, s := range before {
		for _, rule := range []struct {
			figure      measure.Figure
			times, plus float64
		}{{measure.P99, 1.5, 0.001}, {measure.Errors, 1.5, 0.1}, {measure.Lag, 1, 1}} {
			if v, ok := s.Figures.Least(rule.figure); ok {
				n.limits[rule.figure] = max(n.limits[rule.figure], v*rule.times+rule.plus)
			}
		}
	}
	return n
}

func (n normal) contains(s *measure.Step) bool { return len(n.deviations(s)) == 0 }

// deviations names the measures that are outside the normal range in a step.
func (n normal) deviations(s *measure.Step) []string {
	if s.Restarts > 0 || s.Away {
		return []string{"the restart of its server"}
	}

	var names []string
	rate, timed := answeredRate(s.Figures)
	other := s.End() > n.changed
	if timed && rate < n.rate && s.At < n.rateUntil && !other {
		names = append(names, FigureTitle(measure.Rate))
	}
	for f, most := range n.limits {
		v, ok := s.Figures.Least(f)
		switch {
		case !ok || v <= most:
		case f == measure.P99 && (other || timed && rate*v < n.work/10):
			// If the load has almost stopped, the remaining statements, such as health checks, are not
			// comparable.
		case f == measure.Errors && v <= 1.5*n.failing*rate: // the load grew, but the share of errors did not
		default:
			names = append(names, FigureTitle(f))
		}
	}
	slices.Sort(names)
	return names
}

// recovery derives the recovery from the last abnormal step. steps start with the fault, and lasted is
// the fault's duration in seconds.
func recovery(n normal, steps []measure.Step, lasted float64) Recovery {
	end := len(steps) - 1
	gone := end >= 0 && steps[end].Away // an absent instance needs no baseline
	if end < 0 || !gone && (n.rate == 0 && len(n.limits) == 0 || steps[end].At < lasted) {
		return Recovery{State: Unknown} // no baseline, or no measurement after the fault
	}

	// An instance that is normal in the first step after BackWithin has recovered. Later steps are
	// ignored.
	late := func(s measure.Step) bool { return s.At >= lasted+BackWithin.Seconds() }
	if i := slices.IndexFunc(steps, late); i >= 0 && !gone {
		end = i
		steps = steps[:i+1]
	}
	// Ignore a single abnormal step at the end if the previous one was normal, because every workload
	// has outliers.
	if end > 0 && steps[end-1].At >= lasted && n.contains(&steps[end-1]) && !gone && steps[end].Restarts == 0 {
		steps = steps[:end]
	}

	last := -1
	for i := range steps {
		if !n.contains(&steps[i]) {
			last = i
		}
	}

	switch {
	case last < 0:
		return Recovery{State: Undisturbed}
	case last == len(steps)-1:
		return Recovery{State: NotYet, Seconds: round(max(0, steps[last].End()-lasted))}
	}
	return Recovery{State: Recovered, Seconds: round(max(0, steps[last].End()-lasted))}
}
