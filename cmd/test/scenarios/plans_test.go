//go:build scenario

package scenarios

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/browser"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// baselineTime is how long a statement runs at its usual speed before a scenario breaks it.
const baselineTime = 70 * time.Second

var plansBed = testbed.Options{Alone: true, AgentFlags: []string{"--history-min-free=0"}}

// With MOORING_TEST_LOGS, the test keeps plan.png and plan.txt, the manual's picture and output.
func TestPlans(t *testing.T) {
	testbed.Run(t, plansBed, func(b *testbed.Bed) {
		for _, user := range []string{"mooring", "root", "postgres"} {
			b.Probe(user)
		}

		b.Together(map[string]func(*testbed.Bed){
			"postgresql": droppedIndexOnPostgres, "stale-statistics": staleStatistics, "no-harm": planningDoesNoHarm,
			"shards": slowShardHasAnotherPlan, "mongodb": runningOperationOfMongoDB,
			"mysql": func(b *testbed.Bed) {
				db := b.MySQL("cards-0", testbed.Spec{Memory: "1Gi"})
				db.Query("CREATE DATABASE shop;" + grantScripts(b, "mysql.sql"))
				droppedIndexUnderSysbench(b, db, "cards", "engine: mysql, "+withPlans("mooring"), "Full table scan")
			},
			"mariadb": func(b *testbed.Bed) {
				db := b.MariaDB("loans-0", testbed.Spec{})
				db.Query("CREATE DATABASE shop")
				droppedIndexUnderSysbench(b, db, "loans", "engine: mariadb, "+withPlans("root"), "Full table scan")
			},
		})
	})
}

func TestPlansOnTiDB(t *testing.T) {
	testbed.Run(t, plansBed, func(b *testbed.Bed) {
		b.Probe("mooring")
		db := b.TiDB("bank", testbed.Spec{})
		db.Query("CREATE DATABASE shop;" + grantScripts(b, "tidb.sql") + "GRANT SELECT ON shop.* TO mooring@'127.0.0.1', mooring@'::1';")
		out := droppedIndexUnderSysbench(b, db, "bank", "engine: tidb, "+withPlans("mooring"), "TableFullScan")
		assert.Regexp(b.T, `executed by the\s+server`, out)
		// The size of the estimated saving depends on which of sysbench's skewed, random values stands in for the parameters.
		assert.NotRegexp(b.T, `cannot\s+be\s+confirmed`, out)
	})
}

func withPlans(user string) string {
	return "probe: {secretRef: {name: probe-" + user + "}, plans: true}"
}

// grantScripts returns the shipped scripts of an engine, with the test bed's password.
func grantScripts(b *testbed.Bed, name string) (sql string) {
	for _, dir := range []string{"probes", "probes/plans"} {
		data, err := os.ReadFile(filepath.Join("../../../deploy", dir, name))
		require.NoError(b.T, err)
		sql += dbserver.WithPassword(string(data), "any")
	}
	return sql
}

// diagnosisOf returns an empty reply until the pod has a history.
func diagnosisOf(b *testbed.Bed, db *testbed.Database) *agentpb.DiagnoseReply {
	out, _ := b.Admin().Try("mooring", "diagnose", db.Name, "-o", "json")
	var reply query.Reply
	if json.NewDecoder(strings.NewReader(out)).Decode(&reply) != nil || len(reply.Instances) == 0 {
		return nil
	}
	return reply.Instances[0].Diagnosis.Value
}

// awaitDigest finds a statement by a pattern, as a DBA does in the output of top.
func awaitDigest(b *testbed.Bed, db *testbed.Database, pattern string) (id string) {
	b.T.Helper()
	b.Until("the agent has seen "+pattern, func() bool {
		out, _ := b.Ctl("instances", "-o", "json")
		var reply struct {
			Instances []struct {
				Pod     string
				Digests []struct{ ID, Text string }
			}
		}
		_ = json.Unmarshal([]byte(out), &reply) // it stays empty until the agent answers
		for _, in := range reply.Instances {
			for _, d := range in.Digests {
				if in.Pod == db.Name && regexp.MustCompile(pattern).MatchString(d.Text) {
					id = d.ID
				}
			}
		}
		return id != ""
	})
	return id
}

