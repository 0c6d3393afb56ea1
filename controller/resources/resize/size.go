package resize

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/guard"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

func resourceList(s *v1alpha1.ResizeResources) map[corev1.ResourceName]resource.Quantity {
	out := map[corev1.ResourceName]resource.Quantity{}
	if s == nil {
		return out
	}
	if s.CPU != nil {
		out[corev1.ResourceCPU] = *s.CPU
	}
	if s.Memory != nil {
		out[corev1.ResourceMemory] = *s.Memory
	}
	return out
}

func sizeText(s *v1alpha1.ResizeResources) string {
	var parts []string
	// String caches its result in the quantity, so concurrent callers need copies.
	quantities := resourceList(s)
	for _, name := range slices.Sorted(maps.Keys(quantities)) {
		q := quantities[name]
		parts = append(parts, string(name)+" "+q.String())
	}
	return strings.Join(parts, ", ")
}

func sizeToPB(want *v1alpha1.ResizeResources) *agentpb.Size {
	size := &agentpb.Size{}
	if want.CPU != nil {
		size.CpuMillicores = new(want.CPU.MilliValue())
	}
	if want.Memory != nil {
		size.MemoryBytes = new(want.Memory.Value())
	}
	return size
}

// sameMemory reports whether a kernel's limit is the requested one. Kernels round a limit down to whole pages, which
// have 4, 16 or 64 KiB.
func sameMemory(kernel, want int64) bool {
	const smallPage = 4 << 10
	return kernel/smallPage == want/smallPage || kernel == want&^(16<<10-1) || kernel == want&^(64<<10-1)
}

func sameSize(have corev1.ResourceList, want *v1alpha1.ResizeResources) bool {
	for name, q := range resourceList(want) {
		if h, ok := have[name]; !ok || h.Cmp(q) != 0 {
			return false
		}
	}
	return true
}

func equalSize(a, b *v1alpha1.ResizeResources) bool { return sameSize(resourceList(a), b) }

// smaller reports whether want has less of any resource than old.
func smaller(old, want *v1alpha1.ResizeResources) bool {
	had := resourceList(old)
	for name, q := range resourceList(want) {
		if h, ok := had[name]; ok && q.Cmp(h) < 0 {
			return true
		}
	}
	return false
}

func shrinks(old, want *v1alpha1.ResizeResources) bool {
	return old != nil && old.Memory != nil && want != nil && want.Memory != nil && want.Memory.Cmp(*old.Memory) < 0
}

func lessCPU(has, want *v1alpha1.ResizeResources) bool {
	return has != nil && has.CPU != nil && want.CPU != nil && want.CPU.Cmp(*has.CPU) < 0
}

// growth returns the resources of want that exceed from.
func growth(from, want *v1alpha1.ResizeResources) *v1alpha1.ResizeResources {
	more := *want
	had := resourceList(from)
	if was, ok := had[corev1.ResourceCPU]; ok && more.CPU != nil && more.CPU.Cmp(was) <= 0 {
		more.CPU = nil
	}
	if was, ok := had[corev1.ResourceMemory]; ok && more.Memory != nil && more.Memory.Cmp(was) <= 0 {
		more.Memory = nil
	}
	return &more
}

// largest returns the larger CPU value and the larger memory value of two sizes. The second size may be
// nil.
func largest(from, to *v1alpha1.ResizeResources) *agentpb.Size {
	if to == nil {
		return sizeToPB(from)
	}
	more := growth(from, to)
	return sizeToPB(&v1alpha1.ResizeResources{CPU: cmp.Or(more.CPU, from.CPU), Memory: cmp.Or(more.Memory, from.Memory)})
}

func isOriginal(x *v1alpha1.ResizeTargetStatus, want *v1alpha1.ResizeResources) bool {
	return sizeText(want) == sizeText(x.From)
}

// nextSize returns the next step from one size toward another. See soak.NextMemory for memoryStep.
func nextSize(has, want *v1alpha1.ResizeResources, memoryStep int32) *v1alpha1.ResizeResources {
	next := *want
	if lessCPU(has, want) {
		// The last step is exactly the requested value, even if that has a fraction of a millicore.
		if lower := guard.NextCPU(has.CPU.MilliValue(), want.CPU.MilliValue()); lower > want.CPU.MilliValue() {
			next.CPU = resource.NewMilliQuantity(lower, resource.DecimalSI)
		}
	}
	if shrinks(has, want) {
		if lower := guard.NextMemory(has.Memory.Value(), want.Memory.Value(), memoryStep); lower > want.Memory.Value() {
			next.Memory = resource.NewQuantity(lower, resource.BinarySI)
		}
	}
	return &next
}

// stepsTo returns all steps from one size to another.
func stepsTo(from, want *v1alpha1.ResizeResources, memoryStep int32) []*v1alpha1.ResizeResources {
	all := []*v1alpha1.ResizeResources{nextSize(from, want, memoryStep)}
	for last := all[0]; !equalSize(last, want); all = append(all, last) {
		last = nextSize(last, want, memoryStep)
	}
	return all
}

// due returns the size that is being applied to a target. If no change is in progress, it returns the
// size of the next step.
func due(x *v1alpha1.ResizeTargetStatus, want *v1alpha1.ResizeResources) *v1alpha1.ResizeResources {
	switch {
	case x.State == crdtypes.TargetRollingBack:
		return x.From
	case x.State == crdtypes.TargetResizing && !equalSize(x.Asked, x.From):
		return x.Asked
	}
	return nextSize(x.Asked, want, x.MemoryStepPercent)
}

