package monitor

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/bpf/probe"
)

func TestEveryEngineIsWatchedByItsProtocol(t *testing.T) {
	protocols := map[state.Wire]probe.Protocol{
		state.WirePostgreSQL: probe.ProtocolPostgres, state.WireMySQL: probe.ProtocolMySQL, state.WireRedis: probe.ProtocolRedis,
		state.WireMongoDB: probe.ProtocolMongo,
	}
	for _, f := range state.Engines() {
		w := watched(&state.Instance{ID: "a", Engine: f.Engine}, state.StatementsPolicy{})
		require.Equal(t, protocols[f.Wire], w.Protocol, f.Engine)
	}
	require.Zero(t, protocolOf("oracle"))
}

func TestOnlyPortsOfClientsAreTimed(t *testing.T) {
	for _, row := range []struct {
		engine    state.Engine
		has, want []uint16
	}{
		{state.MySQL, []uint16{3306, 33060, 33061, 33062}, []uint16{3306, 33062}},
		{state.Percona, []uint16{33061}, []uint16{33061}},
		{state.Redis, []uint16{6379, 16379}, []uint16{6379}},
		{state.Valkey, []uint16{16379}, []uint16{16379}},
		{state.PostgreSQL, []uint16{5432, 15432}, []uint16{5432, 15432}},
	} {
		in := &state.Instance{ID: "a", Engine: row.engine, Ports: row.has}
		require.Equal(t, row.want, watched(in, state.StatementsPolicy{}).Ports, row.engine)
		require.Len(t, in.Ports, len(row.has))
	}
}

func TestDeclaredServersAreTimedWhoeverElseListens(t *testing.T) {
	found := []state.Instance{
		{ID: "a", Source: "standalone", MainStarted: 7}, {ID: "b", Source: "standalone", MainStarted: 5},
		{ID: "c", Source: "kubernetes", MainStarted: 9}, {ID: "d", Source: "kubernetes", MainStarted: 9, Declared: &state.Declared{}},
	}
	var c Monitor
	var list []probe.Watched
	for _, in := range byPriority(found) {
		list = append(list, probe.Watched{ID: in.ID, Protocol: probe.ProtocolRedis, PIDs: []int{42}})
	}
	timed := c.dropConflicting(list)
	require.Equal(t, []probe.Watched{{ID: "d", Protocol: probe.ProtocolRedis, PIDs: []int{42}}}, timed)
	require.Equal(t, map[string]bool{"a": true, "b": true, "c": true}, c.untimed)
	require.Equal(t, []string{`statements of 3 instances are not timed; first error: servers "d" and "c" have the same process 42`},
		c.untimedNote)
	require.Equal(t, "b", list[2].ID, "who has run for longer")

	c.dropConflicting(timed)
	require.Empty(t, c.untimed)
	require.Empty(t, c.untimedNote)
}

func TestStatementsPolicyOfAnInstance(t *testing.T) {
	a := newMonitor(t)
	a.defaults.Audit = state.AuditDDL
	in := &state.Instance{}
	require.Equal(t, state.StatementsPolicy{Set: true, Top: 100, Slow: 100 * time.Millisecond, Audit: state.AuditDDL}, a.policyOf(in))
	in.Declared = &state.Declared{}
	require.Equal(t, 100, a.policyOf(in).Top, "a policy that does not say leaves the flags")
	in.Declared.Statements = state.StatementsPolicy{Set: true, Top: 3}
	require.Equal(t, state.StatementsPolicy{Set: true, Top: 3, Audit: state.AuditDDL}, a.policyOf(in))
}

func TestAnErrorCodeKeepsTheTimeAtWhichItWasMet(t *testing.T) {
	shown := map[string]time.Time{}
	began := time.Now()
	first := errorCounts(shown, []probe.ErrorCount{{Code: "23505", Count: 500}})
	require.Len(t, first, 1)
	require.WithinRange(t, first[0].Since, began, time.Now())
	next := errorCounts(shown, []probe.ErrorCount{{Code: "23505", Count: 501}, {Count: 2}})
	require.Equal(t, []state.ErrorCount{{Code: "23505", Count: 501, Since: first[0].Since}, {Code: "other", Count: 2}}, next)
}

func newMonitor(t *testing.T) *Monitor {
	log := slog.New(slog.DiscardHandler)
	probe := NewProbe()
	h := host.New(host.Config{ProcRoot: "/proc", StateDir: t.TempDir(), BootID: "now"})
	defaults := state.StatementsPolicy{Set: true, Top: digest.DefaultTop, Slow: 100 * time.Millisecond}
	return NewMonitor(h, probe, NewRecords(probe, "n1", nil, "", log), defaults, log)
}
