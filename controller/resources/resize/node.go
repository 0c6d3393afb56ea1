package resize

import (
	"context"
	"maps"
	"slices"
	"sort"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	resourcehelper "k8s.io/component-helpers/resource"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/resources/quota"
)

// reasonNodeFull means that a node lacks the unrequested capacity for larger requests.
const reasonNodeFull = "NodeFull"

var resizedResources = []corev1.ResourceName{corev1.ResourceMemory, corev1.ResourceCPU}

// A node has the kubelet's view of capacity, in which only requests count.
type node struct {
	corev1.Node
	pods []corev1.Pod
}

// readNode reads from the API server, because the cache has neither capacities nor requests. A missing node is empty.
func (cp *capacity) readNode(ctx context.Context, name string) (*node, error) {
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()
	var n node
	if err := cp.kube.Live.Get(ctx, types.NamespacedName{Name: name}, &n.Node); err != nil {
		return &n, client.IgnoreNotFound(err)
	}
	var pods corev1.PodList
	// Version 0 uses the API server's index by node. Otherwise it may read all pods from etcd.
	indexed := &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: "0"}}
	err := cp.kube.Live.List(ctx, &pods, indexed, client.MatchingFields{kube.PodsByNode: name})
	n.pods = slices.DeleteFunc(pods.Items, func(pod corev1.Pod) bool { return kube.PodTerminated(&pod) })
	return &n, err
}

// allocated returns the request that the kubelet counts for a pod: the larger of what it has granted and what the status
// reports. A pending resize takes no capacity.
func allocated(pod *corev1.Pod, name corev1.ResourceName) int64 {
	if kube.PendingResize(pod) != nil {
		pod = pod.DeepCopy()
		for _, s := range pod.Status.ContainerStatuses {
			if c := kube.Container(pod, s.Name); c != nil && s.Resources != nil {
				c.Resources = grantedResources(&s)
			}
		}
	}
	status := resourcehelper.PodResourcesOptions{UseStatusResources: true, InPlacePodLevelResourcesVerticalScalingEnabled: true}
	return amount(name, resourcehelper.PodRequests(pod, status)[name])
}

// free returns the unrequested capacity, if the node reports any capacity.
func (n *node) free(name corev1.ResourceName) (free int64, known bool) {
	capacity, known := n.Status.Allocatable[name]
	free = amount(name, capacity)
	for i := range n.pods {
		free -= allocated(&n.pods[i], name)
	}
	return max(free, 0), known
}

func (n *node) pod(x *v1alpha1.ResizeTargetStatus) *corev1.Pod { return podOf(n.pods, x) }

// podOf returns a target's pod, or an empty one.
func podOf(pods []corev1.Pod, x *v1alpha1.ResizeTargetStatus) *corev1.Pod {
	if i := slices.IndexFunc(pods, func(pod corev1.Pod) bool { return string(pod.UID) == x.UID }); i >= 0 {
		return &pods[i]
	}
	return &corev1.Pod{}
}

// holds reports whether another pod could be scheduled on the node, as far as capacity decides.
func (n *node) holds(pod *corev1.Pod) bool {
	return !n.Spec.Unschedulable && !slices.ContainsFunc(resizedResources, func(name corev1.ResourceName) bool {
		request, _ := quota.PodTotal(pod, name)
		free, known := n.free(name)
		return known && request > free
	})
}

// largestLimit returns the largest limit up to want that the kubelet can grant to all targets on the node.
func (n *node) largestLimit(targets []*v1alpha1.ResizeTargetStatus, name corev1.ResourceName, want int64) int64 {
	free, known := n.free(name)
	exceeds := func(limit int64) bool {
		var more int64
		for _, x := range targets {
			request, _ := quota.PodTotal(resized(n.pod(x), x,
				sizeFrom(corev1.ResourceList{name: quantity(name, limit)})), name)
			more += max(0, request-allocated(n.pod(x), name))
		}
		return more > free
	}
	if !known || !exceeds(want) {
		return want
	}
	unit := stepUnit(name)
	return unit * int64(sort.Search(int(want/unit), func(i int) bool { return exceeds(int64(i+1) * unit) }))
}

// checkRequests rejects growth that a kubelet would defer. That would also block every other resize of the pod, because
// the kubelet admits a pod's requests as a whole (handlePodResourcesResize in pkg/kubelet/allocation).
func (cp *capacity) checkRequests(
	ctx context.Context, targets []v1alpha1.ResizeTargetStatus, want *v1alpha1.ResizeResources,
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
			limit, x := amount(name, resourceList(want)[name]), byNode[on][0]
			if fits := n.largestLimit(byNode[on], name, limit); fits < limit {
				no := kube.Reject(reasonNodeFull, "pod %q can have at most %s %s, because the rest of node %q is requested: "+
					"move pods off the node%s", x.Pod, name, new(quantity(name, fits)), on, cp.alternatives(ctx, x, want))
				x.State, x.Message, no.Fits = crdtypes.TargetRefused, kube.Clip(no.Message), fits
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
