// Package quota applies ResourceQuota and LimitRange to container limits that are set outside pod specs, where the
// API server cannot see them.
package quota

import (
	"cmp"
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// Container identifies a container of a pod.
type Container struct{ PodUID, Name string }

// Limits holds the actual limits of containers. A limit that is absent is the one in the pod's spec.
type Limits map[Container]corev1.ResourceList

// Raise records limits for a container, keeping any larger ones that are already recorded.
func (l Limits) Raise(c Container, to corev1.ResourceList) {
	raised := corev1.ResourceList{}
	maps.Copy(raised, l[c])
	for name, q := range to {
		if old, ok := raised[name]; !ok || q.Cmp(old) > 0 {
			raised[name] = q
		}
	}
	l[c] = raised
}

// Change is a change of one container's limits.
type Change struct {
	Container
	From, To corev1.ResourceList
}

// Namespace is the rules and the running pods of one namespace.
type Namespace struct {
	Quotas      []corev1.ResourceQuota
	LimitRanges []corev1.LimitRange
	Pods        []corev1.Pod
	Limits      Limits
}

// resized lists the resources that a resize can change.
var resized = []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory}

// size is a request and a limit, in millicores or bytes. Zero means unset.
type size struct{ request, limit int64 }

func amount(name corev1.ResourceName, q resource.Quantity) int64 {
	// The cap prevents an overflow when absurd values are converted or added up.
	const largest = 1 << 52
	switch {
	case q.CmpInt64(largest) > 0:
		return largest
	case name == corev1.ResourceCPU:
		return min(q.MilliValue(), largest)
	}
	return q.Value()
}

func format(name corev1.ResourceName, n int64) string {
	switch {
	case name == corev1.ResourceCPU:
		return resource.NewMilliQuantity(n, resource.DecimalSI).String()
	case n%(1<<20) != 0:
		return fmt.Sprintf("%.1fMi", float64(n)/(1<<20))
	}
	return resource.NewQuantity(n, resource.BinarySI).String()
}

// containerSize returns the size that a container's spec would have with the actual limits. As in a resize by the
// kubelet, a request that equals the limit follows it.
func (l Limits) containerSize(pod *corev1.Pod, c *corev1.Container, name corev1.ResourceName) size {
	s := size{amount(name, c.Resources.Requests[name]), amount(name, c.Resources.Limits[name])}
	if actual, ok := l[Container{string(pod.UID), c.Name}][name]; ok && s.limit > 0 {
		if s.request == s.limit {
			s.request = amount(name, actual)
		}
		s.limit = amount(name, actual)
	}
	return s
}

// podSize adds up the containers and sidecars of a pod. An init container counts instead if it needs more.
func (l Limits) podSize(pod *corev1.Pod, name corev1.ResourceName) size {
	var sum, startup size
	for i := range pod.Spec.InitContainers {
		c := &pod.Spec.InitContainers[i]
		s := l.containerSize(pod, c, name)
		s = size{sum.request + s.request, sum.limit + s.limit}
		startup = size{max(startup.request, s.request), max(startup.limit, s.limit)}
		if c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways {
			sum = s
		}
	}
	for i := range pod.Spec.Containers {
		s := l.containerSize(pod, &pod.Spec.Containers[i], name)
		sum = size{sum.request + s.request, sum.limit + s.limit}
	}
	return size{max(sum.request, startup.request), max(sum.limit, startup.limit)}
}

// PodTotal returns a pod's request and limit as its node counts them, in millicores or bytes.
func PodTotal(pod *corev1.Pod, name corev1.ResourceName) (request, limit int64) {
	s, overhead := Limits{}.podSize(pod, name), amount(name, pod.Spec.Overhead[name])
	if own := pod.Spec.Resources; own != nil {
		s = size{cmp.Or(amount(name, own.Requests[name]), s.request), cmp.Or(amount(name, own.Limits[name]), s.limit)}
	}
	return s.request + overhead, s.limit + overhead
}
