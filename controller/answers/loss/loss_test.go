package loss

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/resources/fit"
	"github.com/mooring-dev/mooring/controller/resources/fit/clusters"
)

const (
	fleetNode = `{metadata: {name: n%d, labels: {kubernetes.io/hostname: n%[1]d, topology.kubernetes.io/zone: z%d}},
  status: {allocatable: {cpu: 64, memory: 512Gi, pods: 110}}}`
	fleetMember = `{metadata: {namespace: db, name: %s, uid: %[1]s, labels: {app: pg, cluster: c%d,
  app.kubernetes.io/name: postgresql-ha, app.kubernetes.io/component: postgresql}}, spec: {nodeName: n%d,
  containers: [{name: a, resources: {requests: {cpu: 4, memory: 16Gi}}}], volumes: [{name: a, persistentVolumeClaim: {claimName: %[1]s}}],
  affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
    {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: pg, cluster: c%[2]d}}}]}},
  topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 2, labelSelector: {matchLabels: {cluster: c%[2]d}}}]},
  status: {conditions: [{type: Ready, status: "True"}]}}`
	fleetClaim = `{metadata: {namespace: db, name: %s, annotations: {pv.kubernetes.io/bind-completed: "yes"}},
  spec: {volumeName: %[1]s, storageClassName: local}}`
	fleetVolume = `{metadata: {name: %s}, spec: {nodeAffinity: {required: {nodeSelectorTerms: [
  {matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [n%d]}]}]}}}}`
	fleetNeighbor = `{metadata: {namespace: web, name: web-%d, labels: {app: web}, ownerReferences: [{kind: ReplicaSet, controller: true}]},
  spec: {nodeName: n%d, containers: [{name: a, resources: {requests: {cpu: 100m, memory: 256Mi}}}]}}`
)

func decoded[T any](t testing.TB, format string, args ...any) *T {
	object := new(T)
	require.NoError(t, yaml.Unmarshal(fmt.Appendf(nil, format, args...), object))
	return object
}

// strandedFleet is the slowest case: on each node are 20 other pods, and 5 instances with local volumes. No node has a
// free volume, so each must be checked for each instance.
func strandedFleet(t testing.TB, nodes int) *clusters.Snapshot {
	var objects fit.Objects
	database := clusters.Database{Policy: fixture.Policy()}
	for i := range nodes {
		objects.Nodes = append(objects.Nodes, fit.NewNode(decoded[corev1.Node](t, fleetNode, i, i%3)))
	}
	for i := range 20 * nodes {
		objects.Pods = append(objects.Pods, fit.NewPod(decoded[corev1.Pod](t, fleetNeighbor, i, i%nodes)))
	}

	for i := range 5 * nodes {
		name := fmt.Sprint("pg-", i)
		spec := decoded[corev1.Pod](t, fleetMember, name, i/5, i%nodes)
		member := inventory.NewMember(database.Policy, spec)
		member.Copy = v1alpha1.CopyCurrent
		member.Role = v1alpha1.Replica
		if i%5 == 0 {
			member.Role = v1alpha1.Primary
		}
		database.Members = append(database.Members, member)

		pod := fit.NewPod(spec)
		pod.Member = clusters.NewMember(database.Policy, member, pod.Requests)
		objects.Pods = append(objects.Pods, pod)
		objects.Storage.Claims = append(objects.Storage.Claims, *decoded[corev1.PersistentVolumeClaim](t, fleetClaim, name))
		objects.Storage.Volumes = append(objects.Storage.Volumes, *decoded[corev1.PersistentVolume](t, fleetVolume, name, i%nodes))
	}

	return &clusters.Snapshot{
		Cluster:   fit.NewCluster(objects),
		Databases: []clusters.Database{database},
	}
}

func loseEach(t testing.TB, snapshot *clusters.Snapshot) *query.Losses {
	reply, err := NewModel(snapshot, "").Answer(t.Context(), query.Each, "")
	require.NoError(t, err)
	return reply
}

func TestOneLossDoesNotChangeTheNext(t *testing.T) {
	snapshot := strandedFleet(t, 15)
	reply := loseEach(t, snapshot)
	require.Len(t, reply.Losses, 15)
	for _, loss := range reply.Losses {
		require.Equal(t, query.Degraded, loss.Verdict)
		require.Len(t, loss.Shards, 5)
		require.Len(t, loss.Pods, 5)
	}
	require.Equal(t, reply, loseEach(t, snapshot))
}

func BenchmarkLossOfEachOfAThousandNodes(b *testing.B) {
	snapshot := strandedFleet(b, 1000)
	for b.Loop() {
		loseEach(b, snapshot)
	}
}
