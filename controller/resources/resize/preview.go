package resize

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/resources/fit"
)

// previewTimeout is the default of spec.timeout, which only the API server would fill in.
const previewTimeout = "2m"

// Preview is a pod as a resize of its database container would leave it.
type Preview struct {
	Pod    *corev1.Pod
	Limits fit.Amounts
	// Preflight is whether a resize of the pod would be accepted.
	Preflight query.FitAnswer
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

	preflight, err := r.preflight(ctx, pod, member, want)
	if err != nil {
		return nil, err
	}
	return &Preview{
		Pod:       withSize(pod, x, want),
		Limits:    fit.AmountsOf(resourceList(want)),
		Preflight: preflight,
	}, nil
}

// preflight validates the resize that a user would create for one pod.
func (r *Reconciler) preflight(
	ctx context.Context, pod *corev1.Pod, member *fit.Member, want *v1alpha1.ResizeResources,
) (query.FitAnswer, error) {
	if member == nil {
		return query.FitAnswer{
			Verdict: query.FitUnknown,
			Reason:  "Mooring resizes only pods that have a DatabasePolicy: run `kubectl mooring adopt`",
		}, nil
	}

	z := &v1alpha1.InstanceResize{}
	z.Namespace = pod.Namespace
	z.Name = "preview"
	z.UID = "preview"
	z.Spec.Target.Policy = member.Policy.Name
	z.Spec.Target.Pods = []string{pod.Name}
	z.Spec.Resources = *want
	z.Spec.Timeout = previewTimeout
	z.Spec.DryRun = true

	no, err := r.Validate(ctx, z)
	if err != nil {
		return query.FitAnswer{}, fmt.Errorf("check a resize of pod %q: %w", pod.Name, err)
	}
	if no == nil {
		return query.FitAnswer{Verdict: query.Fits}, nil
	}

	answer := query.FitAnswer{
		Verdict: query.DoesNotFit,
		Reason:  no.Message,
	}
	if no.Transient {
		answer.Verdict = query.FitUnknown
	}
	return answer, nil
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
