package kube

import (
	"cmp"
	"path"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// killMatters is how long an OOM kill counts as current after the container has started again.
const killMatters = 10 * time.Minute

// Container returns a pod's container, or nil.
func Container(pod *corev1.Pod, name string) *corev1.Container {
	if i := slices.IndexFunc(pod.Spec.Containers, func(c corev1.Container) bool { return c.Name == name }); i >= 0 {
		return &pod.Spec.Containers[i]
	}
	return nil
}

// ContainerStatus returns the status of a pod's container, or nil.
func ContainerStatus(pod *corev1.Pod, name string) *corev1.ContainerStatus {
	all := pod.Status.ContainerStatuses
	if i := slices.IndexFunc(all, func(c corev1.ContainerStatus) bool { return c.Name == name }); i >= 0 {
		return &all[i]
	}
	return nil
}

// SameContainer compares two container IDs. Either may have its runtime's prefix, such as "containerd://".
func SameContainer(a, b string) bool { return path.Base(a) == path.Base(b) }

// Stopped reports whether a container is known not to be running.
func Stopped(s *corev1.ContainerStatus) bool {
	return s != nil && (s.State.Waiting != nil || s.State.Terminated != nil)
}

// LastExit returns how a container last ended, or nil.
func LastExit(s *corev1.ContainerStatus) *corev1.ContainerStateTerminated {
	if s == nil {
		return nil
	}
	return cmp.Or(s.State.Terminated, s.LastTerminationState.Terminated)
}

// Exits returns how often a container has ended. Unlike a timestamp, it does not depend on the node's clock.
func Exits(s *corev1.ContainerStatus) int32 {
	switch {
	case LastExit(s) == nil:
		return 0
	case Stopped(s):
		return s.RestartCount + 1
	}
	return s.RestartCount
}

// OOMKilled reports whether a container is down after an OOM kill, or has recently restarted after one.
func OOMKilled(s *corev1.ContainerStatus, now time.Time) bool {
	exit := LastExit(s)
	return exit != nil && exit.Reason == "OOMKilled" &&
		(Stopped(s) || s.State.Running != nil && now.Sub(s.State.Running.StartedAt.Time) < killMatters)
}

// PendingResize returns the kubelet's condition for a resize that it has not granted, or nil.
func PendingResize(pod *corev1.Pod) *corev1.PodCondition {
	for i, c := range pod.Status.Conditions {
		if c.Type == corev1.PodResizePending && c.Status == corev1.ConditionTrue {
			return &pod.Status.Conditions[i]
		}
	}
	return nil
}

// CrashLoops reports whether a pod has not recovered from an OOM kill.
func CrashLoops(pod *corev1.Pod, container string, now time.Time) bool {
	return !PodReady(pod) && OOMKilled(ContainerStatus(pod, container), now)
}

// GrantedResources returns what the kubelet has granted to a container whose status has resources.
func GrantedResources(s *corev1.ContainerStatus) corev1.ResourceRequirements {
	if s.AllocatedResources == nil {
		return *s.Resources
	}
	return corev1.ResourceRequirements{Limits: s.Resources.Limits, Requests: s.AllocatedResources}
}
