//go:build scenario

package scenarios

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/cmd/test/testbed/expect"
)

// A batch job starts on the CPU of a database. It is named and capped, and a quiet pod is not.
func TestCPUNeighborIsNamedAndCapped(t *testing.T) {
	testbed.Run(t, testbed.Options{Alone: true}, func(b *testbed.Bed) {
		db := b.Postgres("orders-0", testbed.Spec{})
		export := b.StartPod("export", "sleep infinity", testbed.Spec{Namespace: "batch", CPU: "16"})
		quiet := b.StartPod("quiet", "sleep infinity", testbed.Spec{Namespace: "batch"})
		b.ShareOneCPU(db.Pod, export, quiet)
		b.Declare("NodePool", "shared", `nodeSelector: {matchLabels: {kubernetes.io/os: linux}},
			isolation: {noisyNeighbors: Throttle, throttleNamespaces: [batch]}`)
		b.Policy("orders", "engine: postgresql")
		db.Pgbench("SELECT count(*) FROM generate_series(1, 10000)", "-c 4 -R 50")
		b.Never("a pod is capped without cause", 20*time.Second, func() bool { return b.Events("NeighborCapped") != "" })
		b.Expect(expect.Result{View: expect.Neighbors, Never: "capped"})

		export.Exec("sysbench cpu --threads=4 --time=0 run")

		b.Until("the job is capped", func() bool { return export.Millicores() < 1000 })
		expectShown(b, db.Name, expect.Neighbors, "capped batch/export")
		b.Until("the job is named", func() bool { return strings.Contains(b.Events("NoisyNeighbor"), "batch/export") })
		expectShown(b, db.Name, expect.Neighbors, "named batch/export")
		require.NotContains(t, b.Events("NoisyNeighbor"), "batch/quiet")
		require.EqualValues(t, 1000, quiet.Millicores())
		b.Expect(expect.Result{View: expect.Neighbors, Never: "(named|capped) batch/quiet"})
	})
}
