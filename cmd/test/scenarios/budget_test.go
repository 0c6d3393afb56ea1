//go:build scenario

package scenarios

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const withAllWork = "probe: {secretRef: {name: probe-mooring}, plans: true, inspect: true}"

// Plans, inspections and statistics are on, for servers on which they once did harm.
func TestOptionalWorkDoesNoHarm(t *testing.T) {
	testbed.Run(t, testbed.Options{AgentFlags: []string{"--history-min-free=0"}}, func(b *testbed.Bed) {
		b.Probe("mooring")
		b.Together(map[string]func(*testbed.Bed){
			"unfinished-update": unfinishedUpdate, "long-texts": longTextsStayOnDisk, "partitions": partitionsAreNotLocked,
			"costly-plans": costlyPlansHaveAnAnswer, "last-connection": lastConnectionStaysFree, "many-tables": manyTablesAreAudited,
			"unopened-tables": unopenedTablesStayClosed, "untrusted-code": untrustedCodeIsNotPlanned,
		})
	})
}

// startPlanned starts PostgreSQL with the shipped grants and a schema, and turns all optional work on.
func startPlanned(b *testbed.Bed, policy string, spec testbed.Spec, schema string) *testbed.Database {
	spec.Args += " -F"
	db := b.Postgres(policy+"-0", spec)
	db.Query(grantScripts(b, "postgresql.sql") + schema)
	b.Policy(policy, "engine: postgresql, "+withAllWork)
	return db
}

// forEach runs a statement with %1$s replaced by each number below count.
func forEach(count int, statement string) string {
	return fmt.Sprintf("DO $$ BEGIN FOR i IN 0..%d LOOP EXECUTE format($f$%s$f$, i); "+
		"IF i %% 100 = 99 THEN COMMIT; END IF; END LOOP; END $$;", count-1, statement)
}

// awaitPlan waits until the answer of query-plan for a statement matches a pattern, whether or not it has a plan.
func awaitPlan(b *testbed.Bed, db *testbed.Database, statement, pattern string) {
	b.T.Helper()
	digest := awaitDigest(b, db, statement)
	b.Eventually("the plan shows "+pattern, func(c *assert.CollectT) {
		time.Sleep(2 * time.Second) // the queries of a namespace are rate-limited
		out, err := b.Admin().Try("mooring", "query-plan", db.Name, digest)
		assert.Regexp(c, pattern, strings.Join(strings.Fields(fmt.Sprint(out, " ", err)), " "))
	})
}

func anonymousMiB(b *testbed.Bed, db *testbed.Database) int64 {
	stat, err := os.ReadFile(db.CgroupFile("memory.stat", "memory.stat"))
	require.NoError(b.T, err)
	bytes, err := strconv.ParseInt(string(regexp.MustCompile(`(?m)^(?:total_rss|anon) (\d+)`).FindSubmatch(stat)[1]), 10, 64)
	require.NoError(b.T, err)
	return bytes >> 20
}

func unfinishedUpdate(b *testbed.Bed) {
	db := startPlanned(b, "typo", testbed.Spec{}, "CREATE TABLE t (a int)")
	db.Pgbench("SELECT a FROM t;", "-R 2")
	awaitPlan(b, db, "^select a from t", "Seq Scan on t")

	_, err := db.Try("UPDATE t SET a = 1 WHERE a IS DISTINCT;")
	require.ErrorContains(b.T, err, "syntax error")
	db.Pgbench("DELETE FROM t WHERE a = 1;", "-R 2")
	awaitPlan(b, db, "^delete from t", "Delete on t")
}

// The agent has only the start of the statement, and pg_stat_statements has all of it.
func longTextsStayOnDisk(b *testbed.Bed) {
	db := startPlanned(b, "texts", testbed.Spec{Args: "-c shared_preload_libraries=pg_stat_statements"},
		"CREATE EXTENSION pg_stat_statements; CREATE TABLE item (id int); ALTER ROLE mooring SET log_statement = 'all'")
	db.Pgbench("SELECT id"+strings.Repeat(", id + 1", 1000)+" FROM item WHERE id IN (0"+strings.Repeat(", 100000", 5000)+");", "-R 1")
	awaitPlan(b, db, "^select id, ", "only a shortened text")
	require.Contains(b.T, db.Log(), "FROM pg_stat_activity WHERE query ~*", "the log must have the agent's search")
	assert.NotRegexp(b.T, `\.pg_stat_statements[^(]`, db.Log())
}

func partitionsAreNotLocked(b *testbed.Bed) {
	db := startPlanned(b, "events", testbed.Spec{}, "CREATE TABLE event (id int PRIMARY KEY, note text) PARTITION BY LIST (id);"+
		forEach(300, "CREATE TABLE event_%1$s PARTITION OF event FOR VALUES IN (%1$s)"))
	// A plan that opened this partition would report the lock instead.
	db.Session("maintenance", "BEGIN; LOCK event_0;")
	db.Pgbench("\\set id 7\nSELECT note FROM event WHERE id = :id;", "-M extended -R 2")
	awaitPlan(b, db, "^select note from event", "the plan is too large")
}

