package trendbook

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/trend"
)

const (
	// wholeDay is how much of a day must be observed for its averages to include the daily peaks.
	wholeDay = 20 * time.Hour
	// A day is quiet if a digest had less than quietShare of its present calls. A weekend has weekendDays of them.
	quietShare  = 0.75
	weekendDays = 2
)

// LastDay returns the cost of a digest over about 24 hours: today's calls, and as many of yesterday's as make up a day.
// A daily peak therefore cannot raise it to twice the average of another day.
func (h *History) LastDay(id string) trend.Cost {
	n := len(h.Days)
	if n < 2 {
		return trend.Cost{}
	}

	sum, _ := h.Days[n-1].digest(id)
	yesterday, _ := h.Days[n-2].digest(id)
	if yesterday.Calls > sum.Calls {
		sum.addCounts(yesterday, 1-sum.Calls/yesterday.Calls)
	}
	if sum.TimedCalls < referenceCalls {
		return trend.Cost{}
	}

	return sum.cost(dayLength)
}

// Reference returns the cost of a digest on the oldest whole day, which is the same day of last week in a full profile.
// Statements wait less on quiet days, so it takes the slowest day up to the first that cannot be part of a weekend.
// The reference of a kept baseline has priority, because the days of a lasting problem replace the earlier ones.
func (h *History) Reference(id string) (trend.Reference, bool) {
	if h.Baseline != nil {
		kept, ok := h.Baseline.References[id]
		if ok {
			return kept, true
		}
	}

	if len(h.Days) == 0 {
		return trend.Reference{}, false
	}

	today := &h.Days[len(h.Days)-1]
	soFar, _ := today.digest(id)
	rate := max(h.LastDay(id).Rate, soFar.cost(today.Observed).Rate)

	var slowest trend.Reference
	var quietDays int
	for _, day := range h.Days[:len(h.Days)-1] {
		d, _ := day.digest(id)
		if day.Observed < wholeDay || d.TimedCalls < referenceCalls {
			continue
		}

		c := d.cost(day.Observed)
		if c.Mean > slowest.Cost.Mean {
			slowest = trend.Reference{Cost: c, Day: day.date()}
		}
		if c.Rate >= quietShare*rate || quietDays == weekendDays {
			return slowest, slowest.Cost.Mean > 0
		}
		quietDays++
	}

	return trend.Reference{}, false
}

// references returns the Reference of each digest that the points list.
func (h *History) references() map[string]trend.Reference {
	all := map[string]trend.Reference{}
	for i := range h.Points {
		for _, d := range h.Points[i].Digests {
			if _, known := all[d.ID]; known {
				continue
			}

			r, ok := h.Reference(d.ID)
			if ok {
				all[d.ID] = r
			}
		}
	}

	return all
}
