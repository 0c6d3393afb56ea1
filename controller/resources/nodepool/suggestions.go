package nodepool

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/ordering"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/resources/fit"
)

const (
	// maxSources limits the nodes that get suggestions, and maxSuggestions the instances for one node.
	maxSources     = 8
	maxSuggestions = 3
)

func isAboveYellow(usage *fit.Pool, committed fit.Amounts) bool {
	resource, _ := usage.Above((*agentpb.PoolPlace).GetYellow, committed)
	return resource != ""
}

func (t *statusBuilder) addUsage(node string, usage *fit.Pool) {
	if usage.Reported {
		t.reported++
	}
	if isAboveYellow(usage, usage.Committed) {
		t.aboveYellow = append(t.aboveYellow, node)
	}
}

// suggest finds the instances that could leave the nodes above a yellow threshold.
func (r *Reconciler) suggest(ctx context.Context, t *statusBuilder) {
	if len(t.aboveYellow) == 0 {
		return
	}
	snapshot, err := r.clusters.ReadRecent(ctx)
	if err != nil {
		t.suggestions = []string{"unknown: " + err.Error()}
		return
	}
	t.suggestions = suggestMoves(snapshot.Cluster, t.aboveYellow)
}

// suggestMoves describes moves off some nodes, all of which fit together.
func suggestMoves(cluster *fit.Cluster, sources []string) []string {
	plan := fit.NewPlan(cluster)
	var suggestions []string
	for _, name := range sources[:min(len(sources), maxSources)] {
		var moves []string
		n := cluster.Node(name)
		if n != nil && n.Pool != nil {
			moves = relieve(plan, n)
		}
		suggestions = append(suggestions, fmt.Sprintf("%q: %s", name, cmp.Or(strings.Join(moves, ", "), "not checked yet")))
	}
	return suggestions
}

// relieve moves instances until a node is below its yellow thresholds, and describes the moves.
func relieve(plan *fit.Plan, n *fit.Node) []string {
	staying := slices.DeleteFunc(slices.Clone(n.Pods), func(pod *fit.Pod) bool {
		return pod.Member == nil || pod.Member.Size.CPU == 0 || pod.Member.Size.Memory == 0
	})

	var moves []string
	for len(moves) < maxSuggestions && isAboveYellow(n.Pool, plan.Committed(n)) {
		d := bestDeparture(plan, n, staying)
		if d == nil {
			return append(moves, "no other node is known to fit more of its instances")
		}

		pod := d.search.Pod
		verb := "run"
		if d.rebuilt {
			verb = "be rebuilt from a copy"
		}
		moves = append(moves, fmt.Sprintf("%s/%s could %s on %q", pod.Namespace, pod.Name, verb, d.to.Name))
		d.search.Assign(d.to)
		staying = slices.DeleteFunc(staying, func(other *fit.Pod) bool { return other == pod })
	}
	return moves
}

// departure is an instance that could run on another node.
type departure struct {
	search  *fit.Search
	to      *fit.Node
	rebuilt bool
	// enough is true if the move brings the source node below its yellow thresholds.
	enough bool
	// frees is the fraction of an overcommitted resource that the move frees, or the larger fraction if both are.
	frees float64
}

// bestDeparture returns the best of some instances to move off their node, or nil.
func bestDeparture(plan *fit.Plan, n *fit.Node, pods []*fit.Pod) *departure {
	var best *departure
	for _, pod := range pods {
		search := plan.Search(fit.Request{
			Pod:     pod,
			Purpose: fit.Move,
			Accept:  func(to *fit.Node) bool { return to.PoolName() == n.PoolName() },
		})
		to, answer := search.Best()
		if answer.Verdict != query.Fits && answer.Verdict != query.FitsRebuilt {
			continue
		}

		d := &departure{
			search:  search,
			to:      to,
			rebuilt: answer.Verdict == query.FitsRebuilt,
		}
		d.measure(n.Pool, plan.Committed(n), pod.Member.Size)
		if best == nil || d.compare(best) < 0 {
			best = d
		}
	}
	return best
}

func (d *departure) measure(usage *fit.Pool, committed, size fit.Amounts) {
	d.enough = !isAboveYellow(usage, fit.Amounts{
		CPU:    committed.CPU - size.CPU,
		Memory: committed.Memory - size.Memory,
	})
	if isAboveYellow(usage, fit.Amounts{CPU: committed.CPU}) {
		d.frees = float64(size.CPU) / float64(usage.CPU.GetCapacity())
	}
	if isAboveYellow(usage, fit.Amounts{Memory: committed.Memory}) {
		d.frees = max(d.frees, float64(size.Memory)/float64(usage.Memory.GetCapacity()))
	}
}

// compare orders moves by preference. Replicas come first, and then instances that keep their data. Among those, the
// best move is the smallest one that is enough, or else the one that frees the most capacity.
func (d *departure) compare(o *departure) int {
	own := d.search.Pod
	other := o.search.Pod
	bySize := cmp.Compare(o.frees, d.frees)
	if d.enough {
		bySize = cmp.Compare(own.Member.Size.Memory, other.Member.Size.Memory)
	}

	return cmp.Or(
		cmp.Compare(inventory.RoleOrder(own.Member.Role), inventory.RoleOrder(other.Member.Role)),
		ordering.TrueFirst(!d.rebuilt, !o.rebuilt),
		ordering.TrueFirst(d.enough, o.enough),
		bySize,
		cmp.Compare(own.Namespace, other.Namespace),
		cmp.Compare(own.Name, other.Name),
	)
}
