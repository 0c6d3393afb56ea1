package comparison

import (
	"math"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/forecast"
)

const (
	// roundTrip is added to both times of a ratio. No client notices a fraction of its own round trip.
	roundTrip = 100e-6
	// margin is the ratio from which a statement or a group is slower. Below it, load and caches vary from hour to hour.
	margin = 1.25
	// minMedianRatio keeps one stall from turning a slight drift into a slowdown.
	minMedianRatio = 1.1
	// largeRatio is required of a slowdown that lacks other evidence.
	largeRatio = 1.5
	// rankScore is the z-score of the rank test: 99%, one-sided.
	rankScore = 2.33
	// minSteadySlices that are all slow are no chance.
	minSteadySlices = 5
	// stallSeconds is the added time from which one slow slice cannot be ignored.
	stallSeconds = 5
)

func slowdown(before, after float64) float64 { return (after + roundTrip) / (before + roundTrip) }

// shift is how the time of a call has changed between two periods.
type shift struct {
	// mean and median are ratios. The median is that of the slices.
	mean   float64
	median float64
	// higher and lower are true if the slices differ by more than chance.
	higher bool
	lower  bool
	// recurs is true if several slices are far slower than any before. erratic is true if fewer are, but they matter.
	recurs  bool
	erratic bool
}

func (s shift) ratio() float64 { return max(s.mean, s.median) }

func (s shift) isSlower() bool {
	return s.recurs || s.higher && s.ratio() >= margin && s.median >= minMedianRatio
}

func (s shift) isFaster() bool { return s.lower && s.ratio() <= 1/margin }

func shiftOf(before, after *usage, seconds callTime) shift {
	earlier := valuesOf(before.series(), seconds)
	series := after.series()
	later := valuesOf(series, seconds)
	if len(earlier) == 0 || len(later) == 0 {
		return shift{mean: 1, median: 1}
	}

	usual := seconds(before.cost)
	s := shift{
		mean:   slowdown(usual, seconds(after.cost)),
		median: slowdown(median(earlier), median(later)),
		higher: ranksHigher(earlier, later),
		lower:  ranksHigher(later, earlier),
	}

	// A few slow slices before take the power from the rank test.
	if s.median >= largeRatio && len(later) >= minSteadySlices && slowdown(median(earlier), slices.Min(later)) >= largeRatio {
		s.higher = true
	}

	warm := withoutWarmUp(series, func(c cost) bool { return slowdown(usual, seconds(c)) >= margin })
	trimmed := slowdown(usual, seconds(sumOf(withoutSlowest(warm, seconds))))
	highest := slices.Max(earlier)
	isUsual := func(c cost) bool { return slowdown(highest, seconds(c)) < largeRatio }
	outliers := slices.DeleteFunc(slices.Clone(warm), isUsual)

	whole := sumOf(warm)
	added := (seconds(whole) - usual) * max(1, whole.timed)
	stalled := slowdown(usual, seconds(whole)) >= largeRatio && added >= stallSeconds && len(outliers) > 0
	endsSlow := len(series) >= minSlices && !slices.ContainsFunc(series[len(series)-minSlices:], isUsual)

	s.recurs = len(outliers) >= minSlices && trimmed >= largeRatio
	s.erratic = trimmed >= largeRatio || trimmed >= margin && s.median >= margin || stalled || endsSlow
	return s
}

func valuesOf(series []cost, seconds callTime) []float64 {
	values := make([]float64, len(series))
	for i, c := range series {
		values[i] = seconds(c)
	}
	return values
}

func sumOf(series []cost) cost {
	var sum cost
	for _, c := range series {
		sum = sum.plus(c)
	}
	return sum
}

// median keeps the order of a series.
func median(series []float64) float64 { return forecast.Median(slices.Clone(series)) }

// withoutWarmUp omits the slow slices at the start, up to a third of all.
func withoutWarmUp(series []cost, isSlow func(cost) bool) []cost {
	first := 0
	for first < len(series)/3 && isSlow(series[first]) {
		first++
	}
	return series[first:]
}

// withoutSlowest omits one slice, if there is another.
func withoutSlowest(series []cost, seconds callTime) []cost {
	if len(series) < 2 {
		return series
	}
	values := valuesOf(series, seconds)
	slowest := slices.Index(values, slices.Max(values))
	return slices.Delete(slices.Clone(series), slowest, slowest+1)
}

// ranksHigher is the Mann-Whitney test. A few slices cannot reach its score, and pass if they do not overlap.
func ranksHigher(earlier, later []float64) bool {
	var wins float64
	for _, a := range earlier {
		for _, b := range later {
			if b > a {
				wins++
			} else if b == a {
				wins += 0.5
			}
		}
	}

	pairs := float64(len(earlier) * len(later))
	deviation := math.Sqrt(pairs * float64(len(earlier)+len(later)+1) / 12)
	return wins == pairs || wins-pairs/2 >= rankScore*deviation
}
