package forecast

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	day = 24 * time.Hour
	// seeds is the number of generated traces of each kind.
	seeds = 100
)

var start = time.Date(2026, 1, 5, 0, 0, 0, 0, time.UTC)

// shapes are daily peaks without growth. The phase shifts each pattern.
var shapes = map[string]func(day, phase int) float64{
	"flat":          func(int, int) float64 { return 100 },
	"weekends":      func(day, phase int) float64 { return 100 - 40*float64((day+phase)%7/5) },
	"a step":        func(day, phase int) float64 { return 100 + 30*float64(min(1, day/(1+phase))) },
	"spikes":        func(day, phase int) float64 { return 100 + 100*float64((day+phase)%6/5) },
	"weekly purge":  func(day, phase int) float64 { return 100 + 8*float64((day+phase)%7) },
	"monthly purge": func(day, phase int) float64 { return 100 + 2*float64((day+phase)%30) },
}

func daily(values []float64) []Point {
	points := make([]Point, len(values))
	for i, v := range values {
		points[i].Time = start.Add(time.Duration(i) * day)
		points[i].Value = v
	}

	return points
}

// trace returns 120 days of a shape, with noise and growth. limit is what its peaks reach 30 days later.
func trace(shape func(day, phase int) float64, seed uint64, perDay float64) (points []Point, limit float64) {
	const days = 120

	random := rand.New(rand.NewPCG(seed, 1))
	phase := random.IntN(days - 30)

	values := make([]float64, days)
	for i := range values {
		values[i] = shape(i, phase) + perDay*float64(i) + random.NormFloat64()
		limit = max(limit, shape(i, phase))
	}

	return daily(values), limit + perDay*(days-1+30)
}

func daysLeft(points []Point, limit float64) float64 {
	latest := points[len(points)-1]

	expected := Fit(points, 0).Reaches(latest.Time, latest.Value, limit).Expected
	if expected.IsZero() {
		return math.Inf(1)
	}

	return expected.Sub(latest.Time).Hours() / 24
}

func TestExhaustionIn30DaysIsDatedWithin20Percent(t *testing.T) {
	for name, shape := range shapes {
		right := 0

		for seed := range uint64(seeds) {
			points, limit := trace(shape, seed, 1)
			if math.Abs(daysLeft(points, limit)-30) <= 6 {
				right++
			}
		}

		assert.GreaterOrEqual(t, right, 95, name)
	}
}

func TestTracesWithoutGrowthHaveNoTrend(t *testing.T) {
	for name, shape := range shapes {
		wrong := 0

		for seed := range uint64(seeds) {
			points, _ := trace(shape, seed, 0)
			if Fit(points, 0).Grows() {
				wrong++
			}
		}

		assert.LessOrEqual(t, wrong, 2, name)
	}
}

func TestRateFollowsTheRecentGrowth(t *testing.T) {
	cases := map[string]struct {
		value  func(day float64) float64
		perDay float64
	}{
		"steady":           {func(d float64) float64 { return d }, 1},
		"began recently":   {func(d float64) float64 { return max(0, d-380) }, 1},
		"stopped":          {func(d float64) float64 { return min(d, 380) }, 0},
		"shrinks":          {func(d float64) float64 { return 400 - d }, 0},
		"after a cleanup":  {func(d float64) float64 { return math.Mod(d, 390) }, 1},
		"monthly loads":    {func(d float64) float64 { return 30 * math.Floor(d/30) }, 1},
		"on weekdays only": {func(d float64) float64 { return 1.4 * (5*math.Floor(d/7) + min(5, math.Mod(d, 7))) }, 1},
	}

	for name, c := range cases {
		values := make([]float64, 400)
		for i := range values {
			values[i] = c.value(float64(i))
		}

		growth := Fit(daily(values), 12*day)
		assert.True(t, growth.Known, name)
		assert.InDelta(t, c.perDay, growth.Rate*day.Seconds(), 0.2*c.perDay, name)
	}
}

func TestDatesAreARangeWithinTheHorizon(t *testing.T) {
	points := daily([]float64{1, 2, 3, 4, 5, 6, 7, 8, 9, 10})
	require.False(t, Fit(points[:MinPoints-1], 0).Known)

	withGap := slices.Delete(points, 3, 5)
	growth := Fit(withGap, 0)

	dates := growth.Reaches(start, 10, 40)
	require.WithinDuration(t, start.Add(30*day), dates.Expected, time.Second)
	require.True(t, dates.Earliest.Before(dates.Expected))
	require.True(t, dates.Latest.After(dates.Expected))

	require.Zero(t, growth.Reaches(start, 10, 400))
	require.Zero(t, growth.Reaches(start, 10, 370).Latest)
	require.Equal(t, start, growth.Reaches(start, 50, 40).Expected)
	require.Equal(t, start.Add(time.Minute), Steady(1).Reaches(start, 0, 60).Expected)
	require.Zero(t, Steady(0).Reaches(start, 60, 60))
}
