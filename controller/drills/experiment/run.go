package experiment

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// run is the state of one reconciliation of an admitted experiment. Its methods derive the experiment's status.
type run struct {
	// before is the stored experiment, and e is the updated copy.
	before, e *v1alpha1.ChaosExperiment
	// now is when this reconciliation started. Timestamps of results come from clock.
	now   time.Time
	clock func() time.Time
	// These slices are indexed by target. seen has the agent's last status, silent has the error if that
	// status is unavailable, and failed has the error from starting the fault.
	seen           []fleet.Status
	silent, failed []error
	// awaited counts the targets that will resume once their agent and instance are back.
	awaited     int
	renewFailed atomic.Bool
	// checked is true if the experiment was validated in this reconciliation. blocked is why no fault may start now.
	checked bool
	blocked *kube.Rejection
}

func (r *Reconciler) newRun(e *v1alpha1.ChaosExperiment, checked bool) *run {
	return &run{before: e.DeepCopy(), e: e.DeepCopy(), now: r.now(), clock: r.now, checked: checked}
}

func (t *run) targets() []v1alpha1.ChaosTargetStatus { return t.e.Status.Targets }

// deadline is when all faults end at the latest.
func (t *run) deadline() time.Time {
	if d := t.e.Status.Deadline; d != nil {
		return d.Time
	}
	return t.now
}

// past reports whether the deadline passed more than d ago.
func (t *run) past(d time.Duration) bool { return t.now.After(t.deadline().Add(d)) }

func (t *run) stopRequested() bool { return t.e.Spec.Abort || t.e.DeletionTimestamp != nil }

// ending reports whether the faults must be stopped now.
func (t *run) ending() bool {
	return t.stopRequested() || t.startFailed() || lifecycle.SafetyStop(t.e) || t.past(0)
}

func (t *run) startFailed() bool {
	c := meta.FindStatusCondition(t.e.Status.Conditions, v1alpha1.FaultActive)
	return c != nil && c.Reason == reasonStartFailed
}

// starting reports whether the experiment is still starting its faults for the first time.
func (t *run) starting() bool {
	c := meta.FindStatusCondition(t.e.Status.Conditions, v1alpha1.FaultActive)
	return c == nil || c.Reason == "Starting"
}

// late reports whether more than startWindow plus d has passed since admission, or the deadline has
// passed.
func (t *run) late(d time.Duration) bool {
	admittedAt := t.deadline().Add(-t.e.Spec.Duration.Duration - faultspec.StartAllowance)
	return t.now.Sub(admittedAt) > startWindow+d || t.past(0)
}

// failLateStart marks the start as failed if a fault is still pending after startWindow, for example
// after a leader change. By then, the safety checks made at admission are out of date.
func (t *run) failLateStart() {
	if !t.starting() || t.stopRequested() || !t.late(0) {
		return
	}

	for i := range t.targets() {
		// An unreachable agent may have started the fault. Wait until that fault's lease has expired.
		silent := i < len(t.silent) && t.silent[i] != nil
		if t.targets()[i].State == v1alpha1.ChaosPending && (!silent || t.late(faultspec.Lease)) {
			t.setActive(metav1.ConditionFalse, reasonStartFailed,
				"the controller was replaced before it started the faults, and the start deadline has passed")
			return
		}
	}
}

// expiry is when all faults end by themselves: at the deadline, or when their leases expire during recovery.
func (t *run) expiry() time.Time {
	by := t.deadline()
	if c := meta.FindStatusCondition(t.e.Status.Conditions, v1alpha1.RecoveryVerified); c != nil && leased(t.e) {
		if end := c.LastTransitionTime.Add(faultspec.Lease); end.Before(by) {
			return end
		}
	}
	return by
}

// expired reports whether all faults ended without being stopped. A stopped fault does not count,
// because the cause may be a guard violation that is not in the status yet.
func (t *run) expired() bool {
	return !slices.ContainsFunc(t.targets(), func(x v1alpha1.ChaosTargetStatus) bool {
		return !lifecycle.TargetEnded(&x) || x.Reason == lifecycle.EndStopped
	})
}

