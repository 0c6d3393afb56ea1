//go:build kernel

package probe

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// listener numbers each text by itself, and stores the events.
type listener struct {
	t      testing.TB
	timer  *Statements
	events idleCounter

	mu       sync.Mutex
	numbers  map[string]uint32 // by text
	byHash   map[uint64]string
	records  []Record
	sessions []Session
}

// idleCounter counts the reads that have left the kernel's buffers empty.
type idleCounter struct {
	source
	idle atomic.Uint64
}

func (c *idleCounter) read() ([]byte, error) {
	raw, err := c.source.read()
	if errors.Is(err, os.ErrDeadlineExceeded) {
		c.idle.Add(1)
	}
	return raw, err
}

// hearsAll waits until the listener has handled all earlier events. Call it before asserting that one is absent.
func (l *listener) hearsAll(t testing.TB) {
	t.Helper()
	want := l.events.idle.Load() + 2 // the read in progress may have looked already
	require.Eventually(t, func() bool { return l.events.idle.Load() >= want }, time.Minute, 10*time.Millisecond)
}

// listen reads the timer's events until the test ends.
func listen(t testing.TB, timer *Statements) *listener {
	l, stop := listenUntil(t, timer)
	t.Cleanup(stop)
	return l
}

func listenUntil(t testing.TB, timer *Statements) (l *listener, stop func()) {
	l = &listener{t: t, timer: timer, numbers: map[string]uint32{}, byHash: map[uint64]string{}}
	// In system call mode, the kernel drops events until the buffers are open.
	var err error
	l.events.source, err = timer.openEvents()
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- timer.deliver(ctx, &l.events, l) }()
	return l, func() {
		cancel()
		require.NoError(t, <-ended)
	}
}

func (l *listener) Text(e *Text) {
	l.mu.Lock()
	defer l.mu.Unlock()
	text := strings.TrimRight(string(e.Text), "\x00")
	if e.Members != nil {
		text = l.batchText(e)
	}

	number, ok := l.numbers[text]
	if !ok {
		number = FirstDigest + uint32(len(l.numbers))
		l.numbers[text] = number
	}

	l.byHash[e.Hash] = text
	if err := l.timer.MapText(e.ID, e.Hash, number, l.holds(text)); err != nil && l.watches(e.ID) {
		l.t.Errorf("map %q: %v", text, err)
	}
}

// watches is false for a server that the test has replaced since its event was read.
func (l *listener) watches(id string) bool {
	_, err := l.timer.Traffic(id)
	return err == nil
}

// holds says what a text has that its first word does not tell.
func (l *listener) holds(text string) AuditClass {
	switch {
	case strings.Contains(text, "; DROP"):
		return AuditDDL
	case strings.Contains(text, "(DELETE"):
		return AuditWrite
	case strings.HasPrefix(text, "REASSIGN"):
		return AuditAll // an unknown keyword
	}
	return 0
}

func (l *listener) Record(r *Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.records = append(l.records, *r)
}

func (l *listener) Session(s *Session) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sessions = append(l.sessions, *s)
}

// digests returns how often each text was counted, by kernel and listener
// together, and the kernel's own digests under their numbers.
func (l *listener) digests(t require.TestingT, id string) counts {
	all, err := l.timer.Digests(id)
	require.NoError(t, err)
	l.mu.Lock()
	defer l.mu.Unlock()
	got := counts{}
	texts := map[uint32]string{}
	for text, number := range l.numbers {
		texts[number] = text
	}

	for _, d := range all {
		name, ok := texts[d.Digest]
		if !ok {
			name = fmt.Sprint(d.Digest)
		}
		got[name] += d.Count
	}

	for _, r := range l.records {
		if r.ID == id && r.Uncounted {
			got[l.byHash[r.Hash]]++
		}
	}
	return got
}

func (l *listener) requireDigests(t *testing.T, id string, want counts) {
	t.Helper()
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		assert.Equal(c, want, l.digests(c, id))
	}, 45*time.Second, 20*time.Millisecond)
}

// details asks for what only the details of a server tell.
type details struct {
	rows, statements, in, out uint64
}

