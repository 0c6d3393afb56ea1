package numa

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// Budget is what a plan may move. The planner has no clock: how long ago something
// was is for the caller to say. The zero value moves nothing.
type Budget struct {
	// Moves is how many moves a plan may have, which are made one at a time.
	Moves int
	// Gap is the least time between two moves on one machine, Since how long ago the
	// last one ended.
	Gap, Since time.Duration
	// ReplicaRest and OtherRest are how long a replica, and whoever is not known to
	// be one, stays where it was moved to.
	ReplicaRest, OtherRest time.Duration
	// Moved says how long ago instances were moved, by ID; who is not there never was.
	Moved map[string]time.Duration
}

// Cautious is a budget for a machine on which nothing was moved yet: one move at a
// time, a quarter of an hour between two, four hours of rest for a replica and a
// day for a primary.
func Cautious() Budget {
	return Budget{Moves: 1, Gap: 15 * time.Minute, Since: 15 * time.Minute, ReplicaRest: 4 * time.Hour, OtherRest: 24 * time.Hour}
}

// replica is the role of an instance that is moved before others.
const replica = "replica"

// resting says whether w was moved too short a time ago.
func (b *Budget) resting(w *Workload) bool {
	ago, moved := b.Moved[w.ID]
	if w.Role == replica {
		return moved && ago < b.ReplicaRest
	}
	return moved && ago < b.OtherRest
}

// Move is one instance that would do better, or let others do better, on another
// node.
type Move struct {
	ID string
	// From and To are the nodes, CPUs those that it would run on.
	From CPUSet
	To   int
	CPUs CPUSet
	// Bytes are what there is to copy at most.
	Bytes int64
	// Gain and Cost say in words what the move is for and what it takes.
	Gain, Cost string
}

// Plan proposes moves between the nodes of one machine. It is pure. The moves are
// to be made in their order, one at a time; whoever has made one should ask again.
// Nothing is moved that is nowhere, that rests, or twice, nor to where it would bring a node
// above its blue line (Workload.Blue). Each move makes the machine better by the measure of
// strain, so that planning comes to an end.
func Plan(t *Topology, placed []Workload, b Budget) []Move {
	return NewLedger(t, placed...).plan(b)
}

// Plan is the function Plan for the machine of the ledger, which stays as it is.
func (l *Ledger) Plan(b Budget) []Move {
	scratch := &Ledger{accounts: slices.Clone(l.accounts), placed: slices.Clone(l.placed)}
	return scratch.plan(b)
}

func (l *Ledger) plan(b Budget) []Move {
	var moves []Move
	done := map[string]bool{}
	for len(moves) < b.Moves && b.Since >= b.Gap {
		s, ok := l.bestStep(func(w *Workload) bool { return !done[w.ID] && !b.resting(w) })
		if !ok {
			break
		}
		done[s.w.ID] = true
		moves = append(moves, l.carryOut(s))
	}
	return moves
}

// step is one instance on its way to another node.
type step struct {
	w             Workload
	to            int // index of the node
	bytes, far    int64
	before, after strain
}

// bestStep returns the step that is best to make next. Replicas go before others,
// then what relieves the machine most, then what ends nearest to its devices, then what is
// least to copy.
func (l *Ledger) bestStep(may func(*Workload) bool) (step, bool) {
	var best step
	found := false
	before := l.strain()
	for i := range l.placed {
		w := l.placed[i]
		if w.Nodes.Len() == 0 || !may(&w) {
			continue
		}
		rest := before
		rest.together -= beside(&w, l.placed) - beside(&w, l.placed[i:i+1])
		rest.spread -= spreadOf(&w)
		l.placed[i] = Workload{} // which takes no room
		l.count()
		for to := range l.accounts {
			if s := (step{w: w, to: to, before: before}); l.try(&s, rest) && (!found || s.compare(&best) < 0) {
				best, found = s, true
			}
		}
		l.placed[i] = w
	}
	l.count()
	return best, found
}

// try fills in what the step comes to, and says whether it is worth making. The
// instance is not in the ledger meanwhile; rest is the strain without it, so far as
// that is between instances.
func (l *Ledger) try(s *step, rest strain) bool {
	home := l.accounts[s.to].node.ID
	if s.w.Nodes.Len() == 1 && s.w.Nodes.Contains(home) || l.lacks(s.to, &s.w, 1) != (lack{}) || l.aboveBlue(s.to, &s.w, 1) > 0 {
		return false
	}
	s.bytes, s.far = s.w.MemoryBytes, l.far(s.to, &s.w)
	if s.w.Nodes.Contains(home) {
		s.bytes -= part(s.w.MemoryBytes, int64(s.w.Nodes.Len()))
	}
	there := s.arrived(l)
	saved := append(l.spare[:0], l.accounts...)
	l.charge(&there)
	s.after = l.nodeStrain()
	copy(l.accounts, saved)
	l.spare = saved
	s.after.together, s.after.spread = rest.together+beside(&there, l.placed), rest.spread
	return s.after.worth(s.before, s.bytes)
}

