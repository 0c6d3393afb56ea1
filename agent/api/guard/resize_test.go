package guard

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/measure"
)

func TestCPUGoesDownByAFifthAndUpAtOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		has := rapid.Int64Range(1, 1e6).Draw(t, "has")
		want := rapid.Int64Range(1, 1e6).Draw(t, "want")
		for range 100 {
			next := NextCPU(has, want)
			if want >= has {
				require.Equal(t, want, next)
				return
			}
			require.Less(t, next, has)
			require.GreaterOrEqual(t, next, want)
			require.True(t, next == want || next >= has*keptPercent/100)
			require.True(t, next == want || next%10 == 0 || has <= 50, "what runc writes by itself")
			require.True(t, SameCPU(next, next) && SameCPU((next+9)/10*10, next) && !SameCPU(next+10, next) && !SameCPU(next-1, next))
			has = next
		}
		require.Equal(t, want, has, "it gets there")
	})
}

func TestTheUsualLimitsFollowFromTheWorstMoment(t *testing.T) {
	throttled := crdtypes.GuardLimit{MaxThrottled: "10%"}
	require.Equal(t, []crdtypes.GuardLimit{throttled, {MaxP99: "25ms"}},
		DefaultLimits(steps(noon, quiet, figures(100, 0.012, 0), quiet), true, false))
	require.Equal(t, []crdtypes.GuardLimit{throttled}, DefaultLimits(steps(noon, figures(1, 0.012, 0)), true, false),
		"of ten statements a p99 says nothing")
	require.Equal(t, []crdtypes.GuardLimit{throttled}, DefaultLimits(steps(noon, measure.Figures{}), true, false),
		"nor is there one where none are timed")

	patience := new(crdtypes.Duration("30s"))
	require.Equal(t, []crdtypes.GuardLimit{{MaxP99: "25ms", For: patience}},
		DefaultLimits(steps(noon, figures(100, 0.012, 0)), false, true))
	stalls := figures(100, 0.012, 0)
	stalls[measure.Waiting+"memory"] = 0.01
	require.Equal(t, []crdtypes.GuardLimit{throttled, {MaxMemoryStall: "10%", For: patience}, {MaxP99: "25ms", For: patience}},
		DefaultLimits(steps(noon, stalls), true, true))
}

func TestOnlyCompleteStepsAreAssessed(t *testing.T) {
	all := steps(noon, quiet, quiet, quiet)
	for _, c := range []struct {
		since  time.Duration
		limit  crdtypes.Duration
		enough bool
		until  time.Duration
	}{
		{0, "10s", true, 30 * time.Second},
		{time.Second, "10s", true, 30 * time.Second},
		{21 * time.Second, "10s", false, 21 * time.Second},
		{time.Second, "30s", false, 30 * time.Second},
		{0, "30s", true, 30 * time.Second},
	} {
		limits := []crdtypes.GuardStatus{
			{Figure: crdtypes.GuardP99, Limit: "50ms", For: "10s"}, {Figure: crdtypes.GuardErrors, Limit: "1%", For: c.limit},
		}
		b, err := Assess(limits, all, noon.Add(c.since), noon.Add(time.Minute))
		require.NoError(t, err)
		require.Equal(t, Assessment{Enough: c.enough, Until: noon.Add(c.until)}, b, "%+v", c)
		require.Equal(t, "10ms", limits[0].Worst)
	}

	limits := []crdtypes.GuardStatus{{Figure: crdtypes.GuardP99, Limit: "50ms", For: "10s"}}
	b, err := Assess(limits, steps(noon, quiet, slow), noon, noon.Add(20*time.Second))
	require.NoError(t, err)
	require.Equal(t, "p99 200ms for 10s (limit: 50ms)", b.Broken)
	require.True(t, limits[0].Broken)
}

func TestAssessReportsAnOutageOnce(t *testing.T) {
	limits := []crdtypes.GuardStatus{
		{Figure: crdtypes.GuardP99, Limit: "50ms", For: "10s", Busy: true},
		{Figure: crdtypes.GuardErrors, Limit: "1%", For: "10s", Busy: true},
	}
	a, err := Assess(limits, steps(noon, measure.Figures{measure.Rate: 0}), noon, noon.Add(10*time.Second))
	require.NoError(t, err)
	require.Equal(t, "no statement was answered for 10s", a.Broken)
	require.True(t, limits[0].Broken && limits[1].Broken)
}
