//go:build scenario

package scenarios

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/internal/testbed"
)

const (
	diskService = 3 * time.Millisecond
	fileIO      = "sysbench fileio --file-num=1 --file-total-size=16M --file-extra-flags=direct --file-test-mode=rndrd --time=0 run "
)

// PostgreSQL reads a table that does not stay in its cache, from a disk that it shares with other pods.
func TestDiskNeighbors(t *testing.T) {
	testbed.Run(t, testbed.Options{Alone: true}, func(b *testbed.Bed) {
		disk := b.SlowDisk()
		disk.Set(32, diskService)
		db := b.Postgres("orders-0", testbed.Spec{CPU: "8", Args: "-c shared_buffers=2MB -c autovacuum=off -c enable_seqscan=off -c enable_bitmapscan=off"})
		table := db.Query(`CREATE UNLOGGED TABLE t (id int PRIMARY KEY, filler char(500)) WITH (fillfactor = 10);
			INSERT INTO t SELECT generate_series(0, 6000), ''; VACUUM ANALYZE t; CREATE TABLE plan AS SELECT 1 AS pages;
			SELECT pg_relation_filepath('t')`)
		require.NoError(t, db.Exec("cd /data; head -c 16M /dev/zero >test_file.0; sync -f .").Wait(t.Context()))
		db.Exec("while dd if=/data/db/" + table + " iflag=nocache count=0 status=none; do sleep 2; done")
		disk.Count(db.Pod)
		throttleBatch(b)
		b.Policy("orders", "engine: postgresql")
		db.Pgbench("SELECT count(filler) FROM t WHERE id = ANY (ARRAY(SELECT (random() * 6000)::int FROM plan, generate_series(1, pages)))",
			"-c 6 -R 20 -L 200")
		b.Never("a pod is suspected without cause", 15*time.Second, func() bool { return b.Events("NeighborSuspected") != "" })
		defer func() { t.Log(b.Events("NeighborSuspected"), b.Events("NeighborReleased")) }()
		read := func(n neighborhood, name, script string) {
			require.NoError(n.T, os.Symlink("orders-0", n.Volume(name)))
			disk.Count(n.StartPod(name, "cd /data; "+script, testbed.Spec{Namespace: "batch"}))
		}

		situation(b, "plan-change", func(n neighborhood) {
			read(n, "web", fileIO+"--threads=2 --rate=100")
			db.Query("UPDATE plan SET pages = 6")
			defer db.Query("UPDATE plan SET pages = 1")
			n.awaitExplanation("orders-0", "statements read more from the disk")
			n.requireInnocent("web")
		})
		situation(b, "slow-storage", func(n neighborhood) {
			read(n, "light", fileIO+"--threads=2 --rate=20")
			disk.Set(32, 8*diskService)
			n.awaitExplanation("orders-0", "the disk has become slower")
			n.requireInnocent("light")
		})
		situation(b, "busy-pod-on-slow-storage", func(n neighborhood) {
			disk.Set(32, 8*diskService)
			read(n, "busy", fileIO+"--threads=8")
			n.awaitExplanation("orders-0", "batch/busy is suspected[^/]*not confirmed")
			require.NotContains(n.T, n.Events("NoisyNeighbor"), "batch/busy")
		})
		disk.Set(1, diskService)
		situation(b, "two-readers-and-agent-restart", func(n neighborhood) {
			read(n, "first", fileIO+"--threads=16")
			read(n, "second", fileIO+"--threads=16")
			n.awaitEvent("NeighborSuspected", "first", "second")
			n.awaitEvent("NoisyNeighbor", "first", "second")
			n.Agent().Crash()
			n.Agent().Resume()
			n.awaitExplanation("orders-0", "batch/first competes for the disk[^/]*"+capHelped)
		})
		situation(b, "one-bulk-reader", func(n neighborhood) {
			read(n, "backup", fileIO+"--threads=1 --file-block-size=1M")
			n.awaitEvent("NeighborSuspected", "backup")
		})
		situation(b, "periodic", func(n neighborhood) {
			read(n, "periodic", "while :; do timeout 1 "+fileIO+"--threads=32; sleep 2; done")
			n.awaitEvent("NeighborSuspected", "periodic")
		})
	})
}
