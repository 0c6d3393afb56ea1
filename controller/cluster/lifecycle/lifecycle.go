package lifecycle

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

const (
	// StartGrace is how long a new resource waits for a transient rejection to clear.
	StartGrace = faultspec.StartWithin
	// MaxClockSkew is how far a node's clock may differ from the controller's. Package fleet compensates
	// for a constant offset. However, if the clock is corrected during a fault, measurements are lost
	// for the length of the correction. The limit equals one measurement interval.
	MaxClockSkew = 10 * time.Second
	// PowerOnTimeout is how long after a fault's deadline the controller waits for a restarted or
	// powered-off node to report. Memory tests make large machines slow to boot.
	PowerOnTimeout = 30 * time.Minute
)

// Condition reasons that several components set or read.
const (
	ReasonAborted   = "Aborted"
	ReasonSuspended = "Suspended"
	// ReasonWaiting means that other work, a change window or another member delays a resize.
	ReasonWaiting = "Waiting"
	// ReasonHalted means that the kill switch is on.
	ReasonHalted = "Halted"
	// ReasonNotSteady means that a guard was violated.
	ReasonNotSteady = "NotSteady"
	// ReasonForged means that a status was not written by a controller, so the resource's progress is unknown.
	ReasonForged = "StatusForged"
)

// Reasons for which a fault ended on a target.
const (
	EndDeadline     = "deadline"
	EndLease        = "lease"
	EndStopped      = "stopped"
	EndAgentStopped = "agent stopped"
	EndRecovered    = "recovered"
	EndEarly        = "ended early"
	// EndWithContainer means that the target's container exited, which may be the intended effect.
	EndWithContainer = "container ended"
	// EndDone is the reason of a fault that completes immediately.
	EndDone = "done"
	// EndUnknown means that the agent restarted and has no record of the fault.
	EndUnknown = "agent restarted"
	// EndAgentSilent means that the fault has expired and its agent never reported the result.
	EndAgentSilent = "agent silent"
)

// Halted returns the rejection of an experiment while the kill switch is on.
func Halted() *kube.Rejection {
	return kube.Reject(ReasonHalted, "the kill switch is on: no fault can start while spec.chaos.halt of MooringConfig is set")
}

// Finished reports whether an experiment has reached its final phase.
func Finished(p v1alpha1.ExperimentPhase) bool {
	switch p {
	case v1alpha1.ExperimentRecovered, v1alpha1.ExperimentAborted, v1alpha1.ExperimentDryRun, v1alpha1.ExperimentRefused,
		v1alpha1.ExperimentFailed:
		return true
	}
	return false
}

// Admitted reports whether an experiment has fault UIDs in its status. From then on, its faults may be
// active.
func Admitted(e *v1alpha1.ChaosExperiment) bool {
	return slices.ContainsFunc(e.Status.Targets, func(t v1alpha1.ChaosTargetStatus) bool { return t.FaultUID != "" })
}

// Running reports whether an experiment is admitted and not finished.
func Running(e *v1alpha1.ChaosExperiment) bool { return Admitted(e) && !Finished(e.Status.Phase) }

// StartAt returns the time for which an experiment is planned, or zero if it starts as soon as possible.
func StartAt(e *v1alpha1.ChaosExperiment) time.Time {
	if e.Spec.StartAt == nil || e.Spec.DryRun {
		return time.Time{}
	}
	return e.Spec.StartAt.UTC()
}

// AdmittedAt returns when an experiment was admitted.
func AdmittedAt(e *v1alpha1.ChaosExperiment) time.Time {
	if e.Status.Deadline == nil {
		return time.Time{}
	}
	return e.Status.Deadline.Add(-e.Spec.Duration.Duration - faultspec.StartAllowance)
}

// GuardViolated reports whether a guard has stopped the experiment.
func GuardViolated(e *v1alpha1.ChaosExperiment) bool {
	return meta.IsStatusConditionFalse(e.Status.Conditions, v1alpha1.SteadyState)
}

