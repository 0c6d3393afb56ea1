package forecast

import (
	"cmp"
	"math"
	"slices"
)

const (
	// minCycles is how many cycles a period must cover, so that it does not see the rise within one.
	minCycles = 3
	// minCycle is the shortest cycle, in samples.
	minCycle = 5
	// A jump exceeds jumpNoise times the noise, and the share jumpShare of the recent range.
	jumpNoise = 5
	jumpShare = 0.01
	// A cycle needs minDrops drops or minRises rises. Its length comes from the last recentJumps.
	minDrops    = 2
	minRises    = 3
	recentJumps = 4
	// madToNoise converts the median absolute deviation of differences to the standard deviation of normal values.
	madToNoise = 1.4826 / math.Sqrt2
)

// sample is a Point whose time is in seconds since the first one.
type sample struct {
	at    float64
	value float64
}

func samplesOf(points []Point) []sample {
	all := make([]sample, len(points))
	for i, p := range points {
		all[i].at = p.Time.Sub(points[0].Time).Seconds()
		all[i].value = p.Value
	}

	return all
}

func last[T any](all []T, n int) []T {
	return all[max(0, len(all)-n):]
}

func span(all []sample) float64 {
	return all[len(all)-1].at - all[0].at
}

func byValue(a, b sample) int {
	return cmp.Compare(a.value, b.value)
}

// Median sorts its argument, which must not be empty.
func Median(values []float64) float64 {
	slices.Sort(values)

	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}

// oneOfEach picks one of each size samples, counted from the end.
func oneOfEach(all []sample, size int, pick func([]sample) sample) []sample {
	var picked []sample
	for block := range slices.Chunk(all[len(all)%size:], size) {
		picked = append(picked, pick(block))
	}

	return picked
}

func highest(all []sample) sample {
	return slices.MaxFunc(all, byValue)
}

func middle(all []sample) sample {
	return slices.SortedStableFunc(slices.Values(all), byValue)[len(all)/2]
}

// withoutDrift subtracts the usual slope between neighbors from each value.
func withoutDrift(all []sample) []float64 {
	slopes := make([]float64, len(all)-1)
	for i := range slopes {
		slopes[i] = slopeBetween(all[i], all[i+1])
	}

	drift := Median(slopes)

	values := make([]float64, len(all))
	for i, s := range all {
		values[i] = s.value - drift*s.at
	}

	return values
}

// noiseOf estimates the standard deviation of values without drift. Jumps do not affect it.
func noiseOf(values []float64) float64 {
	changes := make([]float64, len(values)-1)
	for i := range changes {
		changes[i] = math.Abs(values[i+1] - values[i])
	}

	return madToNoise * Median(changes)
}

// jumpAt returns the change before values[i] that the neighbors on both sides confirm, so that a spike is no jump.
func jumpAt(values []float64, i int) float64 {
	before := values[max(0, i-2):i]
	after := values[i:min(len(values), i+2)]

	rise := slices.Min(after) - slices.Max(before)
	drop := slices.Min(before) - slices.Max(after)

	return max(0, rise) - max(0, drop)
}

// cycleOf returns the number of samples after which a series repeats a drop or a rise, or 0.
func cycleOf(all []sample) int {
	values := withoutDrift(all)
	recent := last(all, 2*maxSamples)
	extent := highest(recent).value - slices.MinFunc(recent, byValue).value
	threshold := max(jumpNoise*noiseOf(values), jumpShare*extent)

	var drops, rises []int
	for i := 1; i < len(values); i++ {
		switch jump := jumpAt(values, i); {
		case jump < -threshold:
			drops = withJump(drops, i)
		case jump > threshold:
			rises = withJump(rises, i)
		}
	}

	return cmp.Or(recurrence(drops, minDrops, len(all)), recurrence(rises, minRises, len(all)))
}

// withJump adds an index. Jumps in quick succession count once.
func withJump(jumps []int, i int) []int {
	if len(jumps) > 0 && i-jumps[len(jumps)-1] < minCycle {
		jumps = jumps[:len(jumps)-1]
	}

	return append(jumps, i)
}

// recurrence returns the longest recent interval between jumps. It is 0 if there are too few, or the next is overdue.
func recurrence(jumps []int, needed, end int) int {
	if len(jumps) < needed {
		return 0
	}

	jumps = last(jumps, recentJumps)

	longest := 0
	for i := 1; i < len(jumps); i++ {
		longest = max(longest, jumps[i]-jumps[i-1])
	}

	if end-jumps[len(jumps)-1] > longest*3/2 {
		return 0
	}

	return longest
}
