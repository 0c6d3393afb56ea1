package evidence

import "slices"

// keptSteps is the length of a baseline, and minSteps its minimum.
const (
	keptSteps = 30
	minSteps  = 3
)

// series has the latest values of a figure, as a ring.
type series struct {
	values [keptSteps]float32
	added  int
}

func (s *series) add(value float64) {
	s.values[s.added%keptSteps] = float32(value)
	s.added++
}

func (s *series) highest() float64 { return float64(slices.Max(s.values[:])) }

// quartiles returns the lower quartile and the median. Both are 0 if there are too few values.
func (s series) quartiles() (lower, median float64) {
	if s.added < minSteps {
		return 0, 0
	}
	sorted := s.values[:min(s.added, keptSteps)]
	slices.Sort(sorted)
	return float64(sorted[len(sorted)/4]), float64(sorted[len(sorted)/2])
}
