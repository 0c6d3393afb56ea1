//go:build scenario

package scenarios

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// The memory decrease mostly waits, so it runs beside the case that needs the CPUs.
func TestDistributedTiDBUsableSize(t *testing.T) {
	testbed.Run(t, testbed.Options{Alone: true}, func(b *testbed.Bed) {
		b.SetPodWeight(8)
		b.Together(map[string]func(*testbed.Bed){
			"cpu-growth-unused": cpuGrowthNeedsMaxProcs, "memory-shrink": memoryShrinksInSteps,
		})
	})
}

const createNumbers = "CREATE TABLE test.numbers (id int PRIMARY KEY); INSERT INTO test.numbers " +
	"WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 600) SELECT n FROM s"

// computeOn keeps a server busy until it ends, or for some minutes.
func computeOn(db *testbed.Database) {
	const (
		clients = 6
		calls   = 400
	)
	const statement = "SELECT count(*) FROM test.numbers a, test.numbers b WHERE md5(concat(a.id, b.id)) = 'x';\n"
	for range clients {
		db.Session("", strings.Repeat(statement, calls))
	}
}

func coresUsed(db *testbed.Database) float64 {
	start := time.Now()
	before := db.CPUTime()
	time.Sleep(3 * time.Second)
	return (db.CPUTime() - before).Seconds() / time.Since(start).Seconds()
}

func cpuGrowthNeedsMaxProcs(b *testbed.Bed) {
	const moreThanOneCPU = 1.3
	db := b.TiDB("prices", testbed.Spec{CPU: "1"})
	db.Query(createNumbers)
	b.Policy("prices", "engine: tidb, autoscale: {mode: Grow, cpu: {min: 1, max: 2}}")
	computeOn(db)
	b.Admin().Await("ServerLimit", "get", "databasepolicy", "prices", "-o", "jsonpath={.status.autoscale}")
	assert.EqualValues(b.T, 1000, db.Millicores())
	b.Admin().Await("(?s)CPU saturation.*max-procs", "mooring", "diagnose", db.Name)

	assert.Regexp(b.T, "until it restarts.*max-procs", resizeAndWatch(b, "prices", "--cpu", "2"))
	assert.Less(b.T, coresUsed(db), moreThanOneCPU)

	// With the advice, a server that starts with one CPU uses the second.
	b.Policy("prices", "engine: tidb, resize: {reapply: false}")
	db.Crash()
	db.Delete()
	config := []byte("enable-telemetry = false\n[performance]\nmax-procs = 2\n")
	require.NoError(b.T, os.WriteFile(filepath.Join(b.Volume(db.Name), "tidb.toml"), config, 0o644))
	db.Create()
	computeOn(db.AwaitUp())
	require.EqualValues(b.T, 1000, db.Millicores())
	b.Policy("prices", "engine: tidb, autoscale: {mode: Grow, cpu: {min: 1, max: 2}}")
	b.Until("the server uses the second CPU", func() bool { return coresUsed(db) > moreThanOneCPU })
	db.Crash()
}

func memoryShrinksInSteps(b *testbed.Bed) {
	db := b.TiDB("reports", testbed.Spec{Memory: "4Gi"})
	db.Query(createNumbers + "; SET GLOBAL tidb_enable_tmp_storage_on_oom = OFF")
	b.Policy("reports", "engine: tidb, "+b.Probe("root"))
	b.Admin().Await("in 5 steps", "mooring", "resize", "--policy", "reports", "--memory", "2Gi", "--dry-run")
	b.Kubectl("mooring", "resize", "--policy", "reports", "--memory", "2Gi")

	for limit := int64(4096); limit != 2048; {
		b.Until(fmt.Sprintf("the limit is below %dMi", limit), func() bool { return db.MemoryMiB() < limit })
		limit = db.MemoryMiB()
		own := positiveNumber(b, `(\d+)`, db.Query("SELECT memory_limit >> 20 FROM information_schema.memory_usage"))
		b.T.Logf("TiDB cancels at %dMi of %dMi", own, limit)
		require.Less(b.T, int64(own), limit)
	}
	_, err := db.Try("SET tidb_mem_quota_query = 0; " +
		"SELECT count(DISTINCT concat(a.id, '/', b.id, repeat('x', 20000))) FROM test.numbers a, test.numbers b")
	assert.ErrorContains(b.T, err, "8176")
	assert.Zero(b.T, db.OOMKills())
}
