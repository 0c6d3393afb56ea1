package nodepool

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

// maxSuggestions limits the instances that are suggested for one node.
const maxSuggestions = 3

// host is a node of a pool, with the CPU and memory that are committed to its instances.
type host struct {
	node      string
	places    [2]*agentpb.PoolPlace
	committed [2]int64
	instances []*agentpb.Instance
}

// hostOf builds a host from an agent's status. It returns nil unless the status has both CPU and memory
// capacity.
func hostOf(node string, s *agentpb.StatusReply) *host {
	h := &host{node: node, instances: inventory.ManagedInstances(s)}
	for _, p := range s.GetPool().GetPlaces() {
		if i := slices.Index([]string{"cpu", "memory"}, p.GetResource()); i >= 0 && p.NumaNode == nil {
			h.places[i], h.committed[i] = p, p.GetCommitted()
		}
	}
	if h.places[0].GetCapacity() <= 0 || h.places[1].GetCapacity() <= 0 {
		return nil
	}
	return h
}

// share returns the fraction of a resource (0 for CPU, 1 for memory) that would be committed with the
// additional amount more.
func (h *host) share(resource int, more int64) float64 {
	return float64(h.committed[resource]+more) / float64(h.places[resource].GetCapacity())
}

// below reports whether CPU and memory would stay within a threshold with the additional amounts in
// more.
func (h *host) below(line func(*agentpb.PoolPlace) float64, more [2]int64) bool {
	return h.share(0, more[0]) <= line(h.places[0]) && h.share(1, more[1]) <= line(h.places[1])
}

// limits returns an instance's CPU and memory limits. ok is false if a limit is missing or the instance
// has no policy.
func limits(in *agentpb.Instance) (of [2]int64, ok bool) {
	of = [2]int64{in.GetResources().GetCpuMillicores(), in.GetResources().GetMemoryLimitBytes()}
	return of, of[0] > 0 && of[1] > 0 && in.GetPod() != "" && in.GetPolicy() != ""
}

// canAccept reports whether an instance could move to this node. The node must stay within its blue
// thresholds, and must not run another member of the same database cluster.
func (h *host) canAccept(in *agentpb.Instance, size [2]int64) bool {
	return h.below((*agentpb.PoolPlace).GetBlue, size) && !slices.ContainsFunc(h.instances, func(o *agentpb.Instance) bool {
		return in.GetCluster() != "" && o.GetCluster() == in.GetCluster() && o.GetNamespace() == in.GetNamespace()
	})
}

// departure is an instance that could run on another node.
type departure struct {
	in   *agentpb.Instance
	size [2]int64
	to   *host
	// enough is true if the move brings the source node below its yellow thresholds. gives is the
	// fraction of an overcommitted resource that the move frees, or the larger fraction if both exceed
	// the threshold.
	enough bool
	gives  float64
}

// compare orders moves by preference. Replicas come first. Within a role, the best move is the smallest
// one that brings the node below its yellow thresholds, or else the one that frees the most capacity.
func (d *departure) compare(o *departure) int {
	order := cmp.Compare(inventory.RoleOrder(v1alpha1.Role(d.in.GetRole())), inventory.RoleOrder(v1alpha1.Role(o.in.GetRole())))
	switch {
	case order != 0:
		return order
	case d.enough && o.enough:
		order = cmp.Compare(d.size[1], o.size[1])
	case d.enough:
		return -1
	case o.enough:
		return 1
	default:
		order = cmp.Compare(o.gives, d.gives)
	}
	return cmp.Or(order, cmp.Compare(d.in.GetId(), o.in.GetId()))
}

// bestDeparture returns the best instance to move off a node, or nil.
func (h *host) bestDeparture(all []*host) *departure {
	var best *departure
	for _, in := range h.instances {
		d := &departure{in: in}
		var ok bool

		d.size, ok = limits(in)
		if !ok {
			continue
		}

		for _, to := range all {
			if to != h && to.canAccept(in, d.size) && (d.to == nil || to.share(1, 0) < d.to.share(1, 0)) {
				d.to = to
			}
		}
		d.enough = h.below((*agentpb.PoolPlace).GetYellow, [2]int64{-d.size[0], -d.size[1]})
		for i, p := range h.places {
			if h.share(i, 0) > p.GetYellow() {
				d.gives = max(d.gives, float64(d.size[i])/float64(p.GetCapacity()))
			}
		}
		if d.to != nil && (best == nil || d.compare(best) < 0) {
			best = d
		}
	}
	return best
}

// suggestMoves describes which instances could leave each node above a yellow threshold. It modifies the hosts.
func suggestMoves(all []*host) (message []string) {
	for _, h := range all {
		var who []string
		for len(who) < maxSuggestions && !h.below((*agentpb.PoolPlace).GetYellow, [2]int64{}) {
			d := h.bestDeparture(all)
			if d == nil {
				who = append(who, "no other node has capacity for more of its instances")
				break
			}
			for i, n := range d.size {
				h.committed[i] -= n
				d.to.committed[i] += n
			}
			h.instances = slices.DeleteFunc(h.instances, func(in *agentpb.Instance) bool { return in == d.in })
			d.to.instances = append(d.to.instances, d.in)
			who = append(who, fmt.Sprintf("%s/%s could run on %q", d.in.GetNamespace(), d.in.GetPod(), d.to.node))
		}
		if len(who) > 0 {
			message = append(message, fmt.Sprintf("%q: %s", h.node, strings.Join(who, ", ")))
		}
	}
	return message
}
