//go:build drivers

package drivers

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// slowLimit ends a statement that has lost its index.
const slowLimit = 2 * time.Second

// planServer is a server of the plan benchmark.
type planServer struct {
	*dbserver.Server
	planScore
	engine   engine
	tree, id string
	queries  []string
	// executed is by digest. MySQL logs no plans, so it has none.
	executed map[string]*executedCall
}

// executedCall is a statement in a server's own log of plans.
type executedCall struct {
	// text is empty if only prepared calls were logged. reads is as readsOf returns it.
	text, reads string
	indexes     []string
	scans       bool
}

type tableIndex struct{ table, name, drop, create string }

func (c *executedCall) uses(x tableIndex) bool {
	return slices.Contains(c.indexes, x.name) && (x.name != "PRIMARY" || slices.Contains(c.indexes, x.table+".PRIMARY"))
}

func newPlanServer(t *testing.T, e engine, tree string, args ...string) *planServer {
	return &planServer{Server: startServer(t, e, tree, string(e), args...), engine: e, tree: tree}
}

var workloadTables = regexp.MustCompile(`pgbench_|sbtest\d|"auth_|"django_|\b(lineitem|orders|partsupp)\b`)

// isWorkload excludes the statements of the agent and of the clients' startup.
func isWorkload(text string) bool {
	return workloadTables.MatchString(text) && !strings.Contains(text, "mooring")
}

func startPlanPostgres(t *testing.T, tree string) *planServer {
	_, err := rig.Run(exec.Command("cp", "-a", rig.Cached("hypopg/usr"), tree))
	require.NoError(t, err, "cmd/test/setup.sh hypopg installs it")
	return newPlanServer(t, postgres, tree, "--shared-preload-libraries=auto_explain", "--auto_explain.log_format=json", "--jit=off",
		"--logging-collector=on", "--log-destination=jsonlog", "--log-filename=plans.log", "--log-rotation-size=0")
}

func startPlanMySQL(t *testing.T, e engine, tree string) *planServer {
	if e == mysql {
		return newPlanServer(t, e, tree)
	}
	return newPlanServer(t, e, tree, "--log-slow-verbosity=query_plan,explain", "--long-query-time=0", "--slow-query-log-file=plans.log")
}

func (s *planServer) try(t *testing.T, sql string) (string, error) {
	if s.engine != postgres {
		sql = "USE shop; " + sql
	}
	return s.Query(t.Context(), sql)
}

func (s *planServer) run(t *testing.T, sql string) string {
	t.Helper()
	out, err := s.try(t, sql)
	require.NoError(t, err, "%.300s", sql)
	return out
}

func (s *planServer) sysbench(t *testing.T, arguments string) {
	connect := fmt.Sprintf("--mysql-host=%s --mysql-port=%d --mysql-user=root --mysql-db=shop", s.Address, s.Port)
	if s.engine == postgres {
		connect = fmt.Sprintf("--db-driver=pgsql --pgsql-host=%s --pgsql-port=%d --pgsql-user=postgres --pgsql-db=postgres",
			s.Address, s.Port)
	}
	runInTree(t, s.tree, "sysbench", strings.Fields(connect+" --table-size=30000 --rand-seed=1 --events=5 "+arguments)...)
}

func (s *planServer) pgbench(t *testing.T, arguments string) {
	runInTree(t, s.tree, "pgbench", strings.Fields(fmt.Sprintf("-h %s -p %d -U postgres %s postgres", s.Address, s.Port, arguments))...)
}

func (s *planServer) django(t *testing.T, step string) {
	_, err := rig.Run(scenario{client: "django_admin.py", name: step}.command(t.Context(), t, endpoint{port: s.Port}))
	require.NoError(t, err)
}

// readTPCH returns the schema and the queries in the tests of the TiDB module that setup.sh pins.
func readTPCH(t *testing.T, e engine) (schema string, queries []string) {
	out, err := exec.Command("go", "mod", "download", "-C", "../dbservers/tidb", "-json", "github.com/pingcap/tidb").Output()
	require.NoError(t, err)
	var module struct{ Dir string }
	require.NoError(t, json.Unmarshal(out, &module))
	data, err := os.ReadFile(filepath.Join(module.Dir, "tests/integrationtest/t/tpch.test"))
	require.NoError(t, err)
	text := regexp.MustCompile(`(?s)/\*.*?\*/`).ReplaceAllString(string(data), "")
	if e == postgres {
		arithmetic := regexp.MustCompile(`date_(add|sub)\(('[^']*'), interval '?(\d+)'? (\w+)\)`)
		text = arithmetic.ReplaceAllString(text, "date $2 <$1> interval '$3' $4")
		text = strings.NewReplacer("<add>", "+", "<sub>", "-").Replace(text)
	}

	for _, m := range regexp.MustCompile(`(?s)explain format = 'brief'\s+(.*?);`).FindAllStringSubmatch(text, -1) {
		queries = append(queries, m[1])
	}

	require.Len(t, queries, 21)
	return strings.Join(regexp.MustCompile(`(?s)CREATE TABLE.*?;`).FindAllString(text, -1), "\n"), queries
}

