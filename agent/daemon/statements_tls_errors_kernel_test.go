//go:build kernel

package daemon

import (
	"log/slog"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/guard"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/rpc"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// TestErrorsInsideTLSAreUnknown runs psql over TLS with a third of its statements failing, next to
// plaintext health checks on the unix socket and on loopback.
func TestErrorsInsideTLSAreUnknown(t *testing.T) {
	dir, err := os.MkdirTemp("", "unread")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(dir)) })
	require.NoError(t, os.Chmod(dir, 0o755))
	db := dbserver.Postgres(t, dir, dbserver.Port(t), dbserver.Cgroup(t))

	a := withProbe(t, digestsOnly(), nil, slog.New(slog.DiscardHandler))
	t.Cleanup(func() { require.NoError(t, a.probe.Close()) })
	require.NoError(t, a.statements.Watch([]state.Instance{{
		ID: "a", Engine: state.PostgreSQL, Ports: []uint16{db.Port},
		PIDs: dbserver.PIDs(t, db.Cgroup), Cgroup: state.Cgroup{Version: 2, ID: dbserver.CgroupID(t, db.Cgroup)},
	}}))
	began := time.Now()
	read := func(at time.Time) []trend.Sample {
		in := state.Instance{ID: "a", Name: "orders", Engine: state.PostgreSQL}
		snap := &state.Snapshot{Time: at, Instances: []state.InstanceStatus{{Instance: in}}}
		require.NoError(t, a.statements.Report(snap))
		a.trends.Add(snap)
		return screen.Samples(rpc.CountersToPB(snap, "", rpc.DefaultTextBytes))
	}
	before := read(began)

	for network, address := range map[string]string{"unix": db.Socket, "tcp4": db.Address()} {
		require.False(t, dbserver.DialPostgres(t, network, address).Query("select 1").Error)
	}
	psql := exec.CommandContext(t.Context(), "psql", "-X", "sslmode=require host=127.0.0.1 user=postgres port="+strconv.Itoa(int(db.Port)))
	psql.Stdin = strings.NewReader(strings.Repeat("select 1;\nselect 2;\nselect 1/0;\n", 20))
	out, err := psql.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Equal(t, 20, strings.Count(string(out), "division by zero"))
	ended := began.Add(trend.Step)
	after := read(ended)

	frame := screen.Build(before, after, 10, "load")
	require.True(t, frame.Instances[0].ErrorsUnknown)
	require.Greater(t, frame.Instances[0].UnreadShare, 0.9)
	top := frame.Lines(200)
	require.Equal(t, "unknown", strings.Fields(top[3])[3], "ERR/S in %q", top)

	history, err := a.trends.History("a")
	require.NoError(t, err)
	page := explain.Explain(history, explain.Options{Now: ended, Since: time.Minute})
	require.Contains(t, page.Checked[0], "errors unknown")
	require.Len(t, page.Findings, 1)
	require.Contains(t, page.Findings[0].Next, "statements.tlsText")

	steps := measure.Steps(&agentpb.HistoryReply{Steps: rpc.StepsToPB(history.Points, began, ended)})
	_, _, err = guard.NewGuard(&crdtypes.GuardLimit{MaxErrors: "5%"}, steps)
	require.ErrorContains(t, err, "the error rate cannot be guarded")
	require.True(t, trendbook.ApplicationsUseTLS(a.trends.Since("a", time.Time{})), "a statement fault would miss every application client")
}
