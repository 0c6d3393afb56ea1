//go:build scenario

package scenarios

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/cmd/test/testbed/expect"
)

// Two databases are slow and reach their CPU limits. More CPU would help only one: in the other, a backup uses the CPU
// while the statements wait for a lock.
func TestThrottledDatabaseGrowsAndLockedOneDoesNot(t *testing.T) {
	testbed.Run(t, testbed.Options{}, func(b *testbed.Bed) {
		const policy = "engine: postgresql, autoscale: {mode: Grow, cpu: {min: 200m, max: 400m}}"
		throttled := b.Postgres("reports-0", testbed.Spec{CPU: "200m"})
		locked := b.Postgres("ledger-0", testbed.Spec{CPU: "200m"})
		locked.Query("CREATE TABLE account AS SELECT 0 AS balance")
		b.Policy("reports", policy)
		b.Policy("ledger", "engine: postgresql")

		locked.Session("nightly", "BEGIN; UPDATE account SET balance = 1;")
		locked.Pgbench("UPDATE account SET balance = 2", "-c 8")
		b.Admin().Await("with 8 waiting", "mooring", "sessions", "ledger-0")
		locked.Exec("gzip </dev/urandom >/dev/null")
		b.Policy("ledger", policy)
		throttled.Pgbench("SELECT count(*) FROM generate_series(1, 20000)", "-c 4")

		b.Until("the throttled database has grown", func() bool { return throttled.Millicores() == 400 })
		expectShown(b, throttled.Name, expect.Sizes, "cpu grow")
		neverResized(b, locked.Name, "cpu grow", 15*time.Second, func() bool { return locked.Millicores() != 200 })
		require.Zero(t, throttled.Status().RestartCount)
	})
}
