package autoscale

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

func TestMonitor(t *testing.T) {
	var m Monitor
	var volumes Volumes
	var intervals trendbook.Intervals
	var in state.InstanceStatus
	in.ID = "db"
	in.Resources.CPUMillicores = 1000
	in.Resources.MemoryLimitBytes = 1 << 30
	now := time.Now()
	ticks := func(n int, faults ...state.Fault) (last *state.Autoscale) {
		for range n {
			now = now.Add(time.Second)
			in.Resources.CPUUsage += time.Second
			in.Resources.CPUThrottled += time.Second / 2
			in.Usage = &state.Usage{Survey: &state.Survey{Time: now, Directories: []state.Directory{{Name: "data", SizeBytes: 1 << 30}}}}
			snap := &state.Snapshot{Time: now, Instances: []state.InstanceStatus{in}, Faults: faults}
			intervals.Report(snap)
			m.Report(snap)
			volumes.Add(snap)
			last = snap.Instances[0].Autoscale
		}
		return last
	}
	require.Nil(t, ticks(1))
	in.Declared = &state.Declared{Autoscale: state.AutoscalePolicy{ShrinkAfter: time.Minute}}
	require.Equal(t, state.DemandNotMeasured, ticks(1).CPU.Reason)
	require.EqualValues(t, 2000, ticks(3).CPU.Wanted)
	require.EqualValues(t, 2<<30, ticks(1).Volume.Wanted)

	require.Equal(t, state.DemandExperiment, ticks(1, state.Fault{Instance: "db", Phase: state.FaultActive}).Volume.Reason)
	require.Equal(t, state.DemandExperiment, ticks(20).CPU.Reason, "the backlog is not demand")
	require.Equal(t, state.DemandThrottled, ticks(20).CPU.Reason)

	in.Isolation = &state.Isolation{Capped: true}
	require.Equal(t, state.DemandIsolationCap, ticks(5).CPU.Reason)
	in.Isolation = &state.Isolation{Neighbors: []state.NoisyNeighbor{{Since: now}}}
	require.Equal(t, state.DemandNoisyNeighbor, ticks(5).Memory.Reason)
	require.Equal(t, state.DemandThrottled, ticks(1).CPU.Reason)
	in.Isolation = &state.Isolation{
		Neighbors: []state.NoisyNeighbor{{Until: now}}, Limits: []state.LimitStatus{{AtLimit: time.Second}},
	}
	require.Equal(t, state.DemandIOLimit, ticks(5).CPU.Reason)
	require.Equal(t, state.DemandThrottled, ticks(20).CPU.Reason, "the finding and the time at the limit are over")

	in.Cgroup.ID++
	require.Equal(t, state.DemandNotMeasured, ticks(1).CPU.Reason)
	in.Err = "cannot read the cgroup"
	require.Equal(t, state.DemandNotMeasured, ticks(5).CPU.Reason)
}
