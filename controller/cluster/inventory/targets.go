package inventory

import (
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// ReasonPodMissing rejects a target that lists a pod that is not among its instances.
const ReasonPodMissing = "PodMissing"

// SelectTargets chooses an experiment's targets among the members of its policy. The choice is deterministic.
func SelectTargets(e *v1alpha1.ChaosExperiment, p *v1alpha1.DatabasePolicy, own []Member) ([]Member, *kube.Rejection) {
	t := &e.Spec.Target
	if no := CheckRolesKnown(p, own, t.Role); no != nil {
		return nil, no
	}
	selector := labels.Everything()
	if t.Selector != nil {
		var err error

		selector, err = metav1.LabelSelectorAsSelector(t.Selector)
		if err != nil {
			return nil, kube.Reject("InvalidSelector", "invalid spec.target.selector: %s", err)
		}
	}
	var fit []Member
	for _, m := range own {
		if selector.Matches(labels.Set(m.Pod.Labels)) && InTarget(m, t.Cluster, t.Role, t.Pods) {
			fit = append(fit, m)
		}
	}
	if no := CheckNamedPods(t.Pods, fit, p); no != nil {
		return nil, no
	}
	if len(fit) == 0 {
		return nil, NoMatch(p, own, t.Role)
	}
	n, err := ScaledCount(t.Count, len(fit), 1)
	if err != nil {
		return nil, kube.Reject("InvalidCount", "invalid spec.target.count: %s", err)
	}
	if n > len(fit) {
		return nil, kube.Reject("NoMatch", "the target requests %d instances, but only %d match", n, len(fit))
	}
	if n > v1alpha1.MaxTargets {
		return nil, kube.Reject("InvalidCount", "the target requests %d instances, but an experiment supports at most %d", n,
			v1alpha1.MaxTargets)
	}
	slices.SortFunc(fit, func(a, b Member) int {
		return cmp.Or(cmp.Compare(Rank(SelectionSeed(e), a.Pod.UID), Rank(SelectionSeed(e), b.Pod.UID)),
			cmp.Compare(a.Pod.Name, b.Pod.Name))
	})
	fit = fit[:n]
	slices.SortFunc(fit, func(a, b Member) int { return cmp.Compare(a.Pod.Name, b.Pod.Name) })
	return fit, nil
}

// InTarget reports whether a member matches a target's cluster, role and pod names. Empty criteria match all.
func InTarget(m Member, cluster string, role v1alpha1.Role, pods []string) bool {
	return (cluster == "" || m.Cluster == cluster) && (role == "" || m.Role == role) &&
		(len(pods) == 0 || slices.Contains(pods, m.Pod.Name))
}

// NoMatch rejects a target that matches no instance. The rejection is transient if a probe may still report a role.
func NoMatch(p *v1alpha1.DatabasePolicy, own []Member, role v1alpha1.Role) *kube.Rejection {
	no := kube.Reject("NoMatch", "no instance of policy %q matches the target; the policy has %d instances", p.Name, len(own))
	n := 0
	for _, m := range own {
		if m.Role == "" {
			n++
		}
	}
	if role != "" && n > 0 {
		no.Message += fmt.Sprintf(", and the role of %d is unknown", n)
		no.Transient = p.Spec.Probe != nil
	}

	if role == v1alpha1.Primary && len(own) > 0 && len(withPrimary(own)) == 0 {
		no.Message += "; " + NoPrimary(p, own[0])
	}
	return no
}

// CheckNamedPods rejects a target that names a pod which is not among the matching members.
func CheckNamedPods(names []string, fit []Member, p *v1alpha1.DatabasePolicy) *kube.Rejection {
	var missing []string
	for _, name := range names {
		if !slices.ContainsFunc(fit, func(m Member) bool { return m.Pod.Name == name }) {
			missing = append(missing, strconv.Quote(name))
		}
	}
	if len(missing) > 0 {
		return kube.Reject(ReasonPodMissing, "the listed pods %s are not instances of policy %q, or do not match the rest of the target",
			strings.Join(missing, ", "), p.Name)
	}
	return nil
}

// ScaledCount converts v, a number or a percentage of n, to a count. least is the minimum count, and
// percentages are rounded down. A nil v means 1.
func ScaledCount(v *intstr.IntOrString, n, least int) (int, error) {
	if v == nil {
		return 1, nil
	}
	k := v.IntValue()
	if v.Type == intstr.String {
		var err error

		k, err = intstr.GetScaledValueFromIntOrPercent(v, n, false)
		if err != nil {
			return 0, err
		}

		k = max(k, least)
	}
	if k < least {
		return 0, errors.New("must be a positive number or a percentage such as 50%")
	}
	return k, nil
}

// SelectionSeed returns the seed for choosing an experiment's targets, which is normally its UID. A
// workflow must know the targets before it creates an experiment, so there the seed is the workflow's
// UID and the experiment's name.
func SelectionSeed(e *v1alpha1.ChaosExperiment) types.UID {
	if by := metav1.GetControllerOf(e); by != nil && by.Kind == "ChaosWorkflow" {
		return by.UID + types.UID("/"+e.Name)
	}
	return e.UID
}

// Rank orders pods pseudo-randomly. The order is stable for one seed and differs between seeds.
func Rank(experiment, pod types.UID) uint64 {
	h := fnv.New64a()
	fmt.Fprintf(h, "%s/%s", experiment, pod)
	return h.Sum64()
}
