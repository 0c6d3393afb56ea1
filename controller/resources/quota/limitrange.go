package quota

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	resourcehelper "k8s.io/component-helpers/resource"
)

// CheckLimitRanges returns an error if a change would violate a LimitRange. A pod that is already outside a range
// may move toward it.
func (n *Namespace) CheckLimitRanges(changes []Change) error {
	for _, change := range changes {
		i := slices.IndexFunc(n.Pods, func(pod corev1.Pod) bool { return string(pod.UID) == change.PodUID })
		if i < 0 {
			continue
		}

		for _, name := range resized {
			if _, ok := change.To[name]; !ok {
				continue
			}
			if err := n.checkChange(&n.Pods[i], change, name); err != nil {
				return err
			}
		}
	}
	return nil
}

func (n *Namespace) checkChange(pod *corev1.Pod, change Change, name corev1.ResourceName) error {
	i := slices.IndexFunc(pod.Spec.Containers, func(c corev1.Container) bool { return c.Name == change.Name })
	if i < 0 {
		return nil
	}

	after := Limits{}
	maps.Copy(after, n.Limits)
	after[change.Container] = change.To
	sizes := map[corev1.LimitType]size{
		corev1.LimitTypeContainer: after.containerSize(pod, &pod.Spec.Containers[i], name),
		corev1.LimitTypePod:       after.podSize(pod, name, resourcehelper.PodResourcesOptions{ExcludeOverhead: true}),
	}
	growth := amount(name, change.To[name]) - amount(name, change.From[name])
	for _, r := range n.LimitRanges {
		for _, item := range r.Spec.Limits {
			s, ok := sizes[item.Type]
			if !ok {
				continue
			}
			if rule := violated(&item, name, s, growth); rule != "" {
				return fmt.Errorf("pod %q would have a %s limit of %s, but LimitRange %q sets %s per %s: "+
					"request a size within the range", pod.Name, name, format(name, s.limit), r.Name, rule, item.Type)
			}
		}
	}
	return nil
}

// violated describes the rule that a size violates, or returns "".
func violated(item *corev1.LimitRangeItem, name corev1.ResourceName, s size, growth int64) string {
	if most, ok := item.Max[name]; ok && growth > 0 && s.limit > amount(name, most) {
		return "a maximum of " + most.String()
	}
	if least, ok := item.Min[name]; ok && growth < 0 && min(s.request, s.limit) < amount(name, least) {
		return "a minimum of " + least.String()
	}
	ratio, ok := item.MaxLimitRequestRatio[name]
	if ok && growth > 0 && float64(s.limit)*1000 > float64(s.request)*float64(ratio.MilliValue()) {
		return fmt.Sprintf("a maximum limit-to-request ratio of %g", float64(ratio.MilliValue())/1000)
	}
	return ""
}