// awaitPlanFinding waits for an ongoing finding about a digest whose evidence and next step match a pattern.
func awaitPlanFinding(b *testbed.Bed, db *testbed.Database, digest, pattern string) (found *agentpb.Finding) {
	b.T.Helper()
	start := time.Now()
	b.Eventually("a finding shows "+pattern, func(c *assert.CollectT) {
		time.Sleep(2 * time.Second) // the queries of a namespace are rate-limited
		findings := diagnosisOf(b, db).GetExplain().GetFindings()
		i := slices.IndexFunc(findings, func(f *agentpb.Finding) bool {
			text := strings.Join(append(f.GetEvidence(), f.GetNext()), "\n")
			return f.GetDigest() == digest && f.GetUntil() == nil && regexp.MustCompile("(?s)"+pattern).MatchString(text)
		})
		require.GreaterOrEqual(c, i, 0, "%v", findings)
		found = findings[i]
	})
	b.T.Logf("the finding had the plans after %.0f s: %s", time.Since(start).Seconds(), found.GetTitle())
	return found
}

// followAdvice runs the DDL of a finding, and waits until no finding names the digest.
func followAdvice(b *testbed.Bed, db *testbed.Database, f *agentpb.Finding) {
	b.T.Helper()
	require.Equal(b.T, "create-index", f.GetAdvice()[0].GetAction())
	db.Query(f.GetAdvice()[0].GetArgument())
	awaitEnd(b, db, f.GetDigest())
	assert.Contains(b.T, b.Kubectl("mooring", "query-plan", db.Name, f.GetDigest()), "No index is advised")
}

func awaitEnd(b *testbed.Bed, db *testbed.Database, digest string) {
	b.T.Helper()
	b.Until("the finding has ended", func() bool {
		time.Sleep(2 * time.Second)
		page := diagnosisOf(b, db).GetExplain()
		return page != nil && !slices.ContainsFunc(page.GetFindings(), func(f *agentpb.Finding) bool {
			return f.GetDigest() == digest && f.GetUntil() == nil
		})
	})
}

// Nobody asks for the plan before the index is dropped, so the earlier one must come from tracking.
func droppedIndexOnPostgres(b *testbed.Bed) {
	db := b.Postgres("orders-0", b.WithHypoPG(testbed.Spec{}))
	db.Query(grantScripts(b, "postgresql.sql") + `CREATE EXTENSION hypopg;
CREATE TABLE customers AS SELECT n AS id, 'name ' || n AS name FROM generate_series(1, 20000) n;
CREATE TABLE orders AS SELECT n AS id, n % 20000 AS customer_id, n % 97 AS total FROM generate_series(1, 150000) n;
ALTER TABLE customers ADD PRIMARY KEY (id); CREATE INDEX orders_customer ON orders (customer_id)`)
	db.Query("ANALYZE")
	b.Policy("orders", "engine: postgresql, "+withPlans("mooring"))
	_, err := db.Try("SET ROLE mooring; SELECT * FROM orders")
	require.ErrorContains(b.T, err, "permission denied", "the grants must not let the account read rows")
	db.Pgbench(`\set c random(1, 19999)
SELECT c.name, o.total FROM customers c JOIN orders o ON o.customer_id = c.id WHERE c.id = :c ORDER BY o.id DESC;`,
		"-M prepared -c 2 -R 15 -L 1000")
	db.Pgbench("INSERT INTO orders VALUES (0, 0, 0);", "-R 2")
	digest := awaitDigest(b, db, "^select c.name")
	time.Sleep(baselineTime)

	db.Query("DROP INDEX orders_customer")
	f := awaitPlanFinding(b, db, digest, `plan before: [^\n]*orders_customer.*plan since [^\n]*Seq Scan on orders.*confirmed`)
	out := b.Kubectl("mooring", "query-plan", db.Name, digest)
	assert.Regexp(b.T, `(?s)Current plan.*generic.*▶[^\n]*Seq Scan on orders.*Earlier plan.*helps.*slows[^\n]*insert into orders`, out)
	out = b.Kubectl("mooring", "diagnose", db.Name) + "\n" + out
	require.NoError(b.T, os.WriteFile(filepath.Join(b.Dir, "logs", "plan.txt"), []byte(out), 0o600))

	tab := browser.NewTab(b.T)
	tab.Open(startUI(b, b.User("dba", "mooring-diagnose")))
	tab.Resize(1280, 1400)
	tab.Click(".fleet a", db.Name)
	tab.Click("td a", "select c.name")
	tab.Await(`one(".operator.costly", "Seq Scan on orders") && one(".command", "CREATE INDEX CONCURRENTLY")`)
	tab.Screenshot(filepath.Join(b.Dir, "logs", "plan.png"))
	tab.Open("about:blank")
	followAdvice(b, db, f)

	b.Until("the plans are stored", func() bool {
		files, _ := filepath.Glob(b.HostPath("/var/lib/mooring/history/v1/*/*.texts"))
		return slices.ContainsFunc(files, func(path string) bool {
			data, _ := os.ReadFile(path)
			return strings.Count(string(data), "plan/"+digest) >= 2
		})
	})
	b.Policy("orders", `engine: postgresql, statements: {text: "Off"}, `+withPlans("mooring"))
	b.Eventually("plans are hidden", func(c *assert.CollectT) {
		out, err := b.Admin().Try("mooring", "query-plan", db.Name, digest)
		assert.ErrorContains(c, err, "hidden")
		assert.NotContains(c, out+b.Kubectl("mooring", "diagnose", db.Name, "-o", "json"), "Seq Scan")
	})
}

