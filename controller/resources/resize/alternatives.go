package resize

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/resources/fit"
	"github.com/mooring-dev/mooring/controller/resources/fit/podspec"
)

const (
	// maxAlternatives limits the nodes that a rejection names.
	maxAlternatives = 3
	// alternativesWithin keeps a hint from delaying the admission webhook.
	alternativesWithin = 3 * time.Second
)

// alternatives names other nodes of the same pool that can take the pod with its new size, the emptiest first. The
// result is a suffix for a message. It is only a hint, so it is empty after an error.
func (cp *capacity) alternatives(ctx context.Context, namespace string, x *v1alpha1.ResizeTargetStatus, want *v1alpha1.ResizeResources) string {
	ctx, cancel := context.WithTimeout(ctx, alternativesWithin)
	defer cancel()

	snapshot, err := cp.clusters.Read(ctx)
	if err != nil {
		return ""
	}
	current := snapshot.Pod(namespace, x.Pod)
	own := snapshot.Node(x.Node)
	if current == nil || own == nil {
		return ""
	}
	pod, err := cp.withSize(ctx, current, x, want)
	if err != nil {
		return ""
	}

	search := fit.NewPlan(snapshot.Cluster).Search(fit.Request{
		Pod:     pod,
		Purpose: fit.Move,
		Accept:  func(n *fit.Node) bool { return n.PoolName() == own.PoolName() },
	})
	names := map[query.FitVerdict][]string{}
	for _, n := range search.All() {
		if len(names[n.Verdict]) < maxAlternatives {
			names[n.Verdict] = append(names[n.Verdict], "node "+strconv.Quote(n.Node))
		}
	}

	switch {
	case names[query.Fits] != nil:
		return "; capacity is available on " + strings.Join(names[query.Fits], ", ")
	case names[query.FitsRebuilt] != nil:
		return "; its data cannot move, but it could be rebuilt from a copy on " + strings.Join(names[query.FitsRebuilt], ", ")
	}
	return ""
}

// withSize returns a pod as it would be after a resize.
func (cp *capacity) withSize(
	ctx context.Context, current *fit.Pod, x *v1alpha1.ResizeTargetStatus, want *v1alpha1.ResizeResources,
) (*fit.Pod, error) {
	var cached corev1.Pod
	err := cp.kube.Get(ctx, types.NamespacedName{Namespace: current.Namespace, Name: current.Name}, &cached)
	if err != nil {
		return nil, err
	}
	spec, err := podspec.Unpack(&cached)
	if err != nil {
		return nil, err
	}

	// A container without a limit has only its request to reserve the size.
	after := resized(spec, x, want)
	container := kube.Container(after, x.Container)
	if container != nil {
		for name, limit := range resourceList(want) {
			setRequest(container, kube.Container(spec, x.Container), name, limit)
		}
	}

	pod := fit.NewPod(after)
	if current.Member != nil {
		pod.Member = new(*current.Member)
		size := fit.AmountsOf(resourceList(want))
		pod.Member.Size.CPU = cmp.Or(size.CPU, pod.Member.Size.CPU)
		pod.Member.Size.Memory = cmp.Or(size.Memory, pod.Member.Size.Memory)
	}
	return pod, nil
}

// setRequest makes a new limit the request of a container that had no limit, or that requests more than the new one.
func setRequest(c, before *corev1.Container, name corev1.ResourceName, limit resource.Quantity) {
	_, limited := before.Resources.Limits[name]
	if limited && limit.Cmp(c.Resources.Requests[name]) >= 0 {
		return
	}
	if c.Resources.Requests == nil {
		c.Resources.Requests = corev1.ResourceList{}
	}
	c.Resources.Requests[name] = limit
}

// Preview returns a pod as a resize of one container would leave it, and whether its agent would allow that. The pod's
// requests are for the caller to check.
func (r *Reconciler) Preview(
	ctx context.Context, current *fit.Pod, container *corev1.Container, want *v1alpha1.ResizeResources,
) (*fit.Pod, query.FitAnswer, error) {
	x := &v1alpha1.ResizeTargetStatus{
		Pod:       current.Name,
		UID:       string(current.UID),
		Node:      current.Node,
		Container: container.Name,
		From:      sizeFrom(container.Resources.Limits),
	}
	member := current.Member
	if member != nil && member.Policy.Spec.Resize != nil && member.Policy.Spec.Resize.ScaleRequests {
		x.Requests = lowRequests(container, x.From)
	}
	pod, err := r.capacity.withSize(ctx, current, x, want)
	if err != nil {
		return nil, query.FitAnswer{}, fmt.Errorf("read pod %q: %w", current.Name, err)
	}

	answer := query.FitAnswer{Verdict: query.Fits}
	if member == nil || current.Node == "" {
		return pod, answer, nil
	}
	z := &v1alpha1.InstanceResize{}
	z.Namespace = current.Namespace
	z.UID = "capacity"
	err = r.capacity.tryGrowth(ctx, z, x, want)
	switch {
	case capacityReason(err) != "":
		answer.Verdict = query.DoesNotFit
		answer.Reason = causeOf(err)
	case inventory.Unanswered(err):
		answer.Verdict = query.FitUnknown
		answer.Reason = causeOf(err)
	}
	return pod, answer, nil
}
