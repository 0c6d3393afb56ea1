package quota

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	resourcehelper "k8s.io/component-helpers/resource"
)

// item is an entry of a ResourceQuota that a resize can affect.
type item struct {
	key, resource corev1.ResourceName
	limits        bool
}

var items = []item{
	{corev1.ResourceLimitsCPU, corev1.ResourceCPU, true},
	{corev1.ResourceLimitsMemory, corev1.ResourceMemory, true},
	{corev1.ResourceRequestsCPU, corev1.ResourceCPU, false},
	{corev1.ResourceRequestsMemory, corev1.ResourceMemory, false},
	{corev1.ResourceCPU, corev1.ResourceCPU, false},
	{corev1.ResourceMemory, corev1.ResourceMemory, false},
}

// Irrelevant reports whether a quota restricts neither CPU nor memory.
func Irrelevant(q corev1.ResourceQuota) bool {
	return !slices.ContainsFunc(items, func(i item) bool {
		_, ok := q.Spec.Hard[i.key]
		return ok
	})
}

// CheckQuotasWith returns an error if the changes together would exceed a quota. podsAfter is Pods with the specs that
// the changes leave.
func (n *Namespace) CheckQuotasWith(changes []Change, podsAfter []corev1.Pod) error {
	changed := Namespace{Pods: podsAfter}
	after := Limits{}
	maps.Copy(after, n.Limits)
	for _, c := range changes {
		after.Raise(c.Container, c.To)
	}

	for i := range n.Quotas {
		q := &n.Quotas[i]
		for _, item := range items {
			hard, ok := q.Spec.Hard[item.key]
			if !ok {
				continue
			}

			charged := n.usage(q, item, nil)
			now := n.usage(q, item, n.Limits)
			more := changed.usage(q, item, after) - now
			// The status can lag behind the pods, or include pods that are being created.
			used := now + max(0, amount(item.resource, q.Status.Used[item.key])-charged)
			if allowed := amount(item.resource, hard); more > 0 && used+more > allowed {
				return fmt.Errorf("the resize needs %s more %s, but ResourceQuota %q allows %s and %s is in use%s: "+
					"request less, or ask for a larger quota", format(item.resource, more), item.key, q.Name,
					format(item.resource, allowed), format(item.resource, used), outsideSpecs(item, now-charged))
			}
		}
	}
	return nil
}

func outsideSpecs(item item, n int64) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf(" (%s of it by resizes that pod specs do not show)", format(item.resource, n))
}

// usage adds up the pods in a quota's scope. Each counts at least as much as the API server charges, which is the
// larger of its spec and its status. From Kubernetes 1.33, the status has the limits that an agent has written.
func (n *Namespace) usage(q *corev1.ResourceQuota, item item, limits Limits) int64 {
	// The status of the pod as a whole shows a new limit before that of its container does.
	status := resourcehelper.PodResourcesOptions{UseStatusResources: true, InPlacePodLevelResourcesVerticalScalingEnabled: item.limits}
	var sum int64
	for i := range n.Pods {
		pod := &n.Pods[i]
		if !inScope(q, pod) {
			continue
		}
		charged := Limits(nil).podSize(pod, item.resource, status)
		actual := limits.podSize(pod, item.resource, resourcehelper.PodResourcesOptions{})
		if item.limits {
			sum += max(charged.limit, actual.limit)
		} else {
			sum += max(charged.request, actual.request)
		}
	}
	return sum
}

func inScope(q *corev1.ResourceQuota, pod *corev1.Pod) bool {
	var all []corev1.ScopedResourceSelectorRequirement
	for _, scope := range q.Spec.Scopes {
		all = append(all, corev1.ScopedResourceSelectorRequirement{ScopeName: scope, Operator: corev1.ScopeSelectorOpExists})
	}
	if q.Spec.ScopeSelector != nil {
		all = append(all, q.Spec.ScopeSelector.MatchExpressions...)
	}
	return !slices.ContainsFunc(all, func(r corev1.ScopedResourceSelectorRequirement) bool { return !matches(r, pod) })
}

// matches reports whether a pod is in a scope. An unknown scope matches, so that its quota is not bypassed.
func matches(r corev1.ScopedResourceSelectorRequirement, pod *corev1.Pod) bool {
	switch r.ScopeName {
	case corev1.ResourceQuotaScopeTerminating:
		return pod.Spec.ActiveDeadlineSeconds != nil
	case corev1.ResourceQuotaScopeNotTerminating:
		return pod.Spec.ActiveDeadlineSeconds == nil
	case corev1.ResourceQuotaScopeBestEffort:
		return pod.Status.QOSClass == corev1.PodQOSBestEffort
	case corev1.ResourceQuotaScopeNotBestEffort:
		return pod.Status.QOSClass != corev1.PodQOSBestEffort
	case corev1.ResourceQuotaScopeCrossNamespacePodAffinity:
		return slices.ContainsFunc(affinityTerms(pod.Spec.Affinity), func(t corev1.PodAffinityTerm) bool {
			return len(t.Namespaces) > 0 || t.NamespaceSelector != nil
		})
	case corev1.ResourceQuotaScopePriorityClass:
		switch class := pod.Spec.PriorityClassName; r.Operator {
		case corev1.ScopeSelectorOpIn:
			return slices.Contains(r.Values, class)
		case corev1.ScopeSelectorOpNotIn:
			return !slices.Contains(r.Values, class)
		case corev1.ScopeSelectorOpExists:
			return class != ""
		case corev1.ScopeSelectorOpDoesNotExist:
			return class == ""
		}
	}
	return true
}

func affinityTerms(a *corev1.Affinity) []corev1.PodAffinityTerm {
	var terms []corev1.PodAffinityTerm
	add := func(required []corev1.PodAffinityTerm, preferred []corev1.WeightedPodAffinityTerm) {
		terms = append(terms, required...)
		for _, t := range preferred {
			terms = append(terms, t.PodAffinityTerm)
		}
	}
	if a == nil {
		return nil
	}

	if p := a.PodAffinity; p != nil {
		add(p.RequiredDuringSchedulingIgnoredDuringExecution, p.PreferredDuringSchedulingIgnoredDuringExecution)
	}
	if p := a.PodAntiAffinity; p != nil {
		add(p.RequiredDuringSchedulingIgnoredDuringExecution, p.PreferredDuringSchedulingIgnoredDuringExecution)
	}
	return terms
}
