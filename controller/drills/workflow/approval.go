package workflow

import (
	"context"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/safety/requester"
)

// runApproval waits for an approval that satisfies the policies of the workflow's experiments.
func (sr *stepRunner) runApproval(
	ctx context.Context, w *v1alpha1.ChaosWorkflow, step *v1alpha1.WorkflowStep, x *v1alpha1.WorkflowStepStatus,
) (time.Duration, error) {
	policy, err := sr.planner.fourEyesPolicy(ctx, w, w.Spec.Steps)
	if err != nil {
		return 0, err
	}

	approved := slices.Contains(w.Spec.Approved, step.Name)
	note := ""
	if why := requester.Objection(requester.OfWorkflow(w), w.Status.Approvals[step.Name]); policy != "" && why != "" {
		approved = false
		note = " (" + why + ")"
		x.Message = kube.Clip(why)
	}

	since := sr.now().Sub(x.StartedAt.Time)
	limit, err := step.Approval.Timeout.Or(faultspec.ApprovedWithin)
	switch {
	case err != nil:
		return sr.end(x, v1alpha1.StepFailed, err.Error()), nil
	case policy != "" && requester.OfWorkflow(w) == "":
		return sr.end(x, v1alpha1.StepFailed, requester.RejectUnknown(policy).Message), nil
	case approved && since < limit+faultspec.LateStart:
		x.ApprovedBy = w.Status.Approvals[step.Name]
		return sr.end(x, v1alpha1.StepDone, ""), nil
	case since >= limit:
		return sr.end(x, v1alpha1.StepFailed, fmt.Sprintf("not approved within %v%s", limit, note)), nil
	}

	setPhase(w, v1alpha1.WorkflowWaiting, "step %q is waiting for approval: %s%s", step.Name, step.Approval.Question, note)
	return limit - since, nil
}

// awaitReapproval reports whether the next step must wait, because the completed approval step before it no longer
// satisfies fourEyes.
func awaitReapproval(w *v1alpha1.ChaosWorkflow) bool {
	x := requester.LastApproval(w)
	requestedBy := requester.OfWorkflow(w)
	if x == nil || x.State != v1alpha1.StepDone || requestedBy == "" {
		return false // no approval can help, so the experiments are rejected
	}
	if why := requester.Objection(requestedBy, w.Status.Approvals[x.Name]); why != "" {
		x.Message = kube.Clip(why)
		setPhase(w, v1alpha1.WorkflowWaiting, "step %q must be approved again: %s", x.Name, why)
		return true
	}

	x.ApprovedBy = w.Status.Approvals[x.Name]
	x.Message = ""
	return false
}

// validateApprovals rejects a workflow that would run an experiment that needs four eyes before any approval step.
func (pl *Planner) validateApprovals(ctx context.Context, w *v1alpha1.ChaosWorkflow) (*kube.Rejection, error) {
	steps := w.Spec.Steps
	if i := slices.IndexFunc(steps, func(s v1alpha1.WorkflowStep) bool { return s.Approval != nil }); i >= 0 {
		steps = steps[:i]
	}
	policy, err := pl.fourEyesPolicy(ctx, w, steps)
	if policy == "" {
		return nil, err
	}
	return kube.Reject(requester.ReasonFourEyes,
		"policy %q requires approval by a second user: add an approval step before its first experiment", policy), nil
}

// fourEyesPolicy returns a policy that requires four eyes for an experiment of the given steps, or "".
func (pl *Planner) fourEyesPolicy(
	ctx context.Context, w *v1alpha1.ChaosWorkflow, steps []v1alpha1.WorkflowStep,
) (string, error) {
	var runs []string
	for i := range steps {
		for _, step := range lifecycle.WithParallel(&steps[i]) {
			runs = append(runs, step.Run...)
		}
	}

	for _, x := range w.Spec.Experiments {
		var p v1alpha1.DatabasePolicy
		if _, err := pl.kube.Fetch(ctx, "policy", types.NamespacedName{Namespace: w.Namespace, Name: x.Policy}, &p); err != nil {
			return "", err
		}
		if p.Spec.Chaos.FourEyes && slices.Contains(runs, x.Name) {
			return p.Name, nil
		}
	}
	return "", nil
}
