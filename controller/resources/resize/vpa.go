package resize

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// The rules in this file follow GetControllingVPAForPod and GetContainerResourcePolicy in pkg/utils/vpa of the
// Vertical Pod Autoscaler.

// vpa has the fields of a VerticalPodAutoscaler that decide what it controls.
type vpa struct {
	Metadata metav1.ObjectMeta
	Spec     struct {
		TargetRef      workload
		UpdatePolicy   struct{ UpdateMode string }
		ResourcePolicy struct{ ContainerPolicies []containerPolicy }
	}
	Status struct{ Conditions []metav1.Condition }
}

type containerPolicy struct {
	ContainerName, Mode, ControlledValues string
	// ControlledResources is nil for all resources.
	ControlledResources []corev1.ResourceName
}

type workload struct{ APIVersion, Kind, Name string }

func (w workload) is(other workload) bool { return w.Kind == other.Kind && w.Name == other.Name }

// vendor returns the domain of the API group, such as kubeblocks.io.
func (w workload) vendor() string {
	const domainLabels = 2
	group, _, _ := strings.Cut(w.APIVersion, "/")
	labels := strings.Split(group, ".")
	return strings.Join(labels[max(0, len(labels)-domainLabels):], ".")
}

// custom reports whether a workload is a custom resource, which the controller may not read.
func (w workload) custom() bool {
	builtIn := []string{"StatefulSet", "Deployment", "ReplicaSet", "DaemonSet", "ReplicationController", "Job", "CronJob"}
	return !slices.Contains(builtIn, w.Kind)
}

// vpaList has the VPAs of a namespace that change pods. The oldest is first, because it wins.
type vpaList struct {
	Items  []vpa
	reader client.Reader
}

func listVPAs(ctx context.Context, reader client.Reader, namespace string) (*vpaList, error) {
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()
	var raw unstructured.UnstructuredList
	raw.SetAPIVersion("autoscaling.k8s.io/v1")
	raw.SetKind("VerticalPodAutoscalerList")
	err := reader.List(ctx, &raw, client.InNamespace(namespace))
	if client.IgnoreNotFound(err) != nil && !meta.IsNoMatchError(err) {
		return nil, fmt.Errorf("list VerticalPodAutoscalers: %w", err)
	}

	list := &vpaList{reader: reader}
	text, err := raw.MarshalJSON()
	if err == nil {
		err = json.Unmarshal(text, list)
	}
	if err != nil {
		return nil, fmt.Errorf("decode VerticalPodAutoscalers: %w", err)
	}

	list.Items = slices.DeleteFunc(list.Items, func(v vpa) bool {
		// A VPA sets this condition unless its target is the topmost owner that can be scaled.
		return v.Spec.UpdatePolicy.UpdateMode == "Off" || meta.IsStatusConditionTrue(v.Status.Conditions, "ConfigUnsupported")
	})
	slices.SortFunc(list.Items, func(a, b vpa) int {
		byAge := a.Metadata.CreationTimestamp.Compare(b.Metadata.CreationTimestamp.Time)
		return cmp.Or(byAge, cmp.Compare(a.Metadata.Name, b.Metadata.Name))
	})
	return list, nil
}

// check rejects a target if a VPA controls a value that the resize changes.
func (l *vpaList) check(
	ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod,
) *kube.Rejection {
	owners, err := l.ownersOf(ctx, pod)
	if err != nil {
		return kube.RejectTransient("NotChecked", "could not check whether a VPA controls pod %q: %s", pod.Name, err)
	}

	i := slices.IndexFunc(l.Items, func(v vpa) bool { return v.targets(pod, owners) })
	if i < 0 {
		return nil
	}

	v := &l.Items[i]
	want := &z.Spec.Resources
	policy := v.policyFor(x.Container)
	// The mode Initial sizes only new pods, so it competes only with a stored size.
	if policy.Mode == "Off" || v.Spec.UpdatePolicy.UpdateMode == "Initial" && !unattended(z) {
		return nil
	}

	changes := resourceList(want)
	if policy.ControlledValues == "RequestsOnly" && x.Method == methodKubelet {
		changes = requestsFor(kube.Container(pod, x.Container), x, want)
	}

	for _, name := range slices.Sorted(maps.Keys(changes)) {
		if policy.ControlledResources == nil || slices.Contains(policy.ControlledResources, name) {
			return kube.Reject("ManagedByVPA", "VerticalPodAutoscaler %q controls the %s of container %q in pod %q: exclude "+
				"that in its resourcePolicy, or set its updateMode to Off", v.Metadata.Name, name, x.Container, pod.Name)
		}
	}
	return nil
}

// ownersOf returns the known owners of a pod that a VPA can target, the topmost last.
func (l *vpaList) ownersOf(ctx context.Context, pod *corev1.Pod) ([]workload, error) {
	ref := metav1.GetControllerOfNoCopy(pod)
	if ref == nil {
		return nil, nil
	}
	if name, ok := strings.CutSuffix(ref.Name, "-"+pod.Labels["pod-template-hash"]); ok && ref.Kind == "ReplicaSet" {
		return []workload{{ref.APIVersion, "Deployment", name}}, nil
	}

	owners := []workload{{ref.APIVersion, ref.Kind, ref.Name}}
	customTarget := slices.ContainsFunc(l.Items, func(v vpa) bool { return v.Spec.TargetRef.custom() })
	if !customTarget || ref.APIVersion != "apps/v1" || ref.Kind != "StatefulSet" {
		return owners, nil
	}

	var set unstructured.Unstructured
	set.SetAPIVersion(ref.APIVersion)
	set.SetKind(ref.Kind)
	if err := l.reader.Get(ctx, client.ObjectKey{Namespace: pod.Namespace, Name: ref.Name}, &set); err != nil {
		return owners, client.IgnoreNotFound(err)
	}
	if above := metav1.GetControllerOf(&set); above != nil {
		owners = append(owners, workload{above.APIVersion, above.Kind, above.Name})
	}
	return owners, nil
}

// targets reports whether a VPA selects a pod. The owners above a custom resource are unknown. Such a target counts if
// it has that resource's name and vendor, or if the VPA has signed the pod.
func (v *vpa) targets(pod *corev1.Pod, owners []workload) bool {
	target := v.Spec.TargetRef
	if len(owners) == 0 || !target.custom() {
		return slices.ContainsFunc(owners, target.is)
	}
	top := owners[len(owners)-1]
	return top.is(target) || top.Name == target.Name && top.vendor() == target.vendor() ||
		strings.HasPrefix(pod.Annotations["vpaUpdates"], "Pod resources updated by "+v.Metadata.Name+":")
}

// policyFor returns the policy that names a container, or else the one for all containers.
func (v *vpa) policyFor(container string) (fallback containerPolicy) {
	for _, policy := range v.Spec.ResourcePolicy.ContainerPolicies {
		switch policy.ContainerName {
		case container:
			return policy
		case "*":
			fallback = policy
		}
	}
	return fallback
}
