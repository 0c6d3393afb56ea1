package experiment

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// Reasons for which a podKill ended on a target.
const (
	reasonReplaced    = "replaced"
	reasonNotReplaced = "not replaced"
)

// podKiller deletes the targets of a podKill fault and finds their replacements.
type podKiller struct {
	kube *kube.Client
}

// checkOwned rejects a pod that would not be recreated. It also rejects a static pod, because the API
// server can delete only its mirror pod.
func checkOwned(k *v1alpha1.PodKill, pod *corev1.Pod) *kube.Rejection {
	owner := metav1.GetControllerOf(pod)
	if owner == nil {
		_, owner = operators.ByOwner(pod) // ob-operator recreates pods without marking itself as their controller
	}

	switch {
	case owner != nil && owner.Kind == "Node":
		return kube.Reject("Static", "pod %q is a static pod and cannot be deleted through the API server: use containerKill", pod.Name)
	case owner == nil && !k.Unowned:
		return kube.Reject("Unowned",
			"pod %q has no owning controller and would not be recreated: choose another pod, or set podKill.unowned", pod.Name)
	}
	return nil
}

// deletePod deletes exactly the target's pod, by UID.
func deletePod(ctx context.Context, c *kube.Client, e *v1alpha1.ChaosExperiment, x *v1alpha1.ChaosTargetStatus, dry bool) error {
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()
	uid := types.UID(x.UID)
	how := []client.DeleteOption{client.Preconditions{UID: &uid}}
	if s := e.Spec.Fault.PodKill.GracePeriodSeconds; s != nil {
		// With 0, the API server removes the pod immediately, and its replacement could use the volume
		// at the same time. A stored experiment can still specify 0.
		how = append(how, client.GracePeriodSeconds(max(1, *s)))
	}

	if dry {
		how = append(how, client.DryRunAll)
	}
	return c.Delete(ctx, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: e.Namespace, Name: x.Pod}}, how...)
}

// dryRunPods checks with the API server that the pods can be deleted.
func (pl *Planner) dryRunPods(ctx context.Context, e *v1alpha1.ChaosExperiment, p *resolution) *kube.Rejection {
	for i := range p.targets {
		x := &p.targets[i]
		err := deletePod(ctx, pl.kube, e, x, true)
		if apierrors.IsForbidden(err) {
			return kube.Reject("NotDeletable",
				"the controller has no permission to delete pod %q; grant it in namespace %q with deploy/podkill/role.yaml or the chart value controller.podKillNamespaces: %s",
				x.Pod, e.Namespace, err)
		}
		if err != nil {
			return kube.Reject("NotDeletable", "the API server rejected a dry-run deletion of pod %q: %s", x.Pod, err)
		}
		x.Changes = []string{fmt.Sprintf("delete pod %q with uid %s", x.Pod, x.UID)}
	}
	return nil
}

// killPod deletes a target's pod, unless a previous leader has deleted it without recording that.
func (pk *podKiller) killPod(ctx context.Context, t *run, x *v1alpha1.ChaosTargetStatus) error {
	var pod corev1.Pod
	err := pk.kube.Live.Get(ctx, types.NamespacedName{Namespace: t.e.Namespace, Name: x.Pod}, &pod)
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("read pod %q: %w", x.Pod, err)
	}

	there := err == nil && string(pod.UID) == x.UID && pod.DeletionTimestamp == nil
	if there && t.ending() {
		x.State = v1alpha1.ChaosFailed
		x.Message = "not deleted"
		return nil
	}
	if there {
		err := deletePod(ctx, pk.kube, t.e, x, false)
		// A conflict means that the name now belongs to another pod.
		switch {
		case err == nil || apierrors.IsNotFound(err) || apierrors.IsConflict(err):
		case !apierrors.IsForbidden(err) && !apierrors.IsInvalid(err) && !apierrors.IsBadRequest(err):
			// The pod may have been deleted despite the error. The next reconciliation checks.
			return fmt.Errorf("delete pod %q: %w", x.Pod, err)
		default:
			x.State = v1alpha1.ChaosFailed
			x.Message = kube.Clip("not deleted: " + err.Error())
			return nil
		}
	}

	x.State = v1alpha1.ChaosActive
	x.Hits = 1
	x.StartedAt = kube.MicroTime(t.now)
	x.Deadline = t.e.Status.Deadline
	x.Message = "deleted; waiting for a replacement pod"
	return nil
}

