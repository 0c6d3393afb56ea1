package fit

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"

	"github.com/mooring-dev/mooring/controller/api/query"
)

// This file follows the scheduler's plugin InterPodAffinity. Preferred terms exclude no node.

// term is a required term of a pod's affinity or anti-affinity.
type term struct {
	topologyKey string
	selector    labels.Selector
	namespaces  []string
	// namespaceSelector is nil if the term has none.
	namespaceSelector labels.Selector
}

func (p *Pod) addAffinity(affinity *corev1.Affinity) {
	if affinity != nil && affinity.PodAffinity != nil {
		p.affinity = p.terms(affinity.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution)
	}
	if affinity != nil && affinity.PodAntiAffinity != nil {
		p.antiAffinity = p.terms(affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution)
	}
}

func (p *Pod) terms(specs []corev1.PodAffinityTerm) []term {
	var terms []term
	for _, spec := range specs {
		t := term{
			topologyKey: spec.TopologyKey,
			selector:    parseSelector(spec.LabelSelector),
			namespaces:  spec.Namespaces,
		}
		t.selector = p.withOwnLabels(t.selector, spec.MatchLabelKeys, selection.In)
		t.selector = p.withOwnLabels(t.selector, spec.MismatchLabelKeys, selection.NotIn)

		switch {
		case spec.NamespaceSelector != nil:
			t.namespaceSelector = parseSelector(spec.NamespaceSelector)
		case len(spec.Namespaces) == 0:
			t.namespaces = []string{p.Namespace}
		}
		terms = append(terms, t)
	}
	return terms
}

// parseSelector returns a selector that matches nothing if it is nil or invalid.
func parseSelector(spec *metav1.LabelSelector) labels.Selector {
	selector, err := metav1.LabelSelectorAsSelector(spec)
	if err != nil {
		return labels.Nothing()
	}
	return selector
}

// withOwnLabels adds requirements on the pod's own values for some keys. The API server may have added them already.
func (p *Pod) withOwnLabels(selector labels.Selector, keys []string, operator selection.Operator) labels.Selector {
	existing, _ := selector.Requirements()
	for _, key := range keys {
		value, found := p.Labels[key]
		if !found || slices.ContainsFunc(existing, func(r labels.Requirement) bool { return r.Key() == key }) {
			continue
		}
		requirement, err := labels.NewRequirement(key, operator, []string{value})
		if err == nil {
			selector = selector.Add(*requirement)
		}
	}
	return selector
}

// affinityState has the topology domains that matter for one pod.
type affinityState struct {
	// attracting has the domains with a pod that matches all terms of its affinity.
	attracting map[label]bool
	// first is true if it is the first pod of a group that is attracted to itself.
	first bool
	// avoided has the domains that its anti-affinity excludes, and closed those that other pods' does.
	avoided map[label]bool
	closed  map[label]bool
	// closedKeys has the sorted keys of closed.
	closedKeys []string
	// uncertain is true if a term selects namespaces whose labels are unknown.
	uncertain bool
}

func (s *Search) prepareAffinity() affinityState {
	state := affinityState{
		attracting: map[label]bool{},
		avoided:    map[label]bool{},
		closed:     map[label]bool{},
	}
	matches := func(t term, pod *Pod) bool { return state.matches(t, pod, s.plan.cluster.namespaces) }
	attracts := func(pod *Pod) bool {
		return !slices.ContainsFunc(s.Pod.affinity, func(t term) bool { return !matches(t, pod) })
	}

	for _, t := range s.Pod.affinity {
		for other, n := range s.selected(t.selector) {
			if attracts(other) {
				mark(state.attracting, n, t.topologyKey)
			}
		}
	}
	state.first = len(state.attracting) == 0 && attracts(s.Pod)

	for _, t := range s.Pod.antiAffinity {
		for other, n := range s.selected(t.selector) {
			if matches(t, other) {
				mark(state.avoided, n, t.topologyKey)
			}
		}
	}

	for other, n := range s.others(func(x *podIndex) []*Pod { return x.repellers(s.Pod) }) {
		for _, t := range other.antiAffinity {
			if matches(t, s.Pod) {
				mark(state.closed, n, t.topologyKey)
				state.closedKeys = append(state.closedKeys, t.topologyKey)
			}
		}
	}
	slices.Sort(state.closedKeys)
	state.closedKeys = slices.Compact(state.closedKeys)
	return state
}

func (a *affinityState) matches(t term, pod *Pod, namespaces map[string]labels.Set) bool {
	switch {
	case !t.selector.Matches(labels.Set(pod.Labels)):
		return false
	case slices.Contains(t.namespaces, pod.Namespace):
		return true
	case t.namespaceSelector == nil:
		return false
	case namespaces == nil && !t.namespaceSelector.Empty():
		a.uncertain = true
		return false
	}
	return t.namespaceSelector.Matches(namespaces[pod.Namespace])
}

// mark adds the domain of a node, if it has one.
func mark(domains map[label]bool, n *Node, key string) {
	value, found := n.Labels[key]
	if found {
		domains[label{key, value}] = true
	}
}

func marked(domains map[label]bool, n *Node, key string) bool {
	value, found := n.Labels[key]
	return found && domains[label{key, value}]
}

func (s *Search) checkAffinity(n *Node) query.FitAnswer {
	state := &s.affinity
	if state.uncertain {
		return unknown("the controller may not list namespaces, which an affinity selects: upgrade its ClusterRole")
	}

	for _, t := range s.Pod.affinity {
		_, labeled := n.Labels[t.topologyKey]
		if !labeled || !state.first && !marked(state.attracting, n, t.topologyKey) {
			return doesNotFit("the pod's affinity needs another pod in the same " + t.topologyKey)
		}
	}
	for _, t := range s.Pod.antiAffinity {
		if marked(state.avoided, n, t.topologyKey) {
			return doesNotFit("the pod's anti-affinity excludes this " + t.topologyKey)
		}
	}
	for _, key := range state.closedKeys {
		if marked(state.closed, n, key) {
			return doesNotFit("another pod's anti-affinity excludes this " + key)
		}
	}
	return fits()
}
