//go:build kernel

package activeprobe

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// tree is the Debian tree with the servers: this machine itself in the virtual
// machine, elsewhere MOORING_ROOTFS.
func tree() string { return os.Getenv("MOORING_ROOTFS") }

// dir is a data directory inside the tree.
func dir(t *testing.T, name string) string {
	base := fmt.Sprintf("/tmp/mooring-active-%d", os.Getpid())
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(filepath.Join("/", tree(), base))) })
	return filepath.Join(base, name)
}

// own is a secret that a test changes.
type own struct {
	mu             sync.Mutex
	user, password string
	ca             []byte
}

func (o *own) set(user, password string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.user = user
	o.password = password
}

func (o *own) Login(_ context.Context, t Target) (*Login, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return LoginOf(map[string][]byte{KeyUsername: []byte(o.user), KeyPassword: []byte(o.password), KeyCA: append([]byte{}, o.ca...)},
		t.Spec.TLS)
}

// target is a server that a test has started.
func target(id string, e state.Engine, s *dbserver.Server, spec state.ProbeSpec) Target {
	return Target{ID: id, Engine: e, PID: s.PID, PIDs: []int{s.PID}, Ports: []uint16{uint16(s.Port)}, Spec: spec}
}

// begin runs a prober until the test ends.
func begin(t *testing.T, secrets Secrets, targets ...Target) *Prober {
	p := New(secrets, Dialer("/proc"))
	p.Set(targets)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- p.Run(ctx) }()
	t.Cleanup(func() { cancel(); require.NoError(t, <-done) })
	return p
}

// becomes waits until what is known of an instance is as wanted.
func becomes(t *testing.T, p *Prober, id string, want func(a *state.Active) bool) *state.Active {
	t.Helper()
	var a *state.Active
	require.Eventually(t, func() bool { a = p.Results()[id]; return a != nil && want(a) }, 2*time.Minute, 100*time.Millisecond, "%s",
		&told{p, id})
	return a
}

// told prints what is known when a wait has failed.
type told struct {
	p  *Prober
	id string
}

func (f *told) String() string { return fmt.Sprintf("%+v", f.p.Results()[f.id]) }

func is(role string) func(*state.Active) bool {
	return func(a *state.Active) bool { return a.Up != nil && *a.Up && a.Role == role }
}

func query(t *testing.T, s *dbserver.Server, sql string) string {
	t.Helper()
	out, err := s.Query(t.Context(), sql)
	require.NoError(t, err)
	return out
}

// replicated is a spec that reads each second and writes.
func replicated() state.ProbeSpec {
	return state.ProbeSpec{
		Secret:      "s",
		Read:        time.Second,
		Write:       state.WriteReplicated,
		WritePeriod: 10 * time.Second,
		TLS:         state.TLSDisable,
	}
}

const postgresSetup = `CREATE ROLE mooring LOGIN PASSWORD 'pass word'; GRANT pg_read_all_stats TO mooring; CREATE SCHEMA mooring;
CREATE TABLE mooring.heartbeat (id text PRIMARY KEY, ts timestamptz NOT NULL, seq bigint NOT NULL);
GRANT USAGE ON SCHEMA mooring TO mooring; GRANT SELECT, INSERT, UPDATE ON mooring.heartbeat TO mooring`

// postgresPair starts a primary and a replica that streams from it.
func postgresPair(t *testing.T) (primary, replica *dbserver.Server) {
	port := int(dbserver.Port(t))
	primary, err := dbserver.StartPostgres(t.Context(),
		dbserver.Options{Root: tree(), Dir: dir(t, "pg-primary"), Address: "127.0.0.1", Port: port, Args: mapped()})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, primary.Stop()) })
	query(t, primary, postgresSetup)
	data := filepath.Join("/", tree(), primary.Dir)
	hba := "local all games peer\nlocal all mooring scram-sha-256\nhost all mooring all scram-sha-256\nlocal all all trust\nhost all all all trust\nhost replication all all trust\n"
	require.NoError(t, os.WriteFile(filepath.Join(data, "pg_hba.conf"), []byte(hba), 0o644))
	query(t, primary, "SELECT pg_reload_conf()")
	o := dbserver.Options{Root: tree(), Dir: dir(t, "pg-replica"), Address: "127.0.0.1", Port: int(dbserver.Port(t)), Args: mapped()}
	replica, err = dbserver.StartPostgresReplica(t.Context(), o, primary)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, replica.Stop()) })
	return primary, replica
}

