package period

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// Run is an inclusive range of step indexes.
type Run struct{ From, To int }

// Overlaps reports whether two runs share a step.
func (r Run) Overlaps(o Run) bool { return r.From <= o.To && o.From <= r.To }

// Condition is a test of one step, or of merged steps.
type Condition func(*Step) bool

// afterGap reports whether data is missing immediately before step i.
func (v *View) afterGap(i int) bool {
	return i == 0 || v.Steps[i].Start.Sub(v.Steps[i-1].End()) > trend.MaxGap
}

// MaxInterruption is the longest gap over which a run continues, unless the server has restarted.
const MaxInterruption = 15 * time.Minute

// continues keeps the start of a problem from becoming its own baseline after a restart of the agent.
func (v *View) continues(i int) bool {
	return !v.afterGap(i) || v.Steps[i].Restarts == 0 && v.Steps[i].Start.Sub(v.Steps[i-1].End()) <= MaxInterruption
}

// findRun returns the newest run that starts at or after oldest, reaches the window, and meets a condition for a
// minimum duration. A single step that fails the condition does not end a run, but a long gap does.
func (v *View) findRun(oldest int, least time.Duration, met Condition) (Run, bool) {
	for to := v.Last(); to >= max(v.First, oldest); to-- {
		if !met(&v.Steps[to]) {
			continue
		}

		r := Run{to, to}
		length := v.Steps[to].Length
		for i := to - 1; i >= max(oldest, r.From-2) && v.continues(i+1); i-- {
			if met(&v.Steps[i]) {
				r.From = i
				length += v.Steps[i].Length
			}
		}
		if length >= least-trend.Step/10 { // ticks are not exactly periodic
			return r, true
		}
		to = r.From
	}
	return Run{}, false
}

// Event returns the newest period of any length that meets a condition, or nil.
func (v *View) Event(met Condition) *Comparison {
	if r, ok := v.findRun(0, 0, met); ok {
		return v.Compare(r)
	}
	return nil
}

// Episode is like Event, for a condition that must last.
func (v *View) Episode(met Condition) *Comparison {
	if r, ok := v.findRun(0, threshold.MinDuration.Time(), met); ok {
		return v.Compare(r)
	}
	return nil
}

// Change is like Episode, for a condition that depends on what is usual. The quantiles of the whole history suggest
// an onset, and the load before that onset decides. Without such load, nothing is known to have changed.
func (v *View) Change(unusual func(*Norm) Condition) *Comparison {
	kept := v.changeFromKept(unusual)
	if kept != nil && kept.Until.IsZero() {
		return kept
	}

	for _, guess := range v.norms {
		r, ok := v.findRun(0, threshold.MinDuration.Time(), unusual(guess))
		if !ok {
			break
		}
		if norm := v.normBefore(r); norm.Known() {
			r, ok = v.findRun(r.From, threshold.MinDuration.Time(), unusual(norm))
			if ok && (kept == nil || r.To > kept.Run.To) {
				return v.compare(r, norm).AsChange()
			}
		}
	}

	if kept != nil {
		return kept
	}
	if c := v.Slowdown; c != nil && unusual(c.Norm)(c.Now) { // a cause must not appear later than its effect
		return c
	}
	return nil
}

// maxPause is longer than the time between two readings of any counter.
const maxPause = 50 * time.Second

// Recurring is like Episode for events, which not every step has. least is their lowest rate that matters. added is
// the increase of their rate, or 0 if it is not known to be unusual.
func (v *View) Recurring(count func(*Step) uint64, least Metric) (c *Comparison, added float64) {
	rate := func(s *Step) float64 { return s.Rate(count(s)) }
	for _, floor := range []float64{threshold.ErrorFactor.Value() * v.Norm().Of(rate), 0} {
		r, ok := v.findBurst(func(s *Step) float64 { return rate(s) / max(floor, least(s)) })
		if !ok {
			continue
		}
		c = v.Compare(r)
		if c.Norm.Known() && rate(c.Now) >= threshold.ErrorFactor.Value()*rate(c.Before) {
			added = c.AsChange().Added(rate)
		}
		break
	}
	return c, added
}

// findBurst returns the latest run of steps whose level is at least 1, and that amount to a minute at that level.
func (v *View) findBurst(level Metric) (Run, bool) {
	for to := v.Last(); to >= v.First; to-- {
		if level(&v.Steps[to]) < 1 {
			continue
		}

		r := Run{to, to}
		amount := 0.0
		pause := time.Duration(0)
		for i := to; i >= 0 && v.Steps[r.From].Start.Sub(v.Steps[i].End()) <= maxPause; i-- {
			if s := &v.Steps[i]; level(s) >= 1 {
				pause = max(pause, v.Steps[r.From].Start.Sub(s.End()))
				amount += level(s) * s.Length.Seconds()
				r.From = i
			}
		}

		// One moment can fall into two steps.
		if amount >= time.Minute.Seconds() && v.Length(r) > minBaseline {
			if v.Steps[v.Last()].Start.Sub(v.Steps[to].End()) <= pause {
				r.To = v.Last() // the next reading is not due yet
			}
			return r, true
		}
		to = r.From
	}
	return Run{}, false
}

// Length returns the time from the start of a run to its end.
func (v *View) Length(r Run) time.Duration { return v.Steps[r.To].End().Sub(v.Steps[r.From].Start) }
