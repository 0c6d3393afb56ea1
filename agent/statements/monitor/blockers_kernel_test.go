//go:build kernel

package monitor

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

type superuser struct{}

func (superuser) Login(_ context.Context, t activeprobe.Target) (*activeprobe.Login, error) {
	if t.Engine == state.MariaDB {
		return &activeprobe.Login{Username: "mooring"}, nil
	}
	return &activeprobe.Login{Username: "postgres"}, nil
}

func TestBlockersOfRealSessions(t *testing.T) {
	db := dbserver.Postgres(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	mo := newMonitor(t)
	prober := activeprobe.New(superuser{}, activeprobe.Dialer("/proc"))
	mo.probe.Open(t.Context(), cmp.Or(os.Getenv("MOORING_TEST_MODES"), "auto"))
	require.NotNil(t, mo.probe.timer, mo.probe.status.Detail)
	var background sync.WaitGroup
	t.Cleanup(func() { background.Wait(); require.NoError(t, mo.probe.Close()) })
	connect := func(user, tls string) *pgconn.PgConn {
		c, err := pgconn.Connect(t.Context(), "postgres://"+user+"@"+db.Address()+"/postgres?application_name=pay&sslmode="+tls)
		require.NoError(t, err)
		t.Cleanup(func() { c.Conn().Close() })
		return c
	}
	exec := func(c *pgconn.PgConn, texts ...string) {
		for _, text := range texts {
			require.NoError(t, c.Exec(t.Context(), text).Close())
		}
	}
	block := func(c *pgconn.PgConn, text string) { background.Go(func() { c.Exec(t.Context(), text).Close() }) }
	old := connect("postgres", "disable")
	exec(old, "create user job superuser; create table t as select 'x' v; create table u (a int)", "begin; lock u")

	in := state.Instance{ID: "a", Engine: state.PostgreSQL, PIDs: dbserver.PIDs(t, db.Cgroup), Ports: []uint16{db.Port}}
	mo.ConfigureSessions(state.SessionsPolicy{LongTransaction: time.Second, CheckAccess: true, ExpectedUsers: "postgres"}, prober)
	require.NoError(t, mo.Watch([]state.Instance{in}))
	records, cancel := mo.records.recorder.Subscribe("a", []string{record.KindTransaction})
	defer cancel()
	background.Go(func() { mo.records.Run(t.Context()) })
	background.Go(func() { assert.NoError(t, prober.Run(t.Context())) })
	await := func(met func(*state.Sessions) bool) (s *state.Sessions) {
		require.EventuallyWithT(t, func(c *assert.CollectT) {
			snap := &state.Snapshot{Instances: []state.InstanceStatus{{Instance: in}}}
			require.NoError(c, mo.Report(snap))
			s = snap.Instances[0].Sessions
			assert.NotContains(t, fmt.Sprint(s, s.Blocking), "secret")
			require.True(c, met(s), "%+v %+v", s, s.Blocking)
		}, time.Minute, 100*time.Millisecond)
		return s
	}

	s := await(func(s *state.Sessions) bool { return s.Silent == 1 })
	require.Empty(t, s.List, "silent sessions are listed on request")
	silent := mo.SilentSessions(&state.InstanceStatus{Instance: in, Sessions: s})
	require.Len(t, silent, 1)
	require.Equal(t, state.Session{ID: uint64(old.PID()), State: "unknown", Client: old.Conn().LocalAddr().String()}, silent[0].Session)

	holder := connect("job", "disable")
	for range 2 { // the kernel knows the texts in the second round
		exec(holder, "create table d (a int)", "truncate d", "select 1; drop table d", "alter user job password 'secret'")
	}
	exec(holder, "begin", "update t set v = 'secret'")
	block(connect("postgres", "disable"), "delete from t")
	block(connect("postgres", "require"), "select 'secret' from u")
	s = await(func(s *state.Sessions) bool {
		return s.Blocking != nil && s.AccessTotals["unchecked"] > 0 && s.Blocking.Chain[0].Text != ""
	})
	root := s.Blocking.Chain[0]
	require.True(t, s.Blocking.Guess)
	require.Equal(t, []any{uint64(holder.PID()), "job", "pay", "idle in transaction", "update t set v = ?"},
		[]any{root.ID, root.User, root.Application, root.State, root.Text})
	require.Equal(t, map[string]uint64{"login": 1, "drop": 4, "privilege": 2, "unchecked": 1}, s.AccessTotals)
	require.Contains(t, fmt.Sprint(s.Load), "user postgres")
	require.Zero(t, mo.records.recorder.Stats().Untaken, "the check is not an audit")

	spec := state.ProbeSpec{Secret: "s", Read: time.Second}
	prober.Set([]activeprobe.Target{{ID: "a", Engine: in.Engine, PID: in.PIDs[0], PIDs: in.PIDs, Ports: in.Ports, Spec: spec}})
	s = await(func(s *state.Sessions) bool { return s.Blocking != nil && !s.Blocking.Guess && s.Blocking.Waiting == 2 })
	require.Zero(t, s.Omitted, "the server's answer describes the silent session")
	chain := s.Blocking.Chain
	require.Equal(t, []uint64{uint64(old.PID()), uint64(holder.PID())}, []uint64{chain[0].ID, chain[2].ID})
	require.Equal(t, "postgres Lock:relation select ? from u", chain[1].User+" "+chain[1].Wait+" "+chain[1].Text)
	require.Len(t, records.C, 1)
	require.Equal(t, holder.Conn().LocalAddr().String(), (<-records.C).Client)

	exec(old, "commit")
	exec(holder, "commit")
	await(func(s *state.Sessions) bool { return s.Blocking == nil && s.Silent == 0 })
}

// After LOCK TABLES, the holder has neither a statement nor a transaction, and the process list has no application.
func TestIdleBlockersOfRealSessions(t *testing.T) {
	db := dbserver.MariaDB(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t),
		"--performance-schema=ON", "--performance-schema-instrument=wait/lock/metadata/sql/mdl=ON")
	db.MariaDB(t, "CREATE TABLE sbtest.t (a int) ENGINE=MyISAM; CREATE USER mooring; GRANT ALL ON *.* TO mooring",
		"--user=root", "--socket="+db.Socket)
	mo := newMonitor(t)
	prober := activeprobe.New(superuser{}, activeprobe.Dialer("/proc"))
	mo.probe.Open(t.Context(), cmp.Or(os.Getenv("MOORING_TEST_MODES"), "auto"))
	require.NotNil(t, mo.probe.timer, mo.probe.status.Detail)
	var background sync.WaitGroup
	t.Cleanup(func() { background.Wait(); require.NoError(t, mo.probe.Close()) })

	in := state.Instance{ID: "a", Engine: state.MariaDB, PIDs: dbserver.PIDs(t, db.Cgroup), Ports: []uint16{db.Port}}
	mo.ConfigureSessions(state.SessionsPolicy{}, prober)
	require.NoError(t, mo.Watch([]state.Instance{in}))
	background.Go(func() { mo.records.Run(t.Context()) })
	background.Go(func() { assert.NoError(t, prober.Run(t.Context())) })
	spec := state.ProbeSpec{Secret: "s", Read: time.Second}
	prober.Set([]activeprobe.Target{{ID: "a", Engine: in.Engine, PID: in.PIDs[0], PIDs: in.PIDs, Ports: in.Ports, Spec: spec}})

	connect := func(application string) *sql.DB {
		config := mysql.NewConfig()
		config.User = dbserver.MariaDBUser
		config.Passwd = dbserver.MariaDBUser
		config.DBName = "sbtest"
		config.Addr = db.Address()
		config.ConnectionAttributes = "program_name:" + application
		connector, err := mysql.NewConnector(config)
		require.NoError(t, err)
		client := sql.OpenDB(connector)
		t.Cleanup(func() { client.Close() })
		return client
	}
	holder := connect("backup")
	waiter := connect("teller")
	_, err := holder.Exec("LOCK TABLES t WRITE")
	require.NoError(t, err)
	background.Go(func() { waiter.ExecContext(t.Context(), "DELETE FROM t") })

	require.EventuallyWithT(t, func(c *assert.CollectT) {
		snap := &state.Snapshot{Instances: []state.InstanceStatus{{Instance: in}}}
		require.NoError(c, mo.Report(snap))
		s := snap.Instances[0].Sessions
		require.NotNil(c, s.Blocking, "%v; active probe: %+v", s.Notes, prober.Results()["a"])
		root := s.Blocking.Chain[0]
		require.Equal(c, []string{state.SessionIdle, "backup"}, []string{root.State, root.Application})
	}, time.Minute, 100*time.Millisecond)
}