// awaitReplay waits until the replica has applied what the primary has committed so far.
func awaitReplay(t *testing.T, primary, replica *dbserver.Server) {
	t.Helper()

	flushed := query(t, primary, "SELECT pg_current_wal_flush_lsn()")
	replayed := "SELECT pg_last_wal_replay_lsn() >= '" + flushed + "'"

	require.Eventually(t, func() bool { return query(t, replica, replayed) == "t" }, time.Minute, time.Second/10)
}

func TestPostgresPrimaryAndReplica(t *testing.T) {
	primary, replica := postgresPair(t)
	secret := &own{user: "mooring", password: "pass word"}
	p := begin(t, secret, target("p", state.PostgreSQL, primary, replicated()), target("r", state.PostgreSQL, replica, replicated()))
	a := becomes(t, p, "p", is(state.RolePrimary))
	require.False(t, *a.ReadOnly)
	require.Nil(t, a.Lag)
	r := becomes(t, p, "r", func(a *state.Active) bool {
		return is(state.RoleReplica)(a) && a.HeartbeatAge != nil && *a.HeartbeatAge < 15*time.Second
	})
	require.True(t, *r.ReadOnly)
	require.NotNil(t, r.LagBytes)
	require.Equal(t, "127.0.0.1:"+query(t, primary, "SHOW port"), r.Replication.Upstream)
	require.Empty(t, r.Note)
	require.Equal(t, "1", query(t, primary, "SELECT count(*) FROM mooring.heartbeat WHERE id = 'p'"))
	require.Equal(t, "1", query(t, primary, "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'mooring'"))
	require.Equal(t, "t", query(t, primary, "SELECT client_addr IS NULL FROM pg_stat_activity WHERE application_name = 'mooring'"),
		"over the unix socket")

	t.Run("who connects as the right user needs no password", func(t *testing.T) {
		query(t, primary, "CREATE ROLE games LOGIN")
		becomes(t, begin(t, nil, target("peer", state.PostgreSQL, primary, peerSpec("games"))), "peer", is(state.RolePrimary))
	})
	t.Run("a replica that stops replaying falls behind in bytes and seconds", func(t *testing.T) {
		query(t, replica, "SELECT pg_wal_replay_pause()")
		query(t, primary, "CREATE TABLE t AS SELECT generate_series(1, 100000) i")
		becomes(t, p, "r", func(a *state.Active) bool {
			return a.LagBytes != nil && *a.LagBytes > 1<<20 && a.Lag != nil && *a.Lag > 2*time.Second && *a.HeartbeatAge > 3*time.Second
		})
		query(t, replica, "SELECT pg_wal_replay_resume()")
		becomes(t, p, "r", func(a *state.Active) bool { return a.LagBytes != nil && *a.LagBytes == 0 && *a.Lag == 0 })
	})
	t.Run("a server that hangs has one connection", func(t *testing.T) {
		backend, err := strconv.Atoi(query(t, primary, "SELECT pid FROM pg_stat_activity WHERE application_name = 'mooring'"))
		require.NoError(t, err)
		require.NoError(t, syscall.Kill(backend, syscall.SIGSTOP))
		a := becomes(t, p, "p", func(a *state.Active) bool { return a.Up != nil && !*a.Up })
		require.Empty(t, a.Role)
		require.NoError(t, syscall.Kill(backend, syscall.SIGCONT))
		becomes(t, p, "p", is(state.RolePrimary))
		require.Eventually(t, func() bool {
			return query(t, primary, "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'mooring'") == "1"
		}, 45*time.Second, 100*time.Millisecond)
	})
	t.Run("a promoted replica is a primary", func(t *testing.T) {
		query(t, replica, "SELECT pg_promote(true, 60)")
		a := becomes(t, p, "r", is(state.RolePrimary))
		require.False(t, *a.ReadOnly)
		require.Nil(t, a.LagBytes)
	})
	t.Run("a wrong password is tried and not forced", func(t *testing.T) {
		secret.set("mooring", "wrong")
		q := begin(t, secret, target("q", state.PostgreSQL, primary, replicated()))
		a := becomes(t, q, "q", func(a *state.Active) bool {
			return a.Up != nil && len(a.Probes) == 2 && a.Probes[1].Failures[ReasonAuth] == 1
		})
		require.True(t, *a.Up, "the server is there although the login is refused")
		require.Contains(t, a.Probes[1].Err, "28P01")
	})
	t.Run("a database that is not there makes no server dead", func(t *testing.T) {
		secret.set("mooring", "pass word")
		to := target("n", state.PostgreSQL, primary, replicated())
		to.Spec.Database = "none"
		a := becomes(t, begin(t, secret, to), "n", func(a *state.Active) bool { return len(a.Probes) == 2 && a.Up != nil })
		require.Contains(t, a.Probes[1].Err, "3D000")
		require.True(t, *a.Up)
	})
	t.Run("a server that is gone", func(t *testing.T) {
		require.NoError(t, primary.Stop())
		becomes(t, p, "p", func(a *state.Active) bool { return a.Up != nil && !*a.Up })
	})
}

