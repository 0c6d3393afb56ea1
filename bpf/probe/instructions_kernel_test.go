//go:build kernel

package probe

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// pointSelect is a server and a real client that reads one row at a time.
type pointSelect struct {
	name      string
	protocol  Protocol
	operation string
	// native names the server's own statistics, which start enables on request.
	native string
	start  func(b *testing.B, native bool) *dbserver.Database
	// run executes so many statements, and returns a report in which rate finds their number per second.
	run        func(b *testing.B, db *dbserver.Database, n int) string
	rate       string
	statements int
}

// BenchmarkInstructions prints the instructions that monitoring adds to a point select, as JSON lines. It needs
// "vmtest -icount -cpus 1", where a nanosecond is an instruction: see "make bench-instructions".
func BenchmarkInstructions(b *testing.B) {
	require.NotEmpty(b, os.Getenv("VMTEST"), "run make bench-instructions")
	for _, p := range []pointSelect{
		{"postgresql", ProtocolPostgres, "select", "pg_stat_statements", startAccounts, runPgbench, `tps = ([\d.]+)`, 1000},
		{"mariadb", ProtocolMySQL, "select", "performance_schema", startSbtest, runSysbench, `queries: +\d+ +\(([\d.]+)`, 1000},
		{"postgresql-transaction", ProtocolPostgres, "select", "", startAccounts, runTransactions, `tps = ([\d.]+)`, 400},
		{"redis", ProtocolRedis, "read", "", startRedis, runRedisBenchmark, `"GET","([\d.]+)"`, 10_000}, // it times in ms
	} {
		b.Run(p.name, p.compare)
	}
}

func (p pointSelect) compare(b *testing.B) {
	var native float64
	if p.native != "" {
		b.Run(p.native, func(b *testing.B) { native = p.measure(b, p.start(b, true)) })
	}

	db := p.start(b, false)
	base := p.measure(b, db)
	probed := map[Mode]float64{}
	for _, mode := range testModes(b) {
		b.Run(string(mode), func(b *testing.B) {
			timer := openTimer(b, mode)
			require.NoError(b, timer.TimeDiskWaits())
			require.NoError(b, timer.Set([]Watched{{
				ID: p.name, Protocol: p.protocol, Ports: []uint16{db.Port}, Slow: 100 * time.Millisecond,
				CgroupID: dbserver.CgroupID(b, db.Cgroup), PIDs: dbserver.PIDs(b, db.Cgroup),
			}}))
			_, stop := listenUntil(b, timer)
			p.run(b, db, instructionWarmup) // the text gets its digest
			stop()
			probed[mode] = p.measure(b, db)
			ops, err := timer.Read(p.name)
			require.NoError(b, err)
			want := uint64(instructionWarmup + instructionRuns*p.statements)
			require.True(b, slices.ContainsFunc(ops, func(o Operation) bool { return o.Name == p.operation && o.Count == want }),
				"%d statements were counted as %+v", want, ops)
			p.report(b, string(mode)+"-programs", p.measurePrograms(b, db, timer), 0)
		})
	}

	base = min(base, p.measure(b, db)) // a disturbed baseline would make all monitoring look cheaper
	p.report(b, "unmonitored", base, 0)
	if native > 0 {
		native -= base
		p.report(b, p.native, native, 0)
	}

	for _, mode := range slices.Sorted(maps.Keys(probed)) {
		p.report(b, string(mode), probed[mode]-base, native)
	}
}

const (
	instructionWarmup = 100
	instructionRuns   = 3
)

// measure returns the instructions per statement of the cheapest run, because other work can only add to them.
func (p pointSelect) measure(b *testing.B, db *dbserver.Database) float64 {
	least := math.Inf(1)
	for range instructionRuns {
		out := p.run(b, db, p.statements)
		found := regexp.MustCompile(p.rate).FindStringSubmatch(out)
		require.NotNil(b, found, out)
		rate, err := strconv.ParseFloat(found[1], 64)
		require.NoError(b, err)
		b.Logf("%.0f instructions", float64(time.Second)/rate)
		least = min(least, float64(time.Second)/rate)
	}
	return least
}

