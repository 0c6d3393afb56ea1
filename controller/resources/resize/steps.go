package resize

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/guard"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// defaultTimeout is how long one target may take unless the resize specifies a timeout.
const defaultTimeout = 2 * time.Minute

func timeout(z *v1alpha1.InstanceResize) time.Duration {
	t, _ := z.Spec.Timeout.Parse() // an invalid timeout was rejected before the resize started
	return cmp.Or(t, defaultTimeout)
}

// resizeTarget applies a target's next size and waits until the kubelet and the cgroup confirm it.
func (r *Reconciler) resizeTarget(ctx context.Context, z *v1alpha1.InstanceResize, i int) (time.Duration, error) {
	after := z.DeepCopy()
	x := &after.Status.Targets[i]
	pod, no, err := r.observer.unchangedPod(ctx, z, x)
	if err != nil {
		return 0, err
	}
	if no != nil {
		if no.Reason == reasonRestarted {
			r.actuator.raisePod(ctx, z, x, pod, &z.Spec.Resources)
		}
		return r.fail(ctx, z, i, no)
	}

	late := r.now().Sub(x.StartedAt.Time) > max(timeout(z), startTimeout(z, x))
	done := false
	detail := x.Message
	final := ""
	to := due(x, &z.Spec.Resources)
	bring := r.actuator.apply
	if x.MemoryStepPercent == 0 && !equalSize(to, nextSize(x.From, &z.Spec.Resources, 0)) {
		bring = r.actuator.applyLimits // the first step has already changed the memory
	}

	// After the timeout, do not request a size that would be rolled back immediately.
	there, _ := r.observer.readBack(x, to)
	requested := there || equalSize(to, x.Asked)
	if !requested && blockedByCPU(z, x, pod) {
		if changed, err := r.Withdraw(ctx, pod, x.Container, []corev1.ResourceName{corev1.ResourceCPU}); changed || err != nil {
			return stepInterval, err
		}
	}
	if why := r.observer.shrinksSurvivor(ctx, z, x); why != "" && !requested {
		return r.startRollback(ctx, z, after, i, reasonMemberFailed, why)
	}

	blocker, err := r.stepBlocker(ctx, z, x)
	if err != nil {
		return 0, err
	}
	if blocker != "" && !requested {
		detail = blocker
	} else if !late || requested {
		done, detail, final, err = bring(ctx, z, x, pod, x.From, to)
		if err != nil {
			return 0, err
		}
	}

	if done {
		x.Exits = kube.Exits(kube.ContainerStatus(pod, x.Container))
		if restarted(x, pod) != "" || r.observer.withoutServer(z, x, pod) {
			x.Cache = nil // it was not resized
		}
	} else if final == "" && r.deferredTooLong(ctx, z, x, pod) {
		final = corev1.PodReasonDeferred
	}

	switch {
	case done && (soakPlan(z, x).Monitored() || observesOwner(after, x)):
		x.State = crdtypes.TargetSoaking
		x.StartedAt = kube.MicroTime(r.now())
		x.Message = kube.Clip(detail)
		setCondition(after, v1alpha1.ResizeComplete, metav1.ConditionFalse, reasonRunning, soakMessage(z, x))
	case done:
		x.State = crdtypes.TargetVerified
		x.FinishedAt = kube.MicroTime(r.now())
		x.Message = kube.Clip(detail)
		after.Status.Progress = progress(after.Status.Targets)
	case (final != "" || late) && r.observer.failedByItself(ctx, z, x):
		return r.skip(ctx, z, i, detail)
	case final != "" || late:
		reason := cmp.Or(final, "Timeout")
		x.State = crdtypes.TargetRollingBack
		x.StartedAt = kube.MicroTime(r.now())
		x.Message = kube.Clip(detail)
		message := fmt.Sprintf("%q was not resized: %s", x.Pod, detail)
		if final == "" {
			message = fmt.Sprintf("%q was not resized within %v: %s", x.Pod, timeout(z), detail)
		}
		setCondition(after, v1alpha1.ResizeComplete, metav1.ConditionFalse, reason, message+rollbackSuffix)
	default:
		x.Message = kube.Clip(detail)
		return stepInterval, r.status.update(ctx, z, after)
	}
	return r.advance(ctx, z, after)
}