// otherNames has a server of PostgreSQL answer by the names that its relatives have.
const otherNames = `CREATE SCHEMA names; GRANT USAGE ON SCHEMA names TO mooring; ALTER ROLE mooring SET search_path = names, pg_catalog; SET search_path = names, pg_catalog;
CREATE FUNCTION sys_is_in_recovery() RETURNS bool LANGUAGE sql AS 'SELECT pg_is_in_recovery()';
CREATE FUNCTION sys_last_wal_receive_lsn() RETURNS pg_lsn LANGUAGE sql AS 'SELECT pg_last_wal_receive_lsn()';
CREATE FUNCTION sys_last_wal_replay_lsn() RETURNS pg_lsn LANGUAGE sql AS 'SELECT pg_last_wal_replay_lsn()';
CREATE FUNCTION sys_last_xact_replay_timestamp() RETURNS timestamptz LANGUAGE sql AS 'SELECT pg_last_xact_replay_timestamp()';
CREATE FUNCTION sys_wal_lsn_diff(pg_lsn, pg_lsn) RETURNS numeric LANGUAGE sql AS 'SELECT pg_wal_lsn_diff($1, $2)';
CREATE VIEW sys_stat_wal_receiver AS SELECT * FROM pg_stat_wal_receiver; GRANT SELECT ON sys_stat_wal_receiver TO mooring;
CREATE FUNCTION pg_last_xlog_receive_location() RETURNS text LANGUAGE sql AS 'SELECT pg_last_wal_receive_lsn()::text';
CREATE FUNCTION pg_last_xlog_replay_location(OUT term text, OUT lsn text)
LANGUAGE sql AS $$SELECT '1', coalesce(pg_last_wal_replay_lsn()::text, '0/0')$$;
CREATE FUNCTION pg_xlog_location_diff(text, text) RETURNS numeric LANGUAGE sql AS 'SELECT pg_wal_lsn_diff($1::pg_lsn, $2::pg_lsn)';
CREATE FUNCTION pg_stat_get_wal_receiver() RETURNS TABLE (receiver_pid int, channel text)
LANGUAGE sql AS 'SELECT pid, NULL::text FROM pg_stat_wal_receiver'`

func TestReplicationOfPostgresDerivatives(t *testing.T) {
	primary, replica := postgresPair(t)
	query(t, primary, otherNames)
	awaitReplay(t, primary, replica)
	all := []state.Engine{state.KingbaseES, state.OpenGauss, state.TDSQLPG}
	read := func(e state.Engine, s *dbserver.Server) reading {
		to := target("a", e, s, spec())
		to.Spec.Database = "postgres"
		conn, err := Dialer("/proc")(t.Context(), to)
		require.NoError(t, err)
		defer conn.Close()
		in, err := loginPostgres(newLimitedConn(conn), to, &Login{Username: "mooring", Password: []byte("pass word")})
		require.NoError(t, err)
		defer in.Close()
		r, err := in.Read()
		require.NoError(t, err, e)
		return r
	}
	become := func(want func(r reading) bool) {
		for _, e := range all {
			require.Eventually(t, func() bool {
				r := read(e, replica)
				return r.role == state.RoleReplica && *r.readOnly && r.lag != nil && want(r)
			}, time.Minute, 100*time.Millisecond, e)
		}
	}
	for _, e := range all {
		r := read(e, primary)
		require.Equal(t, state.RolePrimary, r.role, e)
		require.False(t, *r.readOnly)
		require.Nil(t, r.lag)
	}

	become(func(r reading) bool { return *r.lag == 0 && r.lagBytes != nil && *r.lagBytes == 0 })
	query(t, replica, "SELECT pg_wal_replay_pause()")
	query(t, primary, "CREATE TABLE t AS SELECT generate_series(1, 100000) i")
	become(func(r reading) bool { return *r.lag > time.Second && r.lagBytes != nil && *r.lagBytes > 1<<20 })
	query(t, replica, "SELECT pg_wal_replay_resume()")
	become(func(r reading) bool { return *r.lag == 0 })
	require.NoError(t, primary.Stop())
	become(func(r reading) bool { return *r.lag > time.Second && r.lagBytes == nil })
}

