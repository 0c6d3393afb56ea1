//go:build scenario

package scenarios

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// A node with a replica is lost, so the primary gets its reads too. It can grow, but not shrink.
func TestGrowthAfterANodeLoss(t *testing.T) {
	testbed.Run(t, testbed.Options{Nodes: 2}, func(b *testbed.Bed) {
		on := func(node, role string) testbed.Spec {
			return testbed.Spec{CPU: "500m", Node: node, Labels: map[string]string{"role": role}}
		}
		primary := b.Postgres("card-0", on(testbed.NodeName, "primary"))
		b.PostgresReplica("card-1", primary, on(testbed.Node2, "replica"))
		b.Policy("card", "engine: postgresql, role: {label: role}")
		b.LoseNode(testbed.Node2)
		b.Admin().Await("^False", "get", "pod/card-1", `-o=jsonpath={.status.conditions[?(@.type=="Ready")].status}`)

		resizeAndWatch(b, "card", "--pods=card-0", "--cpu=1")
		require.EqualValues(b.T, 1000, primary.Millicores())

		requireResizeFails(b, "1 of 2 instances have the new size", "card", "--memory=640Mi")
		require.EqualValues(b.T, 640, primary.MemoryMiB())

		b.Declare("InstanceResize", "less", "target: {policy: card, pods: [card-0]}, resources: {memory: 512Mi}")
		b.Admin().Await("card-1.* is not ready", "get", "instanceresize/less", "-o=jsonpath={.status.conditions}")
		require.EqualValues(b.T, 640, primary.MemoryMiB())
	})
}