// soakTarget monitors a target at its current size. Depending on the result, it marks the target as
// verified, applies the next size step, or starts a rollback.
func (r *Reconciler) soakTarget(ctx context.Context, z *v1alpha1.InstanceResize, i int) (time.Duration, error) {
	after := z.DeepCopy()
	x := &after.Status.Targets[i]
	was := x.Asked
	pod, no, err := r.observer.unchangedPod(ctx, z, x)
	if err != nil {
		return 0, err
	}
	if no != nil {
		return r.fail(ctx, z, i, no)
	}

	if x.ObservedOwner != "" && pod.DeletionTimestamp != nil {
		return r.fail(ctx, z, i, kube.Reject(reasonReplaced, "pod %q is being deleted, possibly by its %s", x.Pod, x.ObservedOwner))
	}
	if was != nil && !equalSize(was, x.Asked) {
		return r.stepStarted(ctx, z, after, i, requestedFromKubelet)
	}

	next := nextSize(x.Asked, &z.Spec.Resources, x.MemoryStepPercent)
	now := r.now()
	o := &guard.Observation{
		Plan: soakPlan(z, x), Guards: x.Guards, Since: x.StartedAt.Time, Final: equalSize(next, x.Asked), MinDuration: soakFor(z, x),
	}
	if o.Plan.Monitored() {
		m := r.inventory.History(ctx, x.Node, z.Namespace+"/"+x.Pod+"/"+x.Container, o.From(now).Add(-guard.Baseline), now)
		o.Steps = m.Steps
		o.Plan.NoUpstream = r.observer.hasNoUpstream(ctx, z, x)
		if !m.Begin.After(now) { // a node's clock that is ahead must not suspend the timeout
			o.HistoryStart = m.Begin
		}
	}

	d, err := guard.Decide(o, now)
	switch {
	case err != nil:
		return r.fail(ctx, z, i, kube.Reject("InvalidSoak", "%s", err))
	case d.Violation != "":
		if excuse := r.observer.excuseViolation(ctx, z, x); excuse != "" {
			x.Message = kube.Clip(excuse + ": " + d.Violation)
			if observesOwner(z, x) && now.Sub(o.Since) < ownerObservation {
				return soakInterval, r.status.update(ctx, z, after)
			}
			break
		}
		return r.startRollback(ctx, z, after, i, lifecycle.ReasonNotSteady,
			fmt.Sprintf("%q violated a guard at %s: %s", x.Pod, sizeText(x.Asked), d.Violation))
	case d.Action == guard.RollBack, d.Action == guard.Wait && d.Gap > max(d.Duration, guard.MaxSilence)+timeout(z):
		return r.startRollback(ctx, z, after, i, "NotMeasured",
			fmt.Sprintf("no measurements of %q at %s were received for %v", x.Pod, sizeText(x.Asked), d.Gap.Round(time.Second)))
	case d.Action == guard.Wait:
		return min(soakInterval, max(stepInterval, d.Duration-now.Sub(o.Since))), r.status.update(ctx, z, after)
	case d.Action == guard.NextStep:
		return r.stepDown(ctx, z, after, i, pod, next)
	}

	x.State = crdtypes.TargetVerified
	x.FinishedAt = kube.MicroTime(now)
	after.Status.Progress = progress(after.Status.Targets)
	return r.advance(ctx, z, after)
}

