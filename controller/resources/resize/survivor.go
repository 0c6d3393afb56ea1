package resize

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// A survivor takes over the load of a failed copy of its shard, so it must not lose resources. Admission checks that
// once for each target, but a copy can also fail between two steps, or before a rollback.

const reasonMemberFailed = "MemberFailed"

// failedCopy names a failed copy of a target that is itself serving, or returns "".
func (ob *observer) failedCopy(
	ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, failed func(inventory.Member) bool,
) string {
	p, members, _, _ := ob.inventory.AcceptedPolicy(ctx, z.Namespace, z.Spec.Target.Policy) // no policy, no copies
	i := slices.IndexFunc(members, func(m inventory.Member) bool { return string(m.Pod.UID) == x.UID })
	if i < 0 || members[i].Unavailable() || members[i].Unconfirmed() {
		return ""
	}
	for _, m := range members[i].Copies(inventory.WithMissing(p, members)) {
		if failed(m) && m.Pod.Spec.NodeName != "" { // a decrease may free capacity for an unscheduled pod
			return m.Pod.Name
		}
	}
	return ""
}

// shrinksSurvivor explains why a target must not take the next step of a decrease, or returns "".
func (ob *observer) shrinksSurvivor(ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) string {
	if lifecycle.Grows(z, x) {
		return ""
	}
	if pod := ob.failedCopy(ctx, z, x, inventory.Member.Unavailable); pod != "" {
		return fmt.Sprintf("pod %q has failed, so %q may need its resources", pod, x.Pod)
	}
	return ""
}

// stepBlocker explains why a target's next step must wait, or returns "".
func (r *Reconciler) stepBlocker(ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) (string, error) {
	if !lifecycle.Grows(z, x) {
		if pod := r.observer.failedCopy(ctx, z, x, inventory.Member.Unconfirmed); pod != "" {
			return fmt.Sprintf("%q is waiting: the agent of pod %q in its shard does not respond", x.Pod, pod), nil
		}
		if pod := r.observer.failedCopy(ctx, z, x, inventory.Member.OutOfSync); pod != "" {
			return fmt.Sprintf("%q is waiting: pod %q in its shard could not take over", x.Pod, pod), nil
		}
	}
	return r.promoted(ctx, z, x)
}

// keepsGrowth explains why a verified target is left out of a rollback that no user has requested, or returns "".
func (ob *observer) keepsGrowth(ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) string {
	if z.Spec.Abort || x.Cache != nil || !lifecycle.Grows(z, x) {
		return ""
	}
	if p, err := policyOf(ctx, ob.kube, z); err == nil && shrinks(&z.Spec.Resources, x.From) &&
		state.Engine(p.Spec.Engine).Sizing().MemoryDelay > 0 {
		return "not rolled back, because the server could be OOM-killed: lower its memory with another resize"
	}

	// Readiness alone can flap, which is no reason to leave the members with different sizes.
	lost := func(m inventory.Member) bool { return m.State.Lost || m.Unconfirmed() }
	if pod := ob.failedCopy(ctx, z, x, lost); pod != "" {
		return fmt.Sprintf("not rolled back, because pod %q of its shard has failed", pod)
	}
	return ""
}

// leaveGrown continues a rollback without its i-th target.
func (r *Reconciler) leaveGrown(ctx context.Context, z *v1alpha1.InstanceResize, i int, why string) (time.Duration, error) {
	after := z.DeepCopy()
	x := &after.Status.Targets[i]
	x.State = crdtypes.TargetFailed
	x.FinishedAt = kube.MicroTime(r.now())
	x.Message = why
	return r.advance(ctx, z, after)
}
