//go:build scenario

package scenarios

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/cmd/test/testbed/expect"
)

// Memory grows when processes are killed or writes would fail, and not when a cache fills by design.
func TestMemoryEvidence(t *testing.T) {
	testbed.Run(t, testbed.Options{Long: true}, func(b *testbed.Bed) {
		b.Together(map[string]func(*testbed.Bed){
			"killed report": killedReportGrows, "killed snapshot": killedSnapshotGrows,
			"full Redis": fullRedisGrows, "evicting Redis": evictingRedisStays,
			"full pool": fullBufferPoolStays, "memory table": memoryTableGrows,
		})
	})
}

// The same allocation ends a container twice: first on a full node without MemoryPressure, and then at its own limit.
// Its page cache has reached that limit before.
func TestOnlyAKillAtTheOwnLimitCausesGrowth(t *testing.T) {
	testbed.Run(t, testbed.Options{}, func(b *testbed.Bed) {
		db := b.Redis("store-0", testbed.Spec{Memory: "512Mi"})
		b.Policy("store", "engine: redis, "+growingMemory)
		prepare := db.Exec("echo 1000 >/proc/1/oom_score_adj; cd /data; truncate -s 600M f && cat f >/dev/null && rm f")
		require.NoError(b.T, prepare.Wait(b.T.Context()), prepare.Tail())
		allocate := func(restarts int32) {
			awaitDemand(b, db.Name, "memory", "Steady")
			out, _ := db.AwaitUp().Try("SETBIT key 4294967295 1")
			b.Until("the server restarts after: "+out, func() bool { return db.Status().RestartCount == restarts })
			require.Equal(b.T, "OOMKilled", db.Status().LastTerminationState.Terminated.Reason)
		}

		free := b.LimitPodMemory(100)
		allocate(1)
		free()
		neverResized(b, db.Name, "memory grow", 20*time.Second, func() bool { return db.MemoryMiB() > 512 })

		allocate(2)
		awaitAutomaticResize(b, "store", "OOMKilled", "Complete")
	})
}

const (
	growingMemory = "autoscale: {mode: Auto, memory: {min: 128Mi, max: 1Gi}}"
	growingCache  = "autoscale: {mode: Auto, cache: Follow, memory: {min: 128Mi, max: 1Gi}}"
	boundedRedis  = "--maxmemory 96mb --user probe on nopass +@all"
)

// succeedsAfterKills repeats a job that needs too much memory. Each kill must cause growth.
func succeedsAfterKills(b *testbed.Bed, db *testbed.Database, job func()) {
	awaitDemand(b, db.Name, "memory", "Steady")
	for range 4 {
		kills := db.AwaitUp().OOMKills()
		limit := db.MemoryMiB()

		job()
		if db.OOMKills() == kills {
			b.T.Logf("%d kills, %dMi", kills, db.MemoryMiB())
			require.Greater(b.T, db.MemoryMiB(), int64(128), "the job must not fit the first limit")
			return
		}

		b.Until("the kill causes growth", func() bool { return db.MemoryMiB() >= limit*3/2 })
	}
	b.T.Fatal("the job was killed four times")
}

func killedReportGrows(b *testbed.Bed) {
	db := b.Postgres("report-0", testbed.Spec{Memory: "128Mi", Args: "-c work_mem=256MB"})
	b.Policy("report", "engine: postgresql, "+growingMemory)
	var count string
	succeedsAfterKills(b, db, func() {
		count, _ = db.Try("SELECT count(DISTINCT g || repeat('x', 900)) FROM generate_series(1, 150000) g")
	})
	require.Equal(b.T, "150000", count)
	expectShown(b, db.Name, expect.Sizes, "memory grow")
}

func killedSnapshotGrows(b *testbed.Bed) {
	db := b.Redis("snapshot-0", testbed.Spec{Memory: "128Mi"})
	require.True(b.T, writeMiB(db, 0, 90))
	db.Query("SAVE")
	b.Policy("snapshot", "engine: redis, "+growingMemory)
	succeedsAfterKills(b, db, func() {
		db.Query("CONFIG SET rdb-key-save-delay 100000\nBGSAVE") // the snapshot outlasts the writes
		writeMiB(db, 0, 90)
	})
}