// stepDown requests the next step of a reduction.
func (r *Reconciler) stepDown(
	ctx context.Context, z, after *v1alpha1.InstanceResize, i int, pod *corev1.Pod, next *v1alpha1.ResizeResources,
) (time.Duration, error) {
	x := &after.Status.Targets[i]
	if why := r.observer.shrinksSurvivor(ctx, z, x); why != "" {
		return r.startRollback(ctx, z, after, i, reasonMemberFailed, why)
	}
	if blocker, err := r.stepBlocker(ctx, z, x); err != nil {
		return 0, err
	} else if blocker != "" {
		x.StartedAt = kube.MicroTime(r.now()) // the wait must not count as time without measurements
		setCondition(after, v1alpha1.ResizeComplete, metav1.ConditionFalse, reasonWaits, blocker)
		return soakInterval, r.status.update(ctx, z, after)
	}

	bring := r.actuator.applyLimits
	if shrinks(x.Asked, next) {
		bring = r.actuator.apply
	}

	done, detail, final, err := bring(ctx, z, x, pod, x.Asked, next)
	switch {
	case err != nil:
		return 0, err
	case final != "":
		return r.startRollback(ctx, z, after, i, final, fmt.Sprintf("%q was not resized to %s: %s", x.Pod, sizeText(next), detail))
	case done:
		x.StartedAt = kube.MicroTime(r.now())
		x.Message = kube.Clip(detail)
		setCondition(after, v1alpha1.ResizeComplete, metav1.ConditionFalse, reasonRunning, soakMessage(z, x))
		return stepInterval, r.status.update(ctx, z, after)
	case !equalSize(x.Asked, next):
		x.Message = kube.Clip(detail)
		return stepInterval, r.status.update(ctx, z, after)
	}
	return r.stepStarted(ctx, z, after, i, detail)
}

// promoted returns a message if the resize targets only replicas and x has become the primary. Otherwise
// it returns "".
func (r *Reconciler) promoted(ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) (string, error) {
	if z.Spec.Target.Role != v1alpha1.Replica {
		return "", nil
	}
	_, members, _, err := r.inventory.AcceptedPolicy(ctx, z.Namespace, z.Spec.Target.Policy)
	for _, m := range members {
		if string(m.Pod.UID) == x.UID {
			return inventory.Promoted(z, x.Pod, m.Role), nil
		}
	}
	return "", err
}

// stepStarted records that the next step was requested.
func (r *Reconciler) stepStarted(ctx context.Context, z, after *v1alpha1.InstanceResize, i int, detail string) (time.Duration, error) {
	x := &after.Status.Targets[i]
	x.State = crdtypes.TargetResizing
	x.StartedAt = kube.MicroTime(r.now())
	x.Message = kube.Clip(sizeText(x.Asked) + ": " + detail)
	setCondition(after, v1alpha1.ResizeComplete, metav1.ConditionFalse, reasonRunning,
		fmt.Sprintf("%q is being resized to %s, an intermediate step toward %s", x.Pod, sizeText(x.Asked), sizeText(&z.Spec.Resources)))
	return stepInterval, r.status.update(ctx, z, after)
}

// startRollback starts the rollback of the i-th target. Completed targets are rolled back afterward.
func (r *Reconciler) startRollback(
	ctx context.Context, z, after *v1alpha1.InstanceResize, i int, reason, message string,
) (time.Duration, error) {
	if r.observer.failedByItself(ctx, z, &z.Status.Targets[i]) {
		return r.skip(ctx, z, i, message)
	}
	x := &after.Status.Targets[i]
	x.State = crdtypes.TargetRollingBack
	x.StartedAt = kube.MicroTime(r.now())
	x.FinishedAt = nil
	x.Message = kube.Clip(message)
	setCondition(after, v1alpha1.ResizeComplete, metav1.ConditionFalse, reason, kube.Clip(message)+rollbackSuffix)
	return r.advance(ctx, z, after)
}

// interruptTarget rolls back the current target because another one did not tolerate its new size.
func (r *Reconciler) interruptTarget(ctx context.Context, z *v1alpha1.InstanceResize, i int) (time.Duration, error) {
	after := z.DeepCopy()
	x := &after.Status.Targets[i]
	x.State = crdtypes.TargetRollingBack
	x.StartedAt = kube.MicroTime(r.now())
	x.Message = "another instance did not tolerate its new size"
	if err := r.status.update(ctx, z, after); err != nil {
		return 0, err
	}
	return r.rollBackTarget(ctx, z, i)
}

