package testbed

import (
	"cmp"
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// probe runs a readiness probe over plain HTTP. A container without one is ready.
func probe(ctx context.Context, ip string, c corev1.Container) bool {
	if c.ReadinessProbe == nil || c.ReadinessProbe.HTTPGet == nil {
		return true
	}

	get := c.ReadinessProbe.HTTPGet
	port := get.Port.IntVal
	for _, named := range c.Ports {
		if named.Name == get.Port.StrVal {
			port = named.ContainerPort
		}
	}

	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_, err := rig.Get(ctx, fmt.Sprintf("http://%s:%d%s", ip, port, get.Path))
	return err == nil
}

func (k *kubelet) updateStatus(ctx context.Context, p *runningPod, resize []corev1.PodCondition) error {
	pod := p.DeepCopy()
	s := &pod.Status
	ready := corev1.ConditionTrue
	s.Phase = corev1.PodRunning
	s.StartTime = &pod.CreationTimestamp
	s.ContainerStatuses = nil
	s.HostIP = k.network.ip
	s.PodIPs = []corev1.PodIP{{IP: p.network.ip}}
	s.PodIP = p.network.ip
	if k.resizes {
		s.ObservedGeneration = pod.Generation
	}

	for _, c := range p.containers {
		s.ContainerStatuses = append(s.ContainerStatuses, c.status)
		if !c.status.Ready {
			ready = corev1.ConditionFalse
		}
	}

	s.Conditions = append(resize, corev1.PodCondition{Type: corev1.PodScheduled},
		corev1.PodCondition{Type: corev1.ContainersReady, Status: ready}, corev1.PodCondition{Type: corev1.PodReady, Status: ready})
	for i := range s.Conditions {
		c := &s.Conditions[i]
		c.Status = cmp.Or(c.Status, corev1.ConditionTrue)
		c.LastTransitionTime = now()
		c.ObservedGeneration = s.ObservedGeneration
		for _, old := range p.Status.Conditions {
			if old.Type == c.Type && old.Status == c.Status {
				c.LastTransitionTime = old.LastTransitionTime
			}
		}
	}

	if equality.Semantic.DeepEqual(pod.Status, p.Status) {
		return nil
	}

	_, err := k.bed.API.Client.CoreV1().Pods(pod.Namespace).UpdateStatus(ctx, pod, metav1.UpdateOptions{})
	return err
}
