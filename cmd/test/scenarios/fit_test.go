//go:build scenario

package scenarios

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// newDatabase needs three nodes with 4Gi.
const newDatabase = `{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: billing}, spec: {replicas: 3, selector: {matchLabels: {app: billing}},
template: {metadata: {labels: {app: billing}}, spec: {
  affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
    {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: billing}}}]}},
  containers: [{name: main, image: debian, command: [sleep, infinity], resources: {requests: {cpu: 10m, memory: 4Gi}}}]}}}}`

// A pod cannot grow on its node. Of the others, one is tainted, one has the pod's peer, and one is in another zone than
// its volume. Mooring names a node only once the real scheduler accepts it.
func TestSuggestedNodesTakeThePod(t *testing.T) {
	options := testbed.Options{
		Nodes:      4,
		CPU:        "16",
		Memory:     "32Gi",
		MostlyIdle: true,
	}
	testbed.Run(t, options, func(b *testbed.Bed) {
		member := startCrowdedMember(b)
		resize := []string{"mooring", "resize", "--policy=orders", "--pods=orders-0", "--memory=4Gi", "--dry-run"}

		out := failingKubectl(b, b.Admin(), "", resize...)
		require.Contains(t, out, "move pods off the node")
		require.NotContains(t, out, `node "node-`)

		tenant := b.User("dba", "mooring-diagnose")
		out = failingKubectl(b, tenant, "", "mooring", "capacity", "orders-0", "--memory=4Gi")
		assert.Regexp(t, `node \(in place\) .* not enough unrequested memory`, out)
		assert.Regexp(t, `node-2 .* does-not-fit .* taint dedicated=batch`, out)
		assert.Regexp(t, `node-3 .* does-not-fit .* anti-affinity`, out)
		assert.Regexp(t, `node-4 .* does-not-fit .* the volume of claim "orders-0"`, out)
		assert.NotContains(t, out, "batch-0")

		out = failingKubectl(b, tenant, newDatabase, "mooring", "capacity", "-f", "-")
		assert.Contains(t, out, "A node was found for 2 of 3 pods")

		b.Kubectl("taint", "node", testbed.Node2, "dedicated-")
		t.Log(tenant.Await(`node-2 +core +fits`, "mooring", "capacity", "orders-0", "--memory=4Gi"))
		assert.Contains(t, failingKubectl(b, b.Admin(), "", resize...), `capacity is available on node "node-2"`)

		pod := testbed.Get[corev1.Pod](b, member.Name)
		member.Delete()
		pod.ObjectMeta = metav1.ObjectMeta{
			Namespace: pod.Namespace,
			Name:      pod.Name,
			Labels:    pod.Labels,
		}
		pod.Spec.NodeName = ""
		pod.Spec.Containers[0].Resources.Limits[corev1.ResourceMemory] = resource.MustParse("4Gi")
		pod.Spec.Containers[0].Resources.Requests[corev1.ResourceMemory] = resource.MustParse("4Gi")
		require.NoError(t, b.Client.Create(t.Context(), pod))
		b.Admin().Await("^node-2$", "get", "pod", member.Name, "-o", "jsonpath={.spec.nodeName}")
	})
}

func startCrowdedMember(b *testbed.Bed) *testbed.Database {
	b.Kubectl("label", "node", testbed.NodeName, testbed.Node2, testbed.Node3, corev1.LabelTopologyZone+"=a", "pool=core")
	b.Kubectl("label", "node", testbed.Node4, corev1.LabelTopologyZone+"=b", "pool=core")
	b.Kubectl("taint", "node", testbed.Node2, "dedicated=batch:NoSchedule")
	b.Declare("NodePool", "core", "nodeSelector: {matchLabels: {pool: core}}, cpuOvercommitPercent: 1000")
	bindClaim(b, "orders-0", corev1.LabelTopologyZone, "a")

	apart := corev1.PodAffinityTerm{
		TopologyKey:   corev1.LabelHostname,
		LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "orders"}},
	}
	spec := testbed.Spec{Edit: func(p *corev1.Pod) {
		p.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{
			RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{apart},
		}}
	}}
	member := b.Redis("orders-0", spec)
	spec.Node = testbed.Node3
	b.Redis("orders-1", spec)
	b.StartPod("batch-0", "exec sleep infinity", testbed.Spec{
		Namespace: "other",
		CPU:       "100m",
		Memory:    "28Gi",
	})

	b.Policy("orders", "engine: redis")
	b.Admin().Await("^4$", "get", "nodepool", "core", "-o", "jsonpath={.status.applied}")
	return member
}

// bindClaim creates a claim with a volume that only the nodes with a label can use.
func bindClaim(b *testbed.Bed, name, key, value string) {
	b.Apply(fmt.Sprintf(`{apiVersion: v1, kind: PersistentVolume, metadata: {name: %s}, spec: {capacity: {storage: 1Gi},
	accessModes: [ReadWriteOnce], claimRef: {namespace: default, name: %[1]s}, csi: {driver: example.com, volumeHandle: %[1]s},
	nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: %[2]s, operator: In, values: [%[3]s]}]}]}}}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: %[1]s, annotations: {pv.kubernetes.io/bind-completed: "yes"}},
	spec: {volumeName: %[1]s, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}`, name, key, value))
}

// failingKubectl returns the output of a command that must fail.
func failingKubectl(b *testbed.Bed, user testbed.User, input string, args ...string) string {
	b.T.Helper()
	out, err := user.Pipe(input, args...)
	b.T.Logf("kubectl %s\n%s", strings.Join(args, " "), out)
	require.Error(b.T, err)
	return out
}
