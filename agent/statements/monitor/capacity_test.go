package monitor

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/bpf/probe"
)

func TestSetSize(t *testing.T) {
	p := NewProbe()
	require.NoError(t, p.SetSize(200, 640<<20))
	require.Greater(t, p.capacity.Connections(), 100_000)
	require.ErrorContains(t, p.SetSize(200, 320<<20), "raise the limit or lower the size")
	require.NoError(t, p.SetSize(0, 16<<20), "a derived size is never rejected")
}

func TestCapacityCheck(t *testing.T) {
	check := func(entries int) state.Capability {
		return capacityCheck(probe.Capacity{Instances: 16}, map[string]probe.Fill{"prepared": {Entries: entries, Capacity: 100}})
	}
	require.Equal(t, state.Capability{Name: "probe-capacity", OK: true, Detail: "node size 16, for 8192 connections"}, check(80))
	require.False(t, check(81).OK)
	require.Contains(t, check(81).Detail, "prepared statements is in use: raise --node-size above 16")
}

func TestLossesAreAuditGapsOfTheirInstance(t *testing.T) {
	mo := newMonitor(t)
	start := time.Now()
	mo.defaults.Audit = state.AuditWrite
	mo.records.recorder.Watch(map[string]record.Origin{"full": {}, "tls": {}})
	records, cancel := mo.records.recorder.Subscribe("", []string{record.KindWrite})
	defer cancel()
	for second, n := range []uint64{0, 3, 3, 4, 4, 4, 4, 4, 4, 4} {
		mo.recordLosses([]state.InstanceStatus{
			{
				Instance:   state.Instance{ID: "full"},
				Statements: &state.Statements{Lost: map[string]uint64{"audit": n, "connections_full": n}},
			},
			{Instance: state.Instance{ID: "tls"}, Statements: &state.Statements{Lost: map[string]uint64{"audit": n}}},
		}, start.Add(time.Duration(second)*time.Second))
		mo.records.recorder.EndGap("full") // as each tick without a TLS gap does
	}

	require.Len(t, records.C, 1)
	gap := <-records.C
	require.Equal(t, []any{"full", record.GapLost, 3.0, false}, []any{gap.Instance, gap.Reason, gap.DurationSeconds, gap.Ongoing})
}
