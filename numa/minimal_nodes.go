package numa

import "math/bits"

// minimalNodes is the policy for instances that can be larger than a node. It uses as few nodes as
// possible, and prefers nodes that are close to each other.
var minimalNodes = Policy{
	Name:    "minimal-nodes",
	Help:    "the fewest nodes that have enough capacity, closest to each other",
	why:     "as part of the smallest and closest set of nodes with enough capacity",
	several: true,
	rank:    singleNode.rank,
}

// maxCandidateNodes limits the candidate nodes, to bound the search. 16 nodes have at most 12,870 subsets of one
// size.
const maxCandidateNodes = 16

// nearest returns the smallest set of two or more nodes that can each fit an equal part of w. rankSet
// chooses among sets of the same size. Only the first 16 nodes with enough capacity are considered.
func (l *Ledger) nearest(w *Workload) (CPUSet, bool) {
	for parts := 2; parts <= min(len(l.accounts), maxCandidateNodes); parts++ {
		var able [maxCandidateNodes]int
		n := 0
		for i := range l.accounts {
			if n < maxCandidateNodes && l.lacks(i, w, int64(parts)) == (lack{}) {
				able[n] = i
				n++
			}
		}
		if n < parts {
			continue
		}

		var best uint
		var least rank
		for set := uint(1)<<parts - 1; set < 1<<n; set = nextOfSize(set) {
			if r := l.rankSet(able[:n], set, w); best == 0 || r.less(least) {
				best = set
				least = r
			}
		}

		var ids []int
		for i, node := range able[:n] {
			if best&(1<<i) != 0 {
				ids = append(ids, l.accounts[node].node.ID)
			}
		}
		return NewCPUSet(ids...), true
	}
	return CPUSet{}, false
}

// nextOfSize returns the next larger number with the same number of set bits.
func nextOfSize(set uint) uint {
	lowest := set & -set
	carried := set + lowest
	return carried | (carried^set)/lowest>>2
}

// rankSet ranks the candidate nodes that the bit mask set selects. The criteria, in order, are: nodes
// that are new to w, memory to migrate, the largest distance between nodes, the sum of those distances,
// nodes above their blue threshold, and the distance to w's devices.
func (l *Ledger) rankSet(able []int, set uint, w *Workload) rank {
	var r rank
	var there int64
	for i, from := range able {
		if set&(1<<i) == 0 {
			continue
		}
		if !w.Nodes.Contains(l.accounts[from].node.ID) {
			r[0]++
		}

		there += w.memoryOn(l.accounts[from].node.ID)
		r[4] += l.aboveBlue(from, w, int64(bits.OnesCount(set)))
		r[5] += l.deviceDistance(from, w)
		for j, to := range able {
			// Firmware can report asymmetric distances, so count both directions.
			if distances := l.accounts[from].node.Distances; set&(1<<j) != 0 && to != from && to < len(distances) {
				r[2] = max(r[2], int64(distances[to]))
				r[3] += int64(distances[to])
			}
		}
	}

	r[1] = w.quartersToMigrate(there)
	return r
}
