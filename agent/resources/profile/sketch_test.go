package profile

import (
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// exact is the quantile of the values themselves.
func exact(values []float64, q float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return sorted[len(sorted)-1-int((1-q)*float64(len(sorted)))]
}

func checkSketch(t require.TestingT, s *sketch) {
	n := s.used()
	for i := range bins {
		if i < n {
			require.True(t, i == 0 || s.Bins[i-1] < s.Bins[i], "bins are in order: %v", s)
			continue
		}
		require.Zero(t, s.Weights[i], "%v", s)
	}
}

func TestAQuantileIsNeverTooSmallAndTheLargestValueIsKept(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		values := rapid.SliceOfN(rapid.Float64Range(1, 1e9), 1, 300).Draw(t, "values")
		var s sketch
		for _, v := range values {
			s.add(binOf(v))
			checkSketch(t, &s)
		}

		require.InDelta(t, len(values), s.minutes(), 0.01)
		for _, q := range []float64{0.5, 0.95, 1} {
			require.GreaterOrEqual(t, valueOf(s.quantile(q)), 0.955*exact(values, q), "q=%v", q)
		}

		top := exact(values, 1)
		require.InEpsilon(t, top, valueOf(s.quantile(1)), 0.046)
	})
}

func TestQuantilesOfValuesWithinADoublingAreExactButForRounding(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		// Seven eighths of a doubling lie in eight sizes at most.
		from := rapid.Float64Range(1, 1e8).Draw(t, "from")
		values := rapid.SliceOfN(rapid.Float64Range(from, from*math.Exp2(0.87)), 1, 200).Draw(t, "values")
		var s sketch
		for _, v := range values {
			s.add(binOf(v))
		}
		for _, q := range []float64{0.5, 0.95, 1} {
			require.InEpsilon(t, exact(values, q), valueOf(s.quantile(q)), 0.046, "q=%v", q)
		}
	})
}

func TestOldWeeksDecay(t *testing.T) {
	var s sketch
	for range 60 {
		s.add(binOf(1000))
	}

	s.add(binOf(4000))
	full := s.minutes()
	s.decay(2)
	require.InDelta(t, full/2, s.minutes(), 0.5, "half is left after two weeks")
	s.decay(4)
	require.InEpsilon(t, 4000, valueOf(s.quantile(1)), 0.046, "one minute is remembered for six weeks")
	s.decay(1)
	s.decay(1)
	require.InEpsilon(t, 1000, valueOf(s.quantile(1)), 0.046, "and then forgotten")
	s.decay(40)
	require.Equal(t, sketch{}, s)
	require.Zero(t, s.quantile(0.95))
}

func TestWeightsDoNotOverflow(t *testing.T) {
	var s sketch
	for i := range 20_000 {
		s.add(uint8(10 + i%9*20))
		s.add(200)
		s.add(200)
		checkSketch(t, &s)
	}
	require.EqualValues(t, 200, s.quantile(1))
	require.EqualValues(t, 200, s.quantile(0.5), "two thirds of the minutes are of that size")
}

func TestStrangeValuesHaveASize(t *testing.T) {
	for v, want := range map[float64]uint8{0: 0, -3: 0, 0.99: 0, 1: 1, 1.05: 1, 2: 9, 1e300: 255, math.Inf(1): 255} {
		require.Equal(t, want, binOf(v), "%v", v)
	}
	require.Zero(t, binOf(math.NaN()))
	require.Zero(t, valueOf(0))
}
