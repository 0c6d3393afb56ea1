//go:build scenario

package scenarios

import (
	"fmt"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// All members have their scheduled size before its period, and not a day earlier. Their client notices nothing.
func scheduleStartsEarly(b *testbed.Bed) {
	as := func(role string) testbed.Spec {
		return testbed.Spec{CPU: "400m", Labels: map[string]string{"role": role}}
	}
	primary := b.Postgres("sale-0", as("primary"))
	members := []*testbed.Database{
		primary, b.PostgresReplica("sale-1", primary, as("replica")), b.PostgresReplica("sale-2", primary, as("replica")),
	}
	schedule := func(start time.Time) {
		b.Policy("sale", fmt.Sprintf("engine: postgresql, role: {label: role}, autoscale: {mode: Auto, cpu: {min: 400m, max: 500m}, "+
			"schedule: [{start: %q, end: %q, cpu: 480m}]}", start.Format(time.RFC3339), start.Add(time.Hour).Format(time.RFC3339)))
	}
	schedule(time.Now().Add(24 * time.Hour))
	load := primary.Pgbench("SELECT 1", "-c 3 -R 2")
	awaitGrowthStatus(b, primary.Name, `"cpu"`)
	b.Never("tomorrow's size is applied", 5*time.Second, func() bool { return primary.Millicores() != 400 })

	start := time.Now().Add(5 * time.Minute)
	schedule(start)

	for _, db := range members {
		b.Until(db.Name+" has the scheduled size", func() bool { return db.Millicores() == 480 })
		require.Zero(b.T, db.Status().RestartCount)
	}
	awaitAutomaticResize(b, "sale", "Schedule", "Complete")
	require.Positive(b.T, time.Until(start), "the period has already started")
	require.NoError(b.T, load.Died(), "the client exits if a statement fails")
}
