//go:build kernel

package activeprobe

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/locktree"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// lockCase has one text for each session. The first holds a lock, and each other one waits for its predecessor.
type lockCase struct {
	name     string
	sessions []string
}

const lockTable = "CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t VALUES (1, ''), (2, ''), (3, '')"

func update(id int) string { return fmt.Sprintf("UPDATE t SET v = 'secret' WHERE id = %d;", id) }

var (
	rowLock      = lockCase{"row", []string{"BEGIN;" + update(1), update(1)}}
	metadataLock = lockCase{"metadata", []string{"BEGIN; SELECT * FROM t", "ALTER TABLE t ADD c int", "SELECT * FROM t"}}
	chainOfThree = lockCase{"chain", []string{"BEGIN;" + update(1), "BEGIN;" + update(2) + update(1) + "COMMIT", update(2)}}
)

// lockLab is a real server whose sessions block each other.
type lockLab struct {
	*dbserver.Server
	engine state.Engine
	// connect opens a session, and returns the ID that the server has given it.
	connect func(*testing.T) (id uint64, exec func(string) error)
	// isWaiting is a query of the server's own views for a session ID. It returns 1 while the session waits.
	isWaiting string
}

// probeSession logs in as the probe does.
func probeSession(t *testing.T, e state.Engine, s *dbserver.Server) (_ session, logout func()) {
	to := target("a", e, s, spec())
	conn, err := Dialer("/proc")(t.Context(), to)
	require.NoError(t, err)
	session, err := engines()[e].login(newLimitedConn(conn), to, &Login{Username: "mooring", Password: []byte("pass word")})
	require.NoError(t, err)
	return session, func() { session.Close(); conn.Close() }
}

func readGraph(t *testing.T, e state.Engine, server *dbserver.Server) *locktree.Graph {
	s, logout := probeSession(t, e, server)
	defer logout()
	g := locktree.NewGraph(time.Now().Add(time.Hour)) // no deadline
	require.NoError(t, s.(waitsReader).readWaits(g))
	require.NotContains(t, fmt.Sprint(g), "secret")
	return g
}

func requireCounters(t *testing.T, e state.Engine, server *dbserver.Server, more ...state.EngineCounter) {
	s, logout := probeSession(t, e, server)
	defer logout()
	c, err := s.(countersReader).readCounters()
	require.NoError(t, err)
	require.ElementsMatch(t, append(more, state.CacheHits, state.CacheMisses, state.LogBytes), slices.Collect(maps.Keys(c)))
	require.Positive(t, c[state.LogBytes])
}

// run checks the chain, and that the suggested command releases the waiters. Each fix is a word that a note must have,
// and the statement that grants what is missing.
func (l lockLab) run(t *testing.T, c lockCase, fixes ...[2]string) (b *state.Blocking) {
	require.True(t, t.Run(c.name, func(t *testing.T) {
		_, bystander := l.connect(t)
		require.NoError(t, bystander("BEGIN; SELECT 1"))
		var ids []uint64
		results := make(chan error, len(c.sessions))
		for i, text := range c.sessions {
			id, exec := l.connect(t)

			ids = append(ids, id)
			if i == 0 {
				require.NoError(t, exec(text))
				continue
			}

			go func() { results <- exec(text) }()
			// InnoDB refreshes its views only if they were not read for 100 ms.
			waiting := func() bool {
				time.Sleep(110 * time.Millisecond)
				return query(t, l.Server, fmt.Sprintf(l.isWaiting, id)) == "1"
			}
			require.Eventually(t, waiting, time.Minute, time.Millisecond)
		}
		for _, fix := range fixes {
			g := readGraph(t, l.engine, l.Server)
			require.Contains(t, fmt.Sprint(g.Notes), fix[0])
			if l.engine == state.PostgreSQL { // its chain needs no grant
				require.Len(t, g.Blocking().Chain, len(ids))
				require.Empty(t, g.Blocking().Chain[0].EndCommand, "the blocker might be committing")
			}
			query(t, l.Server, fix[1])
		}
		b = readGraph(t, l.engine, l.Server).Blocking()
		require.NotNil(t, b)
		require.False(t, b.Guess)
		require.Len(t, b.Chain, len(ids))
		for i, link := range b.Chain {
			require.Equal(t, fmt.Sprint(ids[i], i), fmt.Sprint(link.ID, link.Depth))
			require.NotEmpty(t, link.User)
		}
		query(t, l.Server, b.Chain[0].EndCommand)
		for range ids[1:] {
			require.NoError(t, <-results)
		}
	}))
	return b
}

// hotRow has more waiters than the probe reads.
func (l lockLab) hotRow(t *testing.T) {
	root, hold := l.connect(t)
	require.NoError(t, hold("BEGIN;"+update(3)))
	var waiters sync.WaitGroup
	defer waiters.Wait()
	defer hold("COMMIT")
	const sessions = 120
	for range sessions {
		_, exec := l.connect(t)
		waiters.Go(func() { _ = exec("BEGIN;" + update(3) + "ROLLBACK") })
	}

	var g *locktree.Graph
	require.Eventually(t, func() bool {
		time.Sleep(110 * time.Millisecond)
		g = readGraph(t, l.engine, l.Server)
		return slices.Contains(g.Notes, noteTruncated) && g.Census != nil && g.Census.Blocked == sessions
	}, time.Minute, time.Millisecond)
	require.False(t, g.Blocking().Guess)
	require.Equal(t, root, g.Blocking().Chain[0].ID)
	require.Equal(t, sessions, g.Blocking().Waiting)
}

