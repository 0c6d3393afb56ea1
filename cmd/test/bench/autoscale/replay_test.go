package autoscale

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestMooringServesGeneratedTraces(t *testing.T) {
	for _, trace := range Generate(3)[:2] {
		s := Run(trace, Mooring())
		require.Less(t, s.Unserved, 0.05, trace.Name)
		require.Less(t, s.Resizes, 15.0, trace.Name)
	}
}

func TestASteadyLoadWithBurstsSettles(t *testing.T) {
	for _, mean := range []int64{150, 600, 3000} {
		for _, statement := range []time.Duration{time.Millisecond, 10 * time.Millisecond, 50 * time.Millisecond} {
			scale := Mooring()
			trace := Trace{Millicores: slices.Repeat([]int64{mean}, 3*day), Statement: statement}
			s := Run(trace, func(second int, used, throttled, limit int64) int64 {
				next := scale(second, used, throttled, limit)
				if next > limit {
					t.Fatalf("%dm in statements of %v: growth from %dm after %d s", mean, statement, limit, second)
				}
				return next
			})
			require.LessOrEqual(t, s.Resizes, 1.0)
			require.Less(t, s.MeanLimit/100*Peak, float64(2*mean+1000))
		}
	}
}

func TestReadAndScore(t *testing.T) {
	trace, err := Read("t", strings.NewReader("time,cpu\n2026-01-05 00:00:00,1\n2026-01-07 00:00:00,2\n2026.01.08-00:00:00:000,2\n"))
	require.NoError(t, err)
	trace.Statement = 0
	s := Run(trace, func(int, int64, int64, int64) int64 { return 6000 })
	require.InDeltaSlice(t, []float64{75, 25, 0}, []float64{s.MeanLimit, s.Unserved, s.Resizes}, 0.001)
	for _, bad := range []string{"", "a\n", "a,b\nnow,1\n", "a,b\n0,NaN\n900000,1\n", "a,b\n0,1\n60,1\n"} {
		_, err := Read("bad.csv", strings.NewReader(bad))
		require.ErrorContains(t, err, "bad.csv")
	}
}