func (t *run) eachLive(do func(i int, x *v1alpha1.ChaosTargetStatus)) {
	kube.Parallelize(len(t.targets()), func(i int) {
		if x := &t.targets()[i]; !lifecycle.TargetEnded(x) {
			do(i, x)
		}
	})
}

// startError describes the targets on which the start failed.
func (t *run) startError() error {
	var errs []string
	for i, err := range t.failed {
		// If the agent is still connecting, the next reconciliation retries.
		if err != nil && !inventory.AgentRejection("", err).Transient {
			errs = append(errs, fmt.Sprintf("pod %q: %s", t.targets()[i].Pod, fleet.Text(err)))
		}
	}

	for i := range t.targets() {
		if x := &t.targets()[i]; lifecycle.TargetEnded(x) && t.failed[i] == nil && x.Reason != lifecycle.EndDone &&
			x.Reason != lifecycle.EndWithContainer {
			errs = append(errs, fmt.Sprintf("pod %q: the fault ended immediately (%s)", x.Pod, x.Reason))
		}
	}
	if len(errs) == 0 {
		return nil
	}

	return errors.New("the fault failed to start on some targets and is being stopped on the others: " +
		strings.Join(kube.ClipList(errs, 8), "; "))
}

// next returns the requeue interval.
func (t *run) next() time.Duration {
	switch {
	case t.past(lateAfter) && !t.e.Spec.Abort:
		return 10 * time.Second
	case t.ending():
		return time.Second
	}

	left := t.deadline().Sub(t.now) + 100*time.Millisecond
	if t.awaited > 0 || t.renewFailed.Load() {
		return time.Second
	}

	for i := range t.targets() {
		if t.targets()[i].State == v1alpha1.ChaosPending {
			return min(left, time.Second)
		}
	}
	if leased(t.e) || lifecycle.TakesNodeDown(&t.e.Spec.Fault) ||
		len(t.e.Status.Guards)+len(t.e.Status.Metrics)+len(t.e.Status.Members) > 0 {
		// The time that this reconciliation has taken must not delay the next renewal.
		return min(left, max(renewEvery-t.clock().Sub(t.now), time.Second))
	}
	return left
}

func (t *run) set(kind string, s metav1.ConditionStatus, reason, message string) {
	c := kube.Condition(kind, s, t.e.Generation, reason, message)
	c.LastTransitionTime = metav1.NewTime(t.clock())
	meta.SetStatusCondition(&t.e.Status.Conditions, c)
}

func (t *run) setActive(s metav1.ConditionStatus, reason, message string) {
	t.set(v1alpha1.FaultActive, s, reason, message)
}

// updateStatus derives the experiment's status from its targets.
func (t *run) updateStatus(halted func() bool) {
	st := &t.e.Status
	st.ObservedGeneration = t.e.Generation
	st.Hits = 0
	st.StartedAt = nil
	active := 0
	ended := 0
	for i := range st.Targets {
		x := &st.Targets[i]
		st.Hits += x.Hits
		if x.StartedAt != nil && (st.StartedAt == nil || x.StartedAt.Before(st.StartedAt)) {
			st.StartedAt = x.StartedAt
		}
		switch {
		case lifecycle.TargetEnded(x):
			ended++
		case x.State == v1alpha1.ChaosActive:
			active++
		}
	}

	if t.before.Status.StartedAt != nil {
		st.StartedAt = t.before.Status.StartedAt // a resumed fault keeps the original start time
	}

	t.updateEffect(ended == len(st.Targets) && t.awaited == 0)
	switch n := len(st.Targets); {
	case ended == n && t.awaited == 0:
		t.finish(halted)
		t.setCutShort()
	case t.ending():
		st.Phase = v1alpha1.ExperimentRecovering
		t.recovering()
	case active == n:
		st.Phase = v1alpha1.ExperimentActive
		t.setActive(metav1.ConditionTrue, reasonInForce, fmt.Sprintf("the fault is active on all %d targets", n))
	case t.starting() && active+ended < n:
		st.Phase = v1alpha1.ExperimentPending
		t.setActive(metav1.ConditionFalse, "Starting", "the fault is starting")
	default:
		st.Phase = v1alpha1.ExperimentActive
		t.setActive(metav1.ConditionFalse, "Partial", fmt.Sprintf("the fault is active on %d of %d targets: %s", active, n, t.others()))
	}
}

