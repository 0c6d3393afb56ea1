package fit

import (
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"k8s.io/apimachinery/pkg/types"
)

// label is a label with its value. On nodes, it is a topology domain.
type label struct {
	key   string
	value string
}

// anyLabel stands for a selector that requires no particular value.
var anyLabel = label{}

// podIndex finds the pods that have a node, without a scan.
type podIndex struct {
	byLabel map[label][]*Pod
	byShard map[string][]*Pod
	byClaim map[types.NamespacedName][]*Pod
	// repelling has the pods with an anti-affinity, by a label that the repelled pods must have.
	repelling map[label][]*Pod
}

func newPodIndex() *podIndex {
	return &podIndex{
		byLabel:   map[label][]*Pod{},
		byShard:   map[string][]*Pod{},
		byClaim:   map[types.NamespacedName][]*Pod{},
		repelling: map[label][]*Pod{},
	}
}

func (x *podIndex) add(pods ...*Pod) {
	for _, pod := range pods {
		x.byLabel[anyLabel] = append(x.byLabel[anyLabel], pod)
		for key, value := range pod.Labels {
			l := label{key, value}
			x.byLabel[l] = append(x.byLabel[l], pod)
		}
		for _, name := range pod.Claims {
			claim := keyOf(pod.Namespace, name)
			x.byClaim[claim] = append(x.byClaim[claim], pod)
		}
		if pod.Member != nil && pod.Member.Shard != "" {
			x.byShard[pod.Member.Shard] = append(x.byShard[pod.Member.Shard], pod)
		}
	}

	for _, pod := range pods {
		for _, t := range pod.antiAffinity {
			l := x.rarest(t.selector)
			x.repelling[l] = append(x.repelling[l], pod)
		}
	}
}

// rarest returns the label with the fewest pods among those that a selector requires.
func (x *podIndex) rarest(selector labels.Selector) label {
	rarest := anyLabel
	requirements, _ := selector.Requirements()
	for _, r := range requirements {
		values := r.ValuesUnsorted()
		if len(values) != 1 || r.Operator() != selection.Equals && r.Operator() != selection.In {
			continue
		}
		l := label{r.Key(), values[0]}
		if len(x.byLabel[l]) <= len(x.byLabel[rarest]) {
			rarest = l
		}
	}
	return rarest
}

// selected returns at least the pods that a selector matches.
func (x *podIndex) selected(selector labels.Selector) []*Pod { return x.byLabel[x.rarest(selector)] }

// repellers returns at least the pods whose anti-affinity matches a pod. It can repeat them.
func (x *podIndex) repellers(pod *Pod) []*Pod {
	var found []*Pod
	found = append(found, x.repelling[anyLabel]...)
	for key, value := range pod.Labels {
		found = append(found, x.repelling[label{key, value}]...)
	}
	return found
}
