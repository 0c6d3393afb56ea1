//go:build scenario

package scenarios

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Kubernetes cannot tell a silent node from a dead one. The agents on the other two nodes can.
func TestOtherNodesConfirmADeath(t *testing.T) {
	options := testbed.Options{Nodes: 3, MostlyIdle: true, AgentFlags: []string{"--node-size=20"}}
	testbed.Run(t, options, func(b *testbed.Bed) {
		primary := b.Postgres("pay-0", testbed.Spec{Node: testbed.Node3, Labels: map[string]string{"role": "primary"}})
		replica := b.PostgresReplica("pay-1", primary, testbed.Spec{Node: testbed.Node2, Labels: map[string]string{"role": "replica"}})
		b.Policy("pay", "engine: postgresql, role: {label: role}")
		primary.Query("CREATE TABLE payment AS SELECT 1 AS amount")

		b.AgentOn(testbed.Node3).Crash()
		b.StopKubelet(testbed.Node3)
		awaitAliveCondition(b, "pay", metav1.ConditionUnknown, `"pay-0" is alive: .* can reach it`)
		// This is longer than the time between the two checks that confirm a death.
		b.Never("a server that answers is reported as dead", 12*time.Second, func() bool { return deadPods(b, "pay") != nil })
		primary.Query("INSERT INTO payment VALUES (2)")

		b.LoseNode(testbed.Node3)
		awaitAliveCondition(b, "pay", metav1.ConditionFalse, `"pay-0" has been dead .* nodes (node and node-2|node-2 and node) cannot`)
		require.Equal(t, []string{"pay-0"}, deadPods(b, "pay"))

		b.RestoreNode(testbed.Node3)
		awaitAliveCondition(b, "pay", metav1.ConditionTrue, "no instance")
		require.Empty(t, deadPods(b, "pay"))
		b.Until("the primary has restarted once", func() bool { return primary.Status().RestartCount == 1 })
		primary.AwaitUp()
		require.Equal(t, "3", primary.Query("SELECT sum(amount) FROM payment"))
		require.Zero(t, replica.Status().RestartCount)
		primary.Pgbench("SELECT max(amount) FROM payment", "-R 5")
		b.Admin().Await(`select max`, "mooring", "top", "pay-0", "--since", "1m")
	})
}

func awaitAliveCondition(b *testbed.Bed, policy string, status metav1.ConditionStatus, message string) {
	b.T.Helper()
	b.Eventually("the Alive condition is "+string(status), func(c *assert.CollectT) {
		alive := meta.FindStatusCondition(testbed.Get[v1alpha1.DatabasePolicy](b, policy).Status.Conditions, v1alpha1.PolicyAlive)
		require.NotNil(c, alive)
		assert.Equal(c, status, alive.Status)
		assert.Regexp(c, message, alive.Message)
	})
}

func deadPods(b *testbed.Bed, policy string) (names []string) {
	for _, instance := range testbed.Get[v1alpha1.DatabasePolicy](b, policy).Status.Instances {
		if instance.Dead {
			names = append(names, instance.Pod)
		}
	}
	return names
}
