//go:build kernel

package probe

import (
	"bytes"
	"crypto/tls"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// openUprobeTimer opens a timer that does not try to read TLS in place.
func openUprobeTimer(t *testing.T, mode Mode) *Statements {
	timer := openTimer(t, mode)
	timer.tls.uprobesOnly = true
	return timer
}

// tlsTimers returns functions that open a timer for each mode and each way to read TLS.
func tlsTimers(t *testing.T) map[string]func(*testing.T) *Statements {
	withoutNUMABalancing(t)
	all := map[string]func(*testing.T) *Statements{}
	for _, mode := range testModes(t) {
		all[string(mode)+", in place"] = func(t *testing.T) *Statements { return openTimer(t, mode) }
		all[string(mode)+", uprobes"] = func(t *testing.T) *Statements { return openUprobeTimer(t, mode) }
	}
	return all
}

// Two servers map the same libssl, and the text of one of them is read.
func TestTextInsideTLSOfPostgres(t *testing.T) {
	db := dbserver.Postgres(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	other := dbserver.Postgres(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	pgbench(t, db, "-i", "-s", "1")
	pgbench(t, other, "-i", "-s", "1")
	for name, open := range tlsTimers(t) {
		t.Run(name, func(t *testing.T) {
			timer := open(t)
			lab := &tlsLab{postgresLab: postgresLab{db: db, mode: timer.mode, timer: timer}, other: other}
			t.Run("what cannot be had is refused", lab.refused)
			if lab.timer.syscalls {
				return // see TestTLSInSystemCallMode
			}

			t.Run("no event holds the password of a login", lab.password)
			heard := listen(t, lab.timer)
			t.Run("pgbench counts as without TLS", func(t *testing.T) { lab.pgbench(t, heard) })
			t.Run("errors, rows, transactions and logins", func(t *testing.T) { lab.details(t, heard) })
			t.Run("the other server's text is not read", func(t *testing.T) { lab.neighbour(t, heard) })
			t.Run("given up, it is as before", lab.detached)
		})
	}
}

type tlsLab struct {
	postgresLab
	other *dbserver.Database
}

// watch makes the server the only watched one, with its text inside TLS.
func (l *tlsLab) watch(t *testing.T) Watched {
	t.Helper()
	w := l.watched(t)
	w.TLSText = true
	require.NoError(t, l.timer.Set([]Watched{w}))
	l.requireOn(t, w.ID)
	return w
}

// refused asks for it of a process without libssl. A server whose text is not read is timed all the same.
func (l *tlsLab) refused(t *testing.T) {
	self := Watched{ID: "self", Protocol: ProtocolPostgres, PIDs: []int{os.Getpid()}, Ports: []uint16{1}, TLSText: true}
	why := "has not loaded libssl"
	if l.timer.syscalls && l.timer.tls.uprobesOnly {
		why = "system call mode has no uprobes"
	}

	w := l.watched(t)
	w.TLSText = l.timer.syscalls && l.timer.tls.uprobesOnly
	require.NoError(t, l.timer.Set([]Watched{w, self}))
	got, wanted := l.timer.TLSText(self.ID)
	require.True(t, wanted)
	require.False(t, got.On)
	require.Contains(t, got.Detail, why)
	got, _ = l.timer.TLSText(w.ID)
	require.False(t, got.On)
	encrypted(t, l.db, "psql", "-U", "postgres", "-XAtc", "SELECT 1", "postgres")
	requireCounts(t, l.timer, w.ID, counts{"auth": 1, "tls": 2})
}

func (l *tlsLab) requireOn(t *testing.T, id string) {
	t.Helper()
	got, wanted := l.timer.TLSText(id)
	require.True(t, wanted)
	require.True(t, got.On, got.Detail)
	require.Contains(t, got.Detail, "libssl.so")
}

// encrypted runs one of PostgreSQL's clients, over TLS.
func encrypted(t *testing.T, db *dbserver.Database, name string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "/usr/lib/postgresql/15/bin/"+name,
		append([]string{"-h", "127.0.0.1", "-p", fmt.Sprint(db.Port)}, args...)...)
	cmd.Env = append(os.Environ(), "PGSSLMODE=require", "PGPASSWORD="+tlsPassword)
	out, err := cmd.CombinedOutput()
	var exit *exec.ExitError
	if !errors.As(err, &exit) { // a statement that fails is for the test to judge
		require.NoError(t, err)
	}
	return string(out)
}

const tlsPassword = "the-secret-of-this-login"

// password reads all that the kernel tells of a login with a readable password.
func (l *tlsLab) password(t *testing.T) {
	require.NoError(t, l.timer.Set(nil))
	psql(t, l.db, "DROP ROLE IF EXISTS alice; CREATE ROLE alice LOGIN PASSWORD '"+tlsPassword+"'")
	w := l.watch(t)
	require.Contains(t, encrypted(t, l.db, "psql", "-U", dbserver.PasswordUser, "-XAtc", "SELECT 'a marker'", "postgres"), "a marker")
	requireCounts(t, l.timer, w.ID, counts{"auth": 1, "select": 1})
	events, err := l.timer.openEvents()
	require.NoError(t, err)
	var all []byte
	for {
		raw, err := events.read()
		if errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}
		require.NoError(t, err)
		all = append(all, raw...)
	}

	require.NoError(t, events.close())
	require.Contains(t, string(all), "a marker")
	require.Contains(t, string(all), dbserver.PasswordUser)
	require.False(t, bytes.Contains(all, []byte(tlsPassword)), "%q", all)
}

// shapes are the digests with the numbers in their texts taken out: the clients
// choose new ones in each run.
func shapes(digests counts) counts {
	number := regexp.MustCompile(`-?\d+`)
	got := counts{}
	for text, n := range digests {
		got[number.ReplaceAllString(text, "0")] += n
	}
	return got
}

func (l *tlsLab) pgbench(t *testing.T, heard *listener) {
	for _, args := range [][]string{{"-M", "simple"}, {"-M", "extended", "-S"}, {"-M", "prepared"}} {
		t.Run(fmt.Sprint(args), func(t *testing.T) {
			args := append(args, "-c", "2", "-t", "25")
			plain := l.watch(t).ID
			pgbench(t, l.db, args...)
			want, digests := settled(t, l.timer, heard, plain)
			require.NotZero(t, want["select"])
			inside := l.watch(t).ID
			out := encrypted(t, l.db, "pgbench", append(append([]string{"-U", "postgres", "-n"}, args...), "postgres")...)
			require.Contains(t, out, "actually processed: 50/50")
			got, inDigests := settled(t, l.timer, heard, inside)
			require.Equal(t, want, got)
			require.Equal(t, digests, inDigests)
		})
	}
}

// settled returns the counts by operation and by shape of text once they are stable
// and agree.
func settled(t *testing.T, timer *Statements, heard *listener, id string) (operations, digests counts) {
	t.Helper()
	require.Eventually(t, func() bool {
		before := operations
		operations = read(t, timer, id)
		digests = shapes(heard.digests(t, id))
		var all, told uint64
		for _, n := range operations {
			all += n
		}
		for _, n := range digests {
			told += n
		}
		return all > 0 && all == told && fmt.Sprint(before) == fmt.Sprint(operations)
	}, 45*time.Second, 200*time.Millisecond, "%v, %v", &operations, &digests)
	return operations, digests
}

func (l *tlsLab) details(t *testing.T, heard *listener) {
	id := l.watch(t).ID
	encrypted(t, l.db, "psql", "-U", "postgres", "-XAt", "-c", "SELECT generate_series(1, 7)", "-c", "SELECT 1/0", "-c", "BEGIN",
		"-c", "COMMIT", "-c", "SELECT pg_sleep(0.03)", "postgres")
	requireCounts(t, l.timer, id, counts{"auth": 1, "select": 2, "select!": 1, "txn": 2})
	requireErrors(t, l.timer, id, map[string]uint64{"22012": 1})
	requireTransactions(t, l.timer, id, counts{"commit": 1})
	ops, err := l.timer.Read(id)
	require.NoError(t, err)
	for _, op := range ops {
		if op.Name == "select" && !op.Error {
			require.EqualValues(t, 8, op.Rows)
			require.GreaterOrEqual(t, time.Duration(op.SumNanoseconds), 30*time.Millisecond)
		}
	}

	require.Eventually(t, func() bool {
		login := heard.login(id)
		return login.User == "postgres" && login.Database == "postgres"
	}, 45*time.Second, 20*time.Millisecond)
}

// login returns a server's last login, a zero one before the first.
func (l *listener) login(id string) Session {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range slices.Backward(l.sessions) {
		if s.ID == id && s.Event == SessionLogin {
			return s
		}
	}
	return Session{}
}

// logins returns how many of a server's logins were of that user.
func (l *listener) logins(id, user string) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.sessions {
		if s.ID == id && s.Event == SessionLogin && s.User == user {
			n++
		}
	}
	return n
}