// others describes the targets on which the fault is not active.
func (t *run) others() string {
	var parts []string
	for i := range t.targets() {
		if x := &t.targets()[i]; x.State != v1alpha1.ChaosActive {
			parts = append(parts, strings.TrimSpace(fmt.Sprintf("%q %s %s", x.Pod, x.State, x.Reason)))
		}
	}
	return strings.Join(kube.ClipList(parts, 8), ", ")
}

// updateEffect sets the EffectObserved condition from the fault's hit counts. over is true if the fault
// has ended on all targets.
func (t *run) updateEffect(over bool) {
	c := meta.FindStatusCondition(t.e.Status.Conditions, v1alpha1.EffectObserved)
	if c != nil && c.Status == metav1.ConditionTrue {
		return
	}

	var none []string
	for i := range t.targets() {
		if x := &t.targets()[i]; x.Hits == 0 {
			none = append(none, x.Pod)
			over = over && x.Reason != lifecycle.EndUnknown && x.Reason != lifecycle.EndAgentSilent // the number of hits is unknown
		}
	}
	if len(none) == 0 {
		t.set(v1alpha1.EffectObserved, metav1.ConditionTrue, "Hits", "the fault had hits on every target")
		return
	}

	detail := "the fault has had no hits yet on " + strings.Join(kube.ClipList(none, 8), ", ")
	if over {
		detail = "the fault had no hits on " + strings.Join(kube.ClipList(none, 8), ", ") + ": this run is inconclusive"
		if len(none) < len(t.targets()) {
			detail += " for these targets"
		}
	}
	t.set(v1alpha1.EffectObserved, metav1.ConditionFalse, "NoHits", detail)
}

func (t *run) recovering() {
	var waits []string
	for i := range t.targets() {
		x := &t.targets()[i]
		switch {
		case lifecycle.TargetEnded(x):
		case t.silent[i] != nil:
			x.Message = kube.Clip(fleet.Text(t.silent[i]))
			if t.past(0) {
				x.Message = kube.Clip("the deadline has passed, but the agent has not reported the result: " + fleet.Text(t.silent[i]))
			}
			waits = append(waits, fmt.Sprintf("%q: %s", x.Pod, x.Message))
		default:
			waits = append(waits, strings.TrimSuffix(fmt.Sprintf("%q: %s", x.Pod, x.Message), ": "))
		}
	}

	t.set(v1alpha1.RecoveryVerified, metav1.ConditionFalse, "Recovering", "waiting for "+strings.Join(kube.ClipList(waits, 8), "; "))
	if !t.startFailed() {
		t.setActive(metav1.ConditionFalse, "Recovering", "the fault is being stopped")
	}
}

