package profile

import (
	"math"
	"slices"
)

const (
	// bins is the number of distinct values that a sketch stores.
	bins = 8
	// unit is the initial weight of a one-minute sample. It is greater than 1 so that integer weights can decay.
	unit = 64
	// minWeight is the smallest weight that is kept. A sample decays to it in seven weeks.
	minWeight = 4
	// weeklyDecay/256 is the weekly decay factor, which gives a half-life of two weeks.
	weeklyDecay = 181
	// steps is the number of bins per power of two.
	steps = 8
)

// sketch is a sparse logarithmic histogram. The used bins come first, in ascending order. Unused bins
// have weight 0.
//
// When a ninth bin is needed, the two adjacent bins that cause the least error are merged into the
// larger one. The maximum is therefore preserved, and a quantile is never underestimated by more than
// the bin rounding.
type sketch struct {
	Bins    [bins]uint8
	Weights [bins]uint16
}

// binOf returns the bin of a value, given in the unit of its resource. Values below 1 are in bin 0.
func binOf(v float64) uint8 {
	if !(v >= 1) {
		return 0
	}
	return uint8(min(1+math.Floor(steps*math.Log2(v)), math.MaxUint8))
}

// valueOf returns the midpoint of a bin, which is within 4.5% of every value in the bin.
func valueOf(bin uint8) float64 {
	if bin == 0 {
		return 0
	}
	return math.Exp2((float64(bin) - 0.5) / steps)
}

func (s *sketch) used() int {
	if n := slices.Index(s.Weights[:], 0); n >= 0 {
		return n
	}
	return bins
}

// add records a one-minute sample.
func (s *sketch) add(bin uint8) {
	n := s.used()
	i, known := slices.BinarySearch(s.Bins[:n], bin)
	if known {
		if s.Weights[i] > math.MaxUint16-unit {
			s.halve()
		}
		s.Weights[i] += unit
		return
	}

	// Insert into arrays with one extra slot, then merge two bins if needed.
	var all [bins + 1]uint8
	var weights [bins + 1]uint16
	copy(all[:], s.Bins[:i])
	copy(weights[:], s.Weights[:i])
	all[i] = bin
	weights[i] = unit
	copy(all[i+1:], s.Bins[i:n])
	copy(weights[i+1:], s.Weights[i:n])
	if n == bins {
		join(&all, &weights)
	}

	copy(s.Bins[:], all[:])
	copy(s.Weights[:], weights[:])
}

// join merges a bin into its larger neighbor. It picks the pair with the smallest product of weight and
// distance.
func join(all *[bins + 1]uint8, weights *[bins + 1]uint16) {
	at := 0
	cost := math.MaxInt
	for i := range bins {
		if c := int(weights[i]) * int(all[i+1]-all[i]); c < cost {
			at = i
			cost = c
		}
	}

	weights[at+1] = uint16(min(int(weights[at])+int(weights[at+1]), math.MaxUint16))
	copy(all[at:], all[at+1:])
	copy(weights[at:], weights[at+1:])
	all[bins] = 0
	weights[bins] = 0
}

// halve divides all weights by two, to prevent overflow.
func (s *sketch) halve() {
	for i, w := range s.Weights {
		s.Weights[i] = w - w/2
	}
}

// decay applies the decay for the given number of weeks.
func (s *sketch) decay(weeks int) {
	kept := sketch{}
	n := 0
	for i := range s.used() {
		w := int(s.Weights[i])
		for range weeks {
			w = w * weeklyDecay >> 8
		}
		if w >= minWeight {
			kept.Bins[n] = s.Bins[i]
			kept.Weights[n] = uint16(w)
			n++
		}
	}
	*s = kept
}

// minutes returns the total weight, in units of one new sample.
func (s *sketch) minutes() float64 {
	sum := 0
	for _, w := range s.Weights {
		sum += int(w)
	}
	return float64(sum) / unit
}

// quantile returns the bin that contains the quantile q (0 to 1), or 0 if the sketch is empty.
func (s *sketch) quantile(q float64) uint8 {
	sum := 0
	for _, w := range s.Weights {
		sum += int(w)
	}

	above := int((1 - q) * float64(sum))
	for i := bins - 1; i >= 0; i-- {
		if w := int(s.Weights[i]); w > above {
			return s.Bins[i]
		} else {
			above -= w
		}
	}
	return 0
}
