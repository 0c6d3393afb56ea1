// Package quota applies ResourceQuota and LimitRange to container limits that are set outside pod specs, where the
// API server cannot see them.
package quota

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	resourcehelper "k8s.io/component-helpers/resource"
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

// podSize adds up a pod as Kubernetes does, with the actual limits in its spec.
func (l Limits) podSize(pod *corev1.Pod, name corev1.ResourceName, o resourcehelper.PodResourcesOptions) size {
	actual := *pod
	actual.Spec.Containers = slices.Clone(pod.Spec.Containers)
	for i := range actual.Spec.Containers {
		c := &actual.Spec.Containers[i]
		s := l.containerSize(pod, c, name)
		c.Resources.Requests = listOf(name, s.request)
		c.Resources.Limits = listOf(name, s.limit)
	}
	return size{amount(name, resourcehelper.PodRequests(&actual, o)[name]), amount(name, resourcehelper.PodLimits(&actual, o)[name])}
}

// listOf is the inverse of amount.
func listOf(name corev1.ResourceName, n int64) corev1.ResourceList {
	if name == corev1.ResourceCPU {
		return corev1.ResourceList{name: *resource.NewMilliQuantity(n, resource.DecimalSI)}
	}
	return corev1.ResourceList{name: *resource.NewQuantity(n, resource.BinarySI)}
}

// PodTotal returns the request and the limit of a pod's spec, with its overhead, in millicores or bytes.
func PodTotal(pod *corev1.Pod, name corev1.ResourceName) (request, limit int64) {
	s := Limits{}.podSize(pod, name, resourcehelper.PodResourcesOptions{})
	return s.request, s.limit
}
