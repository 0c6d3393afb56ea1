package resize

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/resources/fit"
)

// Preview is a pod as a resize of its database container would leave it.
type Preview struct {
	Pod    *corev1.Pod
	Limits fit.Amounts
	// Agent is whether the pod's node stays within its red thresholds, and the instance within its NUMA nodes.
	Agent query.FitAnswer
}

// Preview changes nothing. member is nil for a pod without a policy.
func (r *Reconciler) Preview(ctx context.Context, pod *corev1.Pod, member *fit.Member, want *v1alpha1.ResizeResources) (*Preview, error) {
	var container *corev1.Container
	switch {
	case len(pod.Spec.Containers) == 1:
		container = &pod.Spec.Containers[0]
	case member != nil:
		container = kube.Container(pod, member.Container)
	}
	if container == nil {
		return nil, fmt.Errorf("pod %q has several containers: name the database's in spec.container of its DatabasePolicy", pod.Name)
	}

	x := &v1alpha1.ResizeTargetStatus{
		Pod:       pod.Name,
		UID:       string(pod.UID),
		Node:      pod.Spec.NodeName,
		Container: container.Name,
		From:      sizeFrom(container.Resources.Limits),
	}
	if member != nil && member.Policy.Spec.Resize != nil && member.Policy.Spec.Resize.ScaleRequests {
		x.Requests = lowRequests(container, x.From)
	}

	preview := &Preview{
		Pod:    withSize(pod, x, want),
		Limits: fit.AmountsOf(resourceList(want)),
		Agent:  query.FitAnswer{Verdict: query.Fits},
	}
	if member != nil && x.Node != "" {
		preview.Agent = r.capacity.askAgent(ctx, pod.Namespace, x, want)
	}
	return preview, nil
}

func (cp *capacity) askAgent(ctx context.Context, namespace string, x *v1alpha1.ResizeTargetStatus, want *v1alpha1.ResizeResources) query.FitAnswer {
	z := &v1alpha1.InstanceResize{}
	z.Namespace = namespace
	z.UID = "preview"
	err := cp.tryGrowth(ctx, z, x, want)

	answer := query.FitAnswer{Verdict: query.Fits}
	switch {
	case capacityReason(err) != "":
		answer.Verdict = query.DoesNotFit
		answer.Reason = causeOf(err)
	case inventory.Unanswered(err):
		answer.Verdict = query.FitUnknown
		answer.Reason = causeOf(err)
	}
	return answer
}

// withSize is like resized, but also serves a pod that is created anew. There, a container that had no limit requests
// the new one, and no request exceeds its limit.
func withSize(pod *corev1.Pod, x *v1alpha1.ResizeTargetStatus, want *v1alpha1.ResizeResources) *corev1.Pod {
	after := resized(pod, x, want)
	container := kube.Container(after, x.Container)
	if container == nil {
		return after
	}

	own := &container.Resources
	for name, limit := range resourceList(want) {
		_, hadLimit := kube.Container(pod, x.Container).Resources.Limits[name]
		own.Limits = merged(own.Limits, corev1.ResourceList{name: limit})
		if !hadLimit || limit.Cmp(own.Requests[name]) < 0 {
			own.Requests = merged(own.Requests, corev1.ResourceList{name: limit})
		}
	}
	return after
}