func costlyPlansHaveAnAnswer(b *testbed.Bed) {
	const (
		tables = 60
		depth  = 200
	)
	db := startPlanned(b, "reports", b.WithHypoPG(testbed.Spec{}), "CREATE EXTENSION hypopg;"+
		forEach(tables, "CREATE TABLE d%1$s AS SELECT n AS id, n AS code FROM generate_series(1, 6000) n")+"ANALYZE")
	join := "SELECT count(*) AS joined FROM d0"
	for i := 1; i < tables; i++ {
		join += fmt.Sprintf(" JOIN d%d ON d%[1]d.id = d%d.code", i, (i-1)/3)
	}

	nested := "SELECT 1 AS nested FROM d0 WHERE code = " +
		strings.Repeat("(SELECT max(id) FROM d1 WHERE code = ", depth) + "7" + strings.Repeat(")", depth)
	for _, c := range []struct{ name, statement, answer string }{
		{"joined", join + " WHERE d0.code = 7", "Current plan"},
		{"nested", nested, "its subqueries would exceed"},
	} {
		client := db.Pgbench(c.statement+";", "-R 0.3")
		awaitPlan(b, db, " as "+c.name, c.answer)
		client.Kill()
	}
}

func lastConnectionStaysFree(b *testbed.Bed) {
	// Of the 10 connections for ordinary accounts, the probe takes one.
	db := b.Postgres("full-0", testbed.Spec{Args: "-c max_connections=13 -c log_connections=on"})
	db.Query(grantScripts(b, "postgresql.sql"))
	db.Pgbench("SELECT 1;", "-c 8 -R 4")
	db.Await("^8$", "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'pgbench'")
	b.Policy("full", "engine: postgresql, "+withAllWork)

	const reason = "of the server's 10 connections are in use"
	awaitPlan(b, db, `^select \?`, reason)
	b.Eventually("the audit gives the reason", func(c *assert.CollectT) {
		assert.Contains(c, fmt.Sprint(auditOf(c, b.Admin(), "--policy", "full").Checks), reason)
	})
	assert.Equal(b.T, 1, strings.Count(db.Log(), "connection authorized: user=mooring"))
}

// The audit would measure one table, which DDL has locked.
func manyTablesAreAudited(b *testbed.Bed) {
	db := b.Postgres("tenants-0", testbed.Spec{Args: "-F -c autovacuum=off"})
	db.Query(grantScripts(b, "postgresql.sql") + forEach(2000, "CREATE TABLE t%1$s (id int)") +
		"INSERT INTO t500 SELECT generate_series(1, 5000); CREATE DATABASE empty")
	db.Session("migration", "BEGIN; ALTER TABLE t500 ADD note text;")
	b.Policy("tenants", "engine: postgresql, "+withAllWork)
	audit := awaitChecks(b, "tenants", query.CheckFailed, "primary-keys")
	assert.Contains(b.T, fmt.Sprint(audit.Checks), "checked 2000 tables")
}

func unopenedTablesStayClosed(b *testbed.Bed) {
	const (
		tables   = 1000
		limitMiB = 512
	)
	db := b.MariaDB("ledgers-0", testbed.Spec{
		Memory: fmt.Sprint(limitMiB, "Mi"),
		Args:   "--innodb-flush-log-at-trx-commit=0 --innodb-file-per-table=0 --debug-no-sync --innodb-stats-persistent=0",
	})
	schema := "CREATE DATABASE shop; USE shop; CREATE TABLE t0 (id int"
	for i := range 40 {
		schema += fmt.Sprintf(", c%d varchar(40)", i)
	}
	schema += ");"
	for i := 1; i < tables; i++ {
		schema += fmt.Sprintf("CREATE TABLE t%d LIKE t0;", i)
	}
	db.Query(schema)
	_, _ = db.Try("SHUTDOWN") // the connection can end before the answer
	b.Until("the server has restarted", func() bool { return db.Status().RestartCount > 0 })
	db.AwaitUp()

	before := anonymousMiB(b, db)
	b.Policy("ledgers", "engine: mariadb, "+withAllWork)
	audit := awaitChecks(b, "ledgers", query.CheckFailed, "primary-keys")
	assert.Contains(b.T, fmt.Sprint(audit.Checks), "share of the server's memory")
	assert.LessOrEqual(b.T, anonymousMiB(b, db)-before, int64(limitMiB/20))
}

func untrustedCodeIsNotPlanned(b *testbed.Bed) {
	db := startPlanned(b, "cards", testbed.Spec{}, "")
	cases, err := os.ReadFile("testdata/untrusted_plans.sql")
	require.NoError(b.T, err)
	db.Query(string(cases))

	db.Query("REVOKE mooring_trusted FROM analyst; ALTER FUNCTION mooring.explain OWNER TO mooring_planner")
	db.Pgbench("SELECT n FROM guarded;", "-U analyst -R 2 postgres")
	awaitPlan(b, db, "^select n from guarded", `of the untrusted role "analyst"`)
}
