package fit

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"k8s.io/utils/ptr"

	"github.com/mooring-dev/mooring/controller/api/query"
)

// This file follows the scheduler's plugin PodTopologySpread.

// spreadState is one binding constraint of a pod.
type spreadState struct {
	key string
	// pods counts the matching pods in each domain, and most is how many a domain may have before it gets this one.
	pods map[string]int
	most int
}

func (s *Search) prepareSpread() []spreadState {
	optional := func(c corev1.TopologySpreadConstraint) bool { return c.WhenUnsatisfiable == corev1.ScheduleAnyway }
	constraints := slices.DeleteFunc(slices.Clone(s.Pod.spread), optional)

	var states []spreadState
	for _, c := range constraints {
		counts := func(n *Node) bool { return hasKeys(n, constraints) && s.isEligible(n, &c) }
		states = append(states, s.countSpread(&c, counts))
	}
	return states
}

func hasKeys(n *Node, constraints []corev1.TopologySpreadConstraint) bool {
	for i := range constraints {
		_, found := n.Labels[constraints[i].TopologyKey]
		if !found {
			return false
		}
	}
	return true
}

// isEligible applies a constraint's policies for node affinity and taints.
func (s *Search) isEligible(n *Node, c *corev1.TopologySpreadConstraint) bool {
	const honor = corev1.NodeInclusionPolicyHonor
	if ptr.Deref(c.NodeAffinityPolicy, honor) == honor && !s.Pod.selects(n) {
		return false
	}
	if ptr.Deref(c.NodeTaintsPolicy, corev1.NodeInclusionPolicyIgnore) != honor {
		return true
	}
	if s.plan.lost[n] && s.Pod.untolerated(noSchedule(corev1.TaintNodeUnreachable)) != nil {
		return false
	}
	return s.Pod.untolerated(n.taints) == nil
}

func (s *Search) countSpread(c *corev1.TopologySpreadConstraint, counts func(*Node) bool) spreadState {
	state := spreadState{
		key:  c.TopologyKey,
		pods: map[string]int{},
		most: int(c.MaxSkew),
	}

	selector := s.Pod.withOwnLabels(parseSelector(c.LabelSelector), c.MatchLabelKeys, selection.In)
	for other, n := range s.selected(selector) {
		similar := !selector.Empty() && other.Namespace == s.Pod.Namespace && selector.Matches(labels.Set(other.Labels))
		if similar && !other.terminating && counts(n) {
			state.pods[n.Labels[state.key]]++
		}
	}
	if selector.Matches(labels.Set(s.Pod.Labels)) {
		state.most--
	}

	emptyDomain := func(n *Node) bool { return state.pods[n.Labels[state.key]] == 0 && counts(n) }
	enoughDomains := len(state.pods) >= max(1, int(ptr.Deref(c.MinDomains, 1)))
	if enoughDomains && !slices.ContainsFunc(s.plan.cluster.Nodes, emptyDomain) {
		state.most += slices.Min(slices.Collect(maps.Values(state.pods)))
	}
	return state
}

func (s *Search) checkSpread(n *Node) query.FitAnswer {
	for _, state := range s.spread {
		domain, found := n.Labels[state.key]
		if !found {
			return doesNotFit("the pod's topology spread needs the node label " + state.key)
		}
		if state.pods[domain] > state.most {
			return doesNotFit("the pod's topology spread allows no more in this " + state.key)
		}
	}
	return fits()
}
