//go:build scenario

package scenarios

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// The real scheduler asks the extender. By itself, it would prefer the two nodes without batch jobs.
func TestSchedulingByGrade(t *testing.T) {
	testbed.Run(t, testbed.Options{Nodes: 4, AgentFlags: []string{"--probe=off"}}, func(b *testbed.Bed) {
		core := []string{testbed.NodeName, testbed.Node2, testbed.Node3}
		const general = testbed.Node4
		for _, node := range core {
			b.Kubectl("label", "node", node, "pool=core")
		}
		b.Kubectl("label", "node", general, "pool=general")
		const pool = "nodeSelector: {matchLabels: {pool: %s}}, cpuOvercommitPercent: 1000, admits: {grades: [%s]}"
		b.Declare("NodePool", "core", fmt.Sprintf(pool, "core", "Core"))
		b.Declare("NodePool", "general", fmt.Sprintf(pool, "general", "LongTail"))
		for i, node := range core[:2] {
			b.StartPod(fmt.Sprint("batch-", i), "sleep infinity", testbed.Spec{Node: node, CPU: "32", Memory: "128Gi"})
		}
		b.Admin().Await("^3 1$", "get", "nodepools", "-o", "jsonpath={.items[*].status.applied}")

		b.Policy("archive", "engine: redis, grade: LongTail")
		createRedisSet(b, "archive", "Parallel")
		require.Equal(t, []string{general, general, general}, scheduledNodes(b, "archive"))

		for name, management := range map[string]string{"ledger": "OrderedReady", "cards": "Parallel"} {
			b.Policy(name, "engine: redis, grade: Core")
			createRedisSet(b, name, management)
			require.ElementsMatch(t, core, scheduledNodes(b, name), management)
		}

		// No pool admits this grade. Only a pod that is known to be new, by its unbound claim, may be kept waiting.
		b.Policy("reports", "engine: redis, grade: Normal")
		createRedisSet(b, "reports", "Parallel")
		require.Len(t, scheduledNodes(b, "reports"), 3)
		b.Apply(`{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: local},
			provisioner: example.com/local, volumeBindingMode: WaitForFirstConsumer}`)
		b.Apply(`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: empty},
			spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}`)
		b.Apply(`{apiVersion: v1, kind: Pod, metadata: {name: new, labels: {app: reports}},
			spec: {containers: [{name: main, image: debian}], volumes: [{name: data, persistentVolumeClaim: {claimName: empty}}]}}`)
		b.Admin().Await(`0/4 nodes.*3 node\(s\) of NodePool core do not admit this pod \(grade Normal\)`,
			"get", "pod", "new", "-o", "jsonpath={.status.conditions[*].message}")
	})
}

func createRedisSet(b *testbed.Bed, name, management string) {
	b.Apply(fmt.Sprintf(`{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: %s}, spec: {
		replicas: 3, podManagementPolicy: %s, selector: {matchLabels: {app: %[1]s}},
		template: {metadata: {labels: {app: %[1]s}}, spec: {automountServiceAccountToken: false, containers: [
			{name: main, image: debian, command: [redis-server, --save, ""], resources: {limits: {cpu: 20m, memory: 64Mi}}}]}}}}`,
		name, management))
}

func scheduledNodes(b *testbed.Bed, app string) []string {
	b.T.Helper()
	return strings.Fields(b.Admin().Await(`^\S+ \S+ \S+$`, "get", "pods", "-l", "app="+app, "-o", "jsonpath={.items[*].spec.nodeName}"))
}
