package requester

import (
	"fmt"
	"strings"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// ReasonFourEyes is the reason of a rejection by a policy's fourEyes.
const ReasonFourEyes = "FourEyes"

// Objection explains why an approval does not satisfy fourEyes, or returns "".
func Objection(requester, approver string) string {
	switch {
	case requester == "":
		return "the requester is unknown, so no approval can count: abort and repeat the request"
	case person(approver) == "":
		return fmt.Sprintf("no known user has approved the current spec, and the approver must be someone other than %q "+
			"and any user who widened the request", requester)
	case approver == requester:
		return fmt.Sprintf("%q is the requester, so another user must approve", requester)
	}
	return ""
}

// RejectUnknown rejects work that needs four eyes but has no known requester.
func RejectUnknown(policy string) *kube.Rejection {
	return kube.Reject(ReasonFourEyes, "policy %q requires approval by a second user, but the requester is unknown: "+
		"run `kubectl mooring status`, then repeat the request, or suspend and resume its schedule", policy)
}

// OfWorkflow returns the user who created a workflow or last changed its schedule, or "" if unknown.
func OfWorkflow(w *v1alpha1.ChaosWorkflow) string {
	who := w.Status.RequestedBy
	if strings.HasSuffix(who, "…") { // a truncated name would differ from the same user's approval
		return ""
	}
	// Do not rely on the owner reference, which users can remove.
	if schedule, ok := strings.CutPrefix(who, "ChaosSchedule "); ok {
		_, name, _ := strings.Cut(schedule, " ")
		return strings.TrimPrefix(name, "of ")
	}
	return who
}

// LastApproval returns the latest approval step that a workflow has reached, or nil.
func LastApproval(w *v1alpha1.ChaosWorkflow) (last *v1alpha1.WorkflowStepStatus) {
	for _, step := range w.Spec.Steps {
		if x := lifecycle.StepStatus(w, step.Name); x != nil && step.Approval != nil {
			last = x
		}
	}
	return last
}

// WorkflowObjection is the Objection to the LastApproval.
func WorkflowObjection(w *v1alpha1.ChaosWorkflow) string {
	approver := ""
	if x := LastApproval(w); x != nil {
		approver = x.ApprovedBy
	}
	return Objection(OfWorkflow(w), approver)
}