func TestBlockersInPostgres(t *testing.T) {
	o := dbserver.Options{Root: tree(), Dir: dir(t, "pg"), Address: "127.0.0.1", Port: int(dbserver.Port(t)), Args: mapped()}
	o.Args = append(o.Args, "-c", "max_connections=150", "-c", "shared_preload_libraries=pg_stat_statements")
	s, err := dbserver.StartPostgres(t.Context(), o)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	query(t, s, "CREATE ROLE mooring LOGIN PASSWORD 'pass word';"+lockTable)
	l := lockLab{Server: s, engine: state.PostgreSQL, isWaiting: "SELECT count(*) FROM pg_locks WHERE NOT granted AND pid = %d"}
	l.connect = func(t *testing.T) (uint64, func(string) error) {
		c, err := pgconn.Connect(t.Context(), fmt.Sprintf("postgres://postgres@127.0.0.1:%d?sslmode=disable", s.Port))
		require.NoError(t, err)
		t.Cleanup(func() { c.Conn().Close() })
		return uint64(c.PID()), func(text string) error { return c.Exec(context.Background(), text).Close() }
	}
	requireCounters(t, l.engine, s, state.Checkpoints, state.Deadlocks, state.TempBytes, state.TempFiles, state.RowsRead)
	b := l.run(t, rowLock, [2]string{"pg_read_all_stats", "GRANT pg_read_all_stats TO mooring"})
	l.run(t, chainOfThree)
	require.Equal(t, state.SessionIdleInTransaction, b.Chain[0].State)
	require.Equal(t, "Lock:transactionid update t set v = ? where id = ?", b.Chain[1].Wait+" "+b.Chain[1].Text)
	l.run(t, metadataLock)
	t.Run("hot row", l.hotRow)
	l.run(t, lockCase{"advisory", []string{"SELECT pg_advisory_lock(1)", "SELECT pg_advisory_xact_lock(1)"}})
	t.Run("statistics", l.statisticsOfPostgres)
}

func grant(table string) string {
	return "GRANT SELECT ON performance_schema." + table + " TO mooring@localhost;"
}

func testBlockersInInnoDB(t *testing.T, e state.Engine, s *dbserver.Server, rowFixes ...[2]string) lockLab {
	query(t, s, "CREATE USER mooring@localhost IDENTIFIED BY 'pass word'; CREATE DATABASE shop; USE shop;"+lockTable)
	l := lockLab{Server: s, engine: e, isWaiting: `SELECT COUNT(*) FROM information_schema.PROCESSLIST
LEFT JOIN information_schema.INNODB_TRX ON trx_mysql_thread_id = ID
WHERE ID = %d AND (STATE LIKE 'Waiting%%lock' OR STATE = 'User lock' OR trx_state = 'LOCK WAIT')`}
	l.connect = func(t *testing.T) (id uint64, _ func(string) error) {
		db, err := sql.Open("mysql", fmt.Sprintf("root@tcp(127.0.0.1:%d)/shop?multiStatements=true", s.Port))
		require.NoError(t, err)
		t.Cleanup(func() { db.Close() })
		require.NoError(t, db.QueryRow("SELECT CONNECTION_ID()").Scan(&id))
		return id, func(text string) error { _, err := db.ExecContext(t.Context(), text); return err }
	}
	b := l.run(t, rowLock, append([][2]string{{"PROCESS", "GRANT PROCESS ON *.* TO mooring@localhost"}}, rowFixes...)...)
	require.Equal(t, state.SessionIdleInTransaction, b.Chain[0].State)
	require.Equal(t, "row lock update t set v = ? where id = ?", b.Chain[1].Wait+" "+b.Chain[1].Text)
	l.run(t, chainOfThree)
	l.run(t, metadataLock, [2]string{"metadata_locks", grant("metadata_locks") + grant("threads")})
	l.run(t, lockCase{"insert", []string{"BEGIN; INSERT INTO t (id) VALUES (9)", update(9)}})
	l.run(t, lockCase{"shared row", []string{"BEGIN; SELECT * FROM t LOCK IN SHARE MODE", update(1)}})
	l.run(t, lockCase{"backup", []string{"FLUSH TABLES WITH READ LOCK", update(1)}})
	l.run(t, lockCase{"named", []string{"DO GET_LOCK('secret', 0)", "DO GET_LOCK('secret', 600)"}})
	t.Run("hot row", l.hotRow)
	requireCounters(t, e, s, state.Deadlocks, state.TempFiles, state.RowsRead)
	t.Run("statistics", l.statisticsOfMySQL)
	t.Run("supplies", l.suppliesOfInnoDB)
	return l
}

func TestBlockersInMariaDB(t *testing.T) {
	s, err := dbserver.StartMariaDB(t.Context(), dbserver.Options{
		Root: tree(), Dir: dir(t, "maria"), Address: "127.0.0.1", Port: int(dbserver.Port(t)),
		Args: []string{"--performance-schema=ON", "--performance-schema-instrument=wait/lock/metadata/sql/mdl=ON", "--log-bin"},
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	query(t, s, "FLUSH PRIVILEGES; CREATE USER root@127.0.0.1; GRANT ALL ON *.* TO root@127.0.0.1 WITH GRANT OPTION")
	l := testBlockersInInnoDB(t, state.MariaDB, s)
	t.Run("prepared", func(t *testing.T) { l.preparedXA(t, "") })
	t.Run("semi-sync", func(t *testing.T) { l.semiSync(t, "master") })

	query(t, s, "UPDATE performance_schema.setup_instruments SET ENABLED = 'NO' WHERE NAME LIKE '%/mdl'")
	_, hold := l.connect(t)
	_, wait := l.connect(t)
	require.NoError(t, hold("LOCK TABLES t WRITE"))
	go wait(update(1))
	missing := func() bool { return slices.Contains(readGraph(t, l.engine, s).Notes, noteInstrument) }
	require.Eventually(t, missing, time.Minute, 100*time.Millisecond)
}
