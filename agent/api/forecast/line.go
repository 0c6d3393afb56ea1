package forecast

import (
	"cmp"
	"math"
	"slices"
)

const (
	// maxSamples bounds the work for one line, which compares all pairs.
	maxSamples = 32
	// confidence is the number of standard deviations in a slope's interval.
	confidence = 2.33
	// minSpread is the least uncertainty of a slope. The pairs understate it if each value builds on the last.
	minSpread = 0.1
	// minRise is how many times the noise a line must rise over its period.
	minRise = 3
	// A step must leave at most this share of a plain line's error.
	stepError = 0.6
	// maxSteps is the most steps that are no growth.
	maxSteps = 2
)

// line is the trend of one period.
type line struct {
	// slope lies between low and high.
	slope float64
	low   float64
	high  float64
	// tolerance is the slope that noise alone can cause.
	tolerance float64
	rises     bool
	// levelSince is the time of a step, before which the values had another level.
	levelSince float64
}

// fitLine fits a line that may have steps.
func fitLine(period []sample, cycle int) line {
	all := reduce(period, cycle)
	parts := splitAtSteps(all)

	fitted := medianSlope(parts)
	fitted.levelSince = parts[len(parts)-1][0].at
	fitted.tolerance = noiseOf(withoutDrift(period)) / span(period)

	margin := minRise * fitted.tolerance

	fitted.low = min(fitted.low, fitted.slope-minSpread*math.Abs(fitted.slope))
	fitted.high = max(fitted.high, fitted.slope+minSpread*math.Abs(fitted.slope))

	if len(all) < MinPoints { // too few pairs for an interval
		fitted.low -= margin
		fitted.high += margin
	}

	fitted.rises = fitted.low > 0 && fitted.slope > margin
	return fitted
}

// reduce keeps the peak of each cycle, and of many samples the median of whole weeks.
func reduce(all []sample, cycle int) []sample {
	if cycle > 0 {
		all = oneOfEach(all, min(max(cycle, week), len(all)/2), highest)
	}

	if len(all) > maxSamples {
		all = oneOfEach(all, week*(1+len(all)/(week*maxSamples)), middle)
	}

	return all
}

// splitAtSteps divides the samples where a step explains them better than a slope does.
func splitAtSteps(all []sample) [][]sample {
	parts := [][]sample{all}
	if len(all) < MinPoints {
		return parts
	}

	best := lineError(parts)

	level := splitAt(all, bestLevels(all))
	if deviation(0, level) <= best {
		parts = level
		best = lineError(level)
	}

	jumps := largestJumps(all)
	for steps := 1; steps <= min(maxSteps, len(all)/MinPoints); steps++ {
		stepped := splitAt(all, jumps[:steps]...)
		remaining := lineError(stepped)
		if remaining < stepError*best {
			parts = stepped
			best = remaining
		}
	}

	return parts
}

func splitAt(all []sample, indexes ...int) [][]sample {
	var parts [][]sample

	from := 0
	for _, i := range slices.Sorted(slices.Values(indexes)) {
		parts = append(parts, all[from:i])
		from = i
	}

	return append(parts, all[from:])
}

// bestLevels returns the index that best divides the samples into two constant levels.
func bestLevels(all []sample) int {
	errors := make([]float64, len(all)-1)
	for i := range errors {
		errors[i] = deviation(0, splitAt(all, i+1))
	}

	return 1 + slices.Index(errors, slices.Min(errors))
}

func lineError(parts [][]sample) float64 {
	return deviation(medianSlope(parts).slope, parts)
}

func slopeBetween(a, b sample) float64 {
	if a.at == b.at {
		return 0
	}

	return (b.value - a.value) / (b.at - a.at)
}

// medianSlope compares the pairs within each part. The interval is that of Sen (1968).
func medianSlope(parts [][]sample) line {
	var slopes []float64
	var variance float64

	for _, part := range parts {
		n := float64(len(part))
		variance += n * (n - 1) * (2*n + 5) / 18

		for i, a := range part {
			for _, b := range part[i+1:] {
				slopes = append(slopes, slopeBetween(a, b))
			}
		}
	}

	slope := Median(slopes)
	outside := max(0, int((float64(len(slopes))-confidence*math.Sqrt(variance))/2))

	return line{
		slope: slope,
		low:   slopes[outside],
		high:  slopes[len(slopes)-1-outside],
	}
}

// largestJumps returns the indexes of all samples but the first, by the size of the jump before them.
func largestJumps(all []sample) []int {
	values := withoutDrift(all)
	indexes := make([]int, len(values)-1)
	for i := range indexes {
		indexes[i] = i + 1
	}

	slices.SortStableFunc(indexes, func(a, b int) int {
		return cmp.Compare(math.Abs(jumpAt(values, b)), math.Abs(jumpAt(values, a)))
	})

	return indexes
}

// deviation sums the distances of the samples from parallel lines, one through each part.
func deviation(slope float64, parts [][]sample) float64 {
	var sum float64
	for _, part := range parts {
		offsets := make([]float64, len(part))
		for i, s := range part {
			offsets[i] = s.value - slope*s.at
		}

		center := Median(offsets)
		for _, offset := range offsets {
			sum += math.Abs(offset - center)
		}
	}

	return sum
}