// rollBackTarget restores a target's original size.
func (r *Reconciler) rollBackTarget(ctx context.Context, z *v1alpha1.InstanceResize, i int) (time.Duration, error) {
	after := z.DeepCopy()
	x := &after.Status.Targets[i]
	pod, no, err := r.observer.unchangedPod(ctx, z, x)
	if err != nil {
		return 0, err
	}
	if no != nil {
		return r.fail(ctx, z, i, no)
	}

	done, detail, final, err := r.actuator.apply(ctx, z, x, pod, &z.Spec.Resources, x.From)
	if err == nil && done {
		done, detail, err = r.actuator.restoreRequests(ctx, z, x, pod, detail)
	}
	if err != nil {
		x.Message = kube.Clip("not rolled back yet: " + err.Error())
		return 0, errors.Join(err, r.status.update(ctx, z, after))
	}
	// Treat the failure as temporary in two cases. Without an observed generation, the kubelet's
	// condition may be left over from the failed resize. After a container restart, the agent rejects
	// requests until it has found the new container.
	if final == corev1.PodReasonInfeasible && lacksObservedGeneration(pod) || r.observer.containerReplaced(x, pod) {
		final = ""
	}

	if detail == requestedFromKubelet {
		x.StartedAt = kube.MicroTime(r.now()) // the timeout counts from the request, which may have been delayed
	}

	// A lost pod gets its spec back, for when its node returns.
	late := r.now().Sub(x.StartedAt.Time) > timeout(z) || detail != requestedFromKubelet && r.observer.isDead(ctx, z, x)
	switch {
	case done:
		x.State = crdtypes.TargetRolledBack
		x.FinishedAt = kube.MicroTime(r.now())
		x.Message = kube.Clip("rolled back: " + detail)
		x.Exits = kube.Exits(kube.ContainerStatus(pod, x.Container))
	case final != "" || late:
		note, err := r.abandonRequest(ctx, x, pod)
		if err != nil {
			return 0, err
		}
		x.State = crdtypes.TargetFailed
		x.FinishedAt = kube.MicroTime(r.now())
		x.Message = kube.Clip("failed to roll back to " + sizeText(x.From) + ": " + detail + note)
	default:
		x.Message = kube.Clip("rolling back: " + detail)
		return stepInterval, r.status.update(ctx, z, after)
	}

	after.Status.Progress = progress(after.Status.Targets)
	return r.advance(ctx, z, after)
}

func isRollingBack(x v1alpha1.ResizeTargetStatus) bool { return x.State == crdtypes.TargetRollingBack }

func inProgress(s crdtypes.ResizeState) bool {
	return s == crdtypes.TargetResizing || s == crdtypes.TargetSoaking || s == crdtypes.TargetRollingBack
}

// soakPlan describes how a target is monitored. It falls back to spec.soak, because a stored status
// can lack status.soak.
func soakPlan(z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) guard.Plan {
	if x.Down {
		return guard.Plan{}
	}
	want := &z.Spec.Resources
	return guard.Plan{Soak: cmp.Or(z.Status.Soak, z.Spec.Soak), LowersCPU: lessCPU(x.From, want), LowersMemory: shrinks(x.From, want)}
}

// soakFor is the minimum time for which a target is monitored at its final size.
func soakFor(z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) time.Duration {
	length, _ := soakPlan(z, x).Duration() // soakLimits has validated it
	if observesOwner(z, x) {
		return max(length, ownerObservation)
	}
	return length
}

func soakMessage(z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) string {
	want := &z.Spec.Resources
	if !equalSize(x.Asked, want) {
		return fmt.Sprintf("%q is being monitored at %s, an intermediate step toward %s", x.Pod, sizeText(x.Asked), sizeText(want))
	}
	if length := soakFor(z, x); observesOwner(z, x) {
		return fmt.Sprintf("%q has the new size and is being monitored for %v, in case its %s restarts it", x.Pod, length, x.ObservedOwner)
	} else if length > 0 {
		return fmt.Sprintf("%q has the new size and is being monitored for %v", x.Pod, length)
	}
	return fmt.Sprintf("%q has the new size and is being monitored", x.Pod)
}