// WiderOutage returns the WithinBlastRadius condition if it has stopped the experiment, and otherwise nil.
func WiderOutage(e *v1alpha1.ChaosExperiment) *metav1.Condition {
	if c := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.WithinBlastRadius); c != nil && c.Status == metav1.ConditionFalse {
		return c
	}
	return nil
}

// SafetyStop reports whether a guard or a wider outage has stopped the experiment.
func SafetyStop(e *v1alpha1.ChaosExperiment) bool { return GuardViolated(e) || WiderOutage(e) != nil }

// TargetEnded reports whether a target's fault is no longer active.
func TargetEnded(t *v1alpha1.ChaosTargetStatus) bool {
	return t.State == v1alpha1.ChaosEnded || t.State == v1alpha1.ChaosFailed
}

// NodeFault reports whether a fault affects everything on its target's node.
func NodeFault(f *v1alpha1.Fault) bool { return f.NodeIsolate != nil || TakesNodeDown(f) }

// TakesNodeDown reports whether a fault takes down the node, including its agent.
func TakesNodeDown(f *v1alpha1.Fault) bool { return f.NodeRestart != nil || f.NodePowerOff != nil }

// Resumable reports whether a fault that ended for the given reason is injected again for the remaining
// time. A fault that takes the node down is not resumed, because it always stops the agent. A fault
// whose record the agent lost is not resumed either: the new fault would mistake leftover changes for
// the original state.
func Resumable(e *v1alpha1.ChaosExperiment, reason string) bool {
	switch reason {
	case EndAgentStopped, EndRecovered:
		return e.Spec.OnAgentRestart == v1alpha1.Resume && !TakesNodeDown(&e.Spec.Fault)
	case EndWithContainer:
		return e.Spec.OnContainerRestart == v1alpha1.Resume
	}
	return false
}

// MayResume reports whether a target's fault has ended but will be injected again. Such a target still
// counts as affected.
func MayResume(e *v1alpha1.ChaosExperiment, t *v1alpha1.ChaosTargetStatus, now time.Time) bool {
	return Resumable(e, t.Reason) && !e.Spec.Abort && !SafetyStop(e) && e.DeletionTimestamp == nil && !Finished(e.Status.Phase) &&
		t.State == v1alpha1.ChaosEnded && e.Status.Deadline != nil && now.Before(e.Status.Deadline.Time)
}

// FaultUID returns the UID of an experiment's first fault on a pod.
func FaultUID(experiment types.UID, pod string) string {
	return fmt.Sprintf("%s-%s", experiment, pod[:min(8, len(pod))])
}

// FindFault returns the fault that an agent reports under a UID, or nil.
func FindFault(s *agentpb.StatusReply, uid string) *agentpb.Fault {
	for _, f := range s.GetFaults() {
		if f.GetUid() == uid {
			return f
		}
	}
	return nil
}

// Forged checks an admitted experiment's status for values that a controller never writes. It describes
// the first such value, or returns "". This keeps users who may edit the status from doing more than
// they could by creating an experiment.
func Forged(e *v1alpha1.ChaosExperiment) string {
	if n := len(e.Status.Targets); NodeFault(&e.Spec.Fault) && n != 1 {
		return fmt.Sprintf("a node fault must have one target, but has %d", n)
	}

	for i := range e.Status.Targets {
		x := &e.Status.Targets[i]
		first, _, _ := strings.Cut(x.FaultUID, "-r")
		switch {
		case x.UID == "":
			return fmt.Sprintf("target %q has no UID", x.Pod)
		case first != FaultUID(e.UID, x.UID):
			return fmt.Sprintf("fault %q on target %q does not belong to this experiment", x.FaultUID, x.Pod)
		case x.Instance != "" && !strings.HasPrefix(x.Instance, e.Namespace+"/"+x.Pod+"/"):
			return fmt.Sprintf("instance %q does not belong to target %q", x.Instance, x.Pod)
		}
	}

	for _, m := range e.Status.Members {
		if m.Namespace != e.Namespace && !NodeFault(&e.Spec.Fault) {
			return fmt.Sprintf("member %q is in another namespace", m.Pod)
		}
	}

	for i := range e.Status.Guards {
		if g := &e.Status.Guards[i]; !strings.HasPrefix(g.Instance, e.Namespace+"/"+g.Pod+"/") {
			return fmt.Sprintf("guarded instance %q does not belong to pod %q", g.Instance, g.Pod)
		}
	}
	return ""
}

