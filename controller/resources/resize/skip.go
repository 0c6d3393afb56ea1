package resize

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// Growth disrupts nothing, and the healthy members of a cluster need it most when another has failed. Such a member is
// skipped, where it would reject, stop or roll back any other resize.

func anyShrinks(z *v1alpha1.InstanceResize, targets []v1alpha1.ResizeTargetStatus) bool {
	return slices.ContainsFunc(targets, func(x v1alpha1.ResizeTargetStatus) bool { return smaller(x.From, &z.Spec.Resources) })
}

// skipFailed withdraws the rejections of unavailable members if the others grow. The slices correspond by index.
func skipFailed(
	z *v1alpha1.InstanceResize, members []inventory.Member, targets []v1alpha1.ResizeTargetStatus, refusals []*kube.Rejection,
) {
	grows := func(x v1alpha1.ResizeTargetStatus) bool { return smaller(&z.Spec.Resources, x.From) }
	if anyShrinks(z, targets) || !slices.ContainsFunc(targets, grows) {
		return
	}
	silent := []fleet.Reason{fleet.Unreachable, fleet.Stale} // the pods of a lost node stay ready for a while
	for i, m := range members {
		if no := refusals[i]; no != nil && (m.Unavailable() || slices.Contains(silent, fleet.Reason(no.Reason))) {
			targets[i].State = crdtypes.TargetSkipped
			refusals[i] = nil
		}
	}
}

// maySkip reports whether a resize continues without a member that has failed.
func maySkip(z *v1alpha1.InstanceResize) bool {
	return len(z.Status.Targets) > 1 && lifecycle.OnlyGrows(z) && !lifecycle.RollingBack(z)
}

// mayHaveHarmed reports whether growth can have caused a target's failure, so that it must not reach the next member.
// An operator can react although it is not known to, and a second failure is no coincidence.
func mayHaveHarmed(z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, deleted bool) bool {
	again := slices.ContainsFunc(z.Status.Targets, func(t v1alpha1.ResizeTargetStatus) bool {
		return isSkipped(t) && t.StartedAt != nil && !t.Down
	})
	reacted := x.ObservedOwner != "" || deleted && x.Method == methodKubelet
	return x.State != crdtypes.TargetPending && (reacted || again || x.Cache != nil)
}

func isSkipped(x v1alpha1.ResizeTargetStatus) bool { return x.State == crdtypes.TargetSkipped }

// skippedAsFailed tells a member that has failed from one that skipOutgrown has skipped.
func skippedAsFailed(z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) bool {
	return isSkipped(*x) && !smaller(x.From, &z.Spec.Resources)
}

// memberHealth is the state of a target and of the other members of its shard.
type memberHealth struct {
	unavailable, unreachable, deleted bool
	// dead is true if other nodes have confirmed the loss of its node.
	dead bool
	// failedPeer is the name of another pod that is unavailable, or "".
	failedPeer string
}

// healthOf reads the cache. It reports no failure if the policy or the pod is unknown.
func (ob *observer) healthOf(ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) (h memberHealth) {
	_, members, _, _ := ob.inventory.AcceptedPolicy(ctx, z.Namespace, z.Spec.Target.Policy)
	i := slices.IndexFunc(members, func(m inventory.Member) bool { return string(m.Pod.UID) == x.UID })
	if i < 0 {
		return h
	}

	h.unavailable = members[i].Unavailable()
	h.unreachable = ob.unreachable(x.Pod, x.Node)
	h.deleted = members[i].Pod.DeletionTimestamp != nil
	h.dead = members[i].State.Down && members[i].State.NodeLost
	failed := func(t v1alpha1.ResizeTargetStatus) bool { return skippedAsFailed(z, &t) }
	if j := slices.IndexFunc(z.Status.Targets, failed); j >= 0 {
		h.failedPeer = z.Status.Targets[j].Pod // it may no longer exist
	}

	for j, m := range members {
		// Kubernetes notices a lost node later than a guard notices its effect.
		if j != i && m.MayShareShard(members[i]) && (m.Unavailable() || ob.unreachable(m.Pod.Name, m.Pod.Spec.NodeName)) {
			h.failedPeer = m.Pod.Name
		}
	}
	return h
}

