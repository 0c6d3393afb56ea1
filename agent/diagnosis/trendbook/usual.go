package trendbook

import (
	"math/bits"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

const (
	// A digest can be called new after minObserved, if at most one call in callsPerUnnamed had no known digest.
	minObserved     = 3 * trend.Step
	callsPerUnnamed = 100
	// scheduleSlack is how much earlier or later than on another day a job may run.
	scheduleSlack = 30 * time.Minute
)

func (d DayDigest) cost(over time.Duration) (c trend.Cost) {
	if over > 0 {
		c.Rate = max(0, float64(d.Calls)) / over.Seconds()
	}
	if d.TimedCalls >= 1 {
		perCall := func(total float32) float64 { return max(0, float64(total/d.TimedCalls)) }
		c.Mean = trend.Seconds(perCall(d.BusySeconds))
		c.CPU = trend.Seconds(perCall(d.CPUSeconds))
		c.Rows = perCall(d.Rows)
	}
	return c
}

// Usual returns the averages of a digest on the latest day on which it ran before the onset of a problem. It returns
// false if the digest is not known to have run.
func (h *History) Usual(id string, onset time.Time) (usual trend.Cost, ran bool) {
	before := h.beforeOnset(onset)
	for _, day := range slices.Backward(h.Days) {
		d, ok := day.digest(id)
		if !ok || int64(d.First) > before.Unix() {
			continue
		}
		ran = true
		if c := h.costBefore(&day, id, before); c.Rate > 0 {
			return c, true
		}
	}

	if lifetime, _ := h.beforePoints(id); lifetime.Calls > 0 {
		return trend.Cost{Mean: lifetime.Mean()}, true
	}

	listed := func(s trend.Summary) bool { return s.Start.Before(before) && s.Digest(id) != nil }
	return trend.Cost{}, ran || slices.ContainsFunc(h.Points, listed)
}

// IsNew reports whether a digest is known not to have run before an onset, as far back as the history reaches.
func (h *History) IsNew(id string, onset time.Time) bool {
	if _, ran := h.Usual(id, onset); ran || state.IsSpecialDigest(id) {
		return false
	}

	before := h.beforeOnset(onset)
	complete := func(d Day) bool {
		return min(d.Observed, before.Sub(d.From)) >= minObserved && d.Unnamed <= d.Calls/callsPerUnnamed
	}
	var listed Day
	for i := range h.Points {
		if s := &h.Points[i]; s.Start.Before(before) {
			listed.Add(s)
		}
	}
	return complete(listed) || slices.ContainsFunc(h.Days, complete)
}

// beforeOnset also excludes the preceding point, in which the problem may have started.
func (h *History) beforeOnset(onset time.Time) time.Time {
	for i := range h.Points {
		if s := &h.Points[i]; s.Start.Before(onset) && !s.End().Before(onset) {
			return s.Start
		}
	}
	return onset
}

// costBefore subtracts the points after a time from their day. A digest that matters is listed in them.
func (h *History) costBefore(day *Day, id string, before time.Time) trend.Cost {
	d, _ := day.digest(id)
	observed := day.Observed
	covered := before
	for i := range h.Points {
		s := &h.Points[i]
		if s.Start.Before(before) || !s.Start.Before(day.Until) || !s.Statements {
			continue
		}
		observed = observed - s.Length
		covered = s.End()
		if x := s.Digest(id); x != nil {
			d.addCounts(dayDigestOf(id, s.Start, &x.Counts), -1)
		}
	}

	if covered.Before(day.Until) {
		return trend.Cost{} // the day continued after the period that is being examined
	}
	return d.cost(min(observed, before.Sub(time.Unix(int64(d.First), 0))+trend.Step))
}

// beforePoints returns the calls of a digest until the start of the first point that lists it.
func (h *History) beforePoints(id string) (trend.Counts, time.Time) {
	for i := range h.Points {
		if d := h.Points[i].Digest(id); d != nil {
			return trend.Counts{Calls: d.BeforeCalls, Busy: d.BeforeBusy}, h.Points[i].Start
		}
	}
	return trend.Counts{}, time.Time{}
}

// Recurs reports whether a digest looks like a scheduled job: on an earlier day, it was heavy at about this time, but
// not in most other hours.
func (h *History) Recurs(id string, at time.Time) bool {
	for _, day := range h.Days {
		d, _ := day.digest(id)
		if 2*bits.OnesCount32(d.HeavyHours) > bits.OnesCount32(day.Hours) {
			continue
		}
		for _, t := range [...]time.Time{at.Add(-scheduleSlack), at.Add(scheduleSlack)} {
			if d.HeavyHours&hourBit(t) != 0 && t.Sub(day.date()) >= dayLength {
				return true
			}
		}
	}
	return false
}