func (l *tlsLab) neighbour(t *testing.T, heard *listener) {
	w := l.watched(t)
	w.TLSText = true
	other := Watched{
		ID: w.ID + "-other", Protocol: ProtocolPostgres, Ports: []uint16{l.other.Port},
		CgroupID: dbserver.CgroupID(t, l.other.Cgroup), PIDs: dbserver.PIDs(t, l.other.Cgroup),
	}
	require.NoError(t, l.timer.Set([]Watched{w, other}))
	l.requireOn(t, w.ID)
	_, wanted := l.timer.TLSText(other.ID)
	require.False(t, wanted)
	encrypted(t, l.db, "psql", "-U", "postgres", "-XAtc", "SELECT 'mine'", "postgres")
	encrypted(t, l.other, "psql", "-U", "postgres", "-XAtc", "SELECT 'not mine'", "postgres")
	requireCounts(t, l.timer, w.ID, counts{"auth": 1, "select": 1})
	// A handshake, the login inside it, and the statement.
	requireCounts(t, l.timer, other.ID, counts{"auth": 1, "tls": 2})
	heard.requireDigests(t, other.ID, counts{fmt.Sprint(DigestNone): 1, fmt.Sprint(DigestTLS): 2})
	heard.hearsAll(t)
	require.NotZero(t, heard.number("SELECT 'mine'"))
	require.Zero(t, heard.number("SELECT 'not mine'"))
}