// A queue is analyzed while all of its jobs are pending, and a batch then finishes nearly all of them.
func staleStatistics(b *testbed.Bed) {
	db := b.Postgres("jobs-0", testbed.Spec{Args: "-c autovacuum=off"})
	db.Query(grantScripts(b, "postgresql.sql") +
		`CREATE TABLE job AS SELECT n AS id, CASE WHEN n > 99990 THEN 0 ELSE 1 END AS state FROM generate_series(1, 100000) n;
CREATE INDEX ON job (state); ANALYZE job`)
	b.Policy("jobs", "engine: postgresql, "+withPlans("mooring"))
	db.Pgbench("SELECT sum(id) FROM job WHERE state = 0;", "-c 2 -R 15 -L 1000")
	digest := awaitDigest(b, db, "^select sum")
	time.Sleep(baselineTime)

	db.Query("UPDATE job SET state = 0; ANALYZE job; UPDATE job SET state = 1 WHERE id <= 99990; VACUUM job")
	f := awaitPlanFinding(b, db, digest,
		`plan before: [^\n]*job_state_idx.*plan since [^\n]*Seq Scan on job.*statistics of job may be stale`)
	assert.NotContains(b.T, f.GetNext(), "CREATE INDEX", "the index exists")
	db.Query("ANALYZE job")
	awaitEnd(b, db, digest)
}

// droppedIndexUnderSysbench returns the output of query-plan during the incident. sysbench prepares its statement.
func droppedIndexUnderSysbench(b *testbed.Bed, db *testbed.Database, policy, spec, scan string) string {
	sysbench := fmt.Sprintf("sysbench select_random_points --mysql-host=%s --mysql-port=%d --mysql-user=root --mysql-password=any "+
		"--mysql-db=shop --table-size=40000 --random_points=2 ", db.IP(), db.Port)
	_, err := rig.Run(b.Command(sysbench + "prepare"))
	require.NoError(b.T, err)
	db.Query("ANALYZE TABLE shop.sbtest1")
	b.Policy(policy, spec)
	b.Background(sysbench + "--time=0 --rate=15 --rand-type=uniform run")
	digest := awaitDigest(b, db, "^select id, k, c, pad")
	time.Sleep(baselineTime)

	db.Query("DROP INDEX k_1 ON shop.sbtest1")
	f := awaitPlanFinding(b, db, digest, `plan before: [^\n]*using k_1.*plan since [^\n]*`+scan+` on sbtest1.*missing index`)
	out := b.Kubectl("mooring", "query-plan", db.Name, digest)
	b.T.Log(out)
	followAdvice(b, db, f)
	return out
}

