package lifecycle

import (
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// ReasonMembersSkipped means that a resize has grown all members except those that had failed.
const ReasonMembersSkipped = "MembersSkipped"

// Grows reports whether a resize lowers no limit of a target.
func Grows(z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) bool {
	less := func(a, b *resource.Quantity) bool { return a != nil && b != nil && a.Cmp(*b) < 0 }
	return x.From != nil && !less(z.Spec.Resources.CPU, x.From.CPU) && !less(z.Spec.Resources.Memory, x.From.Memory)
}

// OnlyGrows reports whether a planned resize lowers no limit of any target.
func OnlyGrows(z *v1alpha1.InstanceResize) bool {
	return len(z.Status.Targets) > 0 && !slices.ContainsFunc(z.Status.Targets, func(x v1alpha1.ResizeTargetStatus) bool {
		return x.State != crdtypes.TargetSkipped && !Grows(z, &x)
	})
}

// ResizeApplied reports whether a resize has finished with its size in effect, possibly without failed members.
func ResizeApplied(z *v1alpha1.InstanceResize) bool {
	c := meta.FindStatusCondition(z.Status.Conditions, v1alpha1.ResizeComplete)
	return z.Status.Phase == v1alpha1.ResizeDone || c != nil && c.Reason == ReasonMembersSkipped
}

// IsGrowth reports whether a resize is known to lower no limit.
func IsGrowth(z *v1alpha1.InstanceResize) bool { return UnattendedGrowth(z) || OnlyGrows(z) }

// Overlap reports whether two resizes change the same resource.
func Overlap(a, b *v1alpha1.InstanceResize) bool {
	x := a.Spec.Resources
	y := b.Spec.Resources
	return x.CPU != nil && y.CPU != nil || x.Memory != nil && y.Memory != nil
}

// Occupies reports whether an unfinished resize keeps next from changing a pod now: it is changing or monitoring that
// pod, or is about to roll it back. Automatic growth of another resource cannot undo it, and need not wait.
func Occupies(z, next *v1alpha1.InstanceResize, podUID string) bool {
	if !Overlap(z, next) && (AutomaticGrowth(next) || AutomaticGrowth(z) && ResizeInProgress(next)) {
		return false
	}

	return slices.ContainsFunc(z.Status.Targets, func(x v1alpha1.ResizeTargetStatus) bool {
		switch x.State {
		case crdtypes.TargetResizing, crdtypes.TargetSoaking, crdtypes.TargetRollingBack:
			return x.UID == podUID
		case crdtypes.TargetVerified: // two rollbacks must not wait for each other
			return x.UID == podUID && RollingBack(z) && !RollingBack(next)
		}
		return false
	})
}
