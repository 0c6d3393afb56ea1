//go:build scenario

package scenarios

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/cmd/test/testbed/expect"
)

// Reaching the CPU limit and waiting are evidence only if the database's work suffers.
func TestCPUEvidence(t *testing.T) {
	testbed.Run(t, testbed.Options{Long: true}, func(b *testbed.Bed) {
		b.Together(map[string]func(*testbed.Bed){
			"side process": sideProcessGrowsNothing, "table lock": tableLockChangesNothing, "runaway query": longQueryGrows,
			"replica": laggingReplicaGrows, "leader election": waitingSessionAllowsDecrease,
			"analyze": analyzeGrowsNothing, "bursts": backgroundBurstsAllowDecrease,
		})
	})
}

// A host process is busy before the database's load starts, so no pod is named and throughput does not fall.
func TestStarvedDatabaseKeepsItsSize(t *testing.T) {
	testbed.Run(t, testbed.Options{Alone: true}, func(b *testbed.Bed) {
		db := b.Postgres("orders-0", testbed.Spec{})
		b.ShareOneCPU(db.Pod)
		b.SetHostWeight(8)
		defer b.Background("exec taskset -c 0 " + burnCPU).Kill()
		load := db.Pgbench("SELECT count(*) FROM generate_series(1, 10000)", "-c 4")
		b.Policy("orders", "engine: postgresql, autoscale: {mode: Auto, shrinkAfter: 30s, cpu: {min: 800m, max: 1}}")
		awaitDemand(b, db.Name, "cpu", "NotThrottled")
		neverResized(b, db.Name, "cpu shrink", 45*time.Second, func() bool { return db.Millicores() < 1000 })
		require.NoError(b.T, load.Died())
	})
}

const growingCPU = "engine: postgresql, autoscale: {mode: Grow, cpu: {min: 100m, max: 200m}}"

func sideProcessGrowsNothing(b *testbed.Bed) {
	first := b.Postgres("backup-0", testbed.Spec{CPU: "100m"})
	second := b.Postgres("backup-1", testbed.Spec{CPU: "100m"})
	b.Policy("backup", growingCPU+", "+b.Probe("postgres"))
	second.Exec("gzip </dev/urandom >/dev/null")
	defer second.Delete()
	awaitDemand(b, second.Name, "cpu", "BackgroundWork")
	neverResized(b, second.Name, "cpu grow", 20*time.Second, func() bool {
		return max(first.Millicores(), second.Millicores()) > 100
	})
}

func analyzeGrowsNothing(b *testbed.Bed) {
	db := b.Postgres("analyzed-0", testbed.Spec{CPU: "100m"})
	defer db.Delete()
	db.Query("CREATE TABLE t AS SELECT n, md5(n::text) FROM generate_series(1, 200000) n")
	b.Policy("analyzed", growingCPU)
	awaitDemand(b, db.Name, "cpu", "Steady")
	db.Session("dba", "SET default_statistics_target = 1000; ANALYZE;")
	neverResized(b, db.Name, "cpu grow", 20*time.Second, func() bool { return db.Millicores() != 100 })
	b.Until("ANALYZE has ended", func() bool {
		return db.Query("SELECT analyze_count FROM pg_stat_user_tables") == "1"
	})
}

// Each burst is throttled, so every step of the decrease exceeds the default guard's share.
func backgroundBurstsAllowDecrease(b *testbed.Bed) {
	db := b.Postgres("bursts-0", testbed.Spec{CPU: "200m"})
	defer db.Delete()
	b.Policy("bursts", "engine: postgresql")
	db.Exec("while :; do timeout 0.5 gzip </dev/urandom >/dev/null; sleep 4; done")
	b.Admin().Await(`yes +(ok|warning|unknown .*no client has sent)`, "mooring", "get", "instances", db.Name)
	b.Kubectl("mooring", "resize", "--policy", "bursts", "--cpu", "160m", "--watch")
	require.EqualValues(b.T, 160, db.Millicores())
}

func tableLockChangesNothing(b *testbed.Bed) {
	db := b.Postgres("locked-0", testbed.Spec{CPU: "300m"})
	defer db.Delete()
	db.Query("CREATE TABLE t AS SELECT 1")
	db.Pgbench("SELECT * FROM t", "-c 40 -R 20")
	const bounds = "shrinkAfter: 30s, cpu: {min: 100m, max: 1200m}}"
	b.Policy("locked", "engine: postgresql, autoscale: {"+bounds)
	awaitDemand(b, db.Name, "cpu", "LowUsage")
	db.Session("migration", "BEGIN; LOCK t;")
	awaitDemand(b, db.Name, "cpu", "LockWaits")
	b.Policy("locked", "engine: postgresql, autoscale: {mode: Auto, "+bounds)
	neverResized(b, db.Name, "cpu (grow|shrink)", 45*time.Second, func() bool { return db.Millicores() != 300 })
}

func longQueryGrows(b *testbed.Bed) {
	db := b.Postgres("runaway-0", testbed.Spec{CPU: "100m"})
	defer db.Delete()
	b.Policy("runaway", growingCPU)
	db.Session("report", "SELECT count(*) FROM generate_series(1, 50000) a, generate_series(1, 50000) b;")
	b.Until("the limit grows before the statement ends", func() bool { return db.Millicores() == 200 })
	expectShown(b, db.Name, expect.Sizes, "cpu grow")
}

func laggingReplicaGrows(b *testbed.Bed) {
	primary := b.Postgres("source-0", testbed.Spec{})
	primary.Query("CREATE TABLE t (n int)")
	replica := b.PostgresReplica("standby-0", primary, testbed.Spec{CPU: "50m"})
	defer replica.Delete()
	defer primary.Delete()
	b.Policy("standby", "engine: postgresql, autoscale: {mode: Grow, cpu: {min: 50m, max: 100m}}, "+b.Probe("postgres"))
	primary.Pgbench("INSERT INTO t SELECT generate_series(1, 100000); TRUNCATE t", "")
	b.Until("the replica grows", func() bool { return replica.Millicores() == 100 })
	awaitAutomaticResize(b, "standby", "ReplicaLag", "Complete")
	expectShown(b, replica.Name, expect.Sizes, "cpu grow ReplicaLag")
	require.Zero(b.T, replica.Status().RestartCount)
}

func waitingSessionAllowsDecrease(b *testbed.Bed) {
	db := b.Postgres("election-0", testbed.Spec{CPU: "500m"})
	b.Policy("election", "engine: postgresql")
	db.Session("one", "SELECT pg_advisory_lock(1);")
	db.Session("two", "SELECT pg_advisory_lock(1);")
	b.Policy("election", "engine: postgresql, autoscale: {mode: Auto, shrinkAfter: 30s, cpu: {min: 400m, max: 1}}")
	b.Until("the idle server shrinks", func() bool { return db.Millicores() == 400 })
	expectShown(b, db.Name, expect.Sizes, "cpu shrink")
	require.Equal(b.T, "1", db.Query("SELECT count(*) FROM pg_locks WHERE NOT granted"))
}
