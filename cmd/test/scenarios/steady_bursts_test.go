//go:build scenario

package scenarios

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/cmd/test/testbed/expect"
)

const burstsShrinkAfter = 30 * time.Second

// Each load never changes, and its bursts need much more CPU than its mean. No decrease is followed by growth, with
// one exception at most, which the kernel must confirm: statements that arrive at random may never have reached the
// limit in the short period before the decrease. Autovacuum first runs after a minute, often during a decrease.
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
		b.Policy(name, "engine: postgresql, autoscale: {mode: Auto, cpu: {min: 100m, max: 2}, shrinkAfter: "+
			burstsShrinkAfter.String()+"}")
		awaitDemand(b, db.Name, "cpu", "Steady")
		sizes := []int64{300}
		used := db.CPUTime()
		const length = 225 * time.Second
		defer func() { b.T.Logf("usage %dm, limits %v", 1000*(db.CPUTime()-used)/length, sizes) }()
		var decreased time.Time
		defer func() {
			if !decreased.IsZero() {
				b.Expect(expect.Result{Pod: db.Name, View: expect.Sizes, Never: "cpu grow", From: decreased})
			}
		}()
		throttling := throttleWatch{db: db}
		unwarned := false // no burst had reached the limit before the latest decrease
		excused := 0      // the length of sizes after the exception
		b.Never("a decrease is followed by growth", length, func() bool {
			previous := sizes[len(sizes)-1]
			calm := throttling.wasCalm()
			sizes = slices.Compact(append(sizes, db.Millicores()))
			n := len(sizes)
			if sizes[n-1] < previous {
				decreased = cmp.Or(decreased, time.Now())
				unwarned = calm
			}

			reversed := n >= 3 && sizes[n-2] < min(sizes[n-3], sizes[n-1])
			if reversed && excused == 0 && unwarned && name == "mixed" {
				excused = n
				decreased = time.Time{} // this growth is expected in a replay too
			}
			return reversed && n != excused
		})
		require.NoError(b.T, load.Died())
	}
}

// throttleWatch records when the kernel has throttled a database.
type throttleWatch struct {
	db      *testbed.Database
	periods int64
	times   []time.Time
}

// wasCalm reports whether nothing was throttled in the period that a decrease at this moment is based on.
func (w *throttleWatch) wasCalm() bool {
	const actuation = 3 * time.Second
	if n := w.db.ThrottledPeriods(); n != w.periods {
		w.periods = n
		w.times = append(w.times, time.Now())
	}
	return !slices.ContainsFunc(w.times, func(t time.Time) bool {
		return time.Since(t) > actuation && time.Since(t) < burstsShrinkAfter
	})
}
