//go:build scenario

package scenarios

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/internal/testbed"
)

// Each load never changes, and its bursts need much more CPU than its mean. No decrease is followed by growth.
func TestSteadyBurstsSettle(t *testing.T) {
	const report = "SELECT sum(abalance) FROM pgbench_accounts;\n"
	const nextBatch = "SELECT (3000 - extract(epoch FROM now()) * 1000 % 3000)::int AS ms \\gset\n\\sleep :ms ms\n"
	testbed.Run(t, testbed.Options{Kubelet: "v1.32.0", Alone: true}, func(b *testbed.Bed) {
		b.Together(map[string]func(*testbed.Bed){
			"tpcb":  settles("tpcb", "SELECT 1", "-R 80 -b tpcb-like@1000"),
			"mixed": settles("mixed", report, "-R 100 -b select-only@19"),
			"batch": settles("batch", report+report+nextBatch, ""),
		})
	})
}

func settles(name, script, flags string) func(*testbed.Bed) {
	return func(b *testbed.Bed) {
		// Autovacuum would change the load: its first run comes after 60 s, which is twice this shrinkAfter.
		db := b.Postgres(name+"-0", testbed.Spec{CPU: "300m", Args: "-c synchronous_commit=off -c autovacuum=off"})
		require.NoError(b.T, b.Command("pgbench -i -q -h "+db.IP()).Run())
		load := db.Pgbench(script, "-c 8 "+flags)
		b.Policy(name, "engine: postgresql, autoscale: {mode: Auto, shrinkAfter: 30s, cpu: {min: 100m, max: 2}}")
		awaitGrowthStatus(b, db.Name, "Steady")
		sizes, used := []int64{300}, db.CPUTime()
		const length = 225 * time.Second
		defer func() { b.T.Logf("usage %dm, limits %v", 1000*(db.CPUTime()-used)/length, sizes) }()
		b.Never("a decrease is followed by growth", length, func() bool {
			sizes = slices.Compact(append(sizes, db.Millicores()))
			n := len(sizes)
			return n >= 3 && sizes[n-2] < min(sizes[n-3], sizes[n-1])
		})
		require.NoError(b.T, load.Died())
	}
}