func (ob *observer) unreachable(pod, node string) bool {
	_, err := ob.agents.Status(node)
	return err != nil && !inventory.AgentRejection(pod, err).Transient
}

// nodeLost is the message of a target for which isLost is true.
const nodeLost = "the pod is not ready, and the agent on its node is unreachable"

// isLost reports whether growth should not wait for a target at all.
func (ob *observer) isLost(ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) bool {
	if !maySkip(z) {
		return false
	}
	h := ob.healthOf(ctx, z, x)
	return h.unavailable && h.unreachable
}

// isDead reports whether a target will confirm no size, so that its timeouts would only delay the other members.
func (ob *observer) isDead(ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) bool {
	return ob.unreachable(x.Pod, x.Node) && ob.healthOf(ctx, z, x).dead
}

// failedByItself reports whether a target that did not get or tolerate its growth is skipped instead of rolled back.
func (ob *observer) failedByItself(ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) bool {
	if !maySkip(z) {
		return false
	}
	h := ob.healthOf(ctx, z, x)
	return h.unreachable || h.unavailable && (x.Down || !mayHaveHarmed(z, x, h.deleted))
}

// excuseViolation explains why a violated guard says nothing about a target's growth, or returns "". A larger cache
// can do harm, so it has no excuse.
func (ob *observer) excuseViolation(ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) string {
	h := ob.healthOf(ctx, z, x)
	if !lifecycle.Grows(z, x) || x.Cache != nil || h.unavailable || h.failedPeer == "" {
		return ""
	}
	return fmt.Sprintf("a guard was violated while pod %q had failed, so the growth stays", h.failedPeer)
}

// skip continues a resize without its i-th target.
func (r *Reconciler) skip(ctx context.Context, z *v1alpha1.InstanceResize, i int, why string) (time.Duration, error) {
	after := z.DeepCopy()
	x := &after.Status.Targets[i]
	if x.StartedAt != nil {
		pod, _, err := r.observer.targetPod(ctx, z, x)
		if pod != nil {
			_, err = r.abandonRequest(ctx, x, pod)
		}
		if err != nil {
			return 0, err
		}
		why += "; it may have either size"
	}

	x.State = crdtypes.TargetSkipped
	x.FinishedAt = kube.MicroTime(r.now())
	x.Message = kube.Clip(why)
	x.Cache = nil
	after.Status.Next = ""
	setCondition(after, v1alpha1.ResizeComplete, metav1.ConditionFalse, reasonRunning, fmt.Sprintf("%q was skipped", x.Pod))
	return r.advance(ctx, z, after)
}

// skippedMessage describes a finished resize that has skipped targets, or returns "".
func skippedMessage(z *v1alpha1.InstanceResize) string {
	var skipped []string
	targets := z.Status.Targets
	for i := range targets {
		if skippedAsFailed(z, &targets[i]) {
			skipped = append(skipped, targets[i].Pod)
		}
	}
	if len(skipped) == 0 {
		return ""
	}

	return fmt.Sprintf("%d of %d instances have the new size and keep it; resize the others when they have recovered: %s",
		len(targets)-len(skipped), len(targets), strings.Join(kube.ClipList(skipped, 8), ", "))
}

// failUnskippable ends a resize whose status the API server has rejected, because its CRD lacks the state Skipped.
func (sw *statusWriter) failUnskippable(ctx context.Context, z *v1alpha1.InstanceResize) error {
	after := z.DeepCopy()
	after.Status.Phase = v1alpha1.ResizeFailed
	setCondition(after, v1alpha1.ResizeComplete, metav1.ConditionFalse, "OutdatedCRD",
		"a member has failed, and the CRDs are too old to skip it: upgrade them, or select the other pods")
	return sw.kube.WriteStatus(ctx, z, after)
}