// Plans are enabled only after the statements were first seen, and the probe's account is a superuser.
func planningDoesNoHarm(b *testbed.Bed) {
	const (
		table  = `"账户 <i>"`
		column = `"客户""s"`
	)
	db := b.Postgres("audit-0", testbed.Spec{})
	db.Query(grantScripts(b, "postgresql.sql") + `CREATE TABLE calls (n int); CREATE TABLE ` + table + ` AS SELECT n AS ` + column +
		`, 0 AS balance
FROM generate_series(1, 20000) n; ANALYZE;
CREATE FUNCTION count_call() RETURNS int LANGUAGE sql SECURITY DEFINER AS 'INSERT INTO calls VALUES (1) RETURNING n';
CREATE FUNCTION claims_immutable() RETURNS int LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN count_call(); END'`)
	b.Policy("audit", "engine: postgresql, probe: {secretRef: {name: probe-postgres}}")
	const work = "BEGIN;\nUPDATE " + table + " SET balance = 1 WHERE " + column + " = 7;\nDELETE FROM " + table + ";\n" +
		"SELECT count_call();\nSELECT claims_immutable();\nSELECT n FROM calls WHERE n = 5;\nROLLBACK;"
	db.Pgbench(work, "-R 0.3")
	update := awaitDigest(b, db, "^update")
	plan := func(digest string) string {
		out, err := b.Admin().Try("mooring", "query-plan", db.Name, digest)
		return fmt.Sprint(out, err)
	}
	b.Until("plans are off", func() bool { return strings.Contains(plan(update), "set spec.probe.plans") })

	b.Policy("audit", "engine: postgresql, "+withPlans("postgres"))
	b.Admin().Await(`(?s)values\s+of\s+one\s+call.*Update on 账户 <i>.*ON "public".`+table+` \(`+column+`\);`, "mooring", "query-plan",
		db.Name, update)
	assert.Contains(b.T, plan(awaitDigest(b, db, "^delete")), "Delete on")
	assert.Contains(b.T, plan(awaitDigest(b, db, `^select count_call`)), "Result")
	lying := awaitDigest(b, db, "^select claims")
	for range 5 {
		assert.Contains(b.T, plan(lying), "would write")
	}
	assert.LessOrEqual(b.T, strings.Count(db.Log(), "the statement cannot be planned"), 2, "a failure must be remembered")
	assert.Equal(b.T, "0|20000|0", db.Query("SELECT (SELECT count(*) FROM calls), count(*), sum(balance) FROM "+table))
	assert.Contains(b.T, plan("select 1"), "not SQL")
	assert.Contains(b.T, plan("0123456789abcdef"), "no text of digest")

	reader := awaitDigest(b, db, "^select n from calls")
	migration := db.Session("migration", "BEGIN; ALTER TABLE calls ADD x int;")
	db.Await("1", "SELECT count(*) FROM pg_locks WHERE mode = 'AccessExclusiveLock' AND relation = 'calls'::regclass AND granted")
	assert.Contains(b.T, plan(reader), "is locked")
	assert.Equal(b.T, "0",
		db.Query(`SELECT count(*) FROM pg_stat_activity WHERE application_name = 'mooring' AND wait_event_type = 'Lock'`))
	assert.Regexp(b.T, `db_up\{[^}]*pod="audit-0"[^}]*\} 1`, b.Metrics())
	_, err := io.WriteString(migration, "ROLLBACK;\n")
	require.NoError(b.T, err)
	b.Admin().Await("Seq Scan on calls", "mooring", "query-plan", db.Name, reader)
}

func slowShardHasAnotherPlan(b *testbed.Bed) {
	var shards []*testbed.Database
	for i := range 2 {
		shards = append(shards, b.Postgres(fmt.Sprint("ledger-", i), testbed.Spec{Labels: map[string]string{"shard": fmt.Sprint("s", i)}}))
	}

	createEntries(shards[0], shards[1])
	for _, db := range shards {
		db.Query(grantScripts(b, "postgresql.sql"))
	}

	b.Policy("ledger", "engine: postgresql, shardLabel: shard, "+withPlans("mooring"))
	for _, db := range shards {
		defer db.Pgbench(entryLookup, "-c 2 -R 20 -L 1000").Kill()
	}

	digest := awaitDigest(b, shards[1], "^select amount")
	awaitPlanFinding(b, shards[1], digest, `ledger-0 of shard s0 has another plan: Index Scan on entry[^\n]*instead of Seq Scan on entry`)
	assert.Contains(b.T, b.Kubectl("mooring", "query-plan", shards[1].Name, digest), "Different plan on ledger-0")
}

func runningOperationOfMongoDB(b *testbed.Bed) {
	db := b.MongoDB("carts-0", testbed.Spec{})
	db.Query(`{"createUser": "root", "pwd": "any", "roles": ["clusterMonitor"]}
{"insert": "carts", "documents": [{"owner": 1}], "$db": "shop"}`)
	b.Policy("carts", "engine: mongodb, "+withPlans("root"))
	const find = `{"find": "carts", "filter": {"owner": 1, "$where": "sleep(3000) || 'hush'"}, "$db": "shop"}`
	db.Query(find)
	digest := awaitDigest(b, db, "^find carts")
	for _, stage := range []string{"COLLSCAN on carts", `IXSCAN on carts using \{owner: 1\}`} {
		b.Eventually("the plan is "+stage, func(c *assert.CollectT) {
			done := make(chan error)
			go func() { _, err := db.Try(find); done <- err }()
			out, err := b.Admin().Try("mooring", "query-plan", db.Name, digest)
			assert.NoError(c, <-done)
			assert.NoError(c, err)
			assert.Regexp(c, `(?s)Current plan[^▶]*▶[^\n]*`+stage, out)
			assert.NotContains(b.T, out, "hush")
		})
		db.Query(`{"createIndexes": "carts", "indexes": [{"key": {"owner": 1}, "name": "owner"}], "$db": "shop"}`)
	}
}
