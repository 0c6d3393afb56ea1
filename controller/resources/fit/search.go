package fit

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

const (
	// Best stops after this many nodes without a drawback, or after this many that are possible at all.
	enoughGood     = 16
	enoughPossible = 100
	// maxReasons limits the reasons that Best gives for a pod without a place.
	maxReasons = 4
)

// Purpose is why a pod needs a node. It decides which of Mooring's own rules are binding. The others only make a node
// less preferable, because neither the scheduler nor its extender enforces them in that situation.
type Purpose int

const (
	// Move is a voluntary move, for which all rules are binding.
	Move Purpose = iota
	// Create is a new instance, which needs a node that its pool opens to it.
	Create
	// Recreate replaces a lost pod, which any node may take.
	Recreate
)

// Request is a pod that needs a node. It replaces the pod with the same name, if there is one.
type Request struct {
	Pod     *Pod
	Purpose Purpose
	// Storage, if positive, is the new size of the pod's data volume.
	Storage int64
	// Accept, if set, restricts Best to some nodes.
	Accept func(*Node) bool
}

// Search checks nodes for one request. It is valid until its plan changes.
type Search struct {
	Request
	plan     *Plan
	affinity affinityState
	spread   []spreadState
	volumes  volumeState
	copies   copyState
}

// Search prepares the checks for a request.
func (p *Plan) Search(r Request) *Search {
	s := &Search{
		Request: r,
		plan:    p,
	}
	s.affinity = s.prepareAffinity()
	s.spread = s.prepareSpread()
	s.volumes = s.prepareVolumes()
	s.copies = s.prepareCopies()
	return s
}

// Check decides whether the pod can be started on a node other than its own.
func (s *Search) Check(n *Node) query.FitAnswer {
	answer := s.checkPod(n)
	if answer.Verdict == query.DoesNotFit {
		return answer
	}

	volumes := s.checkVolumes(n)
	if volumes.Verdict == query.DoesNotFit {
		return volumes
	}

	// A pod without its data is a new instance to the extender.
	purpose := s.Purpose
	if s.volumes.isStranded(n) {
		purpose = min(purpose, Create)
	}
	return worst(answer, volumes, binding(s.checkPool(n), purpose <= Create), binding(s.checkCopies(n), s.Purpose == Move))
}

// checkPod applies the scheduler's filters, except those for volumes.
func (s *Search) checkPod(n *Node) query.FitAnswer {
	answer := fits()
	for _, check := range []func(*Search, *Node) query.FitAnswer{
		(*Search).checkNode, (*Search).checkResources, (*Search).checkPorts, (*Search).checkSpread, (*Search).checkAffinity,
	} {
		answer = worst(answer, check(s, n))
		if answer.Verdict == query.DoesNotFit {
			return answer
		}
	}

	if s.Pod.unmodelled != "" {
		return unknown("Mooring cannot check " + s.Pod.unmodelled)
	}
	return answer
}

// Best returns the node with the best answer, and among those the emptiest. Without a possible node, it returns nil
// and the most frequent reasons.
func (s *Search) Best() (*Node, query.FitAnswer) {
	// The nodes that have the pod's data go first, so that the search cannot end before them.
	hasData := func(n *Node) bool { return !s.volumes.isStranded(n) }
	reasons := map[string]int{}
	n, answer := s.bestAmong(hasData, reasons)
	if n == nil {
		n, answer = s.bestAmong(s.volumes.isStranded, reasons)
	}
	if n == nil {
		return nil, doesNotFit(summary(reasons))
	}
	return n, answer
}

func (s *Search) bestAmong(among func(*Node) bool, reasons map[string]int) (best *Node, bestAnswer query.FitAnswer) {
	var good, possible int
	for _, n := range s.plan.cluster.emptiest {
		if !among(n) || s.plan.lost[n] || s.Accept != nil && !s.Accept(n) || s.Purpose == Move && n.Name == s.Pod.Node {
			continue
		}
		answer := s.Check(n)
		if answer.Verdict == query.DoesNotFit {
			reasons[answer.Reason]++
			continue
		}

		if best == nil || cmp.Or(Compare(answer, bestAnswer), cmp.Compare(s.score(best), s.score(n))) < 0 {
			best = n
			bestAnswer = answer
		}
		possible++
		if answer == fits() {
			good++
		}
		if good == enoughGood || possible == enoughPossible {
			break
		}
	}
	return best, bestAnswer
}

// All returns the answers for all nodes that Best would consider, the best first.
func (s *Search) All() []query.NodeFit {
	var all []query.NodeFit
	for _, n := range s.plan.cluster.emptiest {
		if n.Name != s.Pod.Node && (s.Accept == nil || s.Accept(n)) {
			all = append(all, query.NodeFit{
				Node:      n.Name,
				Pool:      n.PoolName(),
				FitAnswer: s.Check(n),
			})
		}
	}

	slices.SortStableFunc(all, func(a, b query.NodeFit) int { return Compare(a.FitAnswer, b.FitAnswer) })
	return all
}

// Assign puts the pod on a node for which Check has not answered DoesNotFit. It ends the search.
func (s *Search) Assign(n *Node) {
	drivers := s.assignVolumes(n)
	s.plan.Remove(s.Pod.Namespace, s.Pod.Name)
	s.plan.add(s.Pod, n, drivers)
}

// Place assigns a pod to the best node, if there is one.
func (p *Plan) Place(r Request) query.PodFit {
	search := p.Search(r)
	n, answer := search.Best()
	placed := query.PodFit{
		Namespace: r.Pod.Namespace,
		Pod:       r.Pod.Name,
		FitAnswer: answer,
	}
	if n != nil {
		search.Assign(n)
		placed.Node = n.Name
	}
	return placed
}

func (s *Search) score(n *Node) float64 {
	change := s.plan.changes[n].requested
	return n.freeShare(Amounts{
		CPU:    n.Requested.CPU + change.CPU + s.Pod.wanted.CPU,
		Memory: n.Requested.Memory + change.Memory + s.Pod.wanted.Memory,
	})
}

// others is Plan.find without the pod that the request replaces.
func (s *Search) others(lookup func(*podIndex) []*Pod) iter.Seq2[*Pod, *Node] {
	return func(yield func(*Pod, *Node) bool) {
		for pod, n := range s.plan.find(lookup) {
			if pod.key() != s.Pod.key() && !yield(pod, n) {
				return
			}
		}
	}
}

// selected yields at least the other pods that a selector matches.
func (s *Search) selected(selector labels.Selector) iter.Seq2[*Pod, *Node] {
	return s.others(func(x *podIndex) []*Pod { return x.selected(selector) })
}

// summary lists reasons with their numbers of nodes, the most frequent first.
func summary(reasons map[string]int) string {
	if len(reasons) == 0 {
		return "there is no other node"
	}

	sorted := slices.SortedFunc(maps.Keys(reasons), func(a, b string) int { return cmp.Or(reasons[b]-reasons[a], cmp.Compare(a, b)) })
	for i, reason := range sorted {
		sorted[i] = reason + " (" + units.Counted(reasons[reason], "node") + ")"
	}
	return strings.Join(kube.ClipList(sorted, maxReasons), "; ")
}