// detached takes the probes away from under a connection.
func (l *tlsLab) detached(t *testing.T) {
	w := l.watch(t)
	before, err := l.timer.TLSCost()
	require.NoError(t, err)
	encrypted(t, l.db, "psql", "-U", "postgres", "-XAtc", "SELECT 1", "postgres")
	requireCounts(t, l.timer, w.ID, counts{"auth": 1, "select": 1})
	after, err := l.timer.TLSCost()
	require.NoError(t, err)
	require.Equal(t, l.timer.tls.uprobesOnly, after > before, "only uprobes trap")

	client := exec.CommandContext(t.Context(), "/usr/lib/postgresql/15/bin/psql", "-h", "127.0.0.1", "-p", fmt.Sprint(l.db.Port), "-U",
		"postgres", "-XAt", "postgres")
	client.Env = append(os.Environ(), "PGSSLMODE=require")
	in, err := client.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, client.Start())
	say := func(sql string) {
		_, err := fmt.Fprintln(in, sql)
		require.NoError(t, err)
	}
	say("SELECT 2;")
	requireCounts(t, l.timer, w.ID, counts{"auth": 2, "select": 2})
	w.TLSText = false
	require.NoError(t, l.timer.Set([]Watched{w}))
	require.Empty(t, l.timer.tls.attached)
	say("SELECT 3; SELECT 4;")
	requireCounts(t, l.timer, w.ID, counts{"auth": 2, "select": 2, "tls": 2})
	w.TLSText = true
	require.NoError(t, l.timer.Set([]Watched{w}))
	say("SELECT 5;")
	requireCounts(t, l.timer, w.ID, counts{"auth": 2, "select": 3, "tls": 2})
	require.NoError(t, in.Close())
	require.NoError(t, client.Wait())
}

