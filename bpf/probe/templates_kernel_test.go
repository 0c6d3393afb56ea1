//go:build kernel

package probe

import (
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

func TestTemplatesOfPostgres(t *testing.T) {
	db := dbserver.Postgres(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	testTemplates(t, db, ProtocolPostgres, "SELECT 1 + $1", func(t *testing.T) executor {
		c, err := pgconn.Connect(t.Context(), "postgres://postgres@"+db.Address()+"/postgres?sslmode=disable")
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, c.Conn().Close()) })
		return func(text string, args ...any) error {
			if args == nil {
				return c.Exec(t.Context(), text).Close()
			}
			_, err := c.Prepare(t.Context(), "", text, nil)
			require.NoError(t, err)
			return c.ExecPrepared(t.Context(), "", [][]byte{fmt.Append(nil, args...)}, nil, nil).Read().Err
		}
	})
}

func TestTemplatesOfMariaDB(t *testing.T) {
	db := dbserver.MariaDB(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	testTemplates(t, db, ProtocolMySQL, "SELECT 1 + ?", func(t *testing.T) executor {
		pool, err := sql.Open("mysql", "sbtest:sbtest@tcp("+db.Address()+")/sbtest")
		require.NoError(t, err)
		pool.SetMaxOpenConns(1)
		t.Cleanup(func() { require.NoError(t, pool.Close()) })
		return func(text string, args ...any) error {
			_, err := pool.Exec(text, args...)
			return err
		}
	})
}

// executor runs a statement on one connection, and prepares it first if it has an argument.
type executor func(text string, args ...any) error

// templateLab runs transactions through a real driver.
type templateLab struct {
	*testing.T
	*listener
	exec executor
}

const remoteCall = 50 * time.Millisecond

func testTemplates(t *testing.T, db *dbserver.Database, protocol Protocol, prepared string, dial func(*testing.T) executor) {
	eachTimer(t, func(t *testing.T, timer *Statements) {
		require.NoError(t, timer.Set([]Watched{{
			ID: t.Name(), Protocol: protocol, Ports: []uint16{db.Port}, PIDs: dbserver.PIDs(t, db.Cgroup),
		}}))
		l := templateLab{T: t, listener: listen(t, timer), exec: dial(t)}
		l.run("COMMIT", "ROLLBACK", "flush")
		require.Empty(t, l.finished(), "autocommit")
		l.loops()
		l.idleTime()

		l.run("BEGIN")
		for i := range 3 {
			require.NoError(t, l.exec(prepared, i))
			l.await(prepared)
		}
		l.run("COMMIT")
		require.Equal(t, "BEGIN:1 "+prepared+":3 COMMIT:1", l.steps(l.only()), "a preparation is no step")
		l.bounds()
	})
}

// run executes statements. A lowercase word stands for a SELECT of that name.
func (l templateLab) run(statements ...string) {
	for _, s := range statements {
		if s == strings.ToLower(s) {
			s = "SELECT 1 AS " + s
		}
		require.NoError(l, l.exec(s))
		l.await(s)
	}
}

func (l templateLab) await(text string) {
	require.Eventually(l, func() bool {
		l.listener.mu.Lock()
		defer l.listener.mu.Unlock()
		return l.numbers[text] != 0
	}, time.Minute, time.Millisecond, text)
}

func (l templateLab) finished() []Template {
	l.run("flush") // the previous statement is counted before this one is answered
	all, err := l.timer.Templates()
	require.NoError(l, err)
	return all[l.Name()]
}

func (l templateLab) only() Template {
	all := l.finished()
	require.Len(l, all, 1)
	return all[0]
}

func (l templateLab) steps(x Template) string {
	l.listener.mu.Lock()
	defer l.listener.mu.Unlock()
	names := map[uint32]string{DigestOther: "other"}
	for text, number := range l.numbers {
		names[number] = strings.TrimPrefix(text, "SELECT 1 AS ")
	}
	var steps []string
	for _, s := range x.Steps {
		steps = append(steps, fmt.Sprint(names[s.Digest], ":", s.Calls))
	}
	return strings.Join(steps, " ")
}

func (l templateLab) loops() {
	for _, n := range []int{1, 2, 7} {
		l.run(strings.Fields("BEGIN a " + strings.Repeat("b c c d ", n) + "COMMIT")...)
	}
	x := l.only()
	require.Equal(l, "BEGIN:3 a:3 b:10 c:20 d:10 COMMIT:3", l.steps(x))
	require.Equal(l, []uint64{3, 3, 0, 49}, []uint64{x.Calls, x.Commits, x.Rollbacks, x.Statements})
	all, err := l.timer.Transactions(l.Name())
	require.NoError(l, err)
	require.EqualValues(l, all[0].SumNanoseconds, x.Busy+x.Idle)

	l.run("BEGIN", "a", "b", "COMMIT", "BEGIN", "b", "a", "COMMIT")
	require.Len(l, l.finished(), 2, "the order matters")
}

func (l templateLab) idleTime() {
	l.run("BEGIN", "held")
	require.Eventually(l, func() bool {
		all, err := l.timer.Activity()
		own := all[l.Name()]
		return err == nil && slices.ContainsFunc(own, func(a Activity) bool { return !a.Running && a.Age >= remoteCall })
	}, time.Minute, remoteCall)
	l.run("ROLLBACK")
	x := l.only()
	require.Equal(l, "BEGIN:1 held:1 ROLLBACK:1", l.steps(x))
	require.EqualValues(l, 1, x.Rollbacks)
	require.GreaterOrEqual(l, x.Steps[1].Idle, remoteCall)
	l.run("held", "flush", "flush") // adds no idle time
	all, err := l.timer.Digests(l.Name())
	require.NoError(l, err)
	idle := map[uint32]time.Duration{}
	for _, d := range all {
		idle[d.Digest] = d.Idle
	}

	require.Equal(l, x.Steps[1].Idle, idle[x.Steps[1].Digest])
	require.Zero(l, idle[x.Steps[2].Digest])
}

func (l templateLab) bounds() {
	letters := strings.Split("abcdefghijklmnopqrstuvwxyz", "")
	l.run(slices.Concat([]string{"BEGIN"}, letters, []string{"a", "COMMIT"})...)
	require.Regexp(l, "^BEGIN:1 a:2 b:1 .* m:1 other:13 COMMIT:1$", l.steps(l.only()))

	l.run("BEGIN", "a", "b")
	require.NoError(l, deleteAll(l.timer.coll.Maps["trails"]))
	l.run("c", "COMMIT")
	require.Nil(l, l.only().Steps, "an evicted trail makes no false template")

	for range templateRetention {
		require.Empty(l, l.finished())
	}
	require.Zero(l, l.timer.tables[tableTemplates].total)
	// As if neighbors had taken all but the reserves.
	reserve, common := l.timer.limits(tableTemplates)
	l.timer.tables[tableTemplates].total = common
	require.NoError(l, l.timer.writeShares())
	for _, s := range letters {
		l.run("BEGIN", s, "COMMIT")
	}
	bySteps := map[int]int{}
	for _, x := range l.finished() {
		bySteps[len(x.Steps)] += int(x.Calls)
	}
	require.Equal(l, map[int]int{3: reserve, 0: len(letters) - reserve}, bySteps)
}
