package resources

import (
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// WorkflowMessage returns the message of the workflow's Complete condition.
func WorkflowMessage(w *v1alpha1.ChaosWorkflow) string {
	if c := meta.FindStatusCondition(w.Status.Conditions, v1alpha1.WorkflowComplete); c != nil {
		return c.Message
	}
	return ""
}

// WorkflowError returns an error if a finished workflow did not succeed.
func WorkflowError(w *v1alpha1.ChaosWorkflow) error {
	if w.Status.Phase == v1alpha1.WorkflowSucceeded {
		return nil
	}
	return plugin.Failf("workflow %s ended as %s: %s", w.Name, w.Status.Phase, WorkflowMessage(w))
}
