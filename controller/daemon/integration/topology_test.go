package integration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
)

var topologyKind = schema.GroupVersionKind{Group: "topology.node.k8s.io", Version: "v1alpha2", Kind: "NodeResourceTopology"}

func publishing(d *wiring.Dependencies) { d.NodeTopologies = true }

func (w *world) agentPod(node string) {
	w.Helper()
	require.NoError(w, w.kube.Create(w.Context(), &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: "mooring-system",
			Name:      "agent-" + node,
			Labels:    map[string]string{"app.kubernetes.io/name": "mooring-agent"},
		},
		Spec: corev1.PodSpec{NodeName: node},
	}))
}

// zoned is a world of machines with two NUMA nodes, whose zones are published.
func zoned(t *testing.T) *world {
	w := newWorld(t)
	w.fresh(publishing)
	for i := range 3 {
		w.machine(i)
	}
	return w
}

// machine adds an agent on node i, which has an instance on its second NUMA node.
func (w *world) machine(i int) *agentpb.StatusReply {
	w.Helper()
	node := fmt.Sprintf("n%d", i)
	w.agentPod(node)
	reply := &agentpb.StatusReply{
		NodeName: node,
		Nodes: []*agentpb.NumaNode{
			{Id: 0, Cpus: "0-3,8-11", TotalBytes: 8 << 30, RoomBytes: 8 << 30, Distances: []int32{10, 21}},
			{Id: 1, Cpus: "4-7,12-15", TotalBytes: 8 << 30, RoomBytes: 8 << 30, Distances: []int32{21, 10}},
		},
		Instances: []*agentpb.Instance{
			{Id: "a", Resources: &agentpb.Resources{CpuMillicores: 1500, MemoryLimitBytes: 1 << 30, MemoryNodes: "1"}},
		},
	}
	w.agents.nodes[node] = &fakeNode{session: 1, reply: reply}
	return reply
}

// publish gives the topologies a turn, after a time.
func (w *world) publish(after time.Duration) time.Duration {
	w.Helper()
	w.after(after)
	again, err := w.r.reconcile(w.Context(), key{kind: kindTopology})
	require.NoError(w, err)
	return again
}

// published returns the object of a node, nil where there is none.
func (w *world) published(node string) *unstructured.Unstructured {
	w.Helper()
	o := &unstructured.Unstructured{}
	o.SetGroupVersionKind(topologyKind)
	err := w.kube.Get(w.Context(), types.NamespacedName{Name: node}, o)
	if apierrors.IsNotFound(err) {
		return nil
	}
	require.NoError(w, err)
	return o
}

// free is what is published as available, by zone and resource.
func (w *world) free(node string) map[string]string {
	w.Helper()
	o := w.published(node)
	require.NotNil(w, o, node)
	free := map[string]string{}
	for _, z := range o.Object["zones"].([]any) {
		zone := z.(map[string]any)
		for _, r := range zone["resources"].([]any) {
			free[fmt.Sprint(zone["name"], " ", r.(map[string]any)["name"])] = r.(map[string]any)["available"].(string)
		}
	}
	return free
}

// counted is how many nodes are in a state, by the metric.
func (w *world) counted(state string) float64 {
	w.Helper()
	m := w.series("node_topologies", state)
	require.NotNil(w, m, state)
	return m.GetGauge().GetValue()
}

// keys is a queue that nobody takes from.
type keys []key

func (k *keys) Add(one wiring.Key) { *k = append(*k, key{one.Kind, one.Namespace, one.Name}) }

// theirs makes an object as the topology updater of Node Feature Discovery does.
func (w *world) theirs(node string) *unstructured.Unstructured {
	w.Helper()
	o := &unstructured.Unstructured{Object: map[string]any{"zones": []any{map[string]any{"name": "node-0", "type": "Node"}}}}
	o.SetGroupVersionKind(topologyKind)
	o.SetName(node)
	require.NoError(w, w.kube.Create(w.Context(), o))
	return w.published(node)
}

