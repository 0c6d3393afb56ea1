package resize

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// checkAutomaticGrowth rejects a resize that claims the exemptions of automatic growth beyond what its policy allows.
func checkAutomaticGrowth(z *v1alpha1.InstanceResize, p *v1alpha1.DatabasePolicy) *kube.Rejection {
	a := p.Spec.Autoscale
	want := z.Spec.Resources
	if a.Acts() && !z.Spec.AboveRed && !z.Spec.IgnoreOperator &&
		(want.CPU == nil || a.CPU != nil && want.CPU.Cmp(a.CPU.Max) <= 0) &&
		(want.Memory == nil || a.Memory != nil && want.Memory.Value() <= a.Memory.Max.Value()) {
		return nil
	}
	return kube.Reject("NotAllowed", "spec.autoscale of policy %q does not allow growth to %s", p.Name, sizeText(&want))
}

// checkStillGrows rejects automatic growth of a pod that has become larger in the meantime.
func checkStillGrows(z *v1alpha1.InstanceResize, pod string, from *v1alpha1.ResizeResources) *kube.Rejection {
	if lifecycle.UnattendedGrowth(z) && smaller(from, &z.Spec.Resources) {
		return kube.Reject("Changed", "pod %q already has %s", pod, sizeText(from))
	}
	return nil
}

// notAutoscaled returns the resources of a resize that its policy does not scale automatically.
func notAutoscaled(ctx context.Context, c *kube.Client, z *v1alpha1.InstanceResize) (v1alpha1.ResizeResources, error) {
	p, err := policyOf(ctx, c, z)
	return withoutAutoscaled(z.Spec.Resources, p.Spec.Autoscale), err
}

func withoutAutoscaled(want v1alpha1.ResizeResources, a *v1alpha1.Autoscale) v1alpha1.ResizeResources {
	if a.Acts() && a.CPU != nil {
		want.CPU = nil
	}
	if a.Acts() && a.Memory != nil {
		want.Memory = nil
	}
	return want
}

// policyOf returns the policy of a resize from the cache. A missing policy is empty.
func policyOf(ctx context.Context, c *kube.Client, z *v1alpha1.InstanceResize) (*v1alpha1.DatabasePolicy, error) {
	var p v1alpha1.DatabasePolicy
	_, err := c.Fetch(ctx, "policy", types.NamespacedName{Namespace: z.Namespace, Name: z.Spec.Target.Policy}, &p)
	return &p, err
}

// unattended reports whether the controller has created a resize.
func unattended(z *v1alpha1.InstanceResize) bool {
	return lifecycle.Automatic(z) || lifecycle.Reapplies(z)
}

// checkSuperseded rejects a resize that restores a recreated pod's size if a user has resized that pod
// in the meantime. The cache alone may not show the user's resize as finished yet.
func (r *Reconciler) checkSuperseded(
	ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus,
) (*kube.Rejection, error) {
	if !lifecycle.Reapplies(z) {
		return nil, nil
	}

	all, err := lifecycle.ResizesOfPod(ctx, r.kube.Current(), z.Namespace, x.Pod)
	if err != nil {
		return nil, err
	}

	resized := func(t v1alpha1.ResizeTargetStatus) bool { return t.UID == x.UID && t.State == crdtypes.TargetVerified }
	for _, other := range all {
		if lifecycle.Overlap(z, &other) && !lifecycle.Reapplies(&other) && slices.ContainsFunc(other.Status.Targets, resized) {
			return kube.Reject("Changed", "InstanceResize %q has given pod %q a newer size", other.Name, x.Pod), nil
		}
	}
	return nil, nil
}
