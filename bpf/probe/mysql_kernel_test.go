//go:build kernel

package probe

import (
	"crypto/tls"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

const (
	sysbenchThreads = 2
	sysbenchEvents  = 40
)

func TestStatementsOfMariaDB(t *testing.T) {
	db := dbserver.MariaDB(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	sysbench(t, db, "oltp_read_write", "disable", "prepare")
	for _, mode := range testModes(t) {
		t.Run(string(mode), func(t *testing.T) {
			lab := &mariadbLab{db: db, timer: openTimer(t, mode)}
			t.Run("point selects count exactly", lab.pointSelects)
			t.Run("transactions count exactly", lab.transactions)
			t.Run("commands are classified", lab.commands)
			t.Run("a server without statements stays at zero", lab.neighbour)
			t.Run("a slow client is distinguished from a slow server", lab.slowClient)
		})
	}
}

type mariadbLab struct {
	db    *dbserver.Database
	timer *Statements
	names int
}

func (l *mariadbLab) watch(t *testing.T) string {
	t.Helper()
	l.names++
	w := Watched{
		ID: fmt.Sprintf("mariadb-%d", l.names), Protocol: ProtocolMySQL, Ports: []uint16{l.db.Port},
		CgroupID: dbserver.CgroupID(t, l.db.Cgroup), PIDs: dbserver.PIDs(t, l.db.Cgroup),
	}
	require.NoError(t, l.timer.Set([]Watched{w}))
	return w.ID
}

func sysbench(t *testing.T, db *dbserver.Database, script, prepared, command string) {
	t.Helper()
	dbserver.Run(t, "sysbench", script, "--db-driver=mysql", "--mysql-host=127.0.0.1",
		fmt.Sprintf("--mysql-port=%d", db.Port), "--mysql-user="+dbserver.MariaDBUser,
		"--mysql-password="+dbserver.MariaDBUser, "--mysql-db=sbtest", "--tables=1", "--table-size=1000",
		fmt.Sprintf("--threads=%d", sysbenchThreads), fmt.Sprintf("--events=%d", sysbenchEvents), "--time=0",
		"--db-ps-mode="+prepared, command)
}

// status returns the server's own counters, by an unwatched look.
func (l *mariadbLab) status(t *testing.T) map[string]uint64 {
	t.Helper()
	require.NoError(t, l.timer.Set(nil))
	status := map[string]uint64{}
	fields := strings.Fields(l.db.MariaDB(t, "SHOW GLOBAL STATUS LIKE 'Com\\_%'"))
	for i := 0; i+1 < len(fields); i += 2 {
		n, err := strconv.ParseUint(fields[i+1], 10, 64)
		require.NoError(t, err)
		status[fields[i]] = n
	}
	return status
}

func (l *mariadbLab) pointSelects(t *testing.T) {
	for _, tt := range []struct{ prepared, counter string }{
		{"disable", "Com_select"},
		{"auto", "Com_stmt_execute"},
	} {
		t.Run("prepared statements "+tt.prepared, func(t *testing.T) {
			before := l.status(t)
			id := l.watch(t)
			sysbench(t, l.db, "oltp_point_select", tt.prepared, "run")
			want := counts{"auth": sysbenchThreads, "select": sysbenchEvents}
			if tt.prepared == "auto" {
				want["prepare"] = sysbenchThreads
			}
			requireCounts(t, l.timer, id, want)
			require.EqualValues(t, sysbenchEvents, l.status(t)[tt.counter]-before[tt.counter])
		})
	}
}

func (l *mariadbLab) transactions(t *testing.T) {
	for _, prepared := range []string{"disable", "auto"} {
		t.Run("prepared statements "+prepared, func(t *testing.T) {
			before := l.status(t)
			id := l.watch(t)
			sysbench(t, l.db, "oltp_read_write", prepared, "run")
			got := l.settled(t, id)
			after := l.status(t)
			lost, err := l.timer.Lost()
			require.NoError(t, err)
			for operation, counters := range map[string][]string{
				"select": {"Com_select"}, "update": {"Com_update"}, "delete": {"Com_delete"}, "insert": {"Com_insert"},
				"txn": {"Com_begin", "Com_commit", "Com_rollback"}, "prepare": {"Com_stmt_prepare"},
			} {
				var theirs uint64
				for _, c := range counters {
					theirs += after[c] - before[c]
				}
				require.Equal(t, theirs, got[operation]+got[operation+"!"], "%s: counted %v, lost %v", operation, got, lost)
			}
			require.GreaterOrEqual(t, got["select"], uint64(14*sysbenchEvents))
		})
	}
}

// settled returns the counts once they have stood still for a second: a thread asks
// for the next command, which ends the one before, a little after its client has the
// reply, and on a busy machine it may have to wait for its turn.
func (l *mariadbLab) settled(t *testing.T, id string) counts {
	t.Helper()
	var got counts
	still := 0
	require.Eventually(t, func() bool {
		before := got
		got = read(t, l.timer, id)
		still++
		if fmt.Sprint(before) != fmt.Sprint(got) {
			still = 0
		}
		return still == 10
	}, 45*time.Second, 100*time.Millisecond)
	return got
}

func (l *mariadbLab) commands(t *testing.T) {
	for _, tt := range []struct {
		name, statements string
		want             counts
	}{
		{"an error", "SELECT nothing", counts{"select!": 1}},
		{"a comment before the word", "/* c */ DO 1", counts{"call": 1}},
		{"a schema change", "CREATE TABLE sbtest.t (i INT); DROP TABLE sbtest.t", counts{"ddl": 2}},
		{"a long statement", "SELECT '" + strings.Repeat("x", 50000) + "'", counts{"select": 1}},
		{"statements in SQL", "PREPARE s FROM 'SELECT 1'; EXECUTE s", counts{"prepare": 1, "call": 1}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			id := l.watch(t)
			l.db.MariaDB(t, tt.statements, "--force", "--user="+dbserver.MariaDBUser, "--password="+dbserver.MariaDBUser,
				"--host=127.0.0.1", fmt.Sprintf("--port=%d", l.db.Port))
			tt.want["auth"] = 1
			requireCounts(t, l.timer, id, tt.want)
		})
	}
}

func (l *mariadbLab) slowClient(t *testing.T) {
	const slow = 200 * time.Millisecond
	pool, err := sql.Open("mysql", fmt.Sprintf("%s:%[1]s@tcp(%s)/sbtest", dbserver.MariaDBUser, l.db.Address()))
	require.NoError(t, err)
	defer pool.Close()
	id := l.watch(t)
	rows, err := pool.QueryContext(t.Context(), "SELECT repeat('x', 100000) FROM seq_1_to_200")
	require.NoError(t, err)
	requireBlocked(t, l.timer, id)
	time.Sleep(slow)
	require.NoError(t, errors.Join(rows.Close(), pool.Close()))
	requireCounts(t, l.timer, id, counts{"auth": 1, "select": 1})
	ops, err := l.timer.Read(id)
	require.NoError(t, err)
	op := ops[slices.IndexFunc(ops, func(op Operation) bool { return op.Name == "select" })]
	require.GreaterOrEqual(t, time.Duration(op.BlockedNanoseconds), slow)
	require.Less(t, op.BlockedNanoseconds, op.SumNanoseconds)
}

// TestAFullServerRefusesLogins has servers that answer before they have received anything.
func TestAFullServerRefusesLogins(t *testing.T) {
	maria := dbserver.MariaDB(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	maria.MariaDB(t, "SET GLOBAL max_connections = 10, connect_timeout = 3600")
	redis := dbserver.Redis(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	require.Equal(t, "+OK", dialRedis(t, "tcp4", redis.Address()).ask(t, "CONFIG SET maxclients 1\r\n"))
	// first connects, stays, and returns what the server says first.
	first := func(t *testing.T, db *dbserver.Database) string {
		said := make([]byte, 512)
		n, err := dialRedis(t, "tcp4", db.Address()).in.Read(said)
		require.NoError(t, err)
		return string(said[:n])
	}
	for n := 0; !strings.Contains(first(t, maria), "Too many connections"); n++ {
		require.Less(t, n, 20)
	}

	eachTimer(t, func(t *testing.T, timer *Statements) {
		heard := listen(t, timer)
		for _, s := range []struct {
			db         *dbserver.Database
			protocol   Protocol
			says, code string
		}{{maria, ProtocolMySQL, "Too many connections", "1040"}, {redis, ProtocolRedis, "max number of clients", "ERR"}} {
			require.NoError(t, timer.Set([]Watched{{
				ID: s.code, Protocol: s.protocol, Ports: []uint16{s.db.Port},
				CgroupID: dbserver.CgroupID(t, s.db.Cgroup), PIDs: dbserver.PIDs(t, s.db.Cgroup),
			}}))
			for range 3 {
				require.Contains(t, first(t, s.db), s.says)
			}
			requireCounts(t, timer, s.code, counts{"auth!": 3})
			requireErrors(t, timer, s.code, map[string]uint64{s.code: 3})
			heard.hearsAll(t)
			require.Equal(t, []string{"-!"}, slices.Compact(heard.users(s.code)))
		}
	})
}

func (l *mariadbLab) neighbour(t *testing.T) {
	other := Watched{
		ID:       "neighbour",
		Protocol: ProtocolMySQL,
		CgroupID: dbserver.CgroupID(t, dbserver.Cgroup(t)),
		Ports:    []uint16{l.db.Port},
	}
	require.NoError(t, l.timer.Set([]Watched{other}))
	l.db.MariaDB(t, "DO 1")
	require.Empty(t, read(t, l.timer, other.ID))
}

// compressed has statements of which some are long enough for the client to compress them.
func (l *mariadbLab) compressed(t *testing.T, heard *listener) {
	pool, err := sql.Open("mysql", fmt.Sprintf("%s:%[1]s@tcp(%s)/sbtest?compress=true", dbserver.MariaDBUser, l.db.Address()))
	require.NoError(t, err)
	id := l.watch(t)
	c, err := pool.Conn(t.Context())
	require.NoError(t, err)
	for _, comment := range []string{"short", strings.Repeat("long ", 100)} {
		_, err := c.ExecContext(t.Context(), "DO SLEEP(0.05) /* compressed: "+comment+" */")
		require.NoError(t, err)
	}

	require.NoError(t, errors.Join(c.Close(), pool.Close()))
	l.settled(t, id)
	requireCounts(t, l.timer, id, counts{"auth": 1, "other": 2})
	heard.requireDigests(t, id, counts{fmt.Sprint(DigestNone): 1, fmt.Sprint(DigestUnsampled): 2})
	ops, err := l.timer.Read(id)
	require.NoError(t, err)
	for _, op := range ops {
		if op.Name == "other" {
			require.GreaterOrEqual(t, time.Duration(op.SumNanoseconds), 100*time.Millisecond)
		}
	}

	heard.hearsAll(t)
	require.NotContains(t, strings.Join(heard.words(id), " "), "compressed:")
}

// TestACloseInsideTLSIsNotWaitedFor has a client that closes a prepared statement, which has no answer, and rests.
func TestACloseInsideTLSIsNotWaitedFor(t *testing.T) {
	db := dbserver.MariaDB(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	require.NoError(t, mysql.RegisterTLSConfig("any", &tls.Config{InsecureSkipVerify: true})) // the test's own server
	eachTimer(t, func(t *testing.T, timer *Statements) {
		const rest = 2 * time.Second
		id := (&mariadbLab{db: db, timer: timer}).watch(t)
		pool, err := sql.Open("mysql", fmt.Sprintf("%s:%[1]s@tcp(%s)/sbtest?tls=any", dbserver.MariaDBUser, db.Address()))
		require.NoError(t, err)
		defer pool.Close()
		_, err = pool.ExecContext(t.Context(), "DO ?", 1)
		require.NoError(t, err)
		took := func() (count uint64, sum time.Duration) {
			ops, err := timer.Read(id)
			require.NoError(t, err)
			for _, op := range ops {
				if op.Name == "tls" {
					return op.Count, time.Duration(op.SumNanoseconds)
				}
			}
			return 0, 0
		}
		time.Sleep(rest)
		open, err := timer.Open()
		require.NoError(t, err)
		require.Equal(t, Open{Connections: 1, Encrypted: 1}, open[id])
		count, before := took()
		pinged := time.Now()
		require.NoError(t, pool.PingContext(t.Context()))
		require.Eventually(t, func() bool { n, _ := took(); return n > count }, 45*time.Second, 20*time.Millisecond)
		_, after := took()
		require.Less(t, after-before, time.Since(pinged)+rest/4)
	})
}

// TestMySQLInsideTLSIsTimed is about timing alone: no probe reads what is inside.
func TestMySQLInsideTLSIsTimed(t *testing.T) {
	db := dbserver.MariaDB(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	require.NoError(t, mysql.RegisterTLSConfig("any", &tls.Config{InsecureSkipVerify: true})) // the test's own server
	eachTimer(t, func(t *testing.T, timer *Statements) {
		lab := &mariadbLab{db: db, timer: timer}
		id := lab.watch(t)
		pool := openMySQL(t, db, "any")
		c, err := pool.Conn(t.Context())
		require.NoError(t, err)
		want := lab.settled(t, id)
		require.EqualValues(t, 1, want["auth"])
		for range 3 {
			_, err := c.ExecContext(t.Context(), "DO SLEEP(0.05)")
			require.NoError(t, err)
		}

		want["tls"] += 3
		requireCounts(t, timer, id, want)
		ops, err := timer.Read(id)
		require.NoError(t, err)
		for _, op := range ops {
			if op.Name == "tls" {
				require.GreaterOrEqual(t, time.Duration(op.SumNanoseconds), 150*time.Millisecond)
			}
		}
		require.NoError(t, errors.Join(c.Close(), pool.Close()))
	})
}
