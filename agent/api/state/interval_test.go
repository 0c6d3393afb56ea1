package state

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestQueuedTimeFollowsItsCause(t *testing.T) {
	for name, c := range map[string]struct {
		v    Interval
		want time.Duration
	}{
		"behind statements that wait for a CPU": {Interval{Time: TimeSplit{CPU: 10, RunQueue: 30}}, 105},
		"behind a lock":                         {Interval{Time: TimeSplit{CPU: 10, Asleep: 30}}, 0},
		"behind a script":                       {Interval{CPU: 95, RunDelay: 5, Time: TimeSplit{CPU: 95, RunQueue: 5}}, 5},
		"throttled":                             {Interval{CPU: 10, ThrottledTime: 10, Time: TimeSplit{CPU: 10}}, 100},
		"a thread that wakes up late":           {Interval{CPU: 10, RunDelay: 50, Time: TimeSplit{CPU: 10}}, 50},
	} {
		c.v.Length = 100
		c.v.HasCgroup = true
		c.v.Time.Queued = 100
		require.Equal(t, c.want, c.v.Waits().RunQueue, name)
		require.Equal(t, c.v.Time.Total(), c.v.Waits().Total(), name)
	}
}

func TestCountersExplainNoMoreThanTheUnattributedTime(t *testing.T) {
	v := Interval{Length: 100, HasCgroup: true, CPU: 20, RunDelay: 40, IOTime: 20, Time: TimeSplit{Unattributed: 100}}
	require.True(t, v.Estimated() && v.WaitsForCPU() && v.WaitsForDisk())
	require.Equal(t, TimeSplit{CPU: 20, RunQueue: 40, Disk: 20, Unattributed: 20}, v.Waits())
	v.Time.Unattributed = 8
	require.Equal(t, TimeSplit{CPU: 2, RunQueue: 4, Disk: 2}, v.Waits())
}

func TestBackgroundRequestsDoNotDisplaceEstimatedCPUTime(t *testing.T) {
	v := Interval{Length: 100, HasCgroup: true, CPU: 100, IOTime: 1600, Time: TimeSplit{Unattributed: 100}}
	require.Equal(t, TimeSplit{CPU: 50, Disk: 50}, v.Waits())
	v.HasPressure = true
	require.Equal(t, TimeSplit{CPU: 100}, v.Waits())
}

func TestAnUnmeasuredIntervalHasNoJudgment(t *testing.T) {
	var v Interval
	require.False(t, v.Measured() || v.Idle() || v.Throttled() || v.WaitsForCPU() || v.WaitsForDisk() || v.Estimated())
	sum := Interval{Length: 50, OOMKills: 1}.Plus(Interval{Length: 10, HasCgroup: true, CPU: 10})
	require.Equal(t, Interval{Length: 10, HasCgroup: true, CPU: 10, OOMKills: 1}, sum)
}
