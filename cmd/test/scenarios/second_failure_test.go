//go:build scenario

package scenarios

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// A drill freezes one of three members. It continues while the others are healthy, and stops when one of them fails.
func TestFaultStopsWhenSecondMemberFails(t *testing.T) {
	testbed.Run(t, testbed.Options{}, func(b *testbed.Bed) {
		replica := testbed.Spec{Labels: map[string]string{"role": "replica"}}
		primary := b.Postgres("orders-0", testbed.Spec{Labels: map[string]string{"role": "primary"}})
		target := b.PostgresReplica("orders-1", primary, replica)
		other := b.PostgresReplica("orders-2", primary, replica)
		b.Policy("orders", "engine: postgresql, role: {label: role}, chaos: {allow: true}")
		b.Declare("ChaosExperiment", "drill",
			"target: {policy: orders, pods: [orders-1]}, fault: {freeze: {}}, duration: 5m, startingDeadline: 5m")
		phase := func() string { return string(testbed.Get[v1alpha1.ChaosExperiment](b, "drill").Status.Phase) }
		b.Until("the fault is active", func() bool { return phase() == "Active" })
		client := b.Background("psql -c 'SELECT 1' -h " + target.IP())
		b.Never("the frozen member answers", 10*time.Second, func() bool { return client.Exited() != nil })

		other.Crash()

		b.Until("the drill is aborted", func() bool { return phase() == "Aborted" })
		require.Regexp(t, "TooManyAffected.*orders-2", b.Kubectl("get", "chaosexperiment", "drill", "-o",
			`jsonpath={range .status.conditions[*]}{.reason} {.message}{"\n"}{end}`))
		target.AwaitUp()
	})
}
