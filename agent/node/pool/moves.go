package pool

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/numa"
)

// moves proposes one instance to move from each NUMA node that exceeds a yellow threshold. The
// destination must stay below its blue thresholds. It prefers the smallest instance that brings the
// source below yellow, which is the cheapest to move, and otherwise the largest.
//
// Repeated moves always terminate: each relieves a node above yellow, and none takes a node above blue.
func (p *Pool) moves() []state.PoolMove {
	var out []state.PoolMove
	for i := 1; i < len(p.domains); i++ {
		from := &p.domains[i]
		if p.below(from, amounts{}, state.PoolBlue) {
			continue
		}
		var best *candidate
		for j := range p.members {
			m := &p.members[j]
			if !confined(m, from.node) {
				continue
			}
			c := candidate{Member: m}
			relieves := false
			for r, has := range p.on(m, i) {
				c.delta[r] = -has
				relieves = relieves || has > 0 && p.above(from, resource(r), state.PoolBlue)
			}

			c.to = p.bestDestination(m, from.node)
			if c.to < 0 || !relieves {
				continue
			}

			c.enough = p.below(from, c.delta, state.PoolBlue)
			if best == nil || c.compare(best) < 0 {
				best = &c
			}
		}
		if best != nil {
			out = append(out, state.PoolMove{Instance: best.ID, From: from.node, To: best.to, Gain: p.gain(from, best.delta)})
		}
	}
	return out
}

// gain describes how much a move reduces the committed resources that exceed their yellow threshold.
func (p *Pool) gain(from *domain, delta amounts) string {
	var gains []string
	for r := range resourceCount {
		if delta[r] < 0 && p.above(from, r, state.PoolBlue) {
			share := func(of float64) float64 { return 100 * of / from.capacity[r] }
			gains = append(gains, fmt.Sprintf("%s committed on node %d falls from %.0f%% to %.0f%% (yellow threshold %.0f%%)",
				displayNames[r], from.node, share(from.committed[r]), share(from.committed[r]+delta[r]), 100*p.thresholds[r][1]))
		}
	}
	return strings.Join(gains, "; ")
}

// candidate is a member that could move.
type candidate struct {
	*Member
	to    int
	delta amounts
	// enough is true if the move brings the source node below the yellow thresholds.
	enough bool
}

// compare returns a negative number if c is a better candidate than o.
func (c *candidate) compare(o *candidate) int {
	switch order := cmp.Compare(c.Order, o.Order); {
	case order != 0:
		return order
	case c.enough != o.enough && c.enough:
		return -1
	case c.enough != o.enough:
		return 1
	case c.enough:
		return cmp.Compare(c.MemoryBytes, o.MemoryBytes)
	}
	return cmp.Compare(o.MemoryBytes, c.MemoryBytes)
}

// on returns the amounts that m commits on one NUMA node. m must have been passed to New.
func (p *Pool) on(m *Member, place int) amounts {
	has := m.amounts()
	for r, share := range p.parts[[2]string{m.CPUs, m.MemoryNodes}][place] {
		has[r] *= share
	}
	return has
}

// confined reports whether a member's memory is restricted to this NUMA node.
func confined(m *Member, node int) bool {
	return m.MemoryNodes == numa.NewCPUSet(node).String()
}

// hasClusterPeer reports whether another member of m's database cluster is pinned to this NUMA node.
func (p *Pool) hasClusterPeer(m *Member, node int) bool {
	return m.Cluster != "" && slices.ContainsFunc(p.members, func(o Member) bool {
		return o.Cluster == m.Cluster && o.ID != m.ID && confined(&o, node)
	})
}

// above reports whether resource r of q exceeds the given level.
func (p *Pool) above(q *domain, r resource, maxLevel state.PoolLevel) bool {
	order := []state.PoolLevel{state.PoolFree, state.PoolBlue, state.PoolYellow, state.PoolRed}
	return q.capacity[r] > 0 && slices.Index(order, p.level(q, r)) > slices.Index(order, maxLevel)
}

// below reports whether both resources of q stay at or below the given level after adding more.
func (p *Pool) below(q *domain, more amounts, maxLevel state.PoolLevel) bool {
	with := *q
	for r := range more {
		with.committed[r] += more[r]
		if with.capacity[r] <= 0 && more[r] > 0 || p.above(&with, resource(r), maxLevel) {
			return false
		}
	}
	return true
}

// Elsewhere returns another NUMA node that can take a pinned instance at the size given in m. ok is
// false if there is none, or if the machine lacks capacity.
func (p *Pool) Elsewhere(m Member) (node int, ok bool) {
	on, err := numa.ParseCPUSet(m.MemoryNodes)
	if err != nil || on.Len() != 1 {
		return 0, false
	}

	grows := m.amounts()
	for i := range p.members {
		if p.members[i].ID == m.ID {
			for r, has := range p.members[i].amounts() {
				grows[r] -= has
			}
		}
	}

	node = p.bestDestination(&m, on.First())
	return node, node >= 0 && p.below(&p.domains[0], grows, state.PoolYellow)
}

// AboveBlue returns the NUMA nodes on which m would exceed a blue threshold. Each value is the smallest
// n for which 1/n of m fits on that node, or the number of nodes plus one if no split fits. The
// instance's current allocation is ignored.
func (p *Pool) AboveBlue(m Member) (map[int]int64, error) {
	others, err := p.without(m.ID)
	if err != nil {
		return nil, err
	}

	above := map[int]int64{}
	nodes := others.domains[1:]
	for i := range nodes {
		parts := 1
		for parts <= len(nodes) && !p.below(&nodes[i], m.part(parts), state.PoolFree) {
			parts++
		}
		if parts > 1 {
			above[nodes[i].node] = int64(parts)
		}
	}
	return above, nil
}

// part returns m's amounts divided by parts.
func (m *Member) part(parts int) amounts {
	has := m.amounts()
	for r := range has {
		has[r] /= float64(parts)
	}
	return has
}

// bestDestination returns the NUMA node with the lowest share of committed memory that can take m and stay
// below the blue thresholds, or -1. It skips nodes without CPUs, and nodes with another member of m's
// cluster, so that one node's failure cannot affect both.
func (p *Pool) bestDestination(m *Member, exclude int) int {
	node := -1
	least := 0.0
	for i := 1; i < len(p.domains); i++ {
		q := &p.domains[i]
		if q.node == exclude || q.capacity[cpu] <= 0 || q.capacity[memory] <= 0 || !p.below(q, m.amounts(), state.PoolFree) ||
			p.hasClusterPeer(m, q.node) {
			continue
		}
		if share := q.committed[memory] / q.capacity[memory]; node < 0 || share < least {
			node = q.node
			least = share
		}
	}
	return node
}
