package resources

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Finished reports whether an experiment, resize or workflow has finished. If it finished without success,
// the error gives the reason.
func Finished(o client.Object) (over bool, why error) {
	switch x := o.(type) {
	case *v1alpha1.ChaosExperiment:
		if ExperimentFinished(x) {
			return true, ExperimentError(x)
		}
	case *v1alpha1.InstanceResize:
		if ResizeFinished(x) {
			return true, ResizeError(x)
		}
	case *v1alpha1.ChaosWorkflow:
		if x.Status.Phase.Over() {
			return true, WorkflowError(x)
		}
	}
	return false, nil
}

// Conditions returns the status conditions of a Mooring resource.
func Conditions(o client.Object) []metav1.Condition {
	switch x := o.(type) {
	case *v1alpha1.DatabasePolicy:
		return x.Status.Conditions
	case *v1alpha1.ChaosExperiment:
		return x.Status.Conditions
	case *v1alpha1.InstanceResize:
		return x.Status.Conditions
	case *v1alpha1.ChaosWorkflow:
		return x.Status.Conditions
	case *v1alpha1.ChaosSchedule:
		return x.Status.Conditions
	case *v1alpha1.NodePool:
		return x.Status.Conditions
	case *v1alpha1.MooringConfig:
		return x.Status.Conditions
	}
	return nil
}

// firstFalseCondition returns the reason and message of the first condition that is false.
func firstFalseCondition(all []metav1.Condition) string {
	for _, c := range all {
		if c.Status == metav1.ConditionFalse {
			return c.Reason + ": " + c.Message
		}
	}
	return ""
}
