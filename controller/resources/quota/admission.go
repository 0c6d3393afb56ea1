package quota

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	resourcehelper "k8s.io/component-helpers/resource"
	volumehelper "k8s.io/component-helpers/storage/volume"
)

// Objects are pods and claims that count against a quota.
type Objects struct {
	Pods   []corev1.Pod
	Claims []corev1.PersistentVolumeClaim
}

// SetDefaults gives a new pod the requests and limits that the API server would.
func (n *Namespace) SetDefaults(pod *corev1.Pod) {
	for _, containers := range [][]corev1.Container{pod.Spec.InitContainers, pod.Spec.Containers} {
		for i := range containers {
			own := &containers[i].Resources
			own.Requests = withDefaults(own.Requests, own.Limits)
			for _, item := range n.limitItems(corev1.LimitTypeContainer) {
				own.Limits = withDefaults(own.Limits, item.Default)
				own.Requests = withDefaults(own.Requests, item.DefaultRequest)
			}
		}
	}
}

func withDefaults(own, defaults corev1.ResourceList) corev1.ResourceList {
	merged := corev1.ResourceList{}
	maps.Copy(merged, defaults)
	maps.Copy(merged, own)
	return merged
}

func (n *Namespace) limitItems(kind corev1.LimitType) []corev1.LimitRangeItem {
	var found []corev1.LimitRangeItem
	for _, r := range n.LimitRanges {
		for _, item := range r.Spec.Limits {
			if item.Type == kind {
				found = append(found, item)
			}
		}
	}
	return found
}

// CheckAdmission returns an error if the API server would reject objects that replace others, which may be none.
func (n *Namespace) CheckAdmission(replaced, added Objects) error {
	for i := range added.Pods {
		err := n.checkRanges(&added.Pods[i])
		if err != nil {
			return err
		}
	}

	for i := range n.Quotas {
		q := &n.Quotas[i]
		before := charges(q, replaced)
		after := charges(q, added)
		for _, key := range slices.Sorted(maps.Keys(q.Spec.Hard)) {
			hard := q.Spec.Hard[key]
			used := q.Status.Used[key]
			more := after[key]
			more.Sub(before[key])
			total := used.DeepCopy()
			total.Add(more)
			if more.Sign() > 0 && total.Cmp(hard) > 0 {
				return fmt.Errorf("%s more %s is needed, but ResourceQuota %q allows %s and %s is in use", &more, key, q.Name, &hard, &used)
			}
		}

		err := checkSpecified(q, added.Pods)
		if err != nil {
			return err
		}
	}
	return nil
}

func (n *Namespace) checkRanges(pod *corev1.Pod) error {
	for _, name := range resized {
		sizes := map[corev1.LimitType][]size{
			corev1.LimitTypePod: {Limits{}.podSize(pod, name, resourcehelper.PodResourcesOptions{ExcludeOverhead: true})},
		}
		for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
			sizes[corev1.LimitTypeContainer] = append(sizes[corev1.LimitTypeContainer], Limits{}.containerSize(pod, &c, name))
		}

		for _, kind := range []corev1.LimitType{corev1.LimitTypeContainer, corev1.LimitTypePod} {
			for _, item := range n.limitItems(kind) {
				for _, s := range sizes[kind] {
					s.limit = max(s.limit, s.request)
					rule := cmp.Or(violated(&item, name, s, 1), violated(&item, name, s, -1))
					if rule != "" {
						return fmt.Errorf("a LimitRange sets %s for the %s of a %s, which pod %q violates", rule, name, kind, pod.Name)
					}
				}
			}
		}
	}
	return nil
}

// checkSpecified rejects a container without a value that a quota restricts.
func checkSpecified(q *corev1.ResourceQuota, pods []corev1.Pod) error {
	for _, item := range items {
		_, restricted := q.Spec.Hard[item.key]
		omits := func(c corev1.Container) bool {
			list := c.Resources.Requests
			if item.limits {
				list = c.Resources.Limits
			}
			_, found := list[item.resource]
			return !found
		}

		for i := range pods {
			pod := &pods[i]
			applies := restricted && inScope(q, pod) && pod.Spec.Resources == nil
			if applies && slices.ContainsFunc(slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers), omits) {
				return fmt.Errorf("ResourceQuota %q requires %s in every container of pod %q", q.Name, item.key, pod.Name)
			}
		}
	}
	return nil
}

// charges adds up what objects count against a quota.
func charges(q *corev1.ResourceQuota, o Objects) corev1.ResourceList {
	total := corev1.ResourceList{}
	add := func(key corev1.ResourceName, more resource.Quantity) {
		sum := total[key]
		sum.Add(more)
		total[key] = sum
	}
	one := *resource.NewQuantity(1, resource.DecimalSI)

	for i := range o.Pods {
		pod := &o.Pods[i]
		if !inScope(q, pod) {
			continue
		}
		add(corev1.ResourcePods, one)
		add("count/pods", one)
		for name, request := range resourcehelper.PodRequests(pod, resourcehelper.PodResourcesOptions{}) {
			add(name, request)
			add("requests."+name, request)
		}
		for name, limit := range resourcehelper.PodLimits(pod, resourcehelper.PodResourcesOptions{}) {
			add("limits."+name, limit)
		}
	}

	for i := range o.Claims {
		claim := &o.Claims[i]
		class := corev1.ResourceName(volumehelper.GetPersistentVolumeClaimClass(claim) + ".storageclass.storage.k8s.io/")
		add("count/persistentvolumeclaims", one)
		for _, prefix := range []corev1.ResourceName{"", class} {
			add(prefix+corev1.ResourcePersistentVolumeClaims, one)
			add(prefix+corev1.ResourceRequestsStorage, *claim.Spec.Resources.Requests.Storage())
		}
	}
	return total
}
