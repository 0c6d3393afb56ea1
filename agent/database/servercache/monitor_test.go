package servercache

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestMonitor(t *testing.T) {
	var requests int
	var failure error
	m := &Monitor{ask: func(context.Context, *state.Instance) (int64, error) {
		requests++
		return 1000, failure
	}}
	now := time.Now()
	in := state.InstanceStatus{
		Instance:  state.Instance{ID: "db", Engine: state.PostgreSQL, MainPID: 1},
		Resources: state.Resources{CPUMillicores: 1000, MemoryLimitBytes: 4 << 30},
	}
	run := func(ticks int) (usable int64) {
		for range ticks {
			now = now.Add(time.Second)
			snap := &state.Snapshot{Time: now, Instances: []state.InstanceStatus{in}}
			m.Report(snap, now)
			m.Refresh(t.Context(), snap)
			usable = snap.Instances[0].Resources.UsableMillicores
		}
		return usable
	}
	require.Zero(t, run(10))
	require.Zero(t, requests, "an engine without a ceiling is left alone")

	in.Engine = state.TiDB
	require.EqualValues(t, 1000, run(3600))
	require.Equal(t, 10, requests)

	failure = errors.New("timeout")
	in.Resources = state.Resources{CPUMillicores: 2000, MemoryLimitBytes: 3 << 30}
	lowered := now.Add(time.Second)
	require.EqualValues(t, 1000, run(2))
	require.Equal(t, 11, requests)
	require.Equal(t, lowered, m.MemoryLowered("db"))

	in.MainPID++
	require.Zero(t, run(2), "a restarted server has its own ceiling")
}
