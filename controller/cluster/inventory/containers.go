package inventory

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// ServerAbsent reports whether a pod's agent is connected, and has no running server in the pod.
func (inv *Inventory) ServerAbsent(pod *corev1.Pod) bool {
	s, err := inv.agents.Status(pod.Spec.NodeName)
	return err == nil && pod.DeletionTimestamp == nil &&
		!slices.ContainsFunc(s.Reply.GetInstances(), func(in *agentpb.Instance) bool {
			return in.GetPodUid() == string(pod.UID) && in.GetError() == "" &&
				!kube.Stopped(kube.ContainerStatus(pod, in.GetContainer()))
		})
}

// AgentOf returns the status of a pod's agent. It is empty if the agent is unavailable.
func (inv *Inventory) AgentOf(pod *corev1.Pod) fleet.Status {
	s, err := Connected(inv.agents.Status(pod.Spec.NodeName))
	if err != nil {
		return fleet.Status{}
	}
	return s
}

// ServerContainer returns the container for the server of a pod in which none runs, or nil if that is unknown.
func ServerContainer(p *v1alpha1.DatabasePolicy, pod *corev1.Pod) *corev1.Container {
	if p.Spec.Container != "" {
		return kube.Container(pod, p.Spec.Container)
	}
	if len(pod.Spec.Containers) == 1 {
		return &pod.Spec.Containers[0]
	}

	names := slices.Clone(operators.Of(pod).Containers)
	for i := range p.Status.Sizes {
		names = append(names, p.Status.Sizes[i].Container)
	}

	for i := range p.Status.Instances {
		names = append(names, p.Status.Instances[i].Container)
	}

	for _, name := range names {
		if c := kube.Container(pod, name); c != nil {
			return c
		}
	}
	return nil
}