// finish sets the final phase.
func (t *run) finish(halted func() bool) {
	st := &t.e.Status
	var dirty, unknown, silent, done, stopped, early, reasons []string
	waited := false // true if a target waited to resume after its agent or container stopped
	for i := range st.Targets {
		x := &st.Targets[i]
		if x.EndedAt != nil && (st.EndedAt == nil || st.EndedAt.Before(x.EndedAt)) {
			st.EndedAt = x.EndedAt
		}

		waited = waited || lifecycle.Resumable(t.e, x.Reason)
		switch {
		case x.State == v1alpha1.ChaosFailed: // never started, so there is nothing to roll back
		case x.Recovered:
		case x.Reason == lifecycle.EndDone:
			done = append(done, x.Pod)
		case x.Reason == lifecycle.EndUnknown:
			unknown = append(unknown, x.Pod)
		case x.Reason == lifecycle.EndAgentSilent:
			silent = append(silent, fmt.Sprintf("%q: %s", x.Pod, x.Message))
		default:
			dirty = append(dirty, strings.TrimSuffix(fmt.Sprintf("%q: %s", x.Pod, strings.Join(append(x.Residue, x.Message), "; ")), "; "))
		}

		if x.Reason == lifecycle.EndStopped {
			stopped = append(stopped, x.Pod)
		}
		if x.Reason == lifecycle.EndEarly {
			early = append(early, fmt.Sprintf("%q: %s", x.Pod, x.Message))
		}
		if x.Reason != "" {
			reasons = append(reasons, fmt.Sprintf("%q (%s)", x.Pod, x.Reason))
		}
	}

	if now := kube.MicroTime(t.clock()); waited || st.EndedAt == nil || now.Before(st.EndedAt) || st.EndedAt.Before(st.StartedAt) {
		st.EndedAt = now // the report is scheduled from this time, so it must be plausible
	}

	switch {
	case len(dirty) > 0:
		t.set(v1alpha1.RecoveryVerified, metav1.ConditionFalse, "Residue",
			"the rollback is incomplete: "+strings.Join(kube.ClipList(dirty, 8), "; "))
	case len(silent) > 0:
		t.set(v1alpha1.RecoveryVerified, metav1.ConditionUnknown, "AgentSilent",
			"the rollback could not be confirmed: "+strings.Join(kube.ClipList(silent, 8), "; "))
	case len(unknown) > 0:
		t.set(v1alpha1.RecoveryVerified, metav1.ConditionUnknown, "AgentRestarted",
			"the fault ended, but the rollback was not verified: the agents of "+strings.Join(kube.ClipList(unknown, 8), ", ")+
				" restarted and have no record of it")
	case len(done) > 0:
		t.set(v1alpha1.RecoveryVerified, metav1.ConditionUnknown, "NotRecoverable",
			"completed on "+strings.Join(kube.ClipList(done, 8), ", ")+"; this fault cannot be rolled back and leaves nothing to clean up")
	case t.e.Spec.Fault.CustomCommand != nil:
		t.set(v1alpha1.RecoveryVerified, metav1.ConditionTrue, "Reverted",
			"the revert command succeeded on every target; Mooring cannot verify what the commands changed")
	default:
		t.set(v1alpha1.RecoveryVerified, metav1.ConditionTrue, "Verified", "all changes were rolled back and verified on every target")
	}

	failed := t.startFailed()
	aborted := t.stopRequested() || len(stopped) > 0 && halted()
	switch {
	// A node that rebooted with an empty disk has no record with which to verify the rollback.
	case failed || len(dirty)+len(silent) > 0 || len(unknown) > 0 && !lifecycle.TakesNodeDown(&t.e.Spec.Fault):
		st.Phase = v1alpha1.ExperimentFailed
	case aborted:
		st.Phase = v1alpha1.ExperimentAborted
		t.setActive(metav1.ConditionFalse, lifecycle.ReasonAborted, "stopped on request")
		return
	case lifecycle.GuardViolated(t.e):
		st.Phase = v1alpha1.ExperimentAborted
		t.setActive(metav1.ConditionFalse, lifecycle.ReasonNotSteady, "stopped by a guard")
		return
	case stoppedForMaintenance(t.e):
		st.Phase = v1alpha1.ExperimentAborted
		t.setActive(metav1.ConditionFalse, reasonWiderOutage, "stopped because a rollout, a drain or a backup started")
		return
	case lifecycle.WiderOutage(t.e) != nil:
		st.Phase = v1alpha1.ExperimentAborted
		t.setActive(metav1.ConditionFalse, reasonWiderOutage, "stopped because of a wider outage")
		return
	case len(stopped) > 0:
		st.Phase = v1alpha1.ExperimentFailed
		t.setActive(metav1.ConditionFalse, "StoppedOnNode",
			"the fault was stopped directly on the node of "+strings.Join(kube.ClipList(stopped, 8), ", "))
		return
	case len(early) > 0:
		st.Phase = v1alpha1.ExperimentFailed
		t.setActive(metav1.ConditionFalse, "EndedEarly",
			"the fault ended before its requested duration on "+strings.Join(kube.ClipList(early, 8), ", "))
		return
	default:
		st.Phase = v1alpha1.ExperimentRecovered
	}

	if !failed {
		t.setActive(metav1.ConditionFalse, reasonOver, "the fault ended on "+strings.Join(kube.ClipList(reasons, 8), ", "))
	}
}
