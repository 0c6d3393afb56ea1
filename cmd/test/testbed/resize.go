package testbed

import (
	"cmp"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
)

var resizable = []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory}

// total adds the resources of containers. It has a limit only if every container has one.
func total(containers []corev1.Container) corev1.ResourceRequirements {
	sum := corev1.ResourceRequirements{Requests: corev1.ResourceList{}, Limits: corev1.ResourceList{}}
	for _, name := range resizable {
		request := sum.Requests[name]
		limit := sum.Limits[name]
		limited := true
		for _, c := range containers {
			own, has := c.Resources.Limits[name]
			request.Add(c.Resources.Requests[name])
			limit.Add(own)
			limited = limited && has
		}

		sum.Requests[name] = request
		if limited {
			sum.Limits[name] = limit
		}
	}
	return sum
}

// admitResize returns why a resize is pending, or nil. As in Kubernetes 1.34 (pkg/kubelet/allocation), only requests
// count, and a pod is admitted as a whole. With exclusiveCPUs, the static CPU manager has a Guaranteed pod.
func admitResize(wanted, allocated, others []corev1.Container, allocatable corev1.ResourceList, exclusiveCPUs bool) *corev1.PodCondition {
	pending := func(reason, format string, args ...any) *corev1.PodCondition {
		return &corev1.PodCondition{Type: corev1.PodResizePending, Reason: reason, Message: fmt.Sprintf(format, args...)}
	}
	if exclusiveCPUs && !total(wanted).Requests[corev1.ResourceCPU].Equal(total(allocated).Requests[corev1.ResourceCPU]) {
		return pending(corev1.PodReasonInfeasible, "Resize is infeasible for Guaranteed Pods alongside CPU Manager static policy")
	}
	var deferred *corev1.PodCondition
	for _, name := range resizable {
		request := total(wanted).Requests[name]
		used := total(others).Requests[name]
		capacity := allocatable[name]
		if request.Cmp(capacity) > 0 {
			return pending(corev1.PodReasonInfeasible, "Node didn't have enough capacity: %s, requested: %s", name, &request)
		}

		used.Add(request)
		if used.Cmp(capacity) > 0 {
			deferred = pending(corev1.PodReasonDeferred, "Node didn't have enough resource: %s, requested: %s", name, &request)
		}
	}
	return deferred
}

// resize admits and applies the resources in a pod's spec, and returns the resulting conditions.
func (k *kubelet) resize(p *runningPod) (conditions []corev1.PodCondition) {
	if !equality.Semantic.DeepEqual(p.Spec.Containers, p.allocated()) {
		var others []corev1.Container
		for _, other := range k.pods {
			if other != p {
				others = append(others, other.allocated()...)
			}
		}
		exclusive := k.bed.options.StaticCPUManager && p.Status.QOSClass == corev1.PodQOSGuaranteed
		if pending := admitResize(p.Spec.Containers, p.allocated(), others, k.allocatable, exclusive); pending != nil {
			conditions = append(conditions, *pending)
		} else {
			for i, c := range p.containers {
				if equality.Semantic.DeepEqual(c.spec, p.Spec.Containers[i]) {
					continue
				}
				// New resources end the backoff. Only the resize of a running container updates the pod's cgroup.
				c.spec = p.Spec.Containers[i]
				c.nextStart = time.Time{}
				p.resizing = p.resizing || c.process != nil
			}
		}
	}
	if p.resizing {
		err := k.applyResources(p)

		p.resizing = err != nil
		if p.resizing {
			conditions = append(conditions,
				corev1.PodCondition{Type: corev1.PodResizeInProgress, Reason: corev1.PodReasonError, Message: err.Error()})
		}
	}
	for _, c := range p.containers {
		c.status.AllocatedResources = c.spec.Resources.Requests
		if !p.resizing {
			c.status.Resources = c.spec.Resources.DeepCopy()
		}
	}
	return conditions
}

func (k *kubelet) applyResources(p *runningPod) error {
	for _, c := range p.containers {
		limit := c.spec.Resources.Limits.Memory().Value()
		usage := c.cgroup.memoryUsage()
		if c.process != nil && limit < c.cgroup.memoryLimit() && limit <= usage {
			return fmt.Errorf("cannot decrease memory limits: the limit (%d) is below current usage (%d)", limit, usage)
		}
	}

	// On cgroup v1, a container's quota must never exceed that of its pod.
	err := p.cgroup.write(byVersion("cpu.cfs_quota_us", "cpu.max"), byVersion("-1", "max"))
	for _, c := range p.containers {
		if c.process != nil {
			err = cmp.Or(err, k.updateContainer(c))
		}
	}
	return cmp.Or(err, p.cgroup.setResources(total(p.allocated())))
}

// updateContainer resizes a running container. Without a memory reservation policy, MemoryQoS adds memory.low=0 to
// every update (generateLinuxContainerResources in pkg/kubelet/kuberuntime).
func (k *kubelet) updateContainer(c *container) error {
	err := c.cgroup.setResources(c.spec.Resources)
	if err != nil || !k.memoryQoS {
		return err
	}
	return c.cgroup.write("memory.low", 0)
}
