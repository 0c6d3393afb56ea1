// Package period compares a part of an instance's history with what is usual for it, and measures the harm.
package period

import (
	"math"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/supply"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// Step is one point of a history, or several merged ones.
type Step = trend.Summary

// View is a history without deliberate waits, and a window of it.
type View struct {
	History *trendbook.History
	Engine  state.Engine
	Steps   []Step
	// Current and Blocking are as in the history.
	Current  Step
	Blocking *state.Blocking
	// From and To delimit the window. First is the index of its first step, and Window merges its steps.
	From, To time.Time
	First    int
	Window   Step
	// Identify allows advice to name a session.
	Identify bool
	// Standing is the period of the deliberate waits, and StandingSessions their latest number.
	Standing         Run
	StandingSessions int
	StandingDigests  map[string]bool
	// Slowdown is the latest period in which the usual statements were late, or nil.
	Slowdown *Comparison
	// Creep is the last hour if statements wait much longer in it than on an earlier day, or nil.
	Creep *Comparison
	// Supplies is the state of everything that can run out.
	Supplies supply.Report

	// norms has the first guesses at what is usual. See Change.
	norms []*Norm
	// kept is nil unless the history has a baseline.
	kept *keptBaseline
}

// NewView returns nil if the window has no steps.
func NewView(h *trendbook.History, from, to time.Time) *View {
	v := &View{History: h, Engine: state.Engine(h.Engine), Current: h.Current, Blocking: h.Blocking, From: from, To: to}
	v.Steps = make([]Step, 0, len(h.Points)+1)
	for i := range h.Points {
		if h.Points[i].Length > 0 {
			v.Steps = append(v.Steps, h.Points[i])
		}
	}

	v.First = len(v.Steps)
	for v.First > 0 && v.Steps[v.First-1].End().After(from) {
		v.First--
	}
	if v.First == len(v.Steps) {
		return nil
	}
	if start := v.Steps[v.First].Start; start.After(from) {
		v.From = start
	}

	v.kept = keptBaselineOf(v)
	if v.kept != nil {
		v.History = v.kept.history(h)
	}

	v.prepareCounts()
	v.Window = *Merge(v.Steps[v.First:]) // it is shown, so it has no estimated times
	v.completeTimes()
	v.Supplies = supply.Check(v.History.Owner.Thresholds, v.Engine, v.Steps, v.First)
	v.norms = []*Norm{newNorm(v.Steps, lowerQuartile), newNorm(v.Steps, median)}
	v.Slowdown = v.findSlowdown()
	v.Creep = v.findCreep()
	return v
}

// prepareCounts removes the deliberate waits, and adds the errors that the statements do not show.
func (v *View) prepareCounts() {
	v.removeBlockingReads(&v.Current)
	for i := range v.Steps {
		v.removeBlockingReads(&v.Steps[i])
	}
	v.addUnreadErrors()
	v.addWithheldRollbacks()
	v.removeStandingWaits()
}

func (v *View) completeTimes() {
	for i := range v.Steps {
		completeTimes(&v.Steps[i])
	}
}

// Merge combines steps, and keeps all their digests.
func Merge(steps []Step) *Step { return new(trend.Merge(steps, math.MaxInt32)) }

// Last returns the index of the last step.
func (v *View) Last() int { return len(v.Steps) - 1 }

// Latest returns the step in progress if the history has one, and otherwise the last step.
func (v *View) Latest() *Step {
	if v.Current.Statements {
		return &v.Current
	}
	return &v.Steps[v.Last()]
}

// Running returns the long statements that are in flight at the end of the window.
func (v *View) Running() []state.RunningStatement {
	if s := v.Latest(); v.To.Sub(s.End()) <= trend.MaxGap {
		return s.Running
	}
	return nil
}

// Norm returns what is usual in the calmest quarter of the history.
func (v *View) Norm() *Norm { return v.norms[0] }

// Waiters counts the old statements that are not waiting for their client.
func Waiters(s *Step) (n float64) {
	for _, r := range s.Running {
		if !r.Blocked && r.Age >= threshold.LockAge.Time() {
			n++
		}
	}
	return n
}

// Digest returns the activity of a digest, which is zero if the step does not list it.
func Digest(s *Step, id string) *trend.DigestSummary {
	if d := s.Digest(id); d != nil {
		return d
	}
	return &trend.DigestSummary{}
}

// Largest returns the element with the highest value above zero, or else a zero element.
func Largest[T any](all []T, value func(*T) float64) *T {
	top := new(T)
	most := 0.0
	for i := range all {
		if x := value(&all[i]); x > most {
			top = &all[i]
			most = x
		}
	}
	return top
}

type number interface {
	~int | ~int64 | ~uint64 | ~float64
}

// Ratio returns a/b, or 0 if b is 0.
func Ratio[A, B number](a A, b B) float64 {
	if b == 0 {
		return 0
	}
	return float64(a) / float64(b)
}

// Share is like Ratio, but stays between 0 and 1.
func Share[A, B number](part A, whole B) float64 { return min(1, max(0, Ratio(part, whole))) }

// Seconds converts seconds to a duration that is not negative, without overflow.
func Seconds(s float64) time.Duration {
	return time.Duration(min(max(0, s), math.MaxInt32) * float64(time.Second))
}