func (s *planServer) prepare(t *testing.T) {
	read := func(path string) string {
		data, err := os.ReadFile(path)
		require.NoError(t, err)
		return dbserver.WithPassword(string(data), password)
	}
	script := "mysql.sql"
	numbers := `CREATE TABLE numbers (i int PRIMARY KEY); CREATE TABLE digits (n int);
INSERT INTO digits VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9);
INSERT INTO numbers SELECT 1 + a.n + 10 * b.n + 100 * c.n + 1000 * d.n + 10000 * e.n
FROM digits a, digits b, digits c, digits d, digits e WHERE e.n < 3;
CREATE TABLE days (n int PRIMARY KEY, d date) SELECT i - 1 AS n, DATE '1991-12-31' + INTERVAL i DAY AS d FROM numbers WHERE i < 2600`
	if s.engine == postgres {
		script = "postgresql.sql"
		numbers = `CREATE EXTENSION hypopg; CREATE TABLE numbers AS SELECT generate_series(1, 30000) i;
CREATE TABLE days AS SELECT i - 1 AS n, date '1991-12-31' + i AS d FROM numbers WHERE i < 2600; ANALYZE`
		s.pgbench(t, "-i -q")
		s.django(t, "prepare")
		// Django creates a second index for LIKE, which would take over from the dropped one.
		s.run(t, s.run(t, `SELECT 'DROP INDEX ' || string_agg(indexname, ', ') FROM pg_indexes WHERE indexname LIKE '%\_like'`))
	} else {
		query(t, s.Server, "CREATE DATABASE shop")
	}

	var schema string
	schema, s.queries = readTPCH(t, s.engine)
	s.run(t, numbers)
	s.run(t, schema+read("testdata/tpch_rows.sql"))
	s.sysbench(t, "oltp_read_write prepare")
	if s.engine == postgres {
		s.run(t, "VACUUM ANALYZE")
	} else {
		s.run(t, "ANALYZE TABLE sbtest1, lineitem, orders, partsupp, part, customer, supplier, nation, region")
	}

	if s.engine != mariadb { // it runs without accounts
		s.run(t, read("../../../deploy/probes/"+script)+read("../../../deploy/probes/plans/"+script))
	}
}

// runWorkloads runs pgbench and sysbench with prepared statements first, so that the agent has no values for them.
func (s *planServer) runWorkloads(t *testing.T) {
	logPlans := func(on bool) {
		if s.engine == postgres {
			s.run(t, "ALTER DATABASE postgres SET auto_explain.log_min_duration = "+map[bool]string{true: "0", false: "-1"}[on])
		} else if s.engine == mariadb {
			s.run(t, fmt.Sprint("SET GLOBAL slow_query_log = ", on))
		}
	}
	logPlans(true)
	defer logPlans(false)
	for _, mode := range []string{"auto", "disable"} {
		s.sysbench(t, "--db-ps-mode="+mode+" oltp_read_write run")
	}

	s.sysbench(t, "select_random_points run")
	s.sysbench(t, "select_random_ranges run")
	if s.engine == postgres {
		s.pgbench(t, "-n -t 10 -M prepared")
		s.pgbench(t, "-n -t 10")
		s.django(t, "browse")
	}

	for _, q := range s.queries {
		s.run(t, q)
	}
}

var slowLogPlan = regexp.MustCompile(`# explain: \d+\t([^\t]+)\t([^\t<]+)\t[^\t]+\t[^\t]+\t([^\t|]+)`)

