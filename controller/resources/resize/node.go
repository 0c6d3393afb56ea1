package resize

import (
	"context"
	"maps"
	"slices"
	"sort"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/resources/fit"
	"github.com/mooring-dev/mooring/controller/resources/fit/clusters"
)

// reasonNodeFull means that a node lacks the unrequested capacity for larger requests.
const reasonNodeFull = "NodeFull"

var resizedResources = []corev1.ResourceName{corev1.ResourceMemory, corev1.ResourceCPU}

// A node has the kubelet's view of capacity, in which only requests count.
type node struct {
	*fit.Node
	pods []corev1.Pod
}

// readNode reads from the API server, because a stale request could make the kubelet defer a resize. A missing node is
// empty.
func (cp *capacity) readNode(ctx context.Context, name string) (*node, error) {
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()

	var object corev1.Node
	err := cp.kube.Live.Get(ctx, types.NamespacedName{Name: name}, &object)
	if client.IgnoreNotFound(err) != nil {
		return nil, err
	}

	var pods corev1.PodList
	err = cp.kube.Live.List(ctx, &pods, clusters.FromWatchCache(), client.MatchingFields{kube.PodsByNode: name})
	if err != nil {
		return nil, err
	}

	n := &node{Node: fit.NewNode(&object)}
	n.pods = slices.DeleteFunc(pods.Items, func(pod corev1.Pod) bool { return kube.PodTerminated(&pod) })
	for i := range n.pods {
		n.Add(fit.NewPod(&n.pods[i]))
	}
	return n, nil
}

func (n *node) pod(x *v1alpha1.ResizeTargetStatus) *corev1.Pod { return podOf(n.pods, x) }

// podOf returns a target's pod, or an empty one.
func podOf(pods []corev1.Pod, x *v1alpha1.ResizeTargetStatus) *corev1.Pod {
	if i := slices.IndexFunc(pods, func(pod corev1.Pod) bool { return string(pod.UID) == x.UID }); i >= 0 {
		return &pods[i]
	}
	return &corev1.Pod{}
}

// largestLimit returns the largest limit up to want that the kubelet can grant to all targets on the node.
func (n *node) largestLimit(targets []*v1alpha1.ResizeTargetStatus, name corev1.ResourceName, want int64) int64 {
	exceeds := func(limit int64) bool {
		size := sizeFrom(corev1.ResourceList{name: quantity(name, limit)})
		var pods []*fit.Pod
		for _, x := range targets {
			pods = append(pods, fit.NewPod(resized(n.pod(x), x, size)))
		}
		return !n.Grants(name, pods...)
	}
	if !exceeds(want) {
		return want
	}

	unit := stepUnit(name)
	return unit * int64(sort.Search(int(want/unit), func(i int) bool { return exceeds(int64(i+1) * unit) }))
}

// checkRequests rejects growth that a kubelet would defer. That would also block every other resize of the pod, because
// the kubelet admits a pod's requests as a whole (handlePodResourcesResize in pkg/kubelet/allocation).
func (cp *capacity) checkRequests(
	ctx context.Context, namespace string, targets []v1alpha1.ResizeTargetStatus, want *v1alpha1.ResizeResources,
) *kube.Rejection {
	byNode := map[string][]*v1alpha1.ResizeTargetStatus{}
	for i := range targets {
		if x := &targets[i]; x.Method == methodKubelet && smaller(want, x.From) {
			byNode[x.Node] = append(byNode[x.Node], x)
		}
	}

	for _, on := range slices.Sorted(maps.Keys(byNode)) {
		n, err := cp.readNode(ctx, on)
		if err != nil {
			return kube.RejectTransient("NotChecked", "could not read the capacity of node %q: %s", on, err)
		}

		for _, name := range resizedResources {
			limit := amount(name, resourceList(want)[name])
			x := byNode[on][0]
			if fits := n.largestLimit(byNode[on], name, limit); fits < limit {
				no := kube.Reject(reasonNodeFull, "pod %q can have at most %s %s, because the rest of node %q is requested: "+
					"move pods off the node%s", x.Pod, name, new(quantity(name, fits)), on, cp.alternatives(ctx, namespace, x, want))
				x.State = crdtypes.TargetRefused
				x.Message = kube.Clip(no.Message)
				no.Fits = fits
				return no
			}
		}
	}
	return nil
}

// checkStaticManagers rejects what the kubelet would report as Infeasible because of its CPU or memory manager.
func checkStaticManagers(agent *agentpb.StatusReply, pod *corev1.Pod, from, want *v1alpha1.ResizeResources) *kube.Rejection {
	for name, limit := range resourceList(want) {
		if pod.Status.QOSClass == corev1.PodQOSGuaranteed && !limit.Equal(resourceList(from)[name]) &&
			slices.Contains(agent.GetFixedResources(), string(name)) {
			return kube.Reject("StaticManager", "the kubelet of node %q has a static CPU or memory manager, and does not "+
				"resize the %s of the Guaranteed pod %q: change the pod template instead", pod.Spec.NodeName, name, pod.Name)
		}
	}
	return nil
}
