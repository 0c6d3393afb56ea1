//go:build kernel

package monitor

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// The client keeps changing its statement while the server is asked, so a careless pairing would swap texts.
func TestStatementsOfABusyPoolAreLearnedWithTheirOwnTexts(t *testing.T) {
	db := dbserver.Postgres(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	c, err := pgconn.Connect(t.Context(), "postgres://postgres@"+db.Address()+"/postgres?sslmode=disable")
	require.NoError(t, err)
	defer c.Conn().Close()
	// Each statement returns its own number of rows.
	rows := map[string]uint64{}
	for n := uint64(1); n <= 5; n++ {
		name := fmt.Sprint("rows", n)
		rows[name] = n
		_, err := c.Prepare(t.Context(), name, fmt.Sprintf("select generate_series(1, %d) as %s", n, name), nil)
		require.NoError(t, err)
	}

	mo := newMonitor(t)
	prober := activeprobe.New(superuser{}, activeprobe.Dialer("/proc"))
	mo.probe.Open(t.Context(), cmp.Or(os.Getenv("MOORING_TEST_MODES"), "auto"))
	require.NotNil(t, mo.probe.timer, mo.probe.status.Detail)
	var background sync.WaitGroup
	t.Cleanup(func() { require.NoError(t, mo.probe.Close()) })
	t.Cleanup(background.Wait)
	if !mo.probe.timer.SeesClients() {
		return // system call mode does not record the names
	}
	in := state.Instance{ID: "a", Engine: state.PostgreSQL, PIDs: dbserver.PIDs(t, db.Cgroup), Ports: []uint16{db.Port}}
	mo.defaults.Top = state.MaxTop
	mo.ConfigureSessions(state.SessionsPolicy{}, prober)
	require.NoError(t, mo.Watch([]state.Instance{in}))
	background.Go(func() { mo.records.Run(t.Context()) })
	background.Go(func() { assert.NoError(t, prober.Run(t.Context())) })
	spec := state.ProbeSpec{Secret: "s", Read: time.Second}
	prober.Set([]activeprobe.Target{{ID: "a", Engine: in.Engine, PID: in.PIDs[0], PIDs: in.PIDs, Ports: in.Ports, Spec: spec}})

	// The client's pauses grow, so that a slow machine also finds it idle.
	began := time.Now()
	require.EventuallyWithT(t, func(collect *assert.CollectT) {
		for name := range rows {
			require.NoError(collect, c.ExecPrepared(t.Context(), name, nil, nil, nil).Read().Err)
			time.Sleep(max(0, time.Since(began)-5*time.Second) / 100)
		}
		snap := &state.Snapshot{Instances: []state.InstanceStatus{{Instance: in}}}
		require.NoError(collect, mo.Report(snap))
		got := map[string]uint64{}
		for _, d := range snap.Instances[0].Statements.Digests {
			if _, name, _ := strings.Cut(d.Text, " as "); rows[name] > 0 && d.Calls() > 0 {
				got[name] = d.Rows / d.Calls()
			}
		}
		assert.Equal(collect, rows, got)
	}, 5*time.Minute, time.Millisecond)
}
