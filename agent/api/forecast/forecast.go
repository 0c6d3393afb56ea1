// Package forecast estimates how fast a measurement grows, and when it reaches a limit. Its functions are pure.
//
// The rate is the median slope between pairs of points (Theil-Sen), which outliers do not move. It comes from the
// longest recent period whose rate agrees with those of all shorter ones, so a change of the rate shows soon. A single
// step is no growth. A series that rises and drops repeatedly, such as a log volume, is judged by its peaks.
package forecast

import (
	"math"
	"time"
)

const (
	// Horizon is how far ahead a forecast looks.
	Horizon = 365 * 24 * time.Hour
	// MinPoints is the number of points that a forecast needs.
	MinPoints = 6
	// week is the shortest period in points. With one point a day, it covers the weekly cycle.
	week = 7
)

// Point is a measurement, or the peak of a period.
type Point struct {
	Time  time.Time
	Value float64
}

// Growth is the trend of a series. The zero value means that there is too little data.
type Growth struct {
	Known bool
	// Rate is the increase per second, which lies between Low and High. All are 0 if there is no upward trend.
	Rate float64
	Low  float64
	High float64
	// Swing is how far the peaks of the current cycle lie above the last point.
	Swing float64
}

// Dates is when a limit will be reached. The zero value means that this is not expected within the Horizon. Latest is
// zero if it lies beyond that.
type Dates struct {
	Earliest time.Time `json:"earliest,omitzero"`
	Expected time.Time `json:"expected,omitzero"`
	Latest   time.Time `json:"latest,omitzero"`
}

// Steady returns the growth at a rate that is known exactly.
func Steady(perSecond float64) Growth {
	rate := max(0, perSecond)

	return Growth{
		Known: true,
		Rate:  rate,
		Low:   rate,
		High:  rate,
	}
}

// Fit returns the growth of a series, which is sorted by time and evenly spaced except for gaps. If the series covers
// minSpan, no shorter period decides the rate.
func Fit(points []Point, minSpan time.Duration) Growth {
	if len(points) < MinPoints {
		return Growth{}
	}

	all := samplesOf(points)
	cycle := cycleOf(all)
	trend := longestConsistent(all, cycle, minSpan.Seconds())

	growth := Growth{Known: true}
	if trend.rises {
		growth.Rate = trend.slope
		growth.Low = trend.low
		growth.High = trend.high
	}

	current := all[len(all)-1]
	for _, s := range last(all, max(week, cycle)) {
		if s.at >= trend.levelSince {
			growth.Swing = max(growth.Swing, s.value+growth.Rate*(current.at-s.at)-current.value)
		}
	}

	return growth
}

// longestConsistent doubles the period for as long as its slope agrees with those of the shorter periods.
func longestConsistent(all []sample, cycle int, minSpan float64) line {
	var best line
	low := math.Inf(-1)
	high := math.Inf(1)

	for length := week; ; length *= 2 {
		period := last(all, length)
		whole := len(period) == len(all)

		tooShort := length < minCycles*cycle || span(period) < minSpan
		if tooShort && !whole {
			continue
		}

		next := fitLine(period, cycle)
		low = max(low, next.low-next.tolerance)
		high = min(high, next.high+next.tolerance)
		if low > high {
			return best
		}

		best = next
		if whole {
			return best
		}
	}
}

// Grows reports whether there is an upward trend.
func (g Growth) Grows() bool {
	return g.Rate > 0
}

// Plus returns the growth of the sum of two series, leaving out one that is unknown. The sum has no Swing.
func (g Growth) Plus(other Growth) Growth {
	return Growth{
		Known: g.Known || other.Known,
		Rate:  g.Rate + other.Rate,
		Low:   g.Low + other.Low,
		High:  g.High + other.High,
	}
}

// Times returns the growth of a multiple of the series.
func (g Growth) Times(factor float64) Growth {
	return Growth{
		Known: g.Known,
		Rate:  g.Rate * factor,
		Low:   g.Low * factor,
		High:  g.High * factor,
		Swing: g.Swing * factor,
	}
}

// Reaches returns when the peaks of a series reach a limit. used is its latest value.
func (g Growth) Reaches(now time.Time, used, limit float64) Dates {
	free := max(0, limit-used-g.Swing)

	at := func(rate float64) time.Time {
		if free >= rate*Horizon.Seconds() {
			return time.Time{}
		}

		return now.Add(time.Duration(free / rate * float64(time.Second)))
	}

	expected := at(g.Rate)
	if expected.IsZero() {
		return Dates{}
	}

	return Dates{
		Earliest: at(g.High),
		Expected: expected,
		Latest:   at(g.Low),
	}
}
