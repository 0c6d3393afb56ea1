package resize

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// Growth can overtake a resize on every target but the current one. That resize never takes the growth back.

// outgrown returns the size of a pending target of growth if that now exceeds the requested one, and otherwise nil.
func (ob *observer) outgrown(z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod) *v1alpha1.ResizeResources {
	want := &z.Spec.Resources
	has, _ := ob.sizeNow(x, pod, want) // prepareTarget reports a missing limit
	if !maySkip(z) || has == nil || !smaller(has, want) || smaller(want, has) {
		return nil
	}
	return has
}

// skipOutgrown continues a resize without its i-th target, which has a larger size.
func (r *Reconciler) skipOutgrown(
	ctx context.Context, z *v1alpha1.InstanceResize, i int, has *v1alpha1.ResizeResources,
) (time.Duration, error) {
	after := z.DeepCopy()
	x := &after.Status.Targets[i]
	x.State = crdtypes.TargetSkipped
	x.FinishedAt = kube.MicroTime(r.now())
	x.Message = "it already has " + sizeText(has)
	x.From = has
	x.Cache = nil
	after.Status.Next = ""
	return r.advance(ctx, z, after)
}

// grewSince reports whether a verified target has more than the resize gave it.
func (ob *observer) grewSince(z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod) bool {
	has, _ := ob.sizeNow(x, pod, &z.Spec.Resources)
	return has != nil && smaller(has, x.Asked) && !smaller(x.Asked, has)
}