func readDetails(t *testing.T, s *Statements, id string) map[string]details {
	ops, err := s.Read(id)
	require.NoError(t, err)
	got := map[string]details{}
	for _, op := range ops {
		require.Equal(t, op.Count, op.FirstByte.Count, op.Name)
		require.LessOrEqual(t, op.FirstByte.SumNanoseconds, op.SumNanoseconds, op.Name)
		got[op.Name] = details{op.Rows, op.Statements, op.RequestBytes, op.ResponseBytes}
	}
	return got
}

func requireErrors(t *testing.T, s *Statements, id string, want map[string]uint64) {
	t.Helper()
	all, err := s.Errors()
	require.NoError(t, err)
	got := map[string]uint64{}
	for _, e := range all[id] {
		got[e.Code] = e.Count
	}
	require.Equal(t, want, got)
}

func requireTransactions(t *testing.T, s *Statements, id string, want counts) {
	t.Helper()
	all, err := s.Transactions(id)
	require.NoError(t, err)
	got := counts{}
	for _, tx := range all {
		got[tx.Outcome] = tx.Count
	}
	require.Equal(t, want, got)
}

func requireCoverage(t *testing.T, s *Statements, id string) {
	t.Helper()
	traffic, err := s.Traffic(id)
	require.NoError(t, err)
	require.NotZero(t, traffic.SeenBytes)
	if !s.syscalls {
		require.Equal(t, traffic.SocketBytes, traffic.SeenBytes)
	}
}

