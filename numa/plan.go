package numa

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// Budget limits the moves in a plan. The planner has no clock, so the caller supplies elapsed times. The
// zero value allows no moves.
type Budget struct {
	// Moves is the maximum number of moves in a plan. They are executed one at a time.
	Moves int
	// Gap is the minimum time between two moves on a machine. Since is the time since the last move
	// ended.
	Gap, Since time.Duration
	// ReplicaRest and OtherRest are the cooldown periods after a move, for replicas and for all other
	// instances.
	ReplicaRest, OtherRest time.Duration
	// Moved is the time since each instance's last move, by ID. Instances that never moved have no
	// entry.
	Moved map[string]time.Duration
}

// Cautious returns a budget for a machine with no earlier moves. It allows one move every 15 minutes,
// with a cooldown of four hours for a replica and one day for a primary.
func Cautious() Budget {
	return Budget{Moves: 1, Gap: 15 * time.Minute, Since: 15 * time.Minute, ReplicaRest: 4 * time.Hour, OtherRest: 24 * time.Hour}
}

// replica is the role of an instance that is moved before others.
const replica = "replica"

// inCooldown reports whether w is still in its cooldown period.
func (b *Budget) inCooldown(w *Workload) bool {
	ago, moved := b.Moved[w.ID]
	if w.Role == replica {
		return moved && ago < b.ReplicaRest
	}
	return moved && ago < b.OtherRest
}

// Move is a proposal to move one instance to another node.
type Move struct {
	ID string
	// From and To are the source and target nodes. CPUs is the CPU set after the move.
	From CPUSet
	To   int
	CPUs CPUSet
	// Bytes is the maximum amount of memory to migrate.
	Bytes int64
	// Gain and Cost describe the benefit and cost of the move for users.
	Gain, Cost string
}

// Plan proposes moves between the nodes of one machine, without side effects. Execute the moves in
// order, one at a time, and plan again after each.
//
// Plan skips instances that are not pinned or are in their cooldown period, and moves each instance at
// most once. It never makes a node exceed its blue threshold (Workload.Blue). Each move strictly
// improves the machine's score, so repeated planning terminates.
func Plan(t *Topology, placed []Workload, b Budget) []Move {
	return NewLedger(t, placed...).plan(b)
}

// Plan is like the function Plan, for the ledger's machine. It does not modify the ledger.
func (l *Ledger) Plan(b Budget) []Move {
	scratch := &Ledger{accounts: slices.Clone(l.accounts), placed: slices.Clone(l.placed)}
	return scratch.plan(b)
}

func (l *Ledger) plan(b Budget) []Move {
	var moves []Move
	done := map[string]bool{}
	for len(moves) < b.Moves && b.Since >= b.Gap {
		s, ok := l.bestStep(func(w *Workload) bool { return !done[w.ID] && !b.inCooldown(w) })
		if !ok {
			break
		}
		done[s.w.ID] = true
		moves = append(moves, l.apply(s))
	}
	return moves
}

// step is a candidate move.
type step struct {
	w             Workload
	to            int // index of the node
	bytes, far    int64
	before, after machineScore
}

// bestStep returns the best next move. It prefers, in order: replicas, the largest improvement, the
// shortest distance to devices, and the least memory to migrate.
func (l *Ledger) bestStep(may func(*Workload) bool) (step, bool) {
	var best step
	found := false
	before := l.score()
	for i := range l.placed {
		w := l.placed[i]
		if w.Nodes.Len() == 0 || !may(&w) {
			continue
		}

		rest := before
		rest.violations -= affinityViolations(&w, l.placed) - affinityViolations(&w, l.placed[i:i+1])
		rest.spread -= spreadOf(&w)
		l.placed[i] = Workload{} // an empty workload reserves nothing
		l.recompute()
		for to := range l.accounts {
			if s := (step{w: w, to: to, before: before}); l.try(&s, rest) && (!found || s.compare(&best) < 0) {
				best = s
				found = true
			}
		}
		l.placed[i] = w
	}

	l.recompute()
	return best, found
}

// try computes the effect of a move and reports whether it is worthwhile. The instance must not be in
// the ledger. rest contains the anti-affinity and remote memory scores without the instance.
func (l *Ledger) try(s *step, rest machineScore) bool {
	home := l.accounts[s.to].node.ID
	if s.w.Nodes.Len() == 1 && s.w.Nodes.Contains(home) || l.lacks(s.to, &s.w, 1) != (lack{}) || l.aboveBlue(s.to, &s.w, 1) > 0 {
		return false
	}

	s.bytes = s.w.MemoryBytes
	s.far = l.deviceDistance(s.to, &s.w)
	if s.w.Nodes.Contains(home) {
		s.bytes -= part(s.w.MemoryBytes, int64(s.w.Nodes.Len()))
	}

	there := s.arrived(l)
	saved := append(l.spare[:0], l.accounts...)
	l.charge(&there)
	s.after = l.nodeScore()
	copy(l.accounts, saved)
	l.spare = saved
	s.after.violations = rest.violations + affinityViolations(&there, l.placed)
	s.after.spread = rest.spread
	return s.after.worth(s.before, s.bytes)
}

// arrived returns the workload as it would be after the move. The workload must not be in the ledger.
func (s *step) arrived(l *Ledger) Workload {
	there := s.w
	there.Nodes = l.accounts[s.to].nodeSet
	there.CPUs = CPUSet{}
	if s.w.Cores != SharedCores {
		there.CPUs = l.cpusFor(s.to, &s.w, 1)
	}
	return there
}