// logStreamsOfAReplica has a server of MariaDB answer what one of OceanBase is asked.
const logStreamsOfAReplica = "CREATE DATABASE oceanbase; CREATE TABLE oceanbase.V$OB_LOG_STAT (TENANT_ID bigint, LS_ID bigint, ROLE varchar(32), ACCESS_MODE varchar(32), END_SCN bigint unsigned); " +
	"INSERT INTO oceanbase.V$OB_LOG_STAT VALUES (1, 1, 'LEADER', 'APPEND', 1), (1001, 1, 'LEADER', 'APPEND', 1), (1002, 1, 'FOLLOWER', 'APPEND', (UNIX_TIMESTAMP() - 3600) * 1000000000); " +
	"CREATE USER 'mooring@shop'@127.0.0.1 IDENTIFIED BY 'pass word'; GRANT SELECT ON oceanbase.* TO 'mooring@shop'@127.0.0.1; GRANT SELECT, INSERT, UPDATE ON mooring.heartbeat TO 'mooring@shop'@127.0.0.1"

func TestMariaDB(t *testing.T) {
	s, err := dbserver.StartMariaDB(t.Context(),
		dbserver.Options{Root: tree(), Dir: dir(t, "maria"), Address: "127.0.0.1", Port: int(dbserver.Port(t))})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	query(t, s, "FLUSH PRIVILEGES; CREATE USER root@127.0.0.1; GRANT ALL ON *.* TO root@127.0.0.1; CREATE DATABASE mooring; CREATE TABLE mooring.heartbeat (id varchar(255) PRIMARY KEY, ts timestamp(6) NOT NULL, seq bigint unsigned NOT NULL) ENGINE=InnoDB; "+
		"CREATE USER mooring@localhost IDENTIFIED BY 'pass word'; GRANT REPLICA MONITOR ON *.* TO mooring@localhost; GRANT SELECT, INSERT, UPDATE ON mooring.heartbeat TO mooring@localhost; "+
		"CREATE USER tidb@127.0.0.1 IDENTIFIED BY 'pass word'; GRANT ALL ON mooring.* TO tidb@127.0.0.1; "+
		"CREATE USER games@localhost IDENTIFIED VIA unix_socket; GRANT REPLICA MONITOR ON *.* TO games@localhost; CREATE USER stranger@localhost IDENTIFIED VIA unix_socket; "+logStreamsOfAReplica)
	query(t, s, "SET GLOBAL autocommit=0")
	secret := &own{user: "mooring", password: "pass word"}
	p := begin(t, secret, target("m", state.MariaDB, s, replicated()))
	a := becomes(t, p, "m", func(a *state.Active) bool { return is(state.RolePrimary)(a) && len(a.Probes) == 2 })
	require.Equal(t, state.ProbeWrite, a.Probes[1].Kind)
	require.Empty(t, a.Probes[1].Err)
	require.False(t, *a.ReadOnly)
	require.Empty(t, a.Note)
	require.Equal(t, "m", query(t, s, "SELECT id FROM mooring.heartbeat"), "the heartbeat is committed")
	// What follows is not at hand. This is how it is spoken to.
	ofShop := begin(t, &own{user: "mooring@shop", password: "pass word"}, target("o", state.OceanBase, s, replicated()))
	overTCP := begin(t, &own{user: "tidb", password: "pass word"}, target("t", state.TiDB, s, replicated()))
	p = begin(t, secret, target("d", state.TDSQL, s, replicated()))
	beats := func(role string) func(a *state.Active) bool {
		return func(a *state.Active) bool { return is(role)(a) && len(a.Probes) == 2 && a.Probes[1].Err == "" }
	}
	a = becomes(t, ofShop, "o", beats(state.RoleReplica))
	require.False(t, *a.ReadOnly)
	require.InDelta(t, time.Hour, *a.Lag, float64(10*time.Minute))
	require.Nil(t, becomes(t, overTCP, "t", beats("")).ReadOnly)
	becomes(t, p, "d", beats(state.RolePrimary))
	secret.set("mooring", "wrong")
	q := begin(t, secret, target("q", state.MariaDB, s, replicated()))
	b := becomes(t, q, "q", func(a *state.Active) bool { return len(a.Probes) == 1 && a.Probes[0].Failures[ReasonAuth] == 1 })
	require.Contains(t, b.Probes[0].Err, "1045")
	require.Nil(t, b.Up)

	peers := begin(t, nil, target("peer", state.MariaDB, s, peerSpec("games")), target("stranger", state.MariaDB, s, peerSpec("stranger")))
	becomes(t, peers, "peer", is(state.RolePrimary))
	b = becomes(t, peers, "stranger", func(a *state.Active) bool { return len(a.Probes) == 1 && a.Probes[0].Failures[ReasonAuth] == 1 })
	require.Contains(t, b.Probes[0].Err, "1698", "the server saw root")
	require.Zero(t, os.Geteuid(), "the agent is who it was")
}