func (s *planServer) readLog(t *testing.T) map[string]*executedCall {
	calls := map[string]*executedCall{}
	add := func(d sqltext.Dialect, text string, reads map[string]bool, c executedCall) {
		digest := fmt.Sprintf("%016x", sqltext.Key(d|sqltext.Complete, []byte(text)))

		c.reads = namesOf(reads)
		if !strings.Contains(text, "$1") && isWorkload(text) {
			c.text = text
		}

		if earlier := calls[digest]; earlier == nil || earlier.text == "" || earlier.reads == "" {
			calls[digest] = &c
		}
	}
	if s.engine == mysql {
		return calls
	}
	name := map[engine]string{postgres: "log/plans.json", mariadb: "plans.log"}[s.engine]
	data, err := os.ReadFile(filepath.Join(s.Root, s.Dir, name))
	require.NoError(t, err)
	if s.engine == mariadb {
		for entry := range strings.SplitSeq(string(data), "# User@Host") {
			reads := map[string]bool{}
			call := executedCall{}
			for _, m := range slowLogPlan.FindAllStringSubmatch(entry, -1) {
				if kind, table, index := m[1], m[2], m[3]; kind != "INSERT" { // the target of an INSERT is not read
					reads[table] = true
					reads[index] = true
					call.indexes = append(call.indexes, index, table+"."+index)
				}
			}
			delete(reads, "NULL")
			if m := regexp.MustCompile(`(?s)SET timestamp=\d+;\n(.*?);\n`).FindStringSubmatch(entry); m != nil {
				add(sqltext.MySQL, m[1], reads, call)
			}
		}
		return calls
	}
	type operator struct {
		Type     string `json:"Node Type"`
		Relation string `json:"Relation Name"`
		Index    string `json:"Index Name"`
		Plans    []operator
	}
	for line := range strings.Lines(string(data)) {
		var entry struct{ Message string }
		var logged struct {
			Text string `json:"Query Text"`
			Plan operator
		}
		require.NoError(t, json.Unmarshal([]byte(line), &entry))
		if _, plan, _ := strings.Cut(entry.Message, "plan:\n"); json.Unmarshal([]byte(plan), &logged) != nil {
			continue
		}
		reads := map[string]bool{}
		call := executedCall{}
		for rest := []operator{logged.Plan}; len(rest) > 0; rest = append(rest[1:], rest[0].Plans...) {
			if o := rest[0]; o.Type != "ModifyTable" {
				reads[o.Relation] = true
				reads[o.Index] = true
				call.indexes = append(call.indexes, o.Index)
				call.scans = call.scans || o.Type == "Seq Scan"
			}
		}
		add(sqltext.PostgreSQL, logged.Text, reads, call)
	}
	return calls
}

func (s *planServer) indexes(t *testing.T) (all []tableIndex) {
	list := `SELECT TABLE_NAME, INDEX_NAME, CONCAT('ALTER TABLE ', TABLE_NAME, ' DROP INDEX ` + "`', INDEX_NAME, '`" + `'),
CONCAT('ALTER TABLE ', TABLE_NAME, ' ADD ', IF(INDEX_NAME = 'PRIMARY', 'PRIMARY KEY', CONCAT('INDEX ', INDEX_NAME)),
' (', GROUP_CONCAT(COLUMN_NAME ORDER BY SEQ_IN_INDEX), ')') FROM information_schema.STATISTICS
WHERE TABLE_SCHEMA = 'shop' AND (TABLE_NAME, INDEX_NAME) <> ('sbtest1', 'PRIMARY') GROUP BY 1, 2`
	separator := "\t"
	if s.engine == postgres {
		list = `SELECT tablename, indexname,
CASE WHEN c.oid IS NULL THEN format('DROP INDEX %I', indexname) ELSE format('ALTER TABLE %I DROP CONSTRAINT %I CASCADE', tablename, conname) END,
CASE WHEN c.oid IS NULL THEN indexdef ELSE format('ALTER TABLE %I ADD CONSTRAINT %I %s', tablename, conname, pg_get_constraintdef(c.oid)) END
FROM pg_indexes LEFT JOIN pg_constraint c ON conname = indexname WHERE schemaname = 'public' ORDER BY 1, 2`
		separator = "|"
	}

	for line := range strings.SplitSeq(s.run(t, list), "\n") {
		f := strings.Split(line, separator)
		all = append(all, tableIndex{f[0], f[1], f[2], f[3]})
	}
	return all
}

// measure returns the best of three execution times that the server reports. Writes are rolled back.
func (s *planServer) measure(t *testing.T, text string) time.Duration {
	const (
		runs       = 3
		longEnough = 200 * time.Millisecond
	)
	sql := "SET max_statement_time = %g; BEGIN; ANALYZE FORMAT=JSON %s; ROLLBACK"
	pattern := `"select_id": 1,.*?"r_total_time_ms": ([\d.e-]+)`
	if s.engine == postgres {
		sql = "SET statement_timeout = '%gs'; BEGIN; EXPLAIN (ANALYZE, TIMING OFF) %s; ROLLBACK"
		pattern = `Execution Time: ([\d.]+)`
	}

	best := time.Duration(math.MaxInt64)
	for i := 0; i < runs && (i == 0 || best < longEnough); i++ {
		start := time.Now()
		out, err := s.try(t, fmt.Sprintf(sql, slowLimit.Seconds(), text))
		if time.Since(start) >= slowLimit {
			return slowLimit
		}
		require.NoError(t, err, text)
		var ms float64 // MariaDB reports no time for a row that it finds while planning
		if m := regexp.MustCompile(pattern).FindStringSubmatch(out); m != nil {
			ms, _ = strconv.ParseFloat(m[1], 64)
		}
		best = min(best, time.Duration(ms*float64(time.Millisecond))+timeNoise)
	}
	return best
}
