package experiment

import (
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/report"
)

// setCutShort adds the CutShort condition to a finished experiment unless its fault reached the deadline on every
// target on which it started.
func (t *run) setCutShort() {
	if !stoppable(t.e) {
		return
	}

	status := metav1.ConditionUnknown
	reason := ""
	planned := t.e.Spec.Duration.Duration
	var parts []string
	for i := range t.targets() {
		x := &t.targets()[i]
		if x.StartedAt == nil || x.Reason == lifecycle.EndDeadline {
			continue
		}

		cause, text := t.endCause(x)
		switch {
		case x.EndedAt != nil && x.Deadline != nil && x.EndedAt.Before(x.Deadline):
			// After a resume, the target has the start time of its last attempt.
			lasted := max(0, x.EndedAt.Sub(kube.TimeOf(t.e.Status.StartedAt))).Truncate(time.Second)
			parts = append(parts, fmt.Sprintf("the fault on %q ended after %v of %v because %s", x.Pod, lasted, planned, text))
			status = metav1.ConditionTrue
		// An agent that was killed reports when it restarted, and not when the fault ended.
		case x.EndedAt == nil || x.Reason == lifecycle.EndRecovered || x.Reason == lifecycle.EndEarly:
			parts = append(parts, fmt.Sprintf("the fault on %q may have lasted less than %v because %s", x.Pod, planned, text))
		default:
			continue
		}

		// Any other cause takes precedence, because it keeps the experiment from passing.
		if reason == "" || reason == report.ContainerExited {
			reason = cause
		}
	}

	if len(parts) > 0 {
		t.set(v1alpha1.CutShort, status, reason, kube.Clip(strings.Join(kube.ClipList(parts, 4), "; ")))
	}
}

// endCause returns why a target's fault ended before its deadline, as a condition reason and as a clause.
func (t *run) endCause(x *v1alpha1.ChaosTargetStatus) (reason, text string) {
	switch x.Reason {
	case lifecycle.EndAgentStopped, lifecycle.EndRecovered, lifecycle.EndUnknown:
		return "AgentRestarted", "the agent was stopped or restarted"
	case lifecycle.EndAgentSilent:
		return "AgentSilent", "the agent did not report its end"
	case lifecycle.EndLease:
		return "ControlLost", "the agent lost contact with the controller"
	case lifecycle.EndWithContainer:
		return report.ContainerExited, "the container exited"
	case lifecycle.EndStopped:
	default:
		return "EndedEarly", "it stopped having an effect on the node"
	}

	switch active := meta.FindStatusCondition(t.e.Status.Conditions, v1alpha1.FaultActive); {
	case t.startFailed():
		return reasonStartFailed, "it failed to start on a target"
	case lifecycle.GuardViolated(t.e):
		return lifecycle.ReasonNotSteady, "a guard was violated"
	case stoppedForMaintenance(t.e):
		return reasonWiderOutage, "a rollout, a drain or a backup started"
	case lifecycle.WiderOutage(t.e) != nil:
		return reasonWiderOutage, "another member or its node failed"
	case t.stopRequested() || active.Reason == lifecycle.ReasonAborted: // the kill switch can precede spec.abort
		return lifecycle.ReasonAborted, "it was stopped on request"
	}
	return "StoppedOnNode", "it was stopped directly on the node"
}