// peerSpec is for an account without a password, of a user that Debian has.
func peerSpec(user string) state.ProbeSpec {
	return state.ProbeSpec{SocketUser: user, Read: time.Second, Write: state.WriteOff, TLS: state.TLSDisable}
}

func TestAReplicaOfMariaDBThatHasLostItsPrimarySaysSo(t *testing.T) {
	s, err := dbserver.StartMariaDB(t.Context(),
		dbserver.Options{Root: tree(), Dir: dir(t, "maria-replica"), Address: "127.0.0.1", Port: int(dbserver.Port(t))})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	query(t, s, "FLUSH PRIVILEGES; CREATE USER root@127.0.0.1; GRANT ALL ON *.* TO root@127.0.0.1 WITH GRANT OPTION; "+ // who asks from now on
		"CREATE USER mooring@localhost IDENTIFIED BY 'pass word'; GRANT REPLICA MONITOR ON *.* TO mooring@localhost; "+
		"SET GLOBAL read_only=1; CHANGE MASTER TO MASTER_HOST='127.0.0.1', MASTER_PORT=1, MASTER_USER='r'; START SLAVE")
	p := begin(t, &own{user: "mooring", password: "pass word"}, target("m", state.MariaDB, s, replicated()))
	a := becomes(t, p, "m", func(a *state.Active) bool { return a.Note == "the replication I/O thread is not running: error 2003" })
	require.False(t, *a.Replicating)
	require.Equal(t, state.RoleReplica, a.Role)
	require.Equal(t, "127.0.0.1:1", a.Replication.Upstream)
	require.Nil(t, a.Lag)

	// It looks like one that was promoted now, and who may not see replication knows even less.
	query(t, s, "STOP SLAVE; SET GLOBAL read_only=0; CREATE USER blind@localhost IDENTIFIED BY 'pass word'; GRANT REPLICATION CLIENT ON *.* TO blind@localhost")
	a = becomes(t, p, "m", is(""))
	require.False(t, *a.Replicating)
	require.Contains(t, a.Note, noteHalted)
	require.Len(t, a.Probes, 1, "no heartbeat is tried")
	a = becomes(t, begin(t, &own{user: "blind", password: "pass word"}, target("b", state.MariaDB, s, replicated())), "b", is(""))
	require.Equal(t, noteStatus, a.Note)
	require.Len(t, a.Probes, 1)
	query(t, s, "RESET SLAVE ALL")
	becomes(t, p, "m", is(state.RolePrimary))
	query(t, s, "CHANGE MASTER 'named' TO MASTER_HOST='127.0.0.1', MASTER_PORT=1, MASTER_USER='r'; START SLAVE 'named'")
	becomes(t, p, "m", is(state.RoleReplica))
}

// mapped spares PostgreSQL /dev/shm, which a bare tree does not have.
func mapped() []string { return []string{"-c", "dynamic_shared_memory_type=mmap"} }