func TestFreeNUMACapacityIsPublished(t *testing.T) {
	w := zoned(t)
	// One instance may use both NUMA nodes and has no memory limit.
	w.agents.nodes["n0"].reply.Instances = append(w.agents.nodes["n0"].reply.Instances,
		&agentpb.Instance{Id: "b", Resources: &agentpb.Resources{CpuMillicores: 1000, MemoryInUseBytes: 2 << 30, MemoryNodes: "0-1"}})
	require.Equal(t, topologyEvery, w.publish(0))
	o := w.published("n0")
	require.NotNil(t, o)
	require.Equal(t, map[string]string{"app.kubernetes.io/part-of": "mooring"}, o.GetLabels())
	delete(o.Object, "metadata")
	got, err := json.Marshal(o.Object)
	require.NoError(t, err)
	require.JSONEq(t, `{
		"apiVersion": "topology.node.k8s.io/v1alpha2", "kind": "NodeResourceTopology",
		"attributes": [{"name": "topologyManagerPolicy", "value": "single-numa-node"}, {"name": "topologyManagerScope", "value": "container"}],
		"zones": [
			{"name": "node-0", "type": "Node", "costs": [{"name": "node-0", "value": 10}, {"name": "node-1", "value": 21}], "resources": [
				{"name": "cpu", "capacity": "8", "allocatable": "8", "available": "7500m"},
				{"name": "memory", "capacity": "8Gi", "allocatable": "8Gi", "available": "7Gi"}]},
			{"name": "node-1", "type": "Node", "costs": [{"name": "node-0", "value": 21}, {"name": "node-1", "value": 10}], "resources": [
				{"name": "cpu", "capacity": "8", "allocatable": "8", "available": "6"},
				{"name": "memory", "capacity": "8Gi", "allocatable": "8Gi", "available": "6Gi"}]}
		]}`, string(got))
	require.EqualValues(t, 3, w.counted("published"))
}

func TestOvercommittedZoneHasNothingFree(t *testing.T) {
	w := zoned(t)
	w.agents.nodes["n0"].reply.Instances[0].Resources = &agentpb.Resources{
		CpuMillicores:    64000,
		MemoryLimitBytes: 1 << 40,
		MemoryNodes:      "1",
	}
	w.publish(0)
	require.Equal(t, map[string]string{"node-0 cpu": "8", "node-0 memory": "8Gi", "node-1 cpu": "0", "node-1 memory": "0"}, w.free("n0"))
}

func TestMemoryThatOtherPodsUseIsNotPublishedAsFree(t *testing.T) {
	w := zoned(t)
	nodes := w.agents.nodes["n0"].reply.Nodes
	nodes[0].Cores = 4
	nodes[0].RoomBytes = 3 << 30
	nodes[1].Cores = 4
	nodes[1].RoomBytes = 8 << 30 // its instance uses nothing yet
	w.publish(0)
	require.Equal(t, map[string]string{"node-0 cpu": "8", "node-0 memory": "3Gi", "node-1 cpu": "6500m", "node-1 memory": "7Gi"},
		w.free("n0"))

	nodes[0].RoomBytes = 0
	w.publish(topologyEvery)
	require.Equal(t, "0", w.free("n0")["node-0 memory"], "full of what others use")
}

func TestCPUsThatAreKeptForTheSystemAreNotPublishedAsFree(t *testing.T) {
	w := zoned(t)
	w.agents.nodes["n0"].reply.Nodes[0].Reserved = "0,8"
	w.publish(0)
	require.Equal(t, "6", w.free("n0")["node-0 cpu"])
	require.Equal(t, "6500m", w.free("n0")["node-1 cpu"])
}

func TestHugePagesOfNUMAZonesArePublished(t *testing.T) {
	w := zoned(t)
	nodes := w.agents.nodes["n0"].reply.Nodes
	nodes[0].HugePages = []*agentpb.HugePages{{PageBytes: 2 << 20, TotalBytes: 3 << 30, FreeBytes: 1 << 30}, {PageBytes: 1 << 30}}
	nodes[1].HugePages = []*agentpb.HugePages{{PageBytes: 64 << 10, TotalBytes: 1 << 30, FreeBytes: 1 << 30}}
	w.publish(0)
	free := w.free("n0")
	require.Equal(t, "1Gi", free["node-0 hugepages-2Mi"])
	require.Equal(t, "0", free["node-0 hugepages-1Gi"])
	require.Equal(t, "1Gi", free["node-1 hugepages-64Ki"])
}