// writeMiB writes a range of a Redis server's data, and reports whether all writes succeeded.
func writeMiB(db *testbed.Database, from, to int) bool {
	var commands strings.Builder
	for mib := from; mib < to; mib++ {
		fmt.Fprintf(&commands, "EVAL \"for i=1,128 do redis.call('SETRANGE','k%d:'..i,7999,'x') end return 'done'\" 0\n", mib)
	}
	out, _ := db.Try(commands.String())
	return strings.Count(out, "done") == to-from
}

func fullRedisGrows(b *testbed.Bed) {
	db := b.Redis("store-0", testbed.Spec{Memory: "128Mi", Args: boundedRedis})
	b.Policy("store", "engine: redis, "+growingCache+", "+b.Probe("probe"))
	require.True(b.T, writeMiB(db, 0, 80))
	awaitAutomaticResize(b, "store", "CacheFull", "Complete")
	expectShown(b, db.Name, expect.Sizes, "memory grow CacheFull")
	limit := db.MemoryMiB()
	require.Greater(b.T, limit, int64(2*80), "room for a fork")
	require.True(b.T, writeMiB(db, 80, 105))
	neverResized(b, db.Name, "memory grow", 20*time.Second, func() bool { return db.MemoryMiB() != limit })
}

func evictingRedisStays(b *testbed.Bed) {
	db := b.Redis("lru-0", testbed.Spec{Memory: "128Mi", Args: boundedRedis + " --maxmemory-policy allkeys-lru"})
	b.Policy("lru", "engine: redis, "+growingCache+", "+b.Probe("probe"))
	require.True(b.T, writeMiB(db, 0, 150))
	awaitDemand(b, db.Name, "memory", "Steady")
	neverResized(b, db.Name, "memory grow", 40*time.Second, func() bool { return db.MemoryMiB() != 128 })
}

func fullBufferPoolStays(b *testbed.Bed) {
	db := b.MariaDB("pool-0", testbed.Spec{Memory: "448Mi", Args: "--innodb-buffer-pool-size=320M --innodb-doublewrite=0"})
	defer db.Delete()
	b.Policy("pool", "engine: mariadb, "+growingCache+", "+b.Probe("root"))
	db.Query("CREATE DATABASE d; USE d; CREATE TABLE t (id INT PRIMARY KEY, pad TEXT);" +
		"INSERT INTO t SELECT seq, REPEAT('x', 7000) FROM seq_1_to_50000")
	awaitDemand(b, db.Name, "memory", "Steady")
	neverResized(b, db.Name, "memory grow", 65*time.Second, func() bool { return db.MemoryMiB() != 448 })
	db.Query("SELECT sum(length(pad)) FROM d.t")
	neverResized(b, db.Name, "memory grow", 65*time.Second, func() bool { return db.MemoryMiB() != 448 })
}

// memoryTableGrows fills a table until it would not fit the original limit. The buffer pool keeps its size.
func memoryTableGrows(b *testbed.Bed) {
	db := startInnoDB(b, "sessions", 32)
	db.Query("CREATE DATABASE d; CREATE TABLE d.t (b VARBINARY(16000)) ENGINE=MEMORY")
	b.Policy("sessions", innoDBPolicy+b.Probe("root"))
	awaitDemand(b, db.Name, "memory", "Steady")
	for range 50 { // 4 MB each
		db.Query("USE d; INSERT INTO t SELECT REPEAT('x', 16000) FROM seq_1_to_250")
		time.Sleep(3 * time.Second)
	}

	awaitAutomaticResize(b, "sessions", "NearLimit", "Complete")
	expectShown(b, db.Name, expect.Sizes, "memory grow NearLimit")
	requireInnoDBSize(b, db, max(db.MemoryMiB(), 257), 32)
	require.Zero(b.T, db.OOMKills())
}