// candidates returns the possible replacement pods. They are ready, were created after the experiment
// was admitted, and have not replaced another target.
func (pk *podKiller) candidates(ctx context.Context, t *run) ([]inventory.Member, error) {
	var p v1alpha1.DatabasePolicy
	if err := pk.kube.Get(ctx, types.NamespacedName{Namespace: t.e.Namespace, Name: t.e.Spec.Target.Policy}, &p); err != nil {
		return nil, client.IgnoreNotFound(err)
	}

	own, err := inventory.Members(ctx, pk.kube, &p)
	if err != nil {
		return nil, err
	}

	// Creation times come from the API server's clock, in whole seconds.
	since := t.deadline().Add(-t.e.Spec.Duration.Duration - faultspec.StartAllowance).Truncate(time.Second)
	return slices.DeleteFunc(own, func(m inventory.Member) bool {
		taken := slices.ContainsFunc(t.targets(), func(x v1alpha1.ChaosTargetStatus) bool {
			return x.UID == string(m.Pod.UID) || x.Replacement == string(m.Pod.UID)
		})
		return taken || !kube.PodReady(m.Pod) || m.Pod.CreationTimestamp.Time.Before(since)
	}), nil
}

// awaitReplacement ends a target's fault once its pod is replaced or the wait has timed out.
func (t *run) awaitReplacement(x *v1alpha1.ChaosTargetStatus, heirs []inventory.Member) {
	switch i := inventory.Replacement(x, heirs); {
	case i >= 0:
		heir := heirs[i].Pod
		x.State = v1alpha1.ChaosEnded
		x.Reason = reasonReplaced
		x.Recovered = true
		x.EndedAt = kube.MicroTime(t.now)
		x.Replacement = string(heir.UID)
		x.Message = fmt.Sprintf("replacement pod %q on node %q was ready after %v", heir.Name, heir.Spec.NodeName,
			t.now.Sub(kube.TimeOf(x.StartedAt)).Round(time.Second))
	case t.stopRequested() || t.past(0):
		x.State = v1alpha1.ChaosEnded
		x.Reason = reasonNotReplaced
		x.EndedAt = kube.MicroTime(t.now)
		x.Message = "deleted; no replacement pod became ready"
	}
}

// updatePodStatus derives the status of a podKill experiment from its targets.
func (t *run) updatePodStatus() {
	st := &t.e.Status
	st.ObservedGeneration = t.e.Generation
	st.Hits = 0
	var waiting, missing, failed []string
	for i := range st.Targets {
		x := &st.Targets[i]
		st.Hits += x.Hits
		if st.StartedAt == nil {
			st.StartedAt = x.StartedAt
		}

		switch {
		case x.State == v1alpha1.ChaosActive:
			waiting = append(waiting, x.Pod)
		case x.State == v1alpha1.ChaosFailed:
			failed = append(failed, fmt.Sprintf("%q: %s", x.Pod, x.Message))
		case x.Reason == reasonNotReplaced:
			missing = append(missing, x.Pod)
		}
	}

	if st.Hits > 0 {
		t.set(v1alpha1.EffectObserved, metav1.ConditionTrue, "Deleted", fmt.Sprintf("%d pods were deleted", st.Hits))
	}
	if len(waiting) > 0 {
		st.Phase = v1alpha1.ExperimentActive
		t.setActive(metav1.ConditionTrue, reasonInForce, "waiting for replacement pods for "+strings.Join(kube.ClipList(waiting, 8), ", "))
		return
	}

	st.EndedAt = kube.MicroTime(t.now)
	switch {
	case len(missing) > 0:
		t.set(v1alpha1.RecoveryVerified, metav1.ConditionFalse, "NotReplaced",
			"no replacement pod became ready for "+strings.Join(kube.ClipList(missing, 8), ", "))
	case st.Hits > 0:
		t.set(v1alpha1.RecoveryVerified, metav1.ConditionTrue, "Replaced", fmt.Sprintf("%d replacement pods are ready", st.Hits))
	}

	switch {
	case t.stopRequested():
		st.Phase = v1alpha1.ExperimentAborted
		t.setActive(metav1.ConditionFalse, lifecycle.ReasonAborted, "stopped on request; deleted pods are not restored")
	case len(failed) > 0:
		st.Phase = v1alpha1.ExperimentFailed
		t.setActive(metav1.ConditionFalse, reasonStartFailed, "not all pods were deleted: "+strings.Join(kube.ClipList(failed, 8), "; "))
	case len(missing) > 0:
		st.Phase = v1alpha1.ExperimentFailed
		t.setActive(metav1.ConditionFalse, reasonOver, "timed out waiting for replacement pods")
	default:
		st.Phase = v1alpha1.ExperimentRecovered
		t.setActive(metav1.ConditionFalse, reasonOver, "all pods were replaced")
	}
}
