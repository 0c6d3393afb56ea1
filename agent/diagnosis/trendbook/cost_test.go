package trendbook

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

func TestOlderStepsCanBeReadWithoutTheirLists(t *testing.T) {
	b := NewBook()
	for i := range time.Duration(4) {
		b.Add(snapshot(i*trend.Step, 1, 2))
	}
	want := b.Since("i0", time.Time{})
	want[0].Digests = nil
	require.Equal(t, want, b.AppendSince(b.Since("i0", time.Time{})[:0], "i0", time.Time{}, 2))
}

func TestTextsStayWithTheirFineSteps(t *testing.T) {
	b := NewBook()
	for i := range 10 * finePoints {
		s := snapshot(time.Duration(i)*trend.Step, 1, 1)
		s.Instances[0].Statements.Digests[0].ID = fmt.Sprint(i)
		b.Add(s)
		for _, step := range b.Since("i0", time.Time{}) {
			require.NotEmpty(t, b.Texts("i0")[step.Digests[0].ID])
		}
	}
	require.Less(t, len(b.Texts("i0")), 3*finePoints)
}

// idleTicks returns a function that adds a tick of an instance whose 150 digests no longer run.
func idleTicks() func() {
	var intervals Intervals
	b := NewBook()
	s := snapshot(0, 1, 150)
	in := &s.Instances[0]
	in.Sessions = &state.Sessions{}
	in.UsageBefore = &state.Usage{}
	in.Usage = &state.Usage{Time: begin}
	return func() {
		s.Time = s.Time.Add(time.Second)
		intervals.Report(s)
		b.Add(s)
	}
}

func TestAnIdleInstanceAllocatesLittle(t *testing.T) {
	tick := idleTicks()
	require.Zero(t, testing.AllocsPerRun(8, tick), "within a step")
	require.LessOrEqual(t, testing.AllocsPerRun(3600, tick), 2.0)
}

func BenchmarkIdleTick(b *testing.B) {
	tick := idleTicks()
	for b.Loop() {
		tick()
	}
}

func TestAnIntervalHasRunningStatementsOnce(t *testing.T) {
	var intervals Intervals
	var sum state.Interval
	for age := range time.Duration(5) {
		s := snapshot(age*time.Second, 1, 0)
		st := s.Instances[0].Statements
		st.OldestInFlight = age * time.Second
		st.Load.Disk = age * time.Second
		if age == 4 {
			st.OldestInFlight = 0
			st.Time = st.Load
		}

		intervals.Report(s)
		v := s.Instances[0].Interval
		require.Equal(t, min(age, 1)*time.Second, v.Waits().Disk)
		require.Equal(t, st.Time, v.Finished().Waits())
		sum = sum.Plus(v)
	}
	require.Equal(t, 4*time.Second, sum.Waits().Disk)
}
