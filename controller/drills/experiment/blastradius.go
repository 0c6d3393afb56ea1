package experiment

import (
	"context"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// stoppable reports whether an experiment's fault has a duration and can be stopped early.
func stoppable(e *v1alpha1.ChaosExperiment) bool {
	kind, _ := faultspec.Of(&e.Spec.Fault)
	return hasDuration(kind)
}

// watchBlastRadius sets the WithinBlastRadius condition, and reports whether it has stopped the experiment.
func (pl *Planner) watchBlastRadius(ctx context.Context, t *run) bool {
	if len(t.e.Status.Members) == 0 || t.e.Status.StartedAt == nil || t.ending() || t.expired() {
		return false
	}

	no, err := pl.budget.CheckRunning(ctx, t.e)
	switch {
	case no != nil:
		t.set(v1alpha1.WithinBlastRadius, metav1.ConditionFalse, no.Reason, kube.Clip("stopping the fault: "+no.Message))
	case err != nil:
		t.set(v1alpha1.WithinBlastRadius, metav1.ConditionUnknown, "NotChecked",
			kube.Clip("the other members could not be checked: "+err.Error()))
	case t.e.Spec.AllowWiderOutage: // only maintenance and commits were checked
		meta.RemoveStatusCondition(&t.e.Status.Conditions, v1alpha1.WithinBlastRadius)
	default:
		t.set(v1alpha1.WithinBlastRadius, metav1.ConditionTrue, "WithinLimit", "no other failure exceeds the availability limit")
	}
	return no != nil
}

// stoppedForMaintenance reports whether a rollout, a drain or a backup has stopped the experiment.
func stoppedForMaintenance(e *v1alpha1.ChaosExperiment) bool {
	c := lifecycle.WiderOutage(e)
	return c != nil && c.Reason == string(v1alpha1.RiskMaintenance)
}