func TestTopologiesAreWrittenOnChange(t *testing.T) {
	w := zoned(t)
	r := w.agents.nodes["n0"].reply.Instances[0].Resources
	w.publish(0)
	first := w.published("n0")
	for range 300 {
		w.publish(topologyEvery)
	}
	require.Equal(t, first, w.published("n0"), "nothing new, nothing written")

	for _, step := range []struct {
		more  int64
		after time.Duration
		free  string
	}{
		{64 << 20, topologyEvery, "7104Mi"}, // a little, and the last write was long ago
		{64 << 20, topologyEvery, "7104Mi"}, // a little once more
		{0, topologyAge - 2*topologyEvery, "7104Mi"},
		{0, topologyEvery, "7040Mi"},
		{1 << 30, topologyEvery, "6016Mi"}, // much
	} {
		r.MemoryLimitBytes += step.more
		w.publish(step.after)
		require.Equal(t, step.free, w.free("n0")["node-1 memory"], step)
	}
}

func TestSmallMemoryChangesAreNotPublished(t *testing.T) {
	w := zoned(t)
	n := w.agents.nodes["n0"].reply.Nodes[0]
	n.Cores = 4
	n.RoomBytes = 3 << 30
	w.publish(0)
	first := w.published("n0")
	for i := range int64(300) {
		n.RoomBytes = 3<<30 + i%7<<20
		w.publish(topologyEvery)
	}

	require.Equal(t, first, w.published("n0"))
	n.RoomBytes = 3<<30 - 1
	w.publish(topologyAge)
	require.Equal(t, "3008Mi", w.free("n0")["node-0 memory"], "no more than there is")
}

func TestAFaultsLimitsAreNotPublished(t *testing.T) {
	w := zoned(t)
	w.publish(0)
	n := w.agents.nodes["n0"].reply
	n.Instances[0].Resources.CpuMillicores = 100
	n.Faults = []*agentpb.Fault{{Uid: "f", Kind: "cpu-throttle", Phase: "active"}}
	w.publish(topologyEvery)
	require.Equal(t, "6500m", w.free("n0")["node-1 cpu"])
	n.Instances[0].Resources.CpuMillicores = 2500
	n.Faults[0].Phase = "ended"
	w.publish(topologyEvery)
	require.Equal(t, "5500m", w.free("n0")["node-1 cpu"])
}

func TestTopologiesOfOthersAreNotTouched(t *testing.T) {
	w := zoned(t)
	before := w.theirs("n0")
	w.publish(0)
	require.Equal(t, before, w.published("n0"))
	require.EqualValues(t, 1, w.counted("foreign"))

	// One that appears after all were listed.
	w.machine(3)
	before = w.theirs("n3")
	w.publish(topologyEvery)
	w.publish(topologyEvery)
	require.Equal(t, before, w.published("n3"))
	require.EqualValues(t, 2, w.counted("foreign"))

	// One that was ours, and that somebody took over.
	taken := w.published("n1")
	taken.SetOwnerReferences([]metav1.OwnerReference{{APIVersion: "v1", Kind: "Pod", Name: "updater", UID: "u"}})
	require.NoError(t, w.kube.Update(t.Context(), taken))
	taken = w.published("n1")
	w.agents.nodes["n1"].reply.Instances = nil
	w.publish(topologyEvery)
	w.publish(topologyEvery)
	require.Equal(t, taken, w.published("n1"))
	require.EqualValues(t, 3, w.counted("foreign"))

	// Nor are they deleted when their node is gone.
	for _, node := range []string{"n0", "n1", "n3"} {
		w.agents.nodes[node].err = &fleet.Error{Node: node, Reason: fleet.Unreachable}
	}
	w.publish(topologySilence)
	w.publish(topologySilence)
	require.NotNil(t, w.published("n0"))
	require.NotNil(t, w.published("n1"))
	require.NotNil(t, w.published("n3"))
}

