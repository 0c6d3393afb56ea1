package lifecycle

import "github.com/mooring-dev/mooring/controller/api/v1alpha1"

// CanaryMeasuring reports whether the fault has started and the canary has not written its result yet.
func CanaryMeasuring(e *v1alpha1.ChaosExperiment) bool {
	c := e.Status.Canary
	return e.Spec.Canary != nil && e.Status.StartedAt != nil && c != nil && c.Phase == v1alpha1.CanaryWriting
}