// effectiveSize returns the cgroup's limits for the resources that spec sets. The kernel rounds limits,
// so a limit that matches spec or one of the additional sizes after rounding is replaced by that exact
// value. The last match wins.
func effectiveSize(kernel *agentpb.Resources, spec *v1alpha1.ResizeResources, some ...*v1alpha1.ResizeResources) *v1alpha1.ResizeResources {
	has := *spec
	if cpu := kernel.GetCpuMillicores(); has.CPU != nil && cpu > 0 {
		has.CPU = resource.NewMilliQuantity(cpu, resource.DecimalSI)
	}
	if bytes := kernel.GetMemoryLimitBytes(); has.Memory != nil && bytes > 0 {
		has.Memory = resource.NewQuantity(bytes, resource.BinarySI)
	}

	for _, s := range append([]*v1alpha1.ResizeResources{spec}, some...) {
		if s != nil && s.CPU != nil && has.CPU != nil && guard.SameCPU(kernel.GetCpuMillicores(), s.CPU.MilliValue()) {
			has.CPU = s.CPU
		}
		if s != nil && s.Memory != nil && has.Memory != nil && sameMemory(kernel.GetMemoryLimitBytes(), s.Memory.Value()) {
			has.Memory = s.Memory
		}
	}
	return &has
}

func inKernel(got *agentpb.Resources, want *v1alpha1.ResizeResources) bool {
	if want.CPU != nil && !guard.SameCPU(got.GetCpuMillicores(), want.CPU.MilliValue()) {
		return false
	}
	return want.Memory == nil || sameMemory(got.GetMemoryLimitBytes(), want.Memory.Value())
}

func kernelText(got *agentpb.Resources) string {
	cpu := "unlimited CPU"
	memory := "unlimited memory"
	if millicores := got.GetCpuMillicores(); millicores == 1000 {
		cpu = "1 CPU"
	} else if millicores > 0 {
		cpu = fmt.Sprintf("%g CPUs", float64(millicores)/1000)
	}
	if bytes := got.GetMemoryLimitBytes(); bytes > 0 {
		memory = memoryText(bytes)
	}
	return "cgroup limits: " + cpu + ", " + memory
}

// memoryText formats a limit in binary units. The kernel rounds limits to pages, so the value may not be a whole Mi.
func memoryText(bytes int64) string {
	if bytes%(1<<20) != 0 {
		return fmt.Sprintf("%.1fMi", float64(bytes)/(1<<20))
	}
	return resource.NewQuantity(bytes, resource.BinarySI).String()
}

// sizeOf returns a container's current limits for the resources in want. It rejects a missing limit,
// because adding one could not be rolled back and would change the pod's QoS class.
func sizeOf(pod *corev1.Pod, container string, want *v1alpha1.ResizeResources) (*v1alpha1.ResizeResources, *kube.Rejection) {
	c := kube.Container(pod, container)
	if c == nil {
		return nil, kube.Reject("Unresolved", "pod %q has no container %q", pod.Name, container)
	}

	from := &v1alpha1.ResizeResources{}
	for name := range resourceList(want) {
		limit, ok := c.Resources.Limits[name]
		if !ok {
			return nil, kube.Reject("NoLimit", "container %q of pod %q has no %s limit: set one in the pod template first", container,
				pod.Name, name)
		}
		limit = limit.DeepCopy()
		if name == corev1.ResourceCPU {
			from.CPU = &limit
		} else {
			from.Memory = &limit
		}
	}
	return from, nil
}

func hasLimits(pod *corev1.Pod, container string, want *v1alpha1.ResizeResources) bool {
	c := kube.Container(pod, container)
	return c != nil && sameSize(c.Resources.Limits, want)
}

// reported reports whether the limits in a container's status match want, allowing for rounding.
func reported(have corev1.ResourceList, want *v1alpha1.ResizeResources) bool {
	return (want.CPU == nil || guard.SameCPU(have.Cpu().MilliValue(), want.CPU.MilliValue())) &&
		(want.Memory == nil || sameMemory(have.Memory().Value(), want.Memory.Value()))
}

// sizeFrom is the inverse of resourceList.
func sizeFrom(list corev1.ResourceList) *v1alpha1.ResizeResources {
	var size v1alpha1.ResizeResources
	if q, ok := list[corev1.ResourceCPU]; ok {
		size.CPU = &q
	}
	if q, ok := list[corev1.ResourceMemory]; ok {
		size.Memory = &q
	}
	return &size
}

// amount converts a quantity to millicores or bytes.
func amount(name corev1.ResourceName, q resource.Quantity) int64 {
	if name == corev1.ResourceCPU {
		return q.MilliValue()
	}
	return q.Value()
}

func quantity(name corev1.ResourceName, n int64) resource.Quantity {
	if name == corev1.ResourceCPU {
		return *resource.NewMilliQuantity(n, resource.DecimalSI)
	}
	return *resource.NewQuantity(n, resource.BinarySI)
}

// stepUnit is the precision of a computed limit.
func stepUnit(name corev1.ResourceName) int64 {
	if name == corev1.ResourceCPU {
		return 10
	}
	return 1 << 20
}
