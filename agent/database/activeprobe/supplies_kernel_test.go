//go:build kernel

package activeprobe

import (
	"database/sql"
	"fmt"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

func readInventory(t *testing.T, e state.Engine, server *dbserver.Server) *inventory {
	s, logout := probeSession(t, e, server)
	defer logout()
	v := &inventory{replicaLags: true}
	require.NoError(t, s.(suppliesReader).readSupplies(v))
	require.NotContains(t, fmt.Sprint(v), "secret")
	return v
}

// requireSupplies checks that an idle server reports these kinds, and has some of each left.
func requireSupplies(t *testing.T, v *inventory, want ...state.SupplyKind) {
	var kinds []state.SupplyKind
	for _, s := range v.supplies {
		kinds = append(kinds, s.Kind)
		if s.Kind != state.SupplySlotLog && s.Kind != state.SupplyUnarchivedLog {
			require.Less(t, s.Used, s.Limit, "%+v", s)
		}
	}
	require.ElementsMatch(t, want, kinds)
	require.Positive(t, v.supplies[0].Used, "the probe has a connection")
}

func awaitHolder(t *testing.T, e state.Engine, s *dbserver.Server, of state.Held, kind state.HolderKind) state.Holder {
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(300 * time.Millisecond) {
		holders := readInventory(t, e, s).holders
		for _, h := range holders {
			if h.Of == of && h.Kind == kind {
				return h
			}
		}
		require.True(t, time.Now().Before(deadline), "no %s holds the %s: %+v", kind, of, holders)
	}
}

func alterSystem(t *testing.T, s *dbserver.Server, setting string) {
	query(t, s, "ALTER SYSTEM SET "+setting)
	query(t, s, "SELECT pg_reload_conf()")
}

// openSession runs statements in a session that lasts until the test ends, and returns its ID.
func openSession(t *testing.T, s *dbserver.Server, text string) uint64 {
	c, err := pgconn.Connect(t.Context(), fmt.Sprintf("postgres://postgres@127.0.0.1:%d?sslmode=disable", s.Port))
	require.NoError(t, err)
	t.Cleanup(func() { c.Conn().Close() })
	require.NoError(t, c.Exec(t.Context(), text).Close())
	return uint64(c.PID())
}

const takeSnapshot = "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 'secret' FROM t"

func TestSuppliesOfPostgres(t *testing.T) {
	const e = state.PostgreSQL
	o := dbserver.Options{Root: tree(), Dir: dir(t, "pg"), Address: "127.0.0.1", Port: int(dbserver.Port(t))}
	o.Args = append(mapped(), "--max_prepared_transactions=1", "--archive_mode=on", "--archive_command=false")
	s, err := dbserver.StartPostgres(t.Context(), o)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	query(t, s, "CREATE ROLE mooring LOGIN;"+lockTable)
	v := readInventory(t, e, s)
	requireSupplies(t, v, state.SupplyConnections, state.SupplyPageCache, state.SupplyTransactionIDs,
		state.SupplyMultixactIDs, state.SupplySlotLog)
	require.EqualValues(t, 37, v.supplies[0].Limit)
	require.Empty(t, v.holders)
	require.False(t, *v.synchronous)

	query(t, s, "GRANT pg_read_all_stats TO mooring")
	query(t, s, "BEGIN;"+update(1)+"PREPARE TRANSACTION 'secret'")
	reader := openSession(t, s, takeSnapshot)
	require.Equal(t, "postgres", awaitHolder(t, e, s, state.HeldSnapshot, state.HolderPrepared).Session.User)
	query(t, s, "ROLLBACK PREPARED 'secret'")
	require.Equal(t, reader, awaitHolder(t, e, s, state.HeldSnapshot, state.HolderSession).Session.ID)

	query(t, s, "SELECT pg_switch_wal()")
	archiver := awaitHolder(t, e, s, state.HeldLog, state.HolderArchiver)
	require.True(t, archiver.Stalled)
	require.InDelta(t, 16<<20, archiver.Amount, 1<<20)

	for range 20 {
		openSession(t, s, "SET application_name = leak")
	}
	pool := awaitHolder(t, e, s, state.HeldConnections, state.HolderClients)
	require.Equal(t, "leak 20", fmt.Sprint(pool.Session.Application, " ", pool.Amount))
}

func TestLostSlotHoldsNothing(t *testing.T) {
	o := dbserver.Options{Root: tree(), Dir: dir(t, "pg"), Address: "127.0.0.1", Port: int(dbserver.Port(t))}
	o.Args = append(mapped(), "--wal_level=logical", "--max_slot_wal_keep_size=32MB", "--checkpoint_timeout=1d")
	s, err := dbserver.StartPostgres(t.Context(), o)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	query(t, s, "CREATE ROLE mooring LOGIN;"+lockTable)
	query(t, s, "SELECT pg_create_logical_replication_slot('gone', 'pgoutput')")
	query(t, s, fmt.Sprintf("DO 'BEGIN FOR i IN 0..%d LOOP PERFORM txid_current(); COMMIT; END LOOP; END'", oldFeedback))
	awaitHolder(t, state.PostgreSQL, s, state.HeldSnapshot, state.HolderSlot)
	for range 3 {
		query(t, s, "TRUNCATE t; SELECT pg_switch_wal()")
	}

	query(t, s, "CHECKPOINT")
	require.Equal(t, "lost", query(t, s, "SELECT wal_status FROM pg_replication_slots WHERE catalog_xmin IS NOT NULL"))
	require.Empty(t, readInventory(t, state.PostgreSQL, s).holders)
}

func TestHoldersOfPostgresReplication(t *testing.T) {
	const e = state.PostgreSQL
	primary, replica := postgresPair(t)
	alterSystem(t, replica, "max_standby_streaming_delay = -1")
	query(t, primary, lockTable)
	for _, conflict := range []string{"VACUUM (TRUNCATE false) t", "TRUNCATE t"} {
		t.Run(conflict, func(t *testing.T) {
			awaitReplay(t, primary, replica)
			report := openSession(t, replica, takeSnapshot)
			query(t, primary, update(1))
			query(t, primary, conflict)
			require.Equal(t, report, awaitHolder(t, e, replica, state.HeldReplay, state.HolderSession).Session.ID)
		})
	}
	t.Run("a silent or connecting receiver is not up to date", func(t *testing.T) {
		s, logout := probeSession(t, e, replica)
		defer logout()
		awaitLag := func(lags bool) {
			require.EventuallyWithT(t, func(c *assert.CollectT) {
				r, err := s.Read()
				require.NoError(c, err)
				require.NotNil(c, r.lag)
				assert.Equal(c, lags, *r.lag > 0)
				assert.Equal(c, lags, r.lagBytes == nil)
			}, time.Minute, time.Second/10)
		}
		awaitLag(false)
		receiver, err := strconv.Atoi(query(t, replica, "SELECT pid FROM pg_stat_wal_receiver"))
		require.NoError(t, err)
		for _, pid := range []int{receiver, primary.PID} {
			require.NoError(t, syscall.Kill(pid, syscall.SIGSTOP))
			defer syscall.Kill(pid, syscall.SIGCONT)
		}
		alterSystem(t, replica, "wal_receiver_timeout = '1s'")
		awaitLag(true)

		alterSystem(t, replica, "wal_receiver_timeout = 0")
		awaitLag(false)
		require.NoError(t, syscall.Kill(receiver, syscall.SIGTERM))
		require.NoError(t, syscall.Kill(receiver, syscall.SIGCONT))
		const connects = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'LibPQWalReceiverConnect'"
		require.Eventually(t, func() bool { return query(t, replica, connects) == "1" }, time.Minute, time.Second/10)
		awaitLag(true)
	})
	query(t, replica, "SELECT pg_wal_replay_pause()")
	awaitHolder(t, e, replica, state.HeldReplay, state.HolderPause)

	query(t, primary, "SELECT pg_create_physical_replication_slot('gone', true)")
	query(t, primary, "SELECT pg_switch_wal(); TRUNCATE t; SELECT pg_switch_wal()")
	slot := awaitHolder(t, e, primary, state.HeldLog, state.HolderSlot)
	require.Equal(t, "gone", slot.Name)
	require.True(t, slot.Stalled)
}

func (l lockLab) suppliesOfInnoDB(t *testing.T) {
	v := readInventory(t, l.engine, l.Server)
	requireSupplies(t, v, state.SupplyConnections, state.SupplyPreparedStatements, state.SupplyPageCache,
		state.SupplyRedoLog)
	require.False(t, *v.synchronous)
	require.EqualValues(t, 64<<20, v.cache.Bytes)

	_, harmless := l.connect(t)
	require.NoError(t, harmless("SET TRANSACTION ISOLATION LEVEL READ COMMITTED; BEGIN; SELECT * FROM t"))
	reader, exec := l.connect(t)
	require.NoError(t, exec("PREPARE p FROM 'SELECT 1'; BEGIN; SELECT * FROM t"))
	require.Equal(t, reader, awaitHolder(t, l.engine, l.Server, state.HeldSnapshot, state.HolderSession).Session.ID)
	require.Positive(t, readInventory(t, l.engine, l.Server).supplies[1].Used)
	for range v.supplies[0].Limit / 2 {
		l.connect(t)
	}
	require.Equal(t, "root", awaitHolder(t, l.engine, l.Server, state.HeldConnections, state.HolderClients).Session.User)
}

func TestHoldersOfMariaDBReplication(t *testing.T) {
	start := func(id string) *dbserver.Server {
		s, err := dbserver.StartMariaDB(t.Context(), dbserver.Options{
			Root: tree(), Dir: dir(t, id), Address: "127.0.0.1", Port: int(dbserver.Port(t)),
			Args: []string{"--log-bin", "--server-id=" + id},
		})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, s.Stop()) })
		return s
	}
	source := start("1")
	replica := start("2")
	query(t, source, "CREATE DATABASE shop; USE shop;"+lockTable)
	query(t, replica, "FLUSH PRIVILEGES; CREATE USER root@127.0.0.1; GRANT ALL ON *.* TO root@127.0.0.1;"+
		"GRANT PROCESS, REPLICA MONITOR ON *.* TO mooring@localhost IDENTIFIED BY 'pass word'")
	query(t, replica, fmt.Sprintf("CHANGE MASTER TO MASTER_HOST = '127.0.0.1', MASTER_PORT = %d, MASTER_USER = 'root';"+
		"START SLAVE; DO MASTER_GTID_WAIT('%s')", source.Port, query(t, source, "SELECT @@gtid_binlog_pos")))

	report, err := sql.Open("mysql", fmt.Sprintf("root@tcp(127.0.0.1:%d)/shop?multiStatements=true", replica.Port))
	require.NoError(t, err)
	defer report.Close()
	_, err = report.Exec("BEGIN; SELECT * FROM t FOR UPDATE")
	require.NoError(t, err)
	query(t, source, "DELETE FROM shop.t WHERE id = 1")
	require.Equal(t, "root", awaitHolder(t, state.MariaDB, replica, state.HeldReplay, state.HolderSession).Session.User)
	applier := awaitHolder(t, state.MariaDB, replica, state.HeldApplier, state.HolderSession).Session
	require.Equal(t, []string{state.ApplierApplication, rowLockWait}, []string{applier.Application, applier.Wait})
	require.NoError(t, report.Close())

	query(t, replica, "STOP SLAVE; CHANGE MASTER TO MASTER_DELAY = 3600; START SLAVE")
	query(t, source, "DELETE FROM shop.t")
	awaitHolder(t, state.MariaDB, replica, state.HeldReplay, state.HolderDelay)
}

func TestSuppliesOfRedis(t *testing.T) {
	for policy, kind := range map[string]state.SupplyKind{
		"noeviction": state.SupplyMemory, "allkeys-lru": state.SupplyKeyCache,
	} {
		pid, port := redisServer(t, "--maxmemory", "64mb", "--maxmemory-policy", policy)
		to := Target{ID: "a", Engine: state.Redis, PID: pid, Ports: []uint16{uint16(countOf(port))}, Spec: spec()}
		to.Spec.Read = time.Second
		p := begin(t, &own{user: "default", password: "pass word"}, to)
		a := becomes(t, p, "a", func(a *state.Active) bool { return a.Supplies != nil })
		requireSupplies(t, &inventory{supplies: a.Supplies}, state.SupplyConnections, kind)
		require.EqualValues(t, 64<<20, a.Cache.Bytes)
	}
}