// A server whose threads share one memory is probed in that alone.
func TestTextInsideTLSOfMariaDB(t *testing.T) {
	db := dbserver.MariaDB(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	require.NoError(t, mysql.RegisterTLSConfig("any", &tls.Config{InsecureSkipVerify: true})) // the test's own server
	for name, open := range tlsTimers(t) {
		t.Run(name, func(t *testing.T) {
			lab := &mariadbLab{db: db, timer: open(t)}
			if lab.timer.syscalls {
				return // see TestTLSInSystemCallMode
			}

			heard := listen(t, lab.timer)
			var all, texts []counts
			for _, encryption := range []string{"false", "any"} {
				lab.names++
				w := Watched{
					ID: fmt.Sprintf("mariadb-%d", lab.names), Protocol: ProtocolMySQL, Ports: []uint16{db.Port}, TLSText: true,
					CgroupID: dbserver.CgroupID(t, db.Cgroup), PIDs: dbserver.PIDs(t, db.Cgroup),
				}
				require.NoError(t, lab.timer.Set([]Watched{w}))
				got, _ := lab.timer.TLSText(w.ID)
				require.True(t, got.On, got.Detail)
				converseMySQL(t, db, encryption)
				operations, digests := settled(t, lab.timer, heard, w.ID)
				all = append(all, operations)
				texts = append(texts, digests)
				requireErrors(t, lab.timer, w.ID, map[string]uint64{"1062": 1})
				heard.hearsAll(t)
				require.Equal(t, dbserver.MariaDBUser, heard.login(w.ID).User)
				// Later ones may have the descriptor and the memory of those before.
				for range 3 {
					pool := openMySQL(t, db, encryption)
					require.NoError(t, pool.Ping())
					require.NoError(t, pool.Close())
				}

				require.Eventually(t, func() bool { return heard.logins(w.ID, dbserver.MariaDBUser) == 4 }, 45*time.Second,
					20*time.Millisecond)
			}

			require.Equal(t, counts{"auth": 1, "ddl": 2, "insert": 3, "insert!": 1, "prepare": 1, "select": 4}, all[0])
			require.Equal(t, all[0], all[1])
			require.Equal(t, texts[0], texts[1])
		})
	}
}

// One thread serves all connections, and writes when it has read from all.
func TestTextInsideTLSOfRedis(t *testing.T) {
	db := dbserver.Redis(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	for name, open := range tlsTimers(t) {
		t.Run(name, func(t *testing.T) {
			timer := open(t)
			if timer.syscalls {
				return // see TestTLSInSystemCallMode
			}

			heard := listen(t, timer)
			var all, texts []counts
			for i, connect := range [][]string{{"-p", fmt.Sprint(db.Port)}, {"-p", fmt.Sprint(db.TLSPort), "--tls", "--insecure"}} {
				w := Watched{
					ID: fmt.Sprintf("redis-%d", i), Protocol: ProtocolRedis, Ports: []uint16{db.Port, db.TLSPort}, TLSText: true,
					CgroupID: dbserver.CgroupID(t, db.Cgroup), PIDs: dbserver.PIDs(t, db.Cgroup),
				}
				require.NoError(t, timer.Set([]Watched{w}))
				got, _ := timer.TLSText(w.ID)
				require.True(t, got.On, got.Detail)
				for _, command := range [][]string{{"SET", "k", "v"}, {"GET", "k"}, {"GET", "k"}, {"LPUSH", "k", "1"}} {
					dbserver.Run(t, "redis-cli", slices.Concat([]string{"-h", "127.0.0.1"}, connect, command)...)
				}

				operations, digests := settled(t, timer, heard, w.ID)
				all = append(all, operations)
				texts = append(texts, digests)
				requireErrors(t, timer, w.ID, map[string]uint64{"WRONGTYPE": 1})
			}

			require.Equal(t, counts{"read": 2, "write": 1, "write!": 1}, all[0])
			require.Equal(t, all[0], all[1])
			require.Equal(t, texts[0], texts[1])
			t.Run("what it receives from its own primary is of none of its clients", func(t *testing.T) { replicates(t, db, timer) })
		})
	}
}

// replicates has a server copy another one over TLS, with a descriptor and likely the
// memory that clients had before.
func replicates(t *testing.T, db *dbserver.Database, timer *Statements) {
	primary := dbserver.Redis(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	say := func(to *dbserver.Database, words ...string) string {
		return dbserver.Run(t, "redis-cli", append([]string{"-s", to.Socket}, words...)...)
	}
	say(db, "CONFIG", "SET", "tls-ca-cert-file", filepath.Join(filepath.Dir(primary.Socket), "server.crt"), "tls-replication", "yes")
	w := Watched{
		ID: "redis-replica", Protocol: ProtocolRedis, Ports: []uint16{db.Port, db.TLSPort}, TLSText: true,
		CgroupID: dbserver.CgroupID(t, db.Cgroup), PIDs: dbserver.PIDs(t, db.Cgroup),
	}
	require.NoError(t, timer.Set([]Watched{w}))
	clients := make([]*tls.Conn, 5)
	for i := range clients {
		c, err := tls.Dial("tcp4", fmt.Sprintf("127.0.0.1:%d", db.TLSPort), &tls.Config{InsecureSkipVerify: true}) // the test's own server
		require.NoError(t, err)
		_, err = io.WriteString(c, "EXISTS k\r\n")
		require.NoError(t, err)
		_, err = io.ReadFull(c, make([]byte, len(":1\r\n")))
		require.NoError(t, err)
		clients[i] = c
	}

	requireCounts(t, timer, w.ID, counts{"read": 5})
	for _, c := range clients {
		require.NoError(t, c.Close())
	}

	say(db, "REPLICAOF", "127.0.0.1", fmt.Sprint(primary.TLSPort))
	defer say(db, "REPLICAOF", "NO", "ONE")
	asked := uint64(len(clients))
	require.Eventually(t, func() bool {
		say(primary, "INCR", "n")
		asked++
		return strings.TrimSpace(say(db, "GET", "n")) != ""
	}, 45*time.Second, 50*time.Millisecond)
	for range 20 {
		say(primary, "INCR", "n")
	}

	time.Sleep(1500 * time.Millisecond) // it says each second how far it has come
	requireCounts(t, timer, w.ID, counts{"read": asked, "admin": 1})
}

func openMySQL(t *testing.T, db *dbserver.Database, encryption string) *sql.DB {
	t.Helper()
	pool, err := sql.Open("mysql", fmt.Sprintf("%s:%[1]s@tcp(%s)/sbtest?tls=%s", dbserver.MariaDBUser, db.Address(), encryption))
	require.NoError(t, err)
	return pool
}

// converseMySQL is one connection with texts and a prepared statement.
func converseMySQL(t *testing.T, db *dbserver.Database, encryption string) {
	t.Helper()
	pool := openMySQL(t, db, encryption)
	defer func() { require.NoError(t, pool.Close()) }()
	c, err := pool.Conn(t.Context())
	require.NoError(t, err)
	defer func() { require.NoError(t, c.Close()) }()
	run := func(statement string) error {
		_, err := c.ExecContext(t.Context(), statement)
		return err
	}
	require.NoError(t, run("CREATE TABLE tls (i INT PRIMARY KEY)"))
	for i := range 3 {
		require.NoError(t, run(fmt.Sprintf("INSERT INTO tls VALUES (%d)", i)))
	}

	require.Error(t, run("INSERT INTO tls VALUES (1)"))
	s, err := c.PrepareContext(t.Context(), "SELECT i FROM tls WHERE i = ?")
	require.NoError(t, err)
	for i := range 4 {
		rows, err := s.QueryContext(t.Context(), i)
		require.NoError(t, err)
		require.NoError(t, rows.Close())
	}

	require.NoError(t, s.Close())
	require.NoError(t, run("DROP TABLE tls"))
}
