package exporter

import (
	"math"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestDistributionsEqualTheLibrarys(t *testing.T) {
	desc := prometheus.NewDesc("x_seconds", "X.", nil, nil)
	rapid.Check(t, func(r *rapid.T) {
		d := state.Distribution{
			Native: rapid.MapOfN(rapid.IntRange(-60, 30), rapid.Uint64Range(1, 1<<40), 1, -1).Draw(r, "counts"),
			Sum:    time.Second,
		}
		signed := make(map[int]int64)
		for i, n := range d.Native {
			d.Count += n
			signed[i] = int64(n)
		}

		theirs, err := prometheus.NewConstNativeHistogram(desc, d.Count, 1, signed, nil, 0,
			state.DistributionSchema, prometheus.DefNativeHistogramZeroThreshold, taken())
		require.NoError(r, err)
		var want dto.Metric
		require.NoError(r, theirs.Write(&want))
		want.Histogram.CreatedTimestamp = nil
		got, err := spreadOf(&d, true)
		require.NoError(r, err)
		require.Equal(r, want.GetHistogram().String(), got.GetHistogram().String())
		got, err = spreadOf(&d, false)
		require.NoError(r, err)
		require.Equal(r, d.Count, got.GetSummary().GetSampleCount(), "the text formats have no buckets")
		require.InDelta(r, 1, got.GetSummary().GetSampleSum(), 0)
	})
}

// spreadOf is the series that a scrape has of d, and why it has none.
func spreadOf(d *state.Distribution, native bool) (*dto.Metric, error) {
	s := newScrape(nil, taken(), native)
	m := nativeOnly("x_seconds", "X.")
	s.nativeHistogram(m, d)
	if s.served[m] == nil {
		return nil, s.first
	}
	return s.served[m].GetMetric()[0], s.first
}

func TestDistributionsThatContradictThemselvesAreRefused(t *testing.T) {
	for want, d := range map[string]state.Distribution{
		"native counts add up to 1, not to the count 2": {Count: 2, Native: map[int]uint64{0: 1}},
		"native bucket 4096 is outside schema 1":        {Count: 1, Native: map[int]uint64{4096: 1}},
		"native count overflows":                        {Count: math.MaxUint64, Native: map[int]uint64{0: math.MaxUint64}},
	} {
		for _, native := range []bool{false, true} {
			got, err := spreadOf(&d, native)
			require.ErrorContains(t, err, want)
			require.Nil(t, got)
		}
	}
}

func TestASumOfMonthsDoesNotTurnNegative(t *testing.T) {
	long := 250 * 365 * 24 * time.Hour
	require.InEpsilon(t, 2*long.Seconds(), unsignedSeconds(long+long), 1e-9)
}
