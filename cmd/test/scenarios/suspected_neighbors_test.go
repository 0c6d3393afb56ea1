//go:build scenario

package scenarios

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/cmd/test/testbed/expect"
)

const (
	growHeap = `perl -e '$heap = "x"; $heap x= 75 << 20; sleep'`
	// readFiles reads each part three times, so that its pages become active.
	readFiles = `truncate -s 200M /data/sparse; perl -e 'open F, "/data/sparse"; for ($n = 0; ; $n++) {
		sysseek F, $n / 3 % 200 << 20, 0; sysread F, $chunk, 1 << 20; select undef, undef, undef, 0.01 }'`
)

// These neighbors are found by comparison with an earlier time, which must survive a restart of the agent.
func TestCacheAndNetworkNeighbors(t *testing.T) {
	testbed.Run(t, testbed.Options{Calm: true}, func(b *testbed.Bed) {
		defer logNeighborEvents(b)
		concurrently(b, displaceCache, fillLink)
		b.Eventually("the baselines are stored", func(c *assert.CollectT) {
			stored, err := os.ReadFile(b.HostPath("/var/lib/mooring/isolation.json"))
			require.NoError(c, err)
			assert.Contains(c, string(stored), "/page_cache")
			assert.Contains(c, string(stored), "/network")
		})
		b.Agent().Crash()
		b.Agent().Resume()
		n := neighborhood{Bed: b}
		n.awaitExplanation("catalog-0", "batch/heap is suspected of competing for the page cache")
		n.awaitExplanation("orders-0", "batch/upload is suspected of competing for the network")
		require.NotContains(t, b.Events("NeighborSuspected"), "orders-1 for the network")
		b.Expect(expect.Result{Pod: "orders-1", View: expect.Neighbors, Never: "for the network"})
		require.NotRegexp(t, "(clients|upload) [^:]* for the page cache", b.Events("NeighborSuspected"))
		b.Expect(expect.Result{View: expect.Neighbors, Never: "(clients|upload) for the page cache"})
	})
}

// displaceCache fills the node's memory. One pod's files, and then another's heap, evict a table from the page cache.
func displaceCache(b *testbed.Bed) {
	bestEffort := func(p *corev1.Pod) { p.Spec.Containers[0].Resources = corev1.ResourceRequirements{} }
	s := startOnDisk(b, "catalog-0", 12000, testbed.Spec{Edit: bestEffort})
	s.resource = "page cache"
	s.query(4, 15)
	b.Policy("catalog", "engine: postgresql")
	s.requireNoSuspect(17 * time.Second)
	b.LeaveBestEffortMemory(20 << 20)

	files := b.StartPod("files", readFiles, testbed.Spec{Namespace: "batch", Edit: bestEffort})
	s.awaitEvent("NeighborSuspected", "files")
	files.Delete()
	require.NoError(b.T, os.Remove(b.Volume("files")+"/sparse"))
	s.db.Query("SELECT count(filler) FROM t")

	b.StartPod("heap", growHeap, testbed.Spec{Namespace: "batch", Edit: bestEffort})
	s.awaitEvent("NeighborSuspected", "heap")
}

// fillLink saturates the link to the clients of orders-0. The client of orders-1 only becomes quieter, which also raises
// the round-trip time, because each request acknowledges the previous reply.
func fillLink(b *testbed.Bed) {
	n := neighborhood{b, "network"}
	behindLink := b.Postgres("orders-0", testbed.Spec{})
	elsewhere := b.Postgres("orders-1", testbed.Spec{})
	clients := b.StartPod("clients", "echo 'SELECT 1' | PGUSER=postgres pgbench -n -f - -T 9999 -R 100 -L 200 -h "+
		behindLink.IP()+" & socat -u TCP-LISTEN:5001,fork OPEN:/dev/null", testbed.Spec{})
	shape := b.Background("tc qdisc add dev " + clients.Link() + " root tbf rate 24mbit burst 16k latency 80ms")
	require.NoError(b.T, shape.Wait(b.T.Context()))
	busy := elsewhere.Pgbench("SELECT 1", "-R 250")
	b.Policy("orders", "engine: postgresql")
	n.requireNoSuspect(35 * time.Second)

	require.NoError(b.T, busy.Kill())
	elsewhere.Pgbench("SELECT 1", "-R 40")
	// The option selects Reno, which fills the queue whatever the machine's default congestion control is.
	send := "socat -u OPEN:/dev/zero TCP:" + clients.IP() + ":5001,setsockopt-string=6:13:reno"
	b.StartPod("upload", "for _ in 1 2 3 4; do "+send+" & done; wait", testbed.Spec{Namespace: "batch"})
	n.awaitEvent("NeighborSuspected", "upload")
}
