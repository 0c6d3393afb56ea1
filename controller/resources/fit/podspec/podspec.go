// Package podspec reduces a pod to the fields that decide where it can run. The result has no commands, environment
// or other content that could be secret.
package podspec

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/lru"

	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// Annotation has the result of Pack on the pods in the controller's cache. The API server rejects a key with a space,
// so no user can set it.
const Annotation = "mooring.dev/packed spec"

// Reduce returns the name, labels and scheduling constraints of a pod. The result shares memory with it.
func Reduce(pod *corev1.Pod) *corev1.Pod {
	spec := &pod.Spec
	out := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Name:   pod.Name,
			Labels: pod.Labels,
		},
		Spec: corev1.PodSpec{
			NodeName:                  spec.NodeName,
			NodeSelector:              spec.NodeSelector,
			Affinity:                  spec.Affinity,
			Tolerations:               spec.Tolerations,
			TopologySpreadConstraints: spec.TopologySpreadConstraints,
			HostNetwork:               spec.HostNetwork,
			Overhead:                  spec.Overhead,
			Resources:                 spec.Resources,
			ResourceClaims:            spec.ResourceClaims,
			RuntimeClassName:          spec.RuntimeClassName,
			SchedulerName:             spec.SchedulerName,
			SchedulingGates:           spec.SchedulingGates,
			Priority:                  spec.Priority,
			PriorityClassName:         spec.PriorityClassName,
			PreemptionPolicy:          spec.PreemptionPolicy,
			Volumes:                   reduceVolumes(spec.Volumes),
		},
		Status: corev1.PodStatus{
			AllocatedResources:    pod.Status.AllocatedResources,
			Resources:             pod.Status.Resources,
			InitContainerStatuses: reduceStatuses(pod.Status.InitContainerStatuses),
			ContainerStatuses:     reduceStatuses(pod.Status.ContainerStatuses),
		},
	}
	out.Spec.InitContainers = reduceContainers(spec.InitContainers, nil)
	out.Spec.Containers = reduceContainers(spec.Containers, out.Spec.Volumes)

	pending := kube.PendingResize(pod)
	if pending != nil {
		out.Status.Conditions = []corev1.PodCondition{*pending}
	}
	return out
}

// reduceVolumes keeps the volumes that hold data. Of a disk that the pod attaches itself, it keeps only the kind.
func reduceVolumes(volumes []corev1.Volume) []corev1.Volume {
	var kept []corev1.Volume
	for _, v := range volumes {
		switch {
		case v.PersistentVolumeClaim != nil, v.Ephemeral != nil, v.HostPath != nil, v.EmptyDir != nil:
			kept = append(kept, v)
		case v.AWSElasticBlockStore != nil, v.GCEPersistentDisk != nil, v.AzureDisk != nil, v.Cinder != nil,
			v.ISCSI != nil, v.RBD != nil, v.FC != nil, v.VsphereVolume != nil, v.PortworxVolume != nil,
			v.VolumeSource == corev1.VolumeSource{}:
			kept = append(kept, corev1.Volume{Name: v.Name})
		}
	}
	return kept
}

func reduceContainers(containers []corev1.Container, volumes []corev1.Volume) []corev1.Container {
	var reduced []corev1.Container
	for i := range containers {
		c := &containers[i]
		out := corev1.Container{
			Name:          c.Name,
			Resources:     c.Resources,
			RestartPolicy: c.RestartPolicy,
			Ports:         c.Ports,
		}
		for _, mount := range c.VolumeMounts {
			if slices.ContainsFunc(volumes, func(v corev1.Volume) bool { return v.Name == mount.Name }) {
				out.VolumeMounts = append(out.VolumeMounts, mount)
			}
		}
		reduced = append(reduced, out)
	}
	return reduced
}

func reduceStatuses(statuses []corev1.ContainerStatus) []corev1.ContainerStatus {
	var reduced []corev1.ContainerStatus
	for i := range statuses {
		s := &statuses[i]
		if s.Resources != nil || s.AllocatedResources != nil {
			reduced = append(reduced, corev1.ContainerStatus{
				Name:               s.Name,
				Resources:          s.Resources,
				AllocatedResources: s.AllocatedResources,
			})
		}
	}
	return reduced
}

// recent has the results of Pack by their content. The pods of one template share one, unless they have their own claims.
var recent = lru.New(1024)

// Pack returns annotations with the reduced spec and status of a pod, which then take a tenth of the memory. The caller
// must not modify them.
func Pack(pod *corev1.Pod) (map[string]string, error) {
	packed, found := pod.Annotations[Annotation]
	if !found {
		reduced := Reduce(pod)
		reduced.ObjectMeta = metav1.ObjectMeta{}
		reduced.Spec.NodeName = ""
		encoded, err := reduced.Marshal()
		if err != nil {
			return nil, fmt.Errorf("encode pod %q: %w", pod.Name, err)
		}
		packed = string(encoded)
	}

	shared, found := recent.Get(packed)
	if found {
		return shared.(map[string]string), nil
	}
	annotations := map[string]string{Annotation: packed}
	recent.Add(packed, annotations)
	return annotations, nil
}

// Unpack returns a cached pod with its reduced spec and status. It returns any other pod as it is.
func Unpack(cached *corev1.Pod) (*corev1.Pod, error) {
	packed, found := cached.Annotations[Annotation]
	if !found {
		return cached, nil
	}

	pod := &corev1.Pod{}
	err := pod.Unmarshal([]byte(packed))
	if err != nil {
		return nil, fmt.Errorf("decode pod %q: %w", cached.Name, err)
	}
	pod.ObjectMeta = cached.ObjectMeta
	pod.Spec.NodeName = cached.Spec.NodeName
	pod.Status.NominatedNodeName = cached.Status.NominatedNodeName
	return pod, nil
}
