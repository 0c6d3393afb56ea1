package trendbook

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

const (
	// A digest has drifted if its calls cost driftFactor times as much as before, for driftShare of driftPeriod.
	driftFactor = 2
	driftShare  = 0.75
	driftPeriod = time.Hour
	// referenceCalls makes it unlikely that all earlier calls had unusual arguments.
	referenceCalls = 100
)

// Drift is a lasting rise in the work of a digest's calls, which can be too slow or too old for the points to show.
type Drift struct {
	Digest string
	// Then is the cost on its cheapest day, which ended at Since. Now covers the last hour.
	Then, Now trend.Cost
	Since     time.Time
	// Load is its average number of running calls, and Added the part that the rise explains.
	Load, Added float64
}

// Drifts returns the digests that have drifted and are heavy because of it, starting with the most added load.
func (h *History) Drifts(now time.Time) (all []Drift) {
	first := slices.IndexFunc(h.Points, func(s trend.Summary) bool { return now.Sub(s.End()) < driftPeriod })
	if first < 0 {
		return nil
	}

	recent := h.Points[first:]
	sum := trend.Merge(recent, trend.StepDigests)
	for i := range sum.Digests {
		x := &sum.Digests[i]
		d := Drift{Digest: x.ID, Now: dayDigestOf(x.ID, now, &x.Counts).cost(sum.Length), Load: sum.Load(x.Busy)}
		d.Then, d.Since = h.Cheapest(x.ID, sum.Start)
		d.Added = d.Load - sum.Rate(x.Timed())*d.Then.Mean.Seconds()
		if !state.IsSpecialDigest(x.ID) && d.Then.Mean > 0 && d.Added >= heavySessions && d.lasts(recent) && !h.isDailyPeak(d, now) {
			all = append(all, d)
		}
	}

	slices.SortStableFunc(all, func(a, b Drift) int { return cmp.Compare(b.Added, a.Added) })
	return all
}

// isDailyPeak reports whether a digest has a peak at this hour, and yesterday's average had not risen.
func (h *History) isDailyPeak(d Drift, now time.Time) bool {
	var yesterday trend.Cost
	for _, day := range h.Days {
		if x, ok := day.digest(d.Digest); ok && now.Sub(day.date()) >= dayLength {
			yesterday = x.cost(day.Observed)
		}
	}
	return h.Recurs(d.Digest, now) && yesterday.Mean < driftFactor*d.Then.Mean
}

// Cheapest returns the lowest cost of a digest on a day before t, or else its mean before the points.
func (h *History) Cheapest(id string, t time.Time) (lowest trend.Cost, until time.Time) {
	for _, day := range h.Days {
		d, _ := day.digest(id)
		c := d.cost(day.Observed)
		if d.TimedCalls >= referenceCalls && !day.Until.After(t) && (until.IsZero() || c.Mean < lowest.Mean) {
			lowest = c
			until = day.Until
		}
	}
	if lifetime, end := h.beforePoints(id); until.IsZero() && lifetime.Calls >= referenceCalls {
		return trend.Cost{Mean: lifetime.Mean()}, end
	}
	return lowest, until
}

// lasts reports whether the calls were expensive in most of the points, and still are. Waiting for a lock or a CPU is
// not work.
func (d *Drift) lasts(points []trend.Summary) bool {
	var length time.Duration
	var expensive bool
	for i := range points {
		if x := points[i].Digest(d.Digest); x != nil && x.Timed() > 0 {
			work := (x.Time.CPU + x.Time.Disk + x.Time.Unattributed) / time.Duration(x.Timed())
			expensive = work >= driftFactor*d.Then.Mean
		}
		if expensive {
			length += points[i].Length
		}
	}
	return expensive && length.Seconds() >= driftShare*driftPeriod.Seconds()
}