func TestTopologiesOfNodesThatAreGoneAreDeleted(t *testing.T) {
	w := zoned(t)
	w.publish(0)
	require.NoError(t,
		w.kube.Delete(t.Context(), &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "mooring-system", Name: "agent-n0"}}))
	delete(w.agents.nodes, "n0")
	w.agents.nodes["n1"].reply.Nodes = nil
	w.publish(topologySilence - time.Second)
	require.NotNil(t, w.published("n0"))
	w.publish(time.Second)
	require.Nil(t, w.published("n0"))
	require.Nil(t, w.published("n1"))
	require.NotNil(t, w.published("n2"))

	// The next controller waits as long before it says that a node is gone.
	w.fresh(publishing)
	delete(w.agents.nodes, "n2")
	w.publish(time.Hour)
	require.NotNil(t, w.published("n2"))
	w.publish(topologySilence)
	require.Nil(t, w.published("n2"))
}

func TestWritesOfTopologiesAreLimited(t *testing.T) {
	w := zoned(t)
	for i := 3; i < topologyWrites+10; i++ {
		w.machine(i)
	}
	w.publish(0)
	require.EqualValues(t, topologyWrites, w.counted("published"))
	require.EqualValues(t, 10, w.counted("waiting"))
	w.publish(topologyEvery)
	require.EqualValues(t, topologyWrites+10, w.counted("published"))
}

func TestATopologyThatIsNotTakenHoldsUpNoOther(t *testing.T) {
	w := zoned(t)
	w.publish(0)
	for _, n := range w.agents.nodes {
		n.reply.Instances = nil
	}

	w.hooks.Patch = func(ctx context.Context, c client.WithWatch, o client.Object, p client.Patch, opts ...client.PatchOption) error {
		if o.GetName() == "n0" {
			return errors.New("a webhook says no")
		}
		return c.Patch(ctx, o, p, opts...)
	}
	require.Equal(t, topologyWait, w.publish(topologyEvery))
	require.Equal(t, "6500m", w.free("n0")["node-1 cpu"])
	require.Equal(t, "8", w.free("n1")["node-1 cpu"])
	w.hooks.Patch = nil
	require.Equal(t, topologyEvery, w.publish(topologyWait))
	require.Equal(t, "8", w.free("n0")["node-1 cpu"])
}

func TestAnAPIServerWithoutTopologiesIsNoFailure(t *testing.T) {
	w := zoned(t)
	var out strings.Builder
	w.fresh(publishing, func(d *wiring.Dependencies) { d.Log = slog.New(slog.NewTextHandler(&out, nil)) })
	w.hooks.List = func(ctx context.Context, c client.WithWatch, l client.ObjectList, opts ...client.ListOption) error {
		if _, ok := l.(*unstructured.UnstructuredList); ok {
			return &meta.NoKindMatchError{GroupKind: topologyKind.GroupKind(), SearchedVersions: []string{"v1alpha2"}}
		}
		return c.List(ctx, l, opts...)
	}
	for range 3 {
		w.r.Topology.ResetTerm()
		require.Equal(t, topologyWait, w.publish(topologyWait))
	}

	require.Equal(t, 1, strings.Count(out.String(), "scheduler-plugins"), out.String())
	require.EqualValues(t, 3, w.counted("not_served"))
	w.hooks.List = nil
	w.publish(topologyWait)
	require.EqualValues(t, 0, w.counted("not_served"))
	require.NotNil(t, w.published("n0"))
}

func TestWithoutTheFlagNothingIsPublished(t *testing.T) {
	w := zoned(t)
	w.fresh()
	_, err := w.r.reconcile(t.Context(), key{kind: kindTopology})
	require.ErrorContains(t, err, "unknown kind")
	require.Nil(t, w.published("n0"))
	for _, on := range []bool{false, true} {
		if on {
			w.fresh(publishing)
		}
		var q keys
		require.NoError(t, wiring.NewSource(w.r.Reconcilers, &q).EnqueueAll(t.Context()))
		require.Equal(t, on, slices.Contains(q, key{kind: kindTopology}))
	}
}
