package resources

import (
	"cmp"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func resizeRow(c *plugin.Client, r *v1alpha1.InstanceResize) []any {
	return []any{r.Namespace, r.Name, r.Spec.Target.Policy, screen.Quantity(r.Spec.Resources.CPU),
		screen.MemoryQuantity(r.Spec.Resources.Memory),
		cmp.Or(r.Status.Phase, v1alpha1.ResizePending), r.Status.Progress, screen.Age(c.Now(), r.CreationTimestamp.Time),
		firstFalseCondition(r.Status.Conditions), r.Status.Percent, r.Status.Next, r.Status.RequestedBy}
}

// ResizeFinished reports whether the resize is in a final phase.
func ResizeFinished(r *v1alpha1.InstanceResize) bool {
	switch cmp.Or(r.Status.Phase, v1alpha1.ResizePending) {
	case v1alpha1.ResizePending, v1alpha1.ResizeRunning:
		return false
	}
	return true
}

// ResizeError returns an error if a finished resize did not succeed.
func ResizeError(r *v1alpha1.InstanceResize) error {
	want := v1alpha1.ResizeDone
	if r.Spec.DryRun {
		want = v1alpha1.ResizeDryRun
	}
	if r.Status.Phase == want {
		return nil
	}
	return plugin.Failf("resize %s ended as %s: %s", r.Name, r.Status.Phase, firstFalseCondition(r.Status.Conditions))
}
