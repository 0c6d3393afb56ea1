package report

import (
	"maps"
	"math"
	"slices"
	"time"
)

const (
	// longStep is how much later than asked a memory may begin without a word.
	longStep = 20 * time.Second
	// goneAfter is how much earlier than asked it may end: an agent that has not seen an instance
	// for as long makes no step of that time any more.
	goneAfter = 30 * time.Second
)

// withAbsence puts a step of its own where an agent has none since the fault began: the
// instance was away, as after its pod was killed, and clients had no answer. That
// another server took its place the agent tells with the step after that.
func withAbsence(steps []Step) []Step {
	var out []Step
	for i, s := range steps {
		if i > 0 && s.At > 0 && s.At-steps[i-1].End() > longStep.Seconds() {
			gone := away(steps[i-1].End(), s.At, &s)
			gone.Restarts, s.Restarts = s.Restarts, 0
			out = append(out, gone)
		}
		out = append(out, s)
	}
	return out
}

// withLoss does the same for an instance that had not come back when it was looked at last.
func withLoss(steps []Step, to float64) []Step {
	if n := len(steps); n > 0 && to-steps[n-1].End() > goneAfter.Seconds() {
		return append(steps, away(steps[n-1].End(), to, &steps[n-1]))
	}
	return steps
}

// away is a step without the instance, of which as much is measured as in another one.
func away(from, to float64, other *Step) Step {
	from = max(0, from)
	s := Step{At: round(from), Seconds: round(to - from), Figures: Figures{}, Away: true}
	if _, measured := other.Figures[Rate]; measured {
		s.Figures[Rate] = 0
	}
	return s
}

// Recovery is how an instance came back after the fault.
type Recovery struct {
	State RecoveryState `json:"state"`
	// Seconds is how long after the end of the fault that was at most; of one that is
	// NotYet, how long it was watched.
	Seconds float64 `json:"seconds"`
}

// RecoveryState says what is known of a recovery.
type RecoveryState string

// What may be known of a recovery.
const (
	// Undisturbed means that nothing left what is normal.
	Undisturbed RecoveryState = "undisturbed"
	Recovered   RecoveryState = "recovered"
	NotYet      RecoveryState = "notYet"
	// Unknown means that there is nothing to compare.
	Unknown RecoveryState = "unknown"
)

// round keeps three digits behind the point.
func round(v float64) float64 { return math.Round(v*1000) / 1000 }

// measure fills in the averages and the recovery.
func (t *Target) measure(r *Report, m *Memory) {
	var before, rest []Step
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
	// A signal is over at once, and the step in which it was sent is its own.
	in := func(s Step) bool { return s.At < max(r.Lasted, 0.001) }
	t.ErrorsUnknown = errorsUnknown(rest)
	t.Before = average(before)
	t.During = average(slices.DeleteFunc(slices.Clone(rest), func(s Step) bool { return !in(s) }))
	t.After = average(slices.DeleteFunc(slices.Clone(rest), in))
	t.Recovery = t.recovered(r, m, normalOf(before), rest)
	if late, seen := r.lateRecovery(t); seen && t.Recovery.State == NotYet {
		t.Recovery, t.NotBack = late, ""
	}
	if o := r.cutShort(); o != nil && t.Recovery.State == NotYet {
		t.Recovery, t.NotBack = Recovery{State: Unknown}, ""
		r.missing("Recovery of %s: experiment %s affected its database cluster before recovery could be measured", t.Pod, o.Name)
	}
}

// recovered judges by what does not depend on how much clients ask for: after a fault they may
// have less to do, or go elsewhere. A primary that has become a replica is judged by what a
// replica does, as that may be just what was to be shown, and one that took over likewise.
func (t *Target) recovered(r *Report, m *Memory, n normal, steps []Step) Recovery {
	last := Turn{Role: Untold}
	if k := len(m.Roles); k > 0 {
		last = m.Roles[k-1]
	}
	since := last.Since.Sub(r.Began).Seconds()
	demoted := t.Role == string(Primary) && last.Role == Replica && since > 0
	if demoted || t.Role == string(Replica) && last.Role == Primary && since > 0 {
		n.changed = since
	}
	found := recovery(n, steps, r.Lasted)
	if found.State == NotYet {
		n.asked = r.Lasted
		found = recovery(n, steps, r.Lasted)
	}
	back := found.State == Undisturbed || found.State == Recovered
	switch {
	case last.Role == Silent && since > 0 && r.To-since >= longStep.Seconds() && !m.moved:
		t.NotBack = "the server stopped responding to the agent on its node"
	case back && last.Role == Untold && n.rate > 0 && mute(steps, r.Lasted):
		t.NotBack = "clients were connected, but no statement was answered after the fault"
	case back && demoted:
		return Recovery{Recovered, round(max(found.Seconds, since-r.Lasted))}
	}
	if t.NotBack != "" && found.State != NotYet {
		return Recovery{NotYet, round(r.To - r.Lasted)}
	}
	return found
}

