package main

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"
)

// The copies in this file share all that they do not replace with their model.

const (
	instanceLabel = "app.kubernetes.io/instance"
	zones         = 3
)

// A workload is the owner of pods.
type workload struct{ kind, name string }

func millicores(n int) resource.Quantity {
	return *resource.NewMilliQuantity(int64(n), resource.DecimalSI)
}

// newPod returns a running pod with the name, labels, node and size of outline.
func (all *models) newPod(outline *corev1.Pod, owner workload, address string) *corev1.Pod {
	pod := all.Pod
	rename(&pod.ObjectMeta, outline.Namespace, outline.Name)

	hash := sha256.Sum256([]byte(owner.name))
	pod.Labels = maps.Clone(pod.Labels)
	pod.Labels[instanceLabel] = owner.name
	pod.Labels["controller-revision-hash"] = fmt.Sprintf("%s-%x", owner.name, hash[:5])
	maps.Copy(pod.Labels, outline.Labels)

	pod.OwnerReferences = slices.Clone(pod.OwnerReferences)
	pod.OwnerReferences[0].Kind = owner.kind
	pod.OwnerReferences[0].Name = owner.name
	pod.OwnerReferences[0].UID = types.UID(fmt.Sprintf("%x", hash[:18]))

	resources := outline.Spec.Containers[0].Resources
	pod.Spec.NodeName = outline.Spec.NodeName
	pod.Spec.Containers = slices.Clone(pod.Spec.Containers)
	pod.Spec.Containers[0].Resources = resources

	pod.Status.PodIP = address
	pod.Status.PodIPs = []corev1.PodIP{{IP: address}}
	pod.Status.ContainerStatuses = slices.Clone(pod.Status.ContainerStatuses)
	pod.Status.ContainerStatuses[0].Resources = &resources
	return &pod
}

func (all *models) newNode(n *node, i int) *corev1.Node {
	o := all.Node
	rename(&o.ObjectMeta, "", n.name)
	o.Spec.Taints = nil // the API server taints a new node until it is ready

	o.Labels = maps.Clone(o.Labels)
	o.Labels[corev1.LabelHostname] = n.name
	o.Labels[corev1.LabelTopologyZone] = fmt.Sprint("zone-", i%zones)
	return &o
}

// newStorage returns a claim that is bound to a local volume on the node of a pod.
func (all *models) newStorage(pod *corev1.Pod) (*corev1.PersistentVolumeClaim, *corev1.PersistentVolume) {
	claim := all.Claim
	rename(&claim.ObjectMeta, pod.Namespace, "data-"+pod.Name)
	claim.Labels = pod.Labels
	claim.Spec.VolumeName = "pvc-" + string(claim.UID)

	volume := all.Volume
	rename(&volume.ObjectMeta, "", claim.Spec.VolumeName)
	volume.Spec.ClaimRef = &corev1.ObjectReference{Namespace: claim.Namespace, Name: claim.Name, UID: claim.UID}
	volume.Spec.NodeAffinity = volume.Spec.NodeAffinity.DeepCopy()
	volume.Spec.NodeAffinity.Required.NodeSelectorTerms[0].MatchExpressions[0].Values[0] = pod.Spec.NodeName
	return &claim, &volume
}
