package operators

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// DeleteEffect is an owner's reaction to the deletion of its pod.
type DeleteEffect int

const (
	// DeleteUnverified means that the reaction is not known, so it may lose data.
	DeleteUnverified DeleteEffect = iota
	// DeleteRecreates means that the owner recreates the pod with its claims.
	DeleteRecreates
	// DeleteLosesData means that the owner replaces the server with an empty one, and deletes its claims.
	DeleteLosesData
)

// SettingEffect is an operator's reaction to a change of a running server's cache size.
type SettingEffect int

const (
	// SettingUnverified means that the reaction is not known.
	SettingUnverified SettingEffect = iota
	// SettingReset means that the operator always restores its own value.
	SettingReset
	// SettingResetIfDeclared means that the operator restores a value that its resource declares.
	SettingResetIfDeclared
)

// PodSigns recognizes pods that have any of these annotations or environment variables.
type PodSigns struct{ Annotations, Variables []string }

func (s PodSigns) match(pod *corev1.Pod) bool {
	annotated := func(key string) bool { _, ok := pod.Annotations[key]; return ok }
	named := func(v corev1.EnvVar) bool { return slices.Contains(s.Variables, v.Name) }
	return slices.ContainsFunc(s.Annotations, annotated) ||
		slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool { return slices.ContainsFunc(c.Env, named) })
}

// OnDelete returns what happens after a pod is deleted, and the owner that causes it. Like OnResize, it uses owner
// references. It needs the pod's annotations and containers.
func OnDelete(pod *corev1.Pod) (DeleteEffect, Operator, *metav1.OwnerReference) {
	op, ref := ByOwner(pod)
	switch foreign := foreignOwner(pod); {
	case ref != nil && op.RecreatesWith.match(pod):
		return DeleteRecreates, op, ref
	case ref != nil:
		return op.OnDelete, op, ref
	case foreign != nil:
		return DeleteUnverified, Operator{}, foreign
	}
	return DeleteRecreates, Of(pod), nil
}

// foreignOwner returns an owner that is not a built-in workload, or nil.
func foreignOwner(pod metav1.Object) *metav1.OwnerReference {
	for _, ref := range pod.GetOwnerReferences() {
		if !slices.Contains([]string{"", "apps", "batch"}, groupOf(ref)) {
			return &ref
		}
	}
	return nil
}
