//go:build kernel

package probe

import (
	"bufio"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// driverLab sends a real PostgreSQL what drivers and ORMs send.
type driverLab struct {
	postgresLab
	heard *listener
}

func TestPostgresDriverMessages(t *testing.T) {
	db := dbserver.Postgres(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	psql(t, db,
		"CREATE TABLE item (id int PRIMARY KEY, note text, must int NOT NULL DEFAULT 1); INSERT INTO item SELECT generate_series(1, 100)")
	eachFullTimer(t, func(t *testing.T, timer *Statements, heard *listener) {
		require.NoError(t, timer.TimeDiskWaits())
		require.Empty(t, timer.TimeSplitLimits())
		l := &driverLab{postgresLab{db: db, timer: timer}, heard}
		t.Run("long statements", l.longStatements)
		t.Run("a Sync for each statement", l.pipeline)
		t.Run("one Sync for all", l.batches)
		t.Run("tracing comments", l.comments)
		t.Run("portals and cursors", l.cursors)
		t.Run("long errors", l.longErrors)
		t.Run("long notices", l.longNotices)
		t.Run("a client that gives up", l.abandoned)
		t.Run("a client that pauses before its Sync", l.paused)
		t.Run("where the time goes", l.timeSplit)
	})
}

// watchSlow watches the server again, and records statements that take at least slow.
func (l *driverLab) watchSlow(t *testing.T, slow time.Duration) string {
	w := l.watched(t)
	w.Slow = slow
	require.NoError(t, l.timer.Set([]Watched{w}))
	return w.ID
}

func pgRun(sql string) string { return pgParse("", sql) + pgBind("") + pgExecute() }

// The server receives 8 KiB at a time, so the longer texts come in pieces.
func (l *driverLab) longStatements(t *testing.T) {
	id := l.watch(t)
	want := map[string]digestTally{}
	c := l.dial(t)
	for i, size := range []int{600, 9 << 10, 15 << 10} {
		columns := "SELECT " + strings.Repeat("item.note AS a_long_name, ", size/26)
		simple := columns + "id FROM item WHERE id = 1"
		unnamed := columns + "must FROM item WHERE id = 1"
		named := columns + "note FROM item WHERE id = 1"
		name := fmt.Sprint("long", i)
		require.False(t, c.Send(pgParse(name, named)+pgSync()).Error)
		for range 3 {
			require.False(t, c.Query(simple).Error)
			require.False(t, c.Send(pgRun(unnamed)+pgSync()).Error)
			require.False(t, c.Send(pgBind(name)+pgExecute()+pgSync()).Error)
		}

		for _, text := range []string{simple, unnamed, named} {
			want[text] = digestTally{calls: 3, rows: 3}
		}
	}
	l.heard.requireTallies(t, id, want)
}

func (l *driverLab) pipeline(t *testing.T) {
	const (
		slow = "SELECT pg_sleep(0.05)"
		bad  = "INSERT INTO item VALUES (1)"
		fast = "SELECT id FROM item WHERE id < 3"
	)
	id := l.watch(t)
	c := l.dial(t)
	for range 4 {
		c.Start(pgRun(fast) + pgSync() + pgRun(slow) + pgSync() + pgRun(bad) + pgSync() + dbserver.Message('Q', fast+"\x00"))
		for range 4 {
			c.Receive()
		}
	}

	times := l.heard.requireTallies(t, id, map[string]digestTally{
		slow: {calls: 4, rows: 4}, bad: {calls: 4, errors: 4}, fast: {calls: 8, rows: 16},
	})
	require.GreaterOrEqual(t, times[slow].sum(), 200*time.Millisecond)
	require.Less(t, times[fast].Asleep, 50*time.Millisecond, "it does not get the sleep of the statement before")
	requireCounts(t, l.timer, id, counts{"auth": 1, "select": 12, "insert!": 4})
}

func (l *driverLab) batches(t *testing.T) {
	const (
		update = "UPDATE item SET must = 2 WHERE id = 1"
		touch  = "UPDATE item SET note = 'a' WHERE id = 2"
		sleep  = "SELECT pg_sleep(0.05)"
	)
	id := l.watch(t)
	c := l.dial(t)
	require.False(t, c.Send(pgRun("BEGIN")+strings.Repeat(pgRun(update), 300)+pgSync()).Error)
	c.Query("COMMIT")
	require.False(t, c.Send(pgRun(touch)+pgRun(sleep)+pgRun(touch)+pgSync()).Error)
	require.False(t, c.Send(pgRun(sleep)+pgRun(touch)+pgSync()).Error)
	got, _ := l.heard.tallies(t, id)
	const batch = "batch: " + sleep + "; " + touch
	require.Eventually(t, func() bool { got, _ = l.heard.tallies(t, id); return got[batch].calls == 2 }, 45*time.Second,
		20*time.Millisecond)
	times := l.heard.requireTallies(t, id, map[string]digestTally{
		"BEGIN": {batched: 1}, update: {calls: 300, rows: 300}, "COMMIT": {calls: 1},
		touch: {batched: 3}, sleep: {batched: 2}, batch: {calls: 2, rows: got[batch].rows},
	})
	require.GreaterOrEqual(t, times[batch].sum(), 100*time.Millisecond)
	require.Zero(t, times[touch].sum()+times[sleep].sum())
}

func (l *driverLab) comments(t *testing.T) {
	trace := func(i int) string { return fmt.Sprintf("00-%032x-%016x-01", i+1, i+7) }
	c := l.dial(t)
	id := l.watchSlow(t, time.Nanosecond)
	want := map[string]digestTally{}
	var traces []string
	for _, form := range []string{
		"SELECT 1 /*action='a%%2Fb',traceparent='%s'*/", "/* traceparent=%s */ SELECT 1", "SELECT 1; -- traceparent='%s'",
	} {
		for i := range 5 {
			traces = append(traces, trace(len(traces)))
			if i == 0 {
				want[fmt.Sprintf(form, traces[len(traces)-1])] = digestTally{calls: 5, rows: 5}
			}
			c.Query(fmt.Sprintf(form, traces[len(traces)-1]))
			l.heard.slowRecords(t, id, len(traces)) // by then its text has a digest
		}
	}

	// A literal is no comment, and a prepared statement has its trace only once.
	literal := "SELECT 'traceparent=" + trace(99) + "'"
	prepared := "SELECT 2, id FROM item LIMIT 1 /*traceparent='" + trace(50) + "'*/"
	c.Query(literal)
	c.Send(pgParse("traced", prepared) + pgBind("traced") + pgExecute() + pgSync())
	c.Send(pgBind("traced") + pgExecute() + pgSync())
	want[literal] = digestTally{calls: 1, rows: 1}
	want[prepared] = digestTally{calls: 2, rows: 2}
	traces = append(traces, "", trace(50), "")
	l.heard.requireTallies(t, id, want)
	for i, r := range l.heard.slowRecords(t, id, len(traces)) {
		require.Equal(t, traces[i], r.Traceparent, "statement %d", i)
	}
}

func (l *driverLab) cursors(t *testing.T) {
	const (
		query   = "SELECT id FROM item"
		declare = `DECLARE "c_1" NO SCROLL CURSOR FOR SELECT note FROM item`
	)
	c := l.dial(t)
	c.Query("BEGIN")
	id := l.watch(t)
	for _, portal := range []string{"", "C_1"} {
		fetch := dbserver.Message('E', portal+"\x00\x00\x00\x00\x1e") + pgSync() // 30 rows
		c.Send(pgParse("", query) + dbserver.Message('B', portal+strings.Repeat("\x00", 8)) + fetch)
		for range 3 {
			require.False(t, c.Send(fetch).Error)
		}
	}

	c.Query(declare)
	c.Query(`FETCH FORWARD 60 FROM "c_1"`)
	c.Send(pgRun(`FETCH FORWARD 60 FROM "c_1"`) + pgSync())
	c.Query(`CLOSE "c_1"`)
	l.heard.requireTallies(t, id,
		map[string]digestTally{query: {calls: 8, rows: 200}, declare: {calls: 3, rows: 100}, `CLOSE "c_1"`: {calls: 1}})
	c.Query("ROLLBACK")
}

func (l *driverLab) longErrors(t *testing.T) {
	c := l.dial(t)
	id := l.watch(t)
	for _, size := range []int{1000, 6000, 20000} {
		// The error quotes the text, and follows the description of the rows.
		sql := fmt.Sprintf("SELECT (repeat('x', %d) || id)::int FROM item", size)
		require.True(t, c.Query(sql).Error)
		require.True(t, c.Send(pgParse("", sql)+pgBind("")+pgDescribe()+pgExecute()+pgSync()).Error)
	}
	requireCounts(t, l.timer, id, counts{"select!": 6})
	requireErrors(t, l.timer, id, map[string]uint64{"22P02": 6})
}

// longNotices sends statements whose notices follow their results, because the server raises them at the Sync.
func (l *driverLab) longNotices(t *testing.T) {
	c := l.dial(t)
	require.False(t, c.Query(`CREATE TEMPORARY TABLE loud (size int, level text);
CREATE FUNCTION pg_temp.shout() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
	RAISE NOTICE '%', repeat('x', NEW.size);
	IF NEW.level = 'error' THEN RAISE '%', repeat('x', NEW.size); END IF;
	RETURN NULL;
END $$;
CREATE CONSTRAINT TRIGGER shout AFTER INSERT ON loud INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION pg_temp.shout();
LOAD 'auto_explain'; SET auto_explain.log_level = notice; SET auto_explain.log_min_duration = 0`).Error)

	id := l.watch(t)
	fails := func(sql string) bool {
		return c.Send(pgParse("", sql) + pgBind("") + pgDescribe() + pgExecute() + pgSync()).Error
	}
	for _, size := range []int{1000, 9000, 70000} {
		// The plan quotes the text.
		for _, rows := range []int{1, 5000} {
			require.False(t, fails(fmt.Sprintf("SELECT generate_series(1, %d) /* %s */", rows, strings.Repeat("x", size))))
		}
	}
	require.False(t, c.Query("SET auto_explain.log_min_duration = -1").Error)
	for _, size := range []int{1000, 9000, 70000} {
		require.False(t, fails(fmt.Sprintf("INSERT INTO loud VALUES (%d, 'notice') RETURNING size", size)))
		require.True(t, fails(fmt.Sprintf("INSERT INTO loud VALUES (%d, 'error') RETURNING size", size)))
	}
	requireCounts(t, l.timer, id, counts{"select": 6, "set": 1, "insert": 3, "insert!": 3})
}

func (l *driverLab) paused(t *testing.T) {
	c := l.dial(t)
	w := l.watched(t)
	require.NoError(t, l.timer.Set([]Watched{w}))
	c.Query("SELECT 1")
	c.Start(pgParse("", "SELECT 2") + pgBind("") + pgExecute())
	require.Eventually(t, func() bool {
		open, err := l.timer.Open()
		if err != nil || open[w.ID].InFlight != 1 {
			return false
		}
		running, err := l.timer.Running(0)
		return err == nil && len(running[w.ID]) == 0
	}, 45*time.Second, 20*time.Millisecond)
	require.False(t, c.Send(pgSync()).Error)
}

func (l *driverLab) abandoned(t *testing.T) {
	const sql = "SELECT pg_advisory_xact_lock(42), id FROM item"
	holder := l.dial(t)
	// The server notices either when it answers, or by a timer and then without an answer.
	for _, interval := range []string{"0", "50ms"} {
		holder.Query("SELECT pg_advisory_lock(42)")
		c := l.dial(t)
		c.Query("SET client_connection_check_interval = '" + interval + "'")
		w := l.watched(t)
		w.Slow = time.Hour
		require.NoError(t, l.timer.Set([]Watched{w}))
		c.Start(dbserver.Message('Q', sql+"\x00"))
		require.Eventually(t, func() bool {
			running, err := l.timer.Running(200 * time.Millisecond)
			return err == nil && len(running[w.ID]) == 1 && running[w.ID][0].Digest == l.heard.number(sql)
		}, 45*time.Second, 20*time.Millisecond)
		c.Close()
		if interval == "0" {
			holder.Query("SELECT pg_advisory_unlock(42)")
		}

		require.Eventually(t, func() bool {
			got, _ := l.heard.tallies(t, w.ID)
			return l.timer.Set([]Watched{w}) == nil && got[sql].calls == 1 && got[sql].abandoned == 1
		}, 45*time.Second, 50*time.Millisecond, interval)
		r := l.heard.slowRecords(t, w.ID, 1)[0]
		require.True(t, r.Abandoned)
		require.GreaterOrEqual(t, r.Duration, 200*time.Millisecond)
		holder.Query("SELECT pg_advisory_unlock_all()")
	}
}

// On a busy machine a statement may wait for a CPU for any time, so that part is left out of the comparisons.
func (l *driverLab) timeSplit(t *testing.T) {
	c := l.dial(t)
	c.Query("SET force_parallel_mode = off")
	run := func(sql string, meanwhile func(id string)) TimeSplit {
		id := l.watchSlow(t, time.Nanosecond)
		c.Start(dbserver.Message('Q', sql+"\x00"))
		meanwhile(id)
		require.False(t, c.Receive().Error, sql)
		r := l.heard.slowRecords(t, id, 1)[0]
		require.Equal(t, r.Duration, r.Time.sum(), "%s: %+v", sql, r.Time)
		return r.Time
	}
	none := func(string) {}

	sleep := run("SELECT pg_sleep(0.3)", none)
	require.Greater(t, sleep.Asleep+sleep.Unattributed, 200*time.Millisecond, "%+v", sleep)
	sleep = run("SELECT pg_sleep(0.3)", none) // now without reads of the catalog
	require.Greater(t, sleep.Asleep, 200*time.Millisecond, "%+v", sleep)

	busy := run(fmt.Sprintf("SELECT count(*) FROM (SELECT generate_series(1, %d)) s", sized(300_000, 3_000_000)), none)
	require.Greater(t, busy.CPU, busy.Asleep+busy.Client+busy.Unattributed, "%+v", busy)

	blocked := run("SELECT repeat('x', 1000) FROM generate_series(1, 12000)", func(id string) { requireBlocked(t, l.timer, id) })
	require.Greater(t, blocked.Client, blocked.Asleep+blocked.Unattributed, "%+v", blocked)

	c.Query("SET force_parallel_mode = on")
	parallel := run("SELECT pg_sleep(0.3)", none)
	require.Greater(t, parallel.Unattributed, 200*time.Millisecond, "%+v", parallel)
	require.Zero(t, parallel.Asleep, "the wait for a worker is not taken for a lock")
}

func TestPipelinesOfRedis(t *testing.T) {
	db := dbserver.Redis(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	const (
		get  = "*2\r\n$3\r\nGET\r\n"
		set  = "*3\r\n$3\r\nSET\r\n"
		keys = "*2\r\n$4\r\nKEYS\r\n"
	)
	eachFullTimer(t, func(t *testing.T, timer *Statements, heard *listener) {
		w := Watched{ID: "redis", Protocol: ProtocolRedis, Ports: []uint16{db.Port}, PIDs: dbserver.PIDs(t, db.Cgroup)}
		require.NoError(t, timer.Set([]Watched{w}))
		send := redisPipeline(t, db)
		for range 3 {
			send(3, "GET none", "KEYS none*", "SET a b")
		}

		send(2, "SET a "+strings.Repeat("x", 2000)+"\r\n*2\r\n", "GET none")
		send(50, slices.Repeat([]string{"GET none"}, 50)...)
		heard.requireTallies(t, w.ID, map[string]digestTally{
			get: {calls: 50, batched: 4}, set: {batched: 4}, keys: {batched: 3},
			"batch: " + get + "; " + keys + "; " + set: {calls: 3}, "batch: " + get + "; " + set: {calls: 1},
		})
	})
}

// redisPipeline returns a function that sends commands in one write and reads so many lines of replies.
func redisPipeline(t *testing.T, db *dbserver.Database) func(lines int, commands ...string) {
	conn, err := net.Dial("tcp4", db.Address())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, conn.Close()) })
	replies := bufio.NewReader(conn)
	return func(lines int, commands ...string) {
		var all []byte
		for _, command := range commands {
			all = append(all, wire.RESP(strings.Split(command, " ")...)...)
		}
		_, err := conn.Write(all)
		require.NoError(t, err)
		for range lines {
			_, err := replies.ReadString('\n')
			require.NoError(t, err)
		}
	}
}