// ResizeFinished reports whether a resize has reached its final phase.
func ResizeFinished(p v1alpha1.ResizePhase) bool {
	switch p {
	case v1alpha1.ResizeDone, v1alpha1.ResizeDryRun, v1alpha1.ResizeRolledBack, v1alpha1.ResizeFailed, v1alpha1.ResizeRefused:
		return true
	}
	return false
}

// ResizeInProgress reports whether a resize has changed an instance and is not finished.
func ResizeInProgress(z *v1alpha1.InstanceResize) bool {
	return !ResizeFinished(z.Status.Phase) && slices.ContainsFunc(z.Status.Targets, func(x v1alpha1.ResizeTargetStatus) bool {
		return x.State != crdtypes.TargetPending && (x.State != crdtypes.TargetSkipped || x.StartedAt != nil)
	})
}

// RollingBack reports whether a resize is being rolled back as a whole.
func RollingBack(z *v1alpha1.InstanceResize) bool { return z.Spec.Abort || ResizeAbandoned(z) }

// ResizeAbandoned reports whether a target of a resize has failed, or is being or has been rolled back.
func ResizeAbandoned(z *v1alpha1.InstanceResize) bool {
	return slices.ContainsFunc(z.Status.Targets, func(x v1alpha1.ResizeTargetStatus) bool {
		return x.State == crdtypes.TargetRollingBack || x.State == crdtypes.TargetRolledBack || x.State == crdtypes.TargetFailed
	})
}

// WithParallel returns a workflow step followed by its parallel steps.
func WithParallel(step *v1alpha1.WorkflowStep) []*v1alpha1.WorkflowStep {
	all := []*v1alpha1.WorkflowStep{step}
	for i := range step.Parallel {
		all = append(all, step.Parallel[i].Step())
	}
	return all
}

// StepStatus returns the status of a workflow step, or nil if the step has not started.
func StepStatus(w *v1alpha1.ChaosWorkflow, name string) *v1alpha1.WorkflowStepStatus {
	i := slices.IndexFunc(w.Status.Steps, func(x v1alpha1.WorkflowStepStatus) bool { return x.Name == name })
	if i < 0 {
		return nil
	}
	return &w.Status.Steps[i]
}

// StepsStarted returns how many top-level steps have started, and the status of the last of them.
func StepsStarted(w *v1alpha1.ChaosWorkflow) (n int, last *v1alpha1.WorkflowStepStatus) {
	for ; n < len(w.Spec.Steps); n++ {
		x := StepStatus(w, w.Spec.Steps[n].Name)
		if x == nil {
			break
		}
		last = x
	}
	return n, last
}

// StepDuration returns how long a step may take, given the durations of its experiments by name.
func StepDuration(step *v1alpha1.WorkflowStep, lengths map[string]time.Duration) (time.Duration, error) {
	switch {
	case len(step.Run) > 0:
		longest := time.Duration(0)
		for _, name := range step.Run {
			longest = max(longest, lengths[name])
		}
		limit, err := step.Timeout.Or(longest)
		return limit + faultspec.VerdictWithin, err
	case step.Pause != nil:
		return step.Pause.Parse()
	case step.Approval != nil:
		return step.Approval.Timeout.Or(faultspec.ApprovedWithin)
	case step.Settled != nil:
		well, err := step.Settled.For.Or(faultspec.SettledFor)
		if err != nil {
			return 0, err
		}
		limit, err := step.Settled.Timeout.Or(faultspec.SettledWithin)
		return limit + well, err
	}
	return 0, nil
}