// mute says that clients are connected and nothing was answered since the fault was over.
func mute(steps []Step, lasted float64) bool {
	answered := func(s Step) bool { return s.At >= lasted && s.Figures[Rate] > 0 }
	return !slices.ContainsFunc(steps, answered) && steps[len(steps)-1].Figures[Connections] > 0
}

// average is over time, for each figure over the steps that have it.
func average(steps []Step) Figures {
	sum, length := Figures{}, Figures{}
	for _, s := range steps {
		for f, v := range s.Figures {
			sum[f] += v * s.Seconds
			length[f] += s.Seconds
		}
	}
	maps.DeleteFunc(sum, func(f Figure, _ float64) bool { return length[f] <= 0 })
	for f := range sum {
		sum[f] = significant(sum[f] / length[f])
	}
	averageErrors(sum, steps)
	if len(sum) == 0 {
		return nil
	}
	return sum
}

// significant keeps four digits: more were never measured.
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

// normal is what clients were used to before the fault.
type normal struct {
	// rate is the least of statements a second, 0 for any, and most has the most of other figures.
	rate float64
	most Figures
	// failing is the share of statements that failed, and work how many clients waited for an
	// answer at a time, roughly.
	failing, work float64
	// asked is until when rates are compared.
	asked float64
	// changed is from when on it has another role than before. How many statements it answers
	// then, and how fast, cannot be compared.
	changed float64
}

// normalOf takes what was seen before, and some more: two steps of one load differ.
func normalOf(before []Step) normal {
	n := normal{most: Figures{}, asked: math.Inf(1), changed: math.Inf(1)}
	mean := average(before)
	// Of less than one statement a second a step may well have none.
	if rate := baselineRate(before, mean[Rate]); rate >= 1 {
		errors, _ := mean.LeastErrors()
		n.rate, n.failing, n.work = rate/2, errors/mean[Rate], rate*mean[P99]
	}
	for _, s := range before {
		for _, rule := range []struct {
			figure      Figure
			times, plus float64
		}{{P99, 1.5, 0.001}, {Errors, 1.5, 0.1}, {Lag, 1, 1}} {
			if v, ok := s.Figures.Least(rule.figure); ok {
				n.most[rule.figure] = max(n.most[rule.figure], v*rule.times+rule.plus)
			}
		}
	}
	return n
}

func (n normal) holds(s *Step) bool {
	rate, timed := s.Figures[Rate]
	other := s.End() > n.changed
	if s.Restarts > 0 || s.Away || timed && rate < n.rate && s.At < n.asked && !other {
		return false
	}
	for f, most := range n.most {
		v, ok := s.Figures.Least(f)
		switch {
		case !ok || v <= most:
		case f == P99 && (other || timed && rate*v < n.work/10):
			// Where hardly anybody asks any more, what is left is other work, such as health checks.
		case f == Errors && v <= 1.5*n.failing*rate: // more statements, of which no more fail
		default:
			return false
		}
	}
	return true
}

// recovery looks for the last step that was not normal. steps are those from the
// begin of the fault on, which lasted so many seconds.
func recovery(n normal, steps []Step, lasted float64) Recovery {
	end := len(steps) - 1
	gone := end >= 0 && steps[end].Away // which needs nothing to compare
	if end < 0 || !gone && (n.rate == 0 && len(n.most) == 0 || steps[end].At < lasted) {
		return Recovery{State: Unknown} // nobody looked after the end
	}
	// Who works as before in the first step after BackWithin is back, whatever comes later.
	late := func(s Step) bool { return s.At >= lasted+BackWithin.Seconds() }
	if i := slices.IndexFunc(steps, late); i >= 0 && !gone {
		end, steps = i, steps[:i+1]
	}
	// A single step out of line, after a normal one, is no relapse: any load has some.
	if end > 0 && steps[end-1].At >= lasted && n.holds(&steps[end-1]) && !gone && steps[end].Restarts == 0 {
		steps = steps[:end]
	}
	last := -1
	for i := range steps {
		if !n.holds(&steps[i]) {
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
