package report

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/api/measure"
)

// A load is steady if at least minSteadySteps of the last recentSteps agree. A step is about ten seconds.
const (
	recentSteps    = 6
	minSteadySteps = 3
)

// baselineRate returns the statement rate to expect during the fault. That is the steady load at the start of
// the fault, so that an earlier burst or idle period does not count. Without one, it is the overall average.
func baselineRate(before []measure.Step, overall float64) float64 {
	if len(before) == 0 {
		return overall
	}

	recent := before[max(0, len(before)-recentSteps):]
	last := recent[len(recent)-1].Figures[measure.Rate]
	differs := func(s measure.Step) bool { return s.Figures[measure.Rate] < last/2 || s.Figures[measure.Rate] > 2*last }
	steady := slices.DeleteFunc(slices.Clone(recent), differs)
	// Separate bursts are part of the workload, and a fault that stops them is a disturbance.
	first := slices.IndexFunc(recent, differs)
	recurring := first >= 0 && slices.ContainsFunc(recent[first+len(recent)-len(steady):], differs)
	// Rates below one are not compared, so using one would hide a stall.
	if rate := average(steady)[measure.Rate]; rate >= 1 && len(steady) >= minSteadySteps && !recurring {
		return rate
	}
	return overall
}

func (t *Target) baselineRate(r *Report) float64 {
	return baselineRate(r.observe(t.Pod, t.Steps).before, t.Before[measure.Rate])
}