// measurePrograms returns the instructions per statement inside the programs, without their hooks. The client and the
// server do not affect it, so it shows changes that are smaller than the variation of measure.
func (p pointSelect) measurePrograms(b *testing.B, db *dbserver.Database, timer *Statements) float64 {
	statistics, err := MeasureRunTime()
	require.NoError(b, err)
	defer statistics.Close()
	least := math.Inf(1)
	for range instructionRuns {
		before := programTime(b, timer)
		p.run(b, db, p.statements)
		each := float64(programTime(b, timer)-before) / float64(p.statements)
		b.Logf("%.0f instructions in programs", each)
		least = min(least, each)
	}
	return least
}

func (p pointSelect) report(b *testing.B, name string, value, goal float64) {
	line := map[string]any{"name": p.name + "/" + name, "value": math.Round(value), "unit": "instructions"}
	if goal > 0 {
		line["goal"] = math.Round(goal)
		line["ok"] = value < goal
	}
	text, err := json.Marshal(line)
	require.NoError(b, err)
	fmt.Printf("\n%s\n", text)
}

func startAccounts(b *testing.B, native bool) *dbserver.Database {
	setting := "shared_preload_libraries="
	if native {
		setting = "pg_stat_statements.track_planning=off" // its default
	}
	db := dbserver.Postgres(b, dbserver.Dir(b), dbserver.Port(b), dbserver.Cgroup(b), setting, "ssl=off", "jit=off")
	dbserver.DialPostgres(b, "tcp4", db.Address()).Query(
		"CREATE TABLE pgbench_accounts (aid int PRIMARY KEY, abalance int); INSERT INTO pgbench_accounts VALUES (54321, 0)")
	return db
}

const selectAccount = "SELECT abalance FROM pgbench_accounts WHERE aid = 54321;\n"

func runPgbench(b *testing.B, db *dbserver.Database, n int) string {
	return runScript(b, db, n, selectAccount)
}

// runTransactions wraps each select in the shortest transaction, for which templates cost the most.
func runTransactions(b *testing.B, db *dbserver.Database, n int) string {
	return runScript(b, db, n, "BEGIN;\n"+selectAccount+"COMMIT;\n")
}

func runScript(b *testing.B, db *dbserver.Database, n int, text string) string {
	script := filepath.Join(b.TempDir(), "select.sql")
	require.NoError(b, os.WriteFile(script, []byte(text), 0o600))
	return dbserver.Run(b, "/usr/lib/postgresql/15/bin/pgbench", "-n", "-f", script, "-t", fmt.Sprint(n),
		"postgres://postgres@"+db.Address()+"/postgres?sslmode=disable&gssencmode=disable")
}

func startSbtest(b *testing.B, native bool) *dbserver.Database {
	db := dbserver.MariaDB(b, dbserver.Dir(b), dbserver.Port(b), dbserver.Cgroup(b),
		fmt.Sprint("--performance-schema=", boolean(native)))
	db.MariaDB(b, "CREATE TABLE sbtest.sbtest1 (id int PRIMARY KEY, c char(120)); INSERT INTO sbtest.sbtest1 VALUES (1, REPEAT('7', 119))")
	return db
}

func runSysbench(b *testing.B, db *dbserver.Database, n int) string {
	return dbserver.Run(b, "sysbench", "oltp_point_select", "--mysql-host=127.0.0.1", fmt.Sprint("--mysql-port=", db.Port),
		"--mysql-password="+dbserver.MariaDBUser, "--table-size=1", "--db-ps-mode=disable", "--time=0", fmt.Sprint("--events=", n), "run")
}

func startRedis(b *testing.B, _ bool) *dbserver.Database {
	db := dbserver.Redis(b, dbserver.Dir(b), dbserver.Port(b), dbserver.Cgroup(b))
	dbserver.Run(b, "redis-cli", "-p", fmt.Sprint(db.Port), "SET", "key:__rand_int__", "value")
	return db
}

func runRedisBenchmark(b *testing.B, db *dbserver.Database, n int) string {
	return dbserver.Run(b, "redis-benchmark", "-p", fmt.Sprint(db.Port), "-t", "get", "-c", "1", "-n", fmt.Sprint(n), "--csv")
}