// arrived is the instance where it is to go; it is not in the ledger yet.
func (s *step) arrived(l *Ledger) Workload {
	there := s.w
	there.Nodes, there.CPUs = l.accounts[s.to].alone, CPUSet{}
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
	return cmp.Or(cmp.Compare(isReplica(s), isReplica(o)), s.after.compare(o.after), cmp.Compare(s.far, o.far), cmp.Compare(s.bytes, o.bytes), cmp.Compare(s.w.ID, o.w.ID))
}

// carryOut enters a step into the ledger.
func (l *Ledger) carryOut(s step) Move {
	sizes := l.counts()
	l.Remove(s.w.ID)
	m := Move{ID: s.w.ID, From: s.w.Nodes, To: l.accounts[s.to].node.ID, CPUs: l.cpusFor(s.to, &s.w, 1), Bytes: s.bytes}
	l.Add(s.arrived(l))
	m.Gain = gainText(s.before, s.after, sizes, l.counts())
	m.Cost = fmt.Sprintf("copies up to %s of memory from node %s to node %d",
		sizeText(s.bytes, math.Ceil), m.From.Minus(l.accounts[s.to].alone), m.To)
	return m
}

// strain measures what is wrong with a machine, the worst first: memory (bytes) and
// CPU (millicores) that were given away twice, instances that are beside one they
// are to be kept apart from, memory (bytes) of instances on several nodes that is
// not on their first, and what instances of usual sizes could still have, of which
// more is better.
type strain struct {
	memory, cpu, together, spread, usable int64
}

// most keeps sums of absurd sizes from wrapping around.
const most = int64(1) << 52

func (l *Ledger) strain() strain {
	s := l.nodeStrain()
	for i := range l.placed {
		s.spread += spreadOf(&l.placed[i])
		s.together += beside(&l.placed[i], l.placed[:i])
	}
	return s
}

// nodeStrain is the part of strain that the nodes' accounts tell.
func (l *Ledger) nodeStrain() strain {
	var s strain
	for i := range l.accounts {
		a := &l.accounts[i]
		s.memory += min(most, max(0, -a.memory))
		s.cpu += min(most, max(0, -a.cpu))
		s.usable += usable(a.cpu, a.memory-a.others)
	}
	return s
}

// beside counts those of others that share a node with w and are to be apart.
func beside(w *Workload, others []Workload) int64 {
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
		return min(most, w.MemoryBytes-part(w.MemoryBytes, parts))
	}
	return 0
}

func (s strain) compare(o strain) int {
	return cmp.Or(cmp.Compare(s.memory, o.memory), cmp.Compare(s.cpu, o.cpu), cmp.Compare(s.together, o.together),
		cmp.Compare(s.spread, o.spread), cmp.Compare(o.usable, s.usable))
}

// What a move must do that is for nothing but room: make so many bytes usable, as a
// mean over the usual sizes, and copy at most so many times as many. Simulations
// chose them: with less to gain, moves become many and the room hardly more.
const (
	leastGain   = 16 << 30
	costForGain = 2
)

// worth says whether s is so much better than before that it pays to copy bytes.
func (s strain) worth(before strain, bytes int64) bool {
	if s.compare(before) >= 0 {
		return false
	}
	relieved := s
	relieved.usable = before.usable
	gain := (s.usable - before.usable) * (usualMemory / usualSizes)
	return relieved.compare(before) < 0 || gain >= leastGain && bytes <= gain*costForGain
}

// counts returns how many instances of each usual size have room.
func (l *Ledger) counts() [usualSizes]int64 {
	var n [usualSizes]int64
	for i := range l.accounts {
		a := &l.accounts[i]
		for size := range n {
			n[size] += holds(a.cpu, a.memory-a.others) >> size
		}
	}
	return n
}

func gainText(before, after strain, had, has [usualSizes]int64) string {
	var gains []string
	if n := before.memory - after.memory; n > 0 {
		gains = append(gains, sizeText(n, math.Ceil)+" of memory is no longer overcommitted")
	}
	if n := before.cpu - after.cpu; n > 0 {
		gains = append(gains, fmt.Sprintf("%dm CPU is no longer overcommitted", n))
	}
	if before.together > after.together {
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
