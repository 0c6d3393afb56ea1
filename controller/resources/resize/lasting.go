package resize

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// Package autoscale gives a recreated pod its growth back, and the agent does so after a reboot. Where either is not
// possible in time, the plan of a resize says so.

// renamingOwners give the replacement of a pod another name.
var renamingOwners = []string{"ReplicaSet", "ReplicationController", "DaemonSet", "Job"}

// lostOnRecreation explains why a recreated pod would start without a target's growth, or returns "".
func (pl *planner) lostOnRecreation(
	z *v1alpha1.InstanceResize, p *v1alpha1.DatabasePolicy, x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod,
) string {
	grown := growth(x.From, &z.Spec.Resources)
	if unattended(z) || len(resourceList(grown)) == 0 {
		return ""
	}

	manual := withoutAutoscaled(*grown, p.Spec.Autoscale)
	owner := metav1.GetControllerOfNoCopy(pod)
	settings := p.Spec.Resize
	var why string
	switch {
	case inventory.WriterOf(p, pod, pl.inventory.AgentOf(pod).Reply).Check() != nil:
		why = "its operator may react to a resize: set spec.resize.allowAgent or operatorReaction in the policy"
	case len(resourceList(&manual)) == 0:
		return ""
	case !settings.ReappliesIncreases():
		why = "spec.resize.reapply of the policy is false"
	case owner != nil && slices.Contains(renamingOwners, owner.Kind):
		why = fmt.Sprintf("its %s gives it another name: raise the template", owner.Kind)
	case settings.NeedsApproval():
		why = "the policy requires another approval first: raise the template"
	default:
		return ""
	}
	return "a recreated pod starts with the size in its template, because " + why
}

// lostOnReboot warns of memory that a container lacks until its agent has started, or returns "".
func lostOnReboot(x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod, want *v1alpha1.ResizeResources) string {
	spec := sizeFrom(kube.Container(pod, x.Container).Resources.Limits)
	if x.Method != methodAgent || growth(spec, want).Memory == nil {
		return ""
	}
	return fmt.Sprintf("after a reboot, the server has only %s until the agent has started, and is OOM-killed if it "+
		"loads more by then", spec.Memory)
}
