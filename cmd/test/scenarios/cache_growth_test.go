//go:build scenario

package scenarios

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/cmd/test/testbed/expect"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	innoDBPolicy = "engine: mariadb, autoscale: {mode: Auto, cache: Follow, memory: {min: 256Mi, max: 384Mi}}, "
	// The host's disk can be so fast that a miss in the buffer pool is no reason to grow.
	readChannels = 32
	readTime     = time.Millisecond
)

// Clients read random rows of a table that exceeds the buffer pool. Growth stays only if it reduces the reads.
func TestCacheGrowthIsJudgedByItsEffect(t *testing.T) {
	testbed.Run(t, testbed.Options{Kubelet: "v1.32.0", MostlyIdle: true}, func(b *testbed.Bed) {
		b.Together(map[string]func(*testbed.Bed){
			"useful": afterCacheGrowth("ledger", 48, func(b *testbed.Bed, db *testbed.Database) {
				awaitDemand(b, db.Name, "memory", "checking whether")
				neverResized(b, db.Name, "CacheIneffective", 3*time.Minute, func() bool { return db.MemoryMiB() < 384 })
				awaitGrowthStatus(b, db.Name, "AtMaximum")
				requireInnoDBSize(b, db, 384, 72)
			}),
			"useless": afterCacheGrowth("archive", 8, func(b *testbed.Bed, db *testbed.Database) {
				awaitAutomaticResize(b, "archive", "CacheIneffective", "Running")
				expectShown(b, db.Name, expect.Sizes, "CacheIneffective")
				for _, controller := range b.Controllers() {
					controller.Crash()
					controller.Resume()
				}
				awaitAutomaticResize(b, "archive", "CacheIneffective", "Complete")
				awaitGrowthStatus(b, db.Name, "more memory did not reduce reads")
				requireInnoDBSize(b, db, 256, 8)
			}),
		})
	})
}

func afterCacheGrowth(name string, poolMiB int, check func(*testbed.Bed, *testbed.Database)) func(*testbed.Bed) {
	return func(b *testbed.Bed) {
		disk := b.SlowVolume(name + "-0")
		db := startInnoDB(b, name, poolMiB)
		db.Query("CREATE DATABASE sbtest; USE sbtest; CREATE TABLE sbtest1 (id INT PRIMARY KEY, c CHAR(1), pad TEXT);" +
			"INSERT INTO sbtest1 SELECT seq, 'c', REPEAT('x', 3500) FROM seq_1_to_20000")
		disk.Set(readChannels, readTime)
		b.Policy(name, innoDBPolicy+b.Probe("root")+", resize: {soak: {duration: 30s, limits: [{maxErrors: 1%}]}}")
		awaitDemand(b, db.Name, "memory", "Steady") // the guard cannot read a connection that is older than the monitoring
		load := b.Background("sysbench oltp_point_select run --time=0 --rate=100 --table-size=20000 --rand-type=uniform " +
			"--mysql-user=root --mysql-host=" + db.IP())
		awaitAutomaticResize(b, name, "CacheTooSmall", "Complete")
		expectShown(b, db.Name, expect.Sizes, "memory grow CacheTooSmall")
		requireInnoDBSize(b, db, 384, poolMiB*3/2)
		check(b, db)
		require.NoError(b.T, load.Died(), "the client exits if a statement fails")
	}
}

func startInnoDB(b *testbed.Bed, name string, poolMiB int) *testbed.Database {
	return b.MariaDB(name+"-0", testbed.Spec{Memory: "256Mi", Args: fmt.Sprintf("--innodb-buffer-pool-size=%dM "+
		"--innodb-buffer-pool-size-max=256M --innodb-flush-method=O_DIRECT --max-heap-table-size=1G "+
		"--innodb-log-file-size=32M", poolMiB)})
}

func requireInnoDBSize(b *testbed.Bed, db *testbed.Database, limitMiB int64, poolMiB int) {
	b.T.Helper()
	require.Equal(b.T, limitMiB, db.MemoryMiB())
	require.Equal(b.T, fmt.Sprint(poolMiB), db.Query("SELECT @@innodb_buffer_pool_size >> 20"))
}

func awaitAutomaticResize(b *testbed.Bed, policy, reason, phase string) {
	b.T.Helper()
	b.Eventually(fmt.Sprintf("a resize of %s for %s is %s", policy, reason, phase), func(c *assert.CollectT) {
		var list v1alpha1.InstanceResizeList
		require.NoError(c, b.Client.List(b.T.Context(), &list))
		assert.True(c, slices.ContainsFunc(list.Items, func(z v1alpha1.InstanceResize) bool {
			return z.Spec.Target.Policy == policy && z.Annotations["mooring.dev/autoscale-reason"] == reason &&
				string(z.Status.Phase) == phase
		}), growthStatus(b, policy+"-0"))
	})
}
