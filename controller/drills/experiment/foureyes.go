package experiment

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/safety/requester"
)

// checkApprovable rejects an experiment that needs four eyes but is not part of a workflow.
func checkApprovable(e *v1alpha1.ChaosExperiment, p *v1alpha1.DatabasePolicy) *kube.Rejection {
	owner := metav1.GetControllerOfNoCopy(e)
	if !p.Spec.Chaos.FourEyes || e.Spec.DryRun || owner != nil && owner.Kind == "ChaosWorkflow" {
		return nil
	}
	return kube.Reject(requester.ReasonFourEyes,
		"policy %q requires approval by a second user: run the experiment in a ChaosWorkflow, after an approval step", p.Name)
}

// checkApproved is the last check of fourEyes. A workflow can get past an approval step that does not satisfy it, if
// it continues after failures or the policy has changed.
func (r *Reconciler) checkApproved(
	ctx context.Context, e *v1alpha1.ChaosExperiment, p *v1alpha1.DatabasePolicy,
) (*kube.Rejection, error) {
	owner := metav1.GetControllerOfNoCopy(e)
	if !p.Spec.Chaos.FourEyes || owner == nil {
		return checkApprovable(e, p), nil
	}

	var w v1alpha1.ChaosWorkflow
	err := r.kube.Live.Get(ctx, client.ObjectKey{Namespace: e.Namespace, Name: owner.Name}, &w)
	if client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("read workflow %q: %w", owner.Name, err)
	}

	why := "its workflow was deleted"
	if w.UID == owner.UID {
		why = requester.WorkflowObjection(&w)
	}
	if why == "" {
		return nil, nil
	}
	return kube.Reject(requester.ReasonFourEyes, "policy %q requires approval by a second user: %s", p.Name, why), nil
}
