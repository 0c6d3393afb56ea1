//go:build scenario

package scenarios

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/mooring-dev/mooring/agent/soak"
	"github.com/mooring-dev/mooring/cmd/test/expect"
	"github.com/mooring-dev/mooring/cmd/test/internal/testbed"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// Each load never changes, and its bursts need much more CPU than its mean. No decrease is followed by growth.
// Autovacuum first runs after a minute. If a decrease is still in progress and statements wait, its guard undoes it.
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
		db := b.Postgres(name+"-0", testbed.Spec{CPU: "300m", Args: "-c synchronous_commit=off"})
		require.NoError(b.T, b.Command("pgbench -i -q -h "+db.IP()).Run())
		load := db.Pgbench(script, "-c 8 "+flags)
		b.Policy(name, "engine: postgresql, autoscale: {mode: Auto, shrinkAfter: 30s, cpu: {min: 100m, max: 2}}")
		awaitDemand(b, db.Name, "cpu", "Steady")
		sizes, used := []int64{300}, db.CPUTime()
		const length = 225 * time.Second
		defer func() { b.T.Logf("usage %dm, limits %v", 1000*(db.CPUTime()-used)/length, sizes) }()
		var decreased time.Time
		defer func() {
			if !decreased.IsZero() {
				b.Expect(expect.Result{Pod: db.Name, View: expect.Sizes, Never: "cpu grow", From: decreased})
			}
		}()
		interrupted := 0 // the length of sizes after that rollback
		b.Never("a decrease is followed by growth", length, func() bool {
			sizes = slices.Compact(append(sizes, db.Millicores()))
			n := len(sizes)
			if decreased.IsZero() && !slices.IsSorted(sizes) {
				decreased = time.Now()
			}
			reversed := n >= 3 && sizes[n-2] < min(sizes[n-3], sizes[n-1])
			if reversed && interrupted == 0 && rolledBackAfterAutovacuum(b, db, name) {
				interrupted = n
			}
			return reversed && n != interrupted
		})
		require.NoError(b.T, load.Died())
	}
}

// rolledBackAfterAutovacuum reports whether throttling has stopped a resize, and the server confirms that autovacuum
// has just processed its only large table. The measured step that contains the burst ends up to 10 seconds later.
func rolledBackAfterAutovacuum(b *testbed.Bed, db *testbed.Database, policy string) bool {
	var list v1alpha1.InstanceResizeList
	require.NoError(b.T, b.Client.List(b.T.Context(), &list))
	stopped := slices.ContainsFunc(list.Items, func(z v1alpha1.InstanceResize) bool {
		c := meta.FindStatusCondition(z.Status.Conditions, v1alpha1.ResizeComplete)
		return z.Spec.Target.Policy == policy && c != nil && c.Reason == "NotSteady" && strings.Contains(c.Message, "throttled")
	})
	age := db.Query(`SELECT extract(epoch FROM now() - greatest(last_autovacuum, last_autoanalyze))
		FROM pg_stat_user_tables WHERE relname = 'pgbench_accounts'`)
	b.T.Logf("a guard stopped the decrease: %t; seconds since autovacuum: %q", stopped, age)
	seconds, err := strconv.ParseFloat(strings.TrimSpace(age), 64)
	return stopped && err == nil && seconds < soak.StepEstimate.Seconds()
}
