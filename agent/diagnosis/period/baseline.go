package period

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// keptBaseline is a trend.Baseline, prepared like the steps of a view.
type keptBaseline struct {
	*trend.Baseline
	// steps[onset:] are the first of the problem.
	steps []Step
	onset int
	// first is the index of the view's first step that ends after the onset.
	first int
	norm  *Norm
}

// keptBaselineOf returns nil unless the history has a baseline that applies to some of the view's steps.
func keptBaselineOf(v *View) *keptBaseline {
	b := v.History.Baseline
	if b == nil || !v.Steps[v.Last()].End().After(b.Onset) {
		return nil
	}
	earlier := &View{Engine: v.Engine, Steps: b.Steps()}
	if len(earlier.Steps) == 0 {
		return nil
	}
	earlier.prepareCounts()
	earlier.completeTimes()

	k := &keptBaseline{Baseline: b, steps: earlier.Steps}
	k.onset = firstEndingAfter(k.steps, b.Onset)
	k.first = firstEndingAfter(v.Steps, b.Onset)
	k.norm = earlier.normBefore(Run{From: k.onset})
	if !k.norm.Known() {
		return nil
	}
	k.norm.adopt(v.Steps[k.first:])
	k.norm.watched = b.Digest
	return k
}

func firstEndingAfter(steps []Step, t time.Time) int {
	i := len(steps)
	for i > 0 && steps[i-1].End().After(t) {
		i--
	}
	return i
}

// wasPrompt reports whether a digest used to finish promptly.
func (k *keptBaseline) wasPrompt(id string) bool {
	h := k.norm.allHabits()[id]
	return h != nil && h.mean > 0 && h.mean < 1 && h.rate*k.norm.length.Seconds()*h.presence >= threshold.StandingSessions.Value()
}

// history returns h with the kept steps in place of its earlier ones, to tell which statements are new.
func (k *keptBaseline) history(h *trendbook.History) *trendbook.History {
	joined := *h
	end := k.steps[len(k.steps)-1].End()
	later := slices.DeleteFunc(slices.Clone(h.Points), func(s Step) bool { return s.Start.Before(end) })
	joined.Points = slices.Concat(k.steps, later)
	return &joined
}

// changeFromKept returns the latest run that is unusual in comparison with the kept baseline, or nil.
func (v *View) changeFromKept(unusual func(*Norm) Condition) *Comparison {
	if v.kept == nil {
		return nil
	}
	r, ok := v.findRun(v.kept.first, threshold.MinDuration.Time(), unusual(v.kept.norm))
	if !ok {
		return nil
	}
	return v.compare(r, v.kept.norm).AsChange()
}

// UsesKeptBaseline reports whether the run is compared with the baseline of the history.
func (c *Comparison) UsesKeptBaseline() bool { return c.View.kept != nil && c.Norm == c.View.kept.norm }

// hasLostOnset reports whether a change is the one for which the baseline is kept, and the view's own steps no longer
// show its start.
func (c *Comparison) hasLostOnset() bool {
	if !c.Changed || !c.UsesKeptBaseline() || c.View.kept.Inherited {
		return false
	}
	k := c.View.kept
	start := &c.View.Steps[k.first]
	blurred := start.Length > trend.MaxGap || start.Start.After(k.Onset)
	return blurred && c.Run.From <= k.first+1 && k.onset < len(k.steps)
}

// onset returns steps that show the start of the run, and the index of its first one.
func (c *Comparison) onset() (steps []Step, first int) {
	if c.hasLostOnset() {
		return c.View.kept.steps, c.View.kept.onset
	}
	return c.View.Steps, c.Run.From
}

// HasReturned reports whether the last minute shows that the measurements of the kept baseline have returned. A pause
// of the clients, or of the delayed statement, shows nothing.
func (v *View) HasReturned() bool {
	const paused = 0.1
	if v.kept == nil {
		return true
	}
	recent := v.Steps[firstEndingAfter(v.Steps, v.Steps[v.Last()].End().Add(-time.Minute)):]
	now := Merge(recent)
	k := newClock(v.kept.norm)
	if CallRate(now) < max(idleRate, paused*k.rate) {
		return false
	}

	if k.watched != "" && now.Digest(k.watched) == nil {
		// It may be too cheap to be listed again.
		return slices.ContainsFunc(recent, func(s Step) bool { return len(s.Digests) >= trend.StepDigests })
	}
	return !slices.ContainsFunc(k.usualWork(now), k.isStillLate)
}

// LostAgainstEarlierDays returns the sessions that wait for a CPU, in statements that were much faster on an earlier
// day. It stands in for a baseline if a wait is older than most of the steps.
func (c *Comparison) LostAgainstEarlierDays() (sessions float64) {
	for i := range c.Now.Digests {
		d := &c.Now.Digests[i]
		usual, _ := c.View.History.Cheapest(d.ID, c.Since)
		if state.IsSpecialDigest(d.ID) || usual.Mean == 0 || d.Mean().Seconds() < threshold.SlowFactor.Value()*usual.Mean.Seconds() {
			continue
		}
		added := (d.Mean() - usual.Mean) * time.Duration(d.Timed())
		sessions += c.Now.Load(min(added, d.Waits().RunQueue))
	}

	if !isNoticeable(sessions, CallRate(c.Now)) {
		return 0
	}
	return sessions
}
