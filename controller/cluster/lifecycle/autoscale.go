package lifecycle

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// AutoscaleLabel marks a resize that a policy's spec.autoscale has caused. Its value is Grow or Shrink.
const AutoscaleLabel = "mooring.dev/autoscale"

// Values of AutoscaleLabel.
const (
	Grow   = "grow"
	Shrink = "shrink"
)

// Automatic reports whether a policy's spec.autoscale has caused a resize.
func Automatic(z *v1alpha1.InstanceResize) bool {
	owner := metav1.GetControllerOfNoCopy(z)
	return owner != nil && owner.Kind == "DatabasePolicy" && z.Labels[AutoscaleLabel] != ""
}

// Reapplies reports whether a policy's spec.resize.reapply has caused a resize. A stored one can have the original
// resize as its owner.
func Reapplies(z *v1alpha1.InstanceResize) bool {
	owner := metav1.GetControllerOfNoCopy(z)
	return owner != nil && owner.APIVersion == v1alpha1.GroupVersion().String() && !Automatic(z) &&
		(owner.Kind == "DatabasePolicy" || owner.Kind == "InstanceResize")
}

// AutomaticGrowth reports whether a resize is an automatic increase of one pod. It needs no approval, soak or change
// window, and does not wait for the other members. The planner checks that the policy allows it.
func AutomaticGrowth(z *v1alpha1.InstanceResize) bool {
	return Automatic(z) && z.Labels[AutoscaleLabel] == Grow && len(z.Spec.Target.Pods) == 1
}

// RestoreAnnotation marks growth that gives a recreated pod its stored size, or that of its cluster.
const RestoreAnnotation = "mooring.dev/autoscale-restore"

// Restores reports whether a resize has RestoreAnnotation. It relies on no measurement, so it need not wait for a fault
// on another pod, such as the one that its pod replaces.
func Restores(z *v1alpha1.InstanceResize) bool {
	return (AutomaticGrowth(z) || Reapplies(z) && len(z.Spec.Target.Pods) == 1) && z.Annotations[RestoreAnnotation] != ""
}

// UnattendedGrowth reports whether the controller has created a resize to grow one pod, whose server may need the size
// to start. The planner checks that it lowers no limit.
func UnattendedGrowth(z *v1alpha1.InstanceResize) bool { return AutomaticGrowth(z) || Restores(z) }

// RunsAlongside reports whether z need not wait for a resize that reapplies the size of another pod, whose server may
// take long to start.
func RunsAlongside(z, other *v1alpha1.InstanceResize) bool {
	return Reapplies(z) && ReappliesAtStart(other) && !slices.Contains(z.Spec.Target.Pods, other.Spec.Target.Pods[0])
}

// ReappliesAtStart reports whether a resize reapplies the size of a pod without a server.
func ReappliesAtStart(z *v1alpha1.InstanceResize) bool {
	return Reapplies(z) && len(z.Spec.Target.Pods) == 1 && len(z.Status.Targets) == 1 && z.Status.Targets[0].Down
}

// CacheAnnotation gives a resize that the controller creates with cache: Follow the desired cache size, in bytes.
const CacheAnnotation = "mooring.dev/autoscale-cache"

// ResizedCache returns the size that a resize gives a target's cache, or 0 if it leaves the cache alone.
func ResizedCache(z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) int64 {
	switch {
	case x.Cache == nil || x.From == nil || x.From.Memory == nil || x.From.Memory.IsZero() || z.Spec.Resources.Memory == nil:
		return 0
	case x.NewCache != nil:
		return x.NewCache.Value()
	}
	return int64(float64(x.Cache.Value()) * (float64(z.Spec.Resources.Memory.Value()) / float64(x.From.Memory.Value())))
}
