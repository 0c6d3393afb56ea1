package autoscale

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/resources/sizing"
)

func TestOnlyGrowingLagCounts(t *testing.T) {
	for _, role := range []string{state.RoleReplica, state.RolePrimary} {
		var l lag
		for i, step := range []struct {
			seconds time.Duration
			want    bool
		}{{60, false}, {60, false}, {65, true}, {65, true}, {65, false}, {70, true}, {0, false}, {1, false}} {
			got := l.add(time.Unix(int64(20*i), 0), &state.Active{Role: role, Lag: new(step.seconds * time.Second)})
			require.Equal(t, step.want && role == state.RoleReplica, got, "%s, step %d", role, i)
		}
	}
}

func TestOnlyRepeatedReadsCount(t *testing.T) {
	var s scans
	all := &state.Statements{Digests: []state.Digest{{ID: "a"}, {ID: "b"}}}
	scan := state.TimeSplit{Disk: time.Second, DiskReadBytes: 1 << 30}
	run := func(second int64, digest int) state.TimeSplit {
		all.Digests[digest].Time = all.Digests[digest].Time.Plus(scan)
		return s.subtract(time.Unix(second, 0), scan, all)
	}
	require.Zero(t, run(0, 0))
	require.Zero(t, run(1, 1))
	require.Equal(t, scan, run(2, 0))
	require.Zero(t, run(86400, 1), "the next night's dump")
}

func TestWaitsIncludeRunningStatements(t *testing.T) {
	const s = time.Second
	v := state.Interval{Length: s, Time: state.TimeSplit{CPU: s, RunQueue: 2 * s, Disk: 3 * s, Client: 4 * s, Asleep: 5 * s}}
	before := &state.Statements{}
	require.Equal(t, sizing.Waits{OnCPU: 1, ForCPU: 2, Disk: 3, Client: 4, Asleep: 5}, waitsOf(v, before, before))
	locked := &state.Statements{OldestInFlight: 2 * s, Load: state.TimeSplit{Asleep: 8 * s}}
	v.HasLong = true
	v.Elapsed = locked.Load
	require.Equal(t, sizing.Waits{Asleep: 8}, waitsOf(v, before, locked))
}

func TestUnattributedTimeIsALockWaitOnlyIfTheServerSaysSo(t *testing.T) {
	v := state.Interval{Length: time.Second, HasCgroup: true}
	before := &state.InstanceStatus{Statements: &state.Statements{}}
	in := &state.InstanceStatus{Statements: &state.Statements{
		OldestInFlight: 2 * time.Second, Load: state.TimeSplit{Unattributed: 8 * time.Second},
	}}
	v.HasLong = true
	v.Elapsed = in.Statements.Load
	in.Resources.CPUUsage = 1
	require.Equal(t, sizing.Waits{Unknown: 8}, sampleOf(v, before, in).Waits)
	in.Sessions = &state.Sessions{Blocking: &state.Blocking{Waiting: 6}}
	require.Equal(t, sizing.Waits{Asleep: 6, Unknown: 2}, sampleOf(v, before, in).Waits)
}

func TestWaitsOmitMaintenance(t *testing.T) {
	const s = time.Second
	own := state.TimeSplit{CPU: s, RunQueue: 3 * s}
	others := state.TimeSplit{RunQueue: 2 * s}
	for _, text := range []string{"analyze", "vacuum analyze t", "optimize table t"} {
		running := &state.Statements{OldestInFlight: 2 * s, Load: own, Running: []state.RunningStatement{{Text: text}}}
		ended := &state.Statements{Digests: []state.Digest{{ID: "a", Text: text, Time: own}}}
		during := state.Interval{Length: s, HasLong: true, Elapsed: own}
		require.Zero(t, waitsOf(during, &state.Statements{}, running))
		require.Equal(t, sizing.Waits{ForCPU: 2}, waitsOf(state.Interval{Length: s, Time: own.Plus(others)}, running, ended))
		require.Equal(t, sizing.Waits{ForCPU: 2}, waitsOf(state.Interval{Length: s, Time: others}, ended, ended))

		running.Running = append(running.Running, state.RunningStatement{Text: "select analyze from t"})
		require.NotZero(t, waitsOf(during, &state.Statements{}, running))
	}
}