func (s *step) compare(o *step) int {
	isReplica := func(s *step) int {
		if s.w.Role == replica {
			return 0
		}
		return 1
	}
	return cmp.Or(cmp.Compare(isReplica(s), isReplica(o)), s.after.compare(o.after), cmp.Compare(s.far, o.far),
		cmp.Compare(s.bytes, o.bytes), cmp.Compare(s.w.ID, o.w.ID))
}

// apply applies a move to the ledger and returns its description.
func (l *Ledger) apply(s step) Move {
	sizes := l.counts()
	l.Remove(s.w.ID)
	m := Move{ID: s.w.ID, From: s.w.Nodes, To: l.accounts[s.to].node.ID, CPUs: l.cpusFor(s.to, &s.w, 1), Bytes: s.bytes}
	l.Add(s.arrived(l))
	m.Gain = gainText(s.before, s.after, sizes, l.counts())
	m.Cost = fmt.Sprintf("copies up to %s of memory from node %s to node %d",
		sizeText(s.bytes, math.Ceil), m.From.Minus(l.accounts[s.to].nodeSet), m.To)
	return m
}

// machineScore rates the placement on a machine. Its fields, most important first, are: overcommitted memory
// (bytes), overcommitted CPU (millicores), anti-affinity violations, remote memory of multi-node
// instances (bytes), and capacity for typical instance sizes. Lower is better, except for the last.
type machineScore struct {
	memory, cpu, violations, spread, usable int64
}

// maxScoreTerm caps each term of a sum, to prevent overflow.
const maxScoreTerm = int64(1) << 52

func (l *Ledger) score() machineScore {
	s := l.nodeScore()
	for i := range l.placed {
		s.spread += spreadOf(&l.placed[i])
		s.violations += affinityViolations(&l.placed[i], l.placed[:i])
	}
	return s
}

// nodeScore computes the overcommitment and usable capacity of all nodes.
func (l *Ledger) nodeScore() machineScore {
	var s machineScore
	for i := range l.accounts {
		a := &l.accounts[i]
		s.memory += min(maxScoreTerm, max(0, -a.memory))
		s.cpu += min(maxScoreTerm, max(0, -a.cpu))
		s.usable += usable(a.cpu, a.memory-a.others)
	}
	return s
}

// affinityViolations counts the workloads that share a node with w in violation of anti-affinity.
func affinityViolations(w *Workload, others []Workload) int64 {
	var n int64
	for i := range others {
		if o := &others[i]; keptApart(w, o) && w.Nodes.Intersect(o.Nodes).Len() > 0 {
			n++
		}
	}
	return n
}

func spreadOf(w *Workload) int64 {
	if parts := int64(w.Nodes.Len()); parts > 1 {
		return min(maxScoreTerm, w.MemoryBytes-part(w.MemoryBytes, parts))
	}
	return 0
}

func (s machineScore) compare(o machineScore) int {
	return cmp.Or(cmp.Compare(s.memory, o.memory), cmp.Compare(s.cpu, o.cpu), cmp.Compare(s.violations, o.violations),
		cmp.Compare(s.spread, o.spread), cmp.Compare(o.usable, s.usable))
}

// A move whose only benefit is defragmentation must make at least minGain bytes usable, averaged over
// the typical sizes. It may migrate at most costForGain times its gain. In simulations, a lower
// threshold caused many more moves for little extra capacity.
const (
	minGain     = 16 << 30
	costForGain = 2
)

// worth reports whether the improvement from before to s justifies migrating the given bytes.
func (s machineScore) worth(before machineScore, bytes int64) bool {
	if s.compare(before) >= 0 {
		return false
	}
	relieved := s
	relieved.usable = before.usable
	gain := (s.usable - before.usable) * (usualMemory / usualSizes)
	return relieved.compare(before) < 0 || gain >= minGain && bytes <= gain*costForGain
}

// counts returns how many more instances of each typical size fit on the machine.
func (l *Ledger) counts() [usualSizes]int64 {
	var n [usualSizes]int64
	for i := range l.accounts {
		a := &l.accounts[i]
		for size := range n {
			n[size] += smallestFitCount(a.cpu, a.memory-a.others) >> size
		}
	}
	return n
}

func gainText(before, after machineScore, had, has [usualSizes]int64) string {
	var gains []string
	if n := before.memory - after.memory; n > 0 {
		gains = append(gains, sizeText(n, math.Ceil)+" of memory is no longer overcommitted")
	}
	if n := before.cpu - after.cpu; n > 0 {
		gains = append(gains, fmt.Sprintf("%dm CPU is no longer overcommitted", n))
	}
	if before.violations > after.violations {
		gains = append(gains, "it is separated from other instances of its cluster")
	}

	if n := before.spread - after.spread; n > 0 {
		gains = append(gains, sizeText(n, math.Ceil)+" of its memory is no longer on a remote node")
	}

	for size := usualSizes - 1; size >= 0; size-- {
		if n := has[size] - had[size]; n > 0 {
			gains = append(gains, fmt.Sprintf("capacity for instances of %d CPUs and %s grows by %d",
				usualCPU/1000<<size, sizeText(usualMemory<<size, math.Floor), n))
			break
		}
	}
	return strings.Join(gains, "; ")
}
