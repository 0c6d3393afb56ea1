//go:build scenario

package scenarios

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/cmd/test/testbed/expect"
)

func TestHealthFollowsFindings(t *testing.T) {
	testbed.Run(t, testbed.Options{CPU: "16", Memory: "16Gi"}, func(b *testbed.Bed) {
		b.Together(map[string]func(*testbed.Bed){
			"a lock is a problem":                lockIsAProblem,
			"a silenced lock hides no other":     silencedLockHidesNoOther,
			"an idle replica is not the slowest": idleReplicaIsNotTheSlowest,
			"a scan has server statistics":       scanHasServerStatistics,
			"a crash has a reason":               crashHasAReason,
		})
	})
}

func awaitMetric(b *testbed.Bed, pattern string) {
	b.Until("a metric matches "+pattern, func() bool { return regexp.MustCompile(pattern).MatchString(b.Metrics()) })
}

// startLockable returns a database whose clients update table b. Nobody uses table a.
func startLockable(b *testbed.Bed, name, policy string) *testbed.Database {
	db := b.Postgres(name+"-0", testbed.Spec{Args: "-c fsync=off"})
	db.Query("CREATE TABLE a AS SELECT 1 n; CREATE TABLE b AS SELECT 1 n")
	b.Policy(name, "engine: postgresql, "+policy)
	db.Pgbench("UPDATE b SET n = 2;", "-c 6 -R 20")
	b.Admin().Await(`yes +(ok|warning)`, "mooring", "get", "instances", db.Name)
	return db
}

func holdTable(b *testbed.Bed, db *testbed.Database, application, table string) {
	db.Session(application, "BEGIN; LOCK "+table+";")
	b.Admin().Await(application+".*idle in transaction", "mooring", "sessions", db.Name)
	db.Session("waiter", "UPDATE "+table+" SET n = 3;")
}

// One statement waits, and then all do.
func lockIsAProblem(b *testbed.Bed) {
	db := startLockable(b, "orders", "")
	awaitEvent := func(reason, severity string) {
		defer expectShown(b, db.Name, expect.Alerts, severity+" lock-shaped-wait")
		b.Eventually(reason, func(c *assert.CollectT) {
			assert.Regexp(c, `lock-shaped-wait \(`+severity+`\).*orders-0`, b.Events(reason))
		})
	}
	holdTable(b, db, "minor", "a")
	awaitEvent("FindingStarted", "warning")
	holdTable(b, db, "major", "b")
	awaitEvent("FindingEscalated", "critical")

	b.Admin().Await(`orders-0 .* critical .*lock-shaped-wait`, "mooring", "instances")
	b.Admin().Await(`critical finding: .*default/orders-0`, "mooring", "status")
	b.Admin().Await(`default/orders +[1-3]?\d `, "mooring", "inspect", "--policy", "orders")
	awaitMetric(b, `mooring_instance_finding\{.*lock-shaped-wait.*orders-0.*critical"\} 1`)
}

func silencedLockHidesNoOther(b *testbed.Bed) {
	db := startLockable(b, "jobs", b.Probe("postgres")+", findings: [{kind: lock-shaped-wait, application: leader, severity: silenced}]")
	holdTable(b, db, "leader", "b")
	b.Admin().Await(`jobs-0 .*silenced by policy: lock-shaped-wait`, "mooring", "instances")
	b.Admin().Await(`silenced\s+by\s+policy`, "mooring", "diagnose", db.Name)
	expectShown(b, db.Name, expect.Diagnosis, "silenced by policy")
	awaitMetric(b, `mooring_instance_finding_silenced\{.*lock-shaped-wait.*jobs-0`)
	expectShown(b, db.Name, expect.Alerts, "silenced lock-shaped-wait")
	announced := func() bool {
		return regexp.MustCompile("lock-shaped-wait.*jobs-0").MatchString(b.Events("FindingStarted"))
	}
	require.False(b.T, announced())
	b.Expect(expect.Result{Pod: db.Name, View: expect.Alerts, Never: "(warning|critical) lock-shaped-wait"})
	require.NotContains(b.T, b.Kubectl("mooring", "incidents", db.Name), "leader")

	holdTable(b, db, "payroll", "a")
	b.Until("the smaller lock is announced", announced)
	expectShown(b, db.Name, expect.Alerts, "(warning|critical) lock-shaped-wait")
	b.Admin().Await("payroll", "mooring", "incidents", db.Name)
}

// The members run only Mooring's probe and a health check, which is slower on the replica.
func idleReplicaIsNotTheSlowest(b *testbed.Bed) {
	primary := b.Postgres("idle-0", testbed.Spec{})
	replica := b.PostgresReplica("idle-1", primary, testbed.Spec{})
	b.Policy("idle", "engine: postgresql, "+strings.TrimSuffix(b.Probe("postgres"), "}")+", read: {period: 1s}}")
	primary.Pgbench("SELECT pg_sleep(0);", "-R 2")
	replica.Pgbench("SELECT pg_sleep(0.3);", "-R 2")
	b.Admin().Await(`idle-1 .*replica .*yes +(ok|warning)`, "mooring", "instances")
	require.NotContains(b.T, b.Kubectl("mooring", "diagnose", "--policy", "idle"), "the slowest is")
}

func scanHasServerStatistics(b *testbed.Bed) {
	db := b.Postgres("scan-0", testbed.Spec{
		Args: "-c shared_preload_libraries=pg_stat_statements -c max_parallel_workers_per_gather=0",
	})
	db.Query("CREATE EXTENSION pg_stat_statements; CREATE TABLE account AS SELECT generate_series(1, 500000) id;" +
		"CREATE INDEX by_id ON account (id); ANALYZE account")
	b.Policy("scan", "engine: postgresql, "+b.Probe("postgres"))
	db.Pgbench("SELECT * FROM account WHERE id = 424242;", "-c 2 -R 25")
	b.Admin().Await(`yes +(ok|warning)`, "mooring", "get", "instances", db.Name)
	db.Query("DROP INDEX by_id")

	const want = `(?s)server statistics: per call.*\s2\d{3}\s+logical\s+reads.*scans\s+without`
	out := b.Admin().Await(want, "mooring", "diagnose", db.Name, "-o", "wide")
	b.T.Log(out)
	require.NotRegexp(b.T, `\b424242\b`, out+b.Admin().Await(want, "mooring", "incidents", db.Name, "-o", "json"))
}

func crashHasAReason(b *testbed.Bed) {
	db := b.Redis("cache-0", testbed.Spec{})
	b.Policy("cache", "engine: redis")
	dba := b.User("dba", "mooring-diagnose")
	require.NotContains(b.T, dba.Await("cache-0", "mooring", "diagnose", db.Name), "exit code")
	db.Crash()
	b.T.Log(dba.Await(`exit code 137 .*CrashLoopBackOff.*\n.*permission to get pods/log`, "mooring", "diagnose", db.Name))
	db.Resume()
	dba.Await(`exit code 137 .*now: running`, "mooring", "diagnose", db.Name)
}