func TestDetailsOfPostgres(t *testing.T) {
	db := dbserver.Postgres(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	pgbench(t, db, "-i", "-s", "1")
	for _, mode := range testModes(t) {
		t.Run(string(mode), func(t *testing.T) {
			timer := openTimer(t, mode)
			lab := &postgresLab{db: db, mode: mode, timer: timer}
			heard := listen(t, timer)
			t.Run("rows, bytes and statements", lab.amounts)
			t.Run("transactions", lab.transactions)
			t.Run("errors by code", lab.codes)
			t.Run("a text is reported once and counted in the kernel", func(t *testing.T) { lab.texts(t, heard) })
			t.Run("a prepared statement counts under its text", func(t *testing.T) { lab.preparedTexts(t, heard) })
			t.Run("numbers do not make a text another one", func(t *testing.T) { lab.numbers(t, heard) })
			t.Run("slow and failed statements are recorded", func(t *testing.T) { lab.records(t, heard) })
			t.Run("an audit goes by the whole text", func(t *testing.T) { lab.audited(t, heard) })
			t.Run("sessions have names", func(t *testing.T) { lab.sessions(t, heard) })
			t.Run("no text leaves the kernel where it may not", func(t *testing.T) { lab.noText(t, heard) })
			t.Run("a slow client shows as such", lab.slowClient)
			t.Run("a server killed in mid-reply", lab.killed)
		})
	}
}

func (l *postgresLab) amounts(t *testing.T) {
	c := l.dial(t)
	id := l.watch(t)
	c.Query("SELECT generate_series(1, 50000)")
	c.Query("INSERT INTO pgbench_history(tid) VALUES (-7), (-7), (-7)")
	c.Query("UPDATE pgbench_history SET bid = 1 WHERE tid = -7")
	c.Query("DELETE FROM pgbench_history WHERE tid = -7")
	c.Query("SET application_name = '12 34'")
	c.Send(pgParse("", "SELECT 1") + pgBind("") + pgExecute() + pgParse("", "SELECT 2") + pgBind("") + pgExecute() + pgSync())
	requireCounts(t, l.timer, id, counts{"select": 2, "insert": 1, "update": 1, "delete": 1, "set": 1})
	got := readDetails(t, l.timer, id)
	for name, want := range map[string]details{
		"select": {rows: 50001, statements: 3}, "insert": {rows: 3, statements: 1}, "update": {rows: 3, statements: 1},
		"delete": {rows: 3, statements: 1}, "set": {statements: 1},
	} {
		require.Equal(t, [2]uint64{want.rows, want.statements}, [2]uint64{got[name].rows, got[name].statements}, name)
	}

	require.EqualValues(t, len(dbserver.Message('Q', "DELETE FROM pgbench_history WHERE tid = -7\x00")), got["delete"].in)
	require.EqualValues(t, len("C\x00\x00\x00\x0dDELETE 3\x00Z\x00\x00\x00\x05I"), got["delete"].out)
	require.Greater(t, got["select"].out, uint64(50000*(5+2+4)))
	requireCoverage(t, l.timer, id)
}

func (l *postgresLab) transactions(t *testing.T) {
	c := l.dial(t)
	id := l.watch(t)
	c.Query("BEGIN")
	c.Query("SELECT pg_sleep(0.05)")
	open, err := l.timer.Open()
	require.NoError(t, err)
	require.Equal(t, 1, open[id].Transactions)
	require.GreaterOrEqual(t, open[id].OldestTransaction, 50*time.Millisecond)
	require.NotZero(t, open[id].Connections)
	c.Query("COMMIT")
	c.Query("BEGIN; SELECT 1")
	c.Query("ROLLBACK")
	c.Query("BEGIN")
	require.True(t, c.Query("SELECT 1/0").Error)
	c.Query("COMMIT") // which the server answers with a rollback
	c.Query("SELECT 1")
	first := uint64(boolean(l.timer.syscalls)) // system call mode does not look past a leading BEGIN
	requireCounts(t, l.timer, id, counts{"txn": 5 + first, "select": 3 - first, "select!": 1})
	requireTransactions(t, l.timer, id, counts{"commit": 1, "rollback": 2})
	all, err := l.timer.Transactions(id)
	require.NoError(t, err)
	require.GreaterOrEqual(t, time.Duration(all[0].SumNanoseconds), 50*time.Millisecond)
	open, err = l.timer.Open()
	require.NoError(t, err)
	require.Zero(t, open[id].Transactions)
	require.Zero(t, open[id].InFlight)
}

func (l *postgresLab) codes(t *testing.T) {
	c := l.dial(t)
	id := l.watch(t)
	c.Query("SELECT 1/0")
	c.Query("SELECT 1/0")
	c.Query("BURN everything")
	c.Send(pgParse("", "SELECT * FROM nowhere") + pgBind("") + pgExecute() + pgSync())
	requireCounts(t, l.timer, id, counts{"select!": 3, "other!": 1})
	requireErrors(t, l.timer, id, map[string]uint64{"22012": 2, "42601": 1, "42P01": 1})
}

func (l *postgresLab) texts(t *testing.T, heard *listener) {
	c := l.dial(t)
	w := l.watched(t)
	id := w.ID
	require.NoError(t, l.timer.Set([]Watched{w}))
	const (
		first  = "SELECT 'a' AS first"
		second = "SELECT 'b' AS second, 1"
	)
	both := func() {
		for range 10 {
			c.Query(first)
			c.Query(second)
		}
	}
	// The listener counts until it has numbered a text, and the kernel from then on.
	heard.whilePaused(func() {
		both()
		requireCounts(t, l.timer, id, counts{"select": 20})
	})
	heard.requireDigests(t, id, counts{first: 10, second: 10})
	both()
	requireCounts(t, l.timer, id, counts{"select": 40})
	heard.requireDigests(t, id, counts{first: 20, second: 20})
	number := heard.number(first)
	had, err := l.timer.DropDigest(id, number)
	require.NoError(t, err)
	require.EqualValues(t, 10, had.Count)
	c.Query(first)
	// Its text is still known and its digest is not: the listener has to count.
	requireCounts(t, l.timer, id, counts{"select": 41})
	heard.requireDigests(t, id, counts{first: 11, second: 20})
	// After the next Set the kernel asks for the text again, and counts.
	require.NoError(t, l.timer.Set([]Watched{w}))
	c.Query(first)
	heard.hearsAll(t)
	c.Query(first)
	heard.requireDigests(t, id, counts{first: 13, second: 20})
	all, err := l.timer.Digests(id)
	require.NoError(t, err)
	require.True(t, slices.ContainsFunc(all, func(d DigestCounts) bool { return d.Digest == number }))
}

// whilePaused runs f while the listener handles no event, as on a busy machine.
func (l *listener) whilePaused(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

func (l *listener) number(text string) uint32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.numbers[text]
}

func (l *postgresLab) preparedTexts(t *testing.T, heard *listener) {
	c := l.dial(t)
	id := l.watch(t)
	c.Send(pgParse("named", "SELECT 3 AS named") + pgSync())
	for range 10 {
		c.Send(pgBind("named") + pgExecute() + pgSync())
		c.Send(pgParse("", "SELECT 4 AS unnamed") + pgBind("") + pgExecute() + pgSync())
	}

	requireCounts(t, l.timer, id, counts{"prepare": 1, "select": 20})
	heard.hearsAll(t)
	got := counts{}
	for text, n := range heard.digests(t, id) {
		text, _, _ = strings.Cut(text, "\x00") // the types of the parameters follow the text of a Parse
		got[text] += n
	}
	require.Equal(t, counts{"1": 1, "SELECT 3 AS named": 10, "SELECT 4 AS unnamed": 10}, got)
}

func (l *postgresLab) numbers(t *testing.T, heard *listener) {
	c := l.dial(t)
	id := l.watch(t)
	for i := range 100 {
		c.Query(fmt.Sprintf("SELECT abalance FROM pgbench_accounts WHERE aid = %d", 1000+i))
		if i == 0 {
			heard.hearsAll(t) // the kernel reports each text until one has a number
		}
	}

	requireCounts(t, l.timer, id, counts{"select": 100})
	if l.timer.syscalls {
		return // the legacy program tells each of them
	}
	heard.requireDigests(t, id, counts{"SELECT abalance FROM pgbench_accounts WHERE aid = 1000": 100})
}

func (l *postgresLab) records(t *testing.T, heard *listener) {
	c := l.dial(t)
	w := l.watched(t)
	w.Slow = 20 * time.Millisecond
	w.Audit = AuditWrite
	require.NoError(t, l.timer.Set([]Watched{w}))
	c.Query("SELECT pg_sleep(0.03)")
	c.Query("SELECT 1/0")
	c.Query("DELETE FROM pgbench_history WHERE tid = -7")
	for range 5 {
		c.Query("SELECT 5")
	}

	requireCounts(t, l.timer, w.ID, counts{"select": 6, "select!": 1, "delete": 1})
	heard.hearsAll(t)
	var slow, failed, audited []Record
	require.Eventually(t, func() bool {
		slow = nil
		failed = nil
		audited = nil
		heard.mu.Lock()
		defer heard.mu.Unlock()
		for _, r := range heard.records {
			if r.ID != w.ID {
				continue
			}
			if r.Slow {
				slow = append(slow, r)
			}
			if r.Failed {
				failed = append(failed, r)
			}

			if r.Audited {
				audited = append(audited, r)
			}
		}
		return len(slow) > 0 && len(failed) > 0 && len(audited) > 0
	}, 45*time.Second, 20*time.Millisecond)
	require.NotEmpty(t, slow)
	require.Equal(t, "select", slow[0].Operation)
	require.GreaterOrEqual(t, slow[0].Duration, 30*time.Millisecond)
	require.EqualValues(t, 1, slow[0].Rows)
	require.WithinDuration(t, time.Now(), slow[0].Ended, time.Minute)
	require.Len(t, failed, 1)
	require.Equal(t, "22012", failed[0].Code)
	require.Len(t, audited, 1)
	require.Equal(t, "delete", audited[0].Operation)
	if !l.timer.syscalls {
		require.Equal(t, "127.0.0.1", audited[0].Client.Addr().String())
		require.NotZero(t, audited[0].Client.Port())
	}

	traffic, err := l.timer.Traffic(w.ID)
	require.NoError(t, err)
	require.EqualValues(t, len(slow), traffic.Slow)
}

func (l *postgresLab) audited(t *testing.T, heard *listener) {
	c := l.dial(t)
	w := l.watched(t)
	w.Audit = AuditDDL
	require.NoError(t, l.timer.Set([]Watched{w}))
	const (
		hidden  = "SELECT 1; DROP TABLE IF EXISTS nothing"
		unclear = "LISTEN news"
	)
	texts := []string{hidden, unclear, "SELECT 2"}
	for _, text := range texts {
		c.Query(text)
		require.Eventually(t, func() bool { return heard.number(text) != 0 }, 45*time.Second, 20*time.Millisecond, text)
	}

	// From here on the kernel knows the texts, and what the first one holds.
	for _, text := range texts {
		c.Query(text)
		c.Query(text)
	}

	requireCounts(t, l.timer, w.ID, counts{"select": 6, "other": 3})
	audited := func() counts {
		got := counts{}
		heard.mu.Lock()
		defer heard.mu.Unlock()
		for _, r := range heard.records {
			if r.ID == w.ID && r.Audited {
				got[heard.byHash[r.Hash]]++
			}
		}
		return got
	}
	// The first time it may have been too early for the kernel to know. What cannot be
	// told from the first word comes until then.
	require.Eventually(t, func() bool { return audited()[hidden] >= 2 }, 45*time.Second, 20*time.Millisecond)
	heard.hearsAll(t)
	got := audited()
	require.LessOrEqual(t, got[unclear], uint64(1), "%v", got)
	require.Zero(t, got["SELECT 2"], "%v", got)
}

func (l *postgresLab) sessions(t *testing.T, heard *listener) {
	id := l.watch(t)
	c := l.dial(t)
	c.Query("SELECT 1")
	requireCounts(t, l.timer, id, counts{"auth": 1, "select": 1})
	var login Session
	require.Eventually(t, func() bool {
		heard.mu.Lock()
		defer heard.mu.Unlock()
		for _, s := range heard.sessions {
			if s.ID == id && s.Event == SessionLogin {
				login = s
			}
		}
		return login.ID != ""
	}, 45*time.Second, 20*time.Millisecond)
	require.Equal(t, "postgres", login.User)
	require.Equal(t, "postgres", login.Database)
}

func (l *postgresLab) noText(t *testing.T, heard *listener) {
	c := l.dial(t)
	w := l.watched(t)
	w.NoText = true
	require.NoError(t, l.timer.Set([]Watched{w}))
	for range 3 {
		c.Query("SELECT 'a secret of this test'")
	}

	requireCounts(t, l.timer, w.ID, counts{"select": 3})
	heard.requireDigests(t, w.ID, counts{fmt.Sprint(DigestUnsampled): 3})
	heard.hearsAll(t)
	heard.mu.Lock()
	defer heard.mu.Unlock()
	for text := range heard.numbers {
		require.NotContains(t, text, "a secret of this test")
	}
}

func (l *postgresLab) slowClient(t *testing.T) {
	c := l.dial(t)
	id := l.watch(t)
	c.Start(dbserver.Message('Q', "SELECT repeat('x', 1000) FROM generate_series(1, 30000)\x00"))
	requireBlocked(t, l.timer, id) // the reply of 30 MB fills both buffers
	c.Receive()
	requireCounts(t, l.timer, id, counts{"select": 1})
	ops, err := l.timer.Read(id)
	require.NoError(t, err)
	blocked := time.Duration(ops[0].BlockedNanoseconds)
	require.Greater(t, blocked, 100*time.Millisecond)
	require.Less(t, blocked, time.Duration(ops[0].SumNanoseconds))
}

// killed kills the process that answers while its client takes the reply. PostgreSQL
// then ends all others and restarts.
func (l *postgresLab) killed(t *testing.T) {
	c := l.dial(t)
	id := l.watch(t)
	before, err := l.timer.Lost()
	require.NoError(t, err)
	c.Start(dbserver.Message('Q', "SELECT repeat('x', 1000) FROM generate_series(1, 30000)\x00"))
	require.Eventually(t, func() bool {
		open, err := l.timer.Open()
		require.NoError(t, err)
		return open[id].InFlight == 1 && open[id].OldestInFlight > 100*time.Millisecond
	}, 45*time.Second, 20*time.Millisecond)
	require.NoError(t, syscall.Kill(slices.Max(dbserver.PIDs(t, l.db.Cgroup)), syscall.SIGKILL))
	require.Eventually(t, func() bool {
		return exec.Command("/usr/lib/postgresql/15/bin/pg_isready", "-h", "127.0.0.1", "-p", fmt.Sprint(l.db.Port)).Run() == nil
	}, 2*time.Minute, 100*time.Millisecond)
	w := l.watched(t)
	w.ID = id
	require.NoError(t, l.timer.Set([]Watched{w}))
	lost, err := l.timer.Lost()
	require.NoError(t, err)
	require.EqualValues(t, 1, lost["aborted"]-before["aborted"], "%v", lost)
	require.Zero(t, read(t, l.timer, id)["select"])
	l.dial(t).Query("SELECT 1")
	require.Eventually(t, func() bool { return read(t, l.timer, id)["select"] == 1 }, 45*time.Second, 20*time.Millisecond)
}

func TestDetailsOfMariaDB(t *testing.T) {
	db := dbserver.MariaDB(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	sysbench(t, db, "oltp_read_write", "disable", "prepare")
	for _, mode := range testModes(t) {
		t.Run(string(mode), func(t *testing.T) {
			lab := &mariadbLab{db: db, timer: openTimer(t, mode)}
			heard := listen(t, lab.timer)
			t.Run("rows, transactions, errors and texts", func(t *testing.T) { lab.details(t, heard) })
			t.Run("prepared statements count under their texts", func(t *testing.T) { lab.preparedTexts(t, heard) })
			t.Run("compressed statements are timed, and their texts not read", func(t *testing.T) { lab.compressed(t, heard) })
		})
	}
}

func (l *mariadbLab) details(t *testing.T, heard *listener) {
	id := l.watch(t)
	l.db.MariaDB(t, strings.Join([]string{
		"CREATE TABLE sbtest.d (i INT PRIMARY KEY) ENGINE=InnoDB",
		"INSERT INTO sbtest.d VALUES (1),(2),(3)",
		"BEGIN", "UPDATE sbtest.d SET i = i + 10", "COMMIT",
		"START TRANSACTION", "DELETE FROM sbtest.d", "SELECT 1 FROM sbtest.d", "ROLLBACK",
		"INSERT INTO sbtest.d VALUES (11)",
		"DROP TABLE sbtest.d",
	}, ";"), "--force", "--user="+dbserver.MariaDBUser, "--password="+dbserver.MariaDBUser,
		"--host=127.0.0.1", fmt.Sprintf("--port=%d", l.db.Port))
	requireCounts(t, l.timer, id, counts{"auth": 1, "ddl": 2, "insert": 1, "insert!": 1, "txn": 4, "update": 1, "delete": 1, "select": 1})
	got := readDetails(t, l.timer, id)
	require.EqualValues(t, 3, got["update"].rows)
	require.EqualValues(t, 3, got["delete"].rows)
	requireErrors(t, l.timer, id, map[string]uint64{"1062": 1})
	requireTransactions(t, l.timer, id, counts{"commit": 1, "rollback": 1})
	requireCoverage(t, l.timer, id)
	var digests counts
	require.Eventually(t, func() bool {
		digests = heard.digests(t, id)
		return digests["UPDATE sbtest.d SET i = i + 10"] == 1
	}, 45*time.Second, 20*time.Millisecond, "%v", &digests)
	require.EqualValues(t, 1, digests["1"], "the login")
	heard.hearsAll(t)
	var session Session
	heard.mu.Lock()
	defer heard.mu.Unlock()
	for _, s := range heard.sessions {
		if s.ID == id && s.Event == SessionLogin {
			session = s
		}
	}
	require.Equal(t, dbserver.MariaDBUser, session.User)
}

func (l *mariadbLab) preparedTexts(t *testing.T, heard *listener) {
	id := l.watch(t)
	sysbench(t, l.db, "oltp_point_select", "auto", "run")
	got := l.settled(t, id)
	var sum uint64
	for _, n := range got {
		sum += n
	}

	var digests counts
	require.Eventually(t, func() bool {
		digests = heard.digests(t, id)
		var all uint64
		for _, n := range digests {
			all += n
		}
		return all == sum
	}, 45*time.Second, 50*time.Millisecond, "%v of %v", digests, got)
	require.EqualValues(t, got["select"], digests["SELECT c FROM sbtest1 WHERE id=?"], "%v", digests)
}
