package symptom

import (
	"math"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// CPUWait is a wait for a CPU: at the instance's limit, at the server's own, or behind other threads.
type CPUWait struct {
	Symptom
	// Saturated is true if the server uses all the CPUs that it can, so that a higher limit alone would not help.
	Saturated bool
}

func lacksCPU(s *period.Step) bool {
	x := s.Interval()
	return x.Throttled() || x.Saturated() || x.WaitsForCPU()
}

// FindCPUWait finds a CPUWait.
func FindCPUWait(v *period.View) *CPUWait {
	s := waitFor(v, CPU, lostTo(state.WaitRunQueue), lacksCPU, func(s *period.Step) float64 {
		return max(s.Interval().ThrottledShare(), threshold.HarmWarning.Value())
	})
	if s == nil {
		return nil
	}
	if s.Loss.Seconds == 0 && s.IsOld() {
		s.Loss.Seconds = s.LostAgainstEarlierDays()
		s.Usual = s.Usual && s.Loss.Seconds == 0
	}

	w := &CPUWait{Symptom: *s, Saturated: s.Now.Interval().Saturated()}
	w.Kind = KindQueue
	w.Advice = advice.CheckCPUs
	switch {
	case w.Saturated:
		w.Holder = byLimit
		w.Advice = advice.AddServer
	case s.Now.Interval().Throttled():
		w.Kind = KindThrottled
		w.Holder = byLimit
		w.Advice = raiseCPU(s.Now)
		if hasOnlyBackgroundBursts(s.Now) {
			w.Loss.Exposed = 0
		}
	}
	return w
}

// hasOnlyBackgroundBursts reports whether throttling is known to be harmless without a baseline: too few statements
// run for any to be late, and the other work pauses.
func hasOnlyBackgroundBursts(s *period.Step) bool {
	x := s.Interval()
	return s.Statements && x.Load(s.LoadSplit.Total()) < threshold.AddedLoad.Value() &&
		x.Load(x.CPU+max(x.ThrottledTime, x.RunDelay)) < threshold.ContinuousDemand.Value()
}

// raiseCPU adds the throttled demand to the limit. It at most doubles it, because demand drops with the backlog.
func raiseCPU(s *period.Step) advice.Advice {
	const roundTo = 100
	limit := s.Limits.CPUMillicores
	if limit <= 0 {
		return advice.ReduceLoad
	}
	want := float64(limit) / max(0.5, 1-s.Interval().ThrottledShare())
	if usable := s.Limits.UsableMillicores; usable > limit {
		want = min(want, float64(usable))
	}
	return advice.RaiseCPU.With(int64(math.Ceil(want/roundTo)) * roundTo)
}

// FindBacklog finds requests that wait for the server to read them. They wait behind whatever delays its threads.
func FindBacklog(v *period.View) *Symptom {
	c, lost := delayBy(v, lostTo(state.WaitQueued))
	if !matters(c, lost) {
		return nil
	}
	s := &Symptom{Comparison: c, Kind: KindBacklog, Account: Threads, Advice: advice.FreeThreads}
	s.Loss.Seconds = lost
	if matters(c, c.Lost(state.WaitClasses()...)-lost-c.Lost(state.WaitUnattributed)) {
		s.Behind = delays(c)
	}
	return s
}
