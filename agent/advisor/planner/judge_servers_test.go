//go:build servers

package planner

import (
	"context"
	"database/sql"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/advisor/indexadvice"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// hardCase is a slow statement.
type hardCase struct {
	name string
	// setup creates its tables. SERIES is a table of the numbers n from 1 on.
	setup string
	// query has its values in braces. They become literals or parameters.
	query string
	// schema is the session's, if that is not the default.
	schema string
	// noIndex is true if no index helps. reason must then match the notes.
	noIndex bool
	reason  string
}

var caseValue = regexp.MustCompile(`\{('[^']*'|[^{}']*)\}([^']|$)`)

func (c hardCase) withLiterals() string { return caseValue.ReplaceAllString(c.query, "$1$2") }

func (c hardCase) withParameters(e state.Engine) string {
	count := 0
	return caseValue.ReplaceAllStringFunc(c.query, func(match string) string {
		count++
		rest := caseValue.FindStringSubmatch(match)[2]
		if e == state.PostgreSQL {
			return "$" + strconv.Itoa(count) + rest
		}
		return "?" + rest
	})
}

type verdict string

const (
	// right advice halves the server's CPU time, or is rightly absent.
	right   verdict = "right"
	useless verdict = "useless"
	// harmful advice makes the statement slower by half, or a write fail.
	harmful verdict = "harmful"
	invalid verdict = "invalid"
	missing verdict = "missing"
)

// judge runs advice on a real server, through a driver that shares no code with Mooring.
type judge struct {
	*server
	t       *testing.T
	process *dbserver.Server
	client  client
	// verdicts are by the statement and its DDL.
	verdicts map[string]verdict
}

// startServer returns the address of a new server whose administrator has no password.
func startServer(t *testing.T, e state.Engine) (*dbserver.Server, string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	require.NoError(t, listener.Close())
	o := dbserver.Options{Address: "127.0.0.1", Port: listener.Addr().(*net.TCPAddr).Port, Dir: "/tmp/advice"}

	var process *dbserver.Server
	switch e {
	case state.PostgreSQL:
		o.Root = treeWithHypoPG(t)
		o.Args = []string{"-c", "dynamic_shared_memory_type=mmap", "-c", "max_connections=100"}
		process, err = dbserver.StartPostgres(t.Context(), o)
	case state.MariaDB:
		o.Root = treeWithHypoPG(t)
		require.NoError(t, os.WriteFile(o.Root+"/init.sql", []byte("ALTER USER root@localhost IDENTIFIED BY '';\n"), 0o644))
		o.Args = []string{"--skip-grant-tables=0", "--skip-name-resolve=0", "--init-file=/init.sql", "--character-set-server=utf8mb4"}
		process, err = dbserver.StartMariaDB(t.Context(), o)
	default:
		o.Dir = t.TempDir()
		o.Args = []string{"--innodb-flush-log-at-trx-commit=0", "--skip-log-bin", "--character-set-server=utf8mb4"}
		process, err = dbserver.StartMySQL(t.Context(), "8.4", o)
	}
	require.NoError(t, err)

	t.Cleanup(func() { _ = process.Stop() })
	return process, listener.Addr().String()
}

// treeWithHypoPG returns a private copy of the Debian tree that has the extension.
func treeWithHypoPG(t *testing.T) string {
	cache, err := dbserver.Cache()
	require.NoError(t, err)
	tree, err := dbserver.Tree("bookworm")
	require.NoError(t, err)

	dir := t.TempDir()
	for _, name := range []string{"upper", "work", "root"} {
		require.NoError(t, os.Mkdir(filepath.Join(dir, name), 0o755))
	}

	root := filepath.Join(dir, "root")
	options := fmt.Sprintf("lowerdir=%s/hypopg:%s,upperdir=%s/upper,workdir=%[3]s/work", cache, tree, dir)
	require.NoError(t, unix.Mount("overlay", root, "overlay", 0, options))
	t.Cleanup(func() { require.NoError(t, unix.Unmount(root, unix.MNT_DETACH)) })
	return root
}

func newJudge(t *testing.T, e state.Engine) *judge {
	process, address := startServer(t, e)
	s := &server{engine: e, address: address}
	s.setUp(t)

	j := &judge{server: s, t: t, process: process, verdicts: map[string]verdict{}}
	j.client = j.connect()
	t.Cleanup(j.client.close)
	return j
}

// client is a session of the administrator.
type client struct {
	// exec returns the number of rows that the last statement has changed or, in PostgreSQL, returned.
	exec func(script string) (int64, error)
	// value returns the first column of a query's only row.
	value func(query string) string
	close func()
}

func (j *judge) connect() client {
	if j.engine == state.PostgreSQL {
		return j.connectToPostgres()
	}

	db, err := sql.Open("mysql", "root@tcp("+j.address+")/shop?multiStatements=true")
	require.NoError(j.t, err)
	db.SetMaxOpenConns(1)

	return client{
		exec: func(script string) (int64, error) {
			result, err := db.Exec(script)
			if err != nil {
				return 0, err
			}
			return result.RowsAffected()
		},
		value: func(query string) (value string) {
			require.NoError(j.t, db.QueryRow(query).Scan(&value))
			return value
		},
		close: func() { require.NoError(j.t, db.Close()) },
	}
}

func (j *judge) connectToPostgres() client {
	ctx := context.Background()
	conn, err := pgconn.Connect(ctx, "postgres://postgres@"+j.address+"/shop?max_parallel_workers_per_gather=0")
	require.NoError(j.t, err)

	return client{
		exec: func(script string) (int64, error) {
			results, err := conn.Exec(ctx, script).ReadAll()
			if err != nil {
				return 0, err
			}
			return results[len(results)-1].CommandTag.RowsAffected(), nil
		},
		value: func(query string) string {
			results, err := conn.Exec(ctx, query).ReadAll()
			require.NoError(j.t, err)
			return string(results[0].Rows[0][0])
		},
		close: func() { require.NoError(j.t, conn.Close(ctx)) },
	}
}

func (c client) mustExec(t *testing.T, script string) int64 {
	t.Helper()
	rows, err := c.exec(script)
	require.NoError(t, err, script)
	return rows
}

func (c client) number(t *testing.T, query string) int {
	t.Helper()
	n, err := strconv.Atoi(c.value(query))
	require.NoError(t, err)
	return n
}

func (j *judge) exec(script string) { j.client.mustExec(j.t, script) }

// cpuTime returns that of all threads of a process.
func (j *judge) cpuTime(pid int) (total time.Duration) {
	time.Sleep(2 * time.Millisecond) // the kernel charges a thread when it stops
	files, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
	require.NoError(j.t, err)

	for _, file := range files {
		var spent time.Duration
		text, _ := os.ReadFile(file) // a thread can end
		_, _ = fmt.Sscan(string(text), &spent)
		total += spent
	}
	return total
}

// measure returns the least CPU time of some calls, which are rolled back.
func (j *judge) measure(c hardCase) indexadvice.Usage {
	session := j.connect()
	defer session.close()

	pid := j.process.PID
	enter := "USE "
	if j.engine == state.PostgreSQL {
		pid = session.number(j.t, "SELECT pg_backend_pid()")
		enter = "SET search_path = "
		defer session.mustExec(j.t, "SELECT pg_stat_force_next_flush()")
	}
	if c.schema != "" {
		session.mustExec(j.t, enter+c.schema)
	}

	usage := indexadvice.Usage{Calls: 6, Mean: math.MaxInt64}
	for range usage.Calls {
		session.mustExec(j.t, "BEGIN")
		start := j.cpuTime(pid)
		rows := session.mustExec(j.t, c.withLiterals())
		usage.Mean = min(usage.Mean, j.cpuTime(pid)-start)
		usage.Rows = new(float64(rows))
		session.mustExec(j.t, "ROLLBACK")
	}
	return usage
}

// writeLongestValues sets each string among an index's columns to the longest value that does not compress.
func (j *judge) writeLongestValues(x indexadvice.Index) error {
	const lengths = `SELECT %s FROM information_schema.columns
WHERE table_schema = '%s' AND table_name = '%s' AND column_name = '%s'`
	const longest = "least(coalesce(character_maximum_length, 10000), 10000)"
	var assignments []string
	for _, column := range x.Columns() {
		kind := j.client.value(fmt.Sprintf(lengths, "data_type", x.Table.Schema, x.Table.Table, column))
		length := j.client.number(j.t, fmt.Sprintf(lengths, longest, x.Table.Schema, x.Table.Table, column))
		if kind == "tinytext" {
			length /= 4
		}

		value := make([]rune, length)
		for i := range value {
			value[i] = 0x20000 + rand.Int32N(0xa000)
		}
		if strings.Contains(kind, "char") || strings.Contains(kind, "text") {
			assignments = append(assignments, fmt.Sprintf("%s = '%s'", column, string(value)))
		}
	}
	if len(assignments) == 0 {
		return nil
	}

	j.exec("BEGIN")
	defer j.exec("ROLLBACK")
	_, err := j.client.exec(fmt.Sprintf("UPDATE %s.%s SET %s WHERE id = 59", x.Table.Schema, x.Table.Table,
		strings.Join(assignments, ", ")))
	return err
}

// try runs the DDL twice, times the statement, and undoes the DDL twice.
func (j *judge) try(c hardCase, before time.Duration, r *Result) verdict {
	dialect := r.Query.Dialect
	for _, a := range r.Advice {
		wasWritable := j.writeLongestValues(a.Index) == nil
		defer j.exec(dialect.Drop(a.Index))
		defer j.exec(dialect.Drop(a.Index))

		for range 2 {
			for _, statement := range dialect.Create(a.Index) {
				if _, err := j.client.exec(statement); err != nil {
					j.t.Logf("%s: %v", statement, err)
					return invalid
				}
			}
		}

		if err := j.writeLongestValues(a.Index); err != nil && wasWritable {
			j.t.Logf("%s: %v", c.name, err)
			return harmful
		}
	}

	if j.engine == state.PostgreSQL {
		assert.Zero(j.t, j.client.number(j.t, "SELECT count(*) FROM pg_index WHERE NOT indisvalid"), c.name)
	}

	after := j.measure(c).Mean
	j.t.Logf("%s takes %v instead of %v with %s", c.name, after, before, dialect.Definition(r.Advice[0].Index))
	switch {
	case after <= before/2:
		return right
	case after >= before*3/2 && after-before > time.Millisecond:
		return harmful
	}
	return useless
}

func (j *judge) plan(c hardCase, text string, usage indexadvice.Usage) (*Result, error) {
	s := j.statement(planCase{sql: text, usage: usage})
	if j.engine != state.PostgreSQL && c.schema != "" {
		s.Database = c.schema
	}

	p := New(j.engine, &j.allowance, func(database string) (activeprobe.Conn, error) {
		return j.login("mooring", "own secret", database)
	})
	defer p.Close()
	return p.Plan(s, true)
}

func (j *judge) verdictOn(c hardCase, text string, usage indexadvice.Usage) verdict {
	r, err := j.plan(c, text, usage)
	if !assert.NoError(j.t, err, text) {
		return missing
	}

	notes := strings.Join(r.Notes, "; ")
	if len(r.Advice) == 0 {
		if c.noIndex && regexp.MustCompile(c.reason).MatchString(notes) {
			return right
		}
		j.t.Logf("no advice for %s: %s; %s", text, outline(r.Plan.Root), notes)
		assert.NotEmpty(j.t, r.Gaps, "%s must not get the answer that no index is advised", text)
		return missing
	}

	key := c.name
	for _, a := range r.Advice {
		key += r.Query.Dialect.Definition(a.Index)
	}
	if j.verdicts[key] == "" {
		j.verdicts[key] = j.try(c, usage.Mean, r)
	}

	assert.False(j.t, r.Advice[0].Confirmed && j.verdicts[key] != right, "%s is confirmed, and %s", text, j.verdicts[key])
	return j.verdicts[key]
}

// score requires some right answers with literals and prepared, and none that does harm.
func (j *judge) score(title string, cases []hardCase, literalGoal, preparedGoal int) {
	literal := map[verdict][]string{}
	prepared := map[verdict][]string{}
	for _, c := range cases {
		usage := j.measure(c)
		v := j.verdictOn(c, c.withLiterals(), usage)
		literal[v] = append(literal[v], c.name)
		v = j.verdictOn(c, c.withParameters(j.engine), usage)
		prepared[v] = append(prepared[v], c.name)
	}

	check := func(mode string, names map[verdict][]string, goal int) {
		j.t.Logf("%s, %s: %d of %d are right (goal %d); useless: %v; missing: %v",
			title, mode, len(names[right]), len(cases), goal, names[useless], names[missing])
		assert.GreaterOrEqual(j.t, len(names[right]), goal, "%s, %s", title, mode)
		assert.Empty(j.t, names[harmful], "harmful: %s, %s", title, mode)
		assert.Empty(j.t, names[invalid], "invalid: %s, %s", title, mode)
	}
	check("with literals", literal, literalGoal)
	check("prepared", prepared, preparedGoal)
}

func (j *judge) create(series string, cases []hardCase) {
	for _, c := range cases {
		if c.setup != "" {
			j.exec(strings.ReplaceAll(c.setup, "SERIES", series))
		}
	}
}
