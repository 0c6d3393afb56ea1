package numa

import (
	"math"
	"slices"
)

// Ledger tracks the reservations on the NUMA nodes of one machine, for callers that place many
// instances. It is not safe for concurrent use.
type Ledger struct {
	accounts []account // by index in the topology's Nodes
	placed   []Workload
	spare    []account // scratch space for evaluating a move
}

// account is the capacity of one node.
type account struct {
	node    *Node
	nodeSet CPUSet // the node's number, as a set
	// cpu (millicores) and memory (bytes) are the unreserved capacity. They are negative if the node is
	// overcommitted.
	cpu, memory int64
	open        int64 // number of CPUs that are not dedicated
	cpus        int64 // total CPU capacity, in millicores
	// others is the unreclaimable memory, in bytes, that no reservation on this node covers. It belongs
	// to the kernel, to unknown programs and to instances that are migrating away.
	others int64
	// freeHuge is the free huge page memory in bytes. huge is what remains of it after pending
	// migrations. If huge is negative, the kernel must allocate more huge pages.
	freeHuge, huge int64
}

// NewLedger returns a ledger for a machine. placed lists the workloads that were running when the
// topology was read.
func NewLedger(t *Topology, placed ...Workload) *Ledger {
	l := &Ledger{accounts: make([]account, len(t.Nodes)), placed: slices.Clone(placed)}
	for i := range t.Nodes {
		n := &t.Nodes[i]
		others := n.MemTotalBytes - n.MemFreeBytes - n.MemReclaimableBytes
		for j := range placed {
			if w := &placed[j]; w.Nodes.Contains(n.ID) {
				others = subtract(others, w.usedOn(n.ID))
			}
		}
		l.accounts[i] = account{node: n, nodeSet: NewCPUSet(n.ID), cpus: int64(n.CPUs.Len()) * 1000, others: max(0, others)}
		for size, pages := range n.HugePages {
			l.accounts[i].freeHuge += size * pages.Free
		}
	}

	l.recompute()
	return l
}

// usedOn is how much memory w has in use on one of its nodes.
func (w *Workload) usedOn(node int) int64 {
	if w.InUse == nil {
		return part(w.MemoryBytes, int64(w.Nodes.Len()))
	}
	return w.InUse[node]
}

// Add reserves w's resources on its current nodes and CPUs, even if that overcommits them.
func (l *Ledger) Add(w Workload) {
	l.placed = append(l.placed, w)
	l.charge(&l.placed[len(l.placed)-1])
}

// Remove releases the reservation of the workload with the given ID, if it has one.
func (l *Ledger) Remove(id string) {
	l.placed = slices.DeleteFunc(l.placed, func(w Workload) bool { return w.ID == id })
	l.recompute()
}

// recompute recomputes all accounts. Charges saturate for very large sizes, so they cannot be undone
// individually.
func (l *Ledger) recompute() {
	for i := range l.accounts {
		a := &l.accounts[i]
		a.cpu = a.cpus
		a.memory = a.node.MemTotalBytes
		a.open = a.cpus / 1000
		a.huge = a.freeHuge
	}
	for i := range l.placed {
		l.charge(&l.placed[i])
	}
}

func (l *Ledger) charge(w *Workload) {
	parts := int64(w.Nodes.Len())
	for i := range l.accounts {
		a := &l.accounts[i]
		if w.Cores != SharedCores {
			own := int64(wholeCores(a.node, runsOn(a.node, w)).Len())
			a.cpu = subtract(a.cpu, own*1000)
			a.open = a.open - own
		}
		if !w.Nodes.Contains(a.node.ID) {
			continue
		}

		if w.Cores == SharedCores {
			a.cpu = subtract(a.cpu, part(w.CPUMillicores, parts))
		}

		a.memory = subtract(a.memory, part(w.MemoryBytes, parts))
		a.huge = subtract(a.huge, w.hugeToMigrate(a.node.ID, parts))
	}
}

// hugeToMigrate returns how many bytes of w's huge pages must still migrate to a node, when w spans the
// given number of nodes.
func (w *Workload) hugeToMigrate(node int, parts int64) int64 {
	if len(w.HugePages) == 0 {
		return 0
	}
	return max(0, part(sum(w.HugePages), parts)-w.HugePages[node])
}

// part returns whole/parts, rounded up.
func part(whole, parts int64) int64 {
	if whole%parts > 0 {
		return whole/parts + 1
	}
	return whole / parts
}

// subtract returns a-b, but saturates at a large negative number, so that overflow cannot create free
// capacity. A negative b counts as zero.
func subtract(a, b int64) int64 {
	const floor = math.MinInt64 / 4
	if b <= 0 {
		return a
	}
	if a-floor < b {
		return floor
	}
	return a - b
}

// memoryFor returns the node's memory that is available to w, excluding huge pages, when w spans the
// given number of nodes. Usage without a reservation is subtracted only if w is new to the node.
// Otherwise that usage may include w's own memory.
func (a *account) memoryFor(w *Workload, parts int64) int64 {
	if w.Nodes.Contains(a.node.ID) {
		return a.memory
	}
	return subtract(a.memory-a.others, a.hugeToAllocate(w, parts))
}

// hugeToAllocate returns how many bytes of new huge pages the kernel must allocate on the node for w's part
// and for pending migrations.
func (a *account) hugeToAllocate(w *Workload, parts int64) int64 {
	if w.Nodes.Contains(a.node.ID) {
		return 0
	}
	return max(0, w.hugeToMigrate(a.node.ID, parts)-a.huge)
}

func sum(byNode map[int]int64) (all int64) {
	for _, bytes := range byNode {
		all += bytes
	}
	return all
}

// lack describes why a workload does not fit on a node. The zero value means that it fits.
type lack struct {
	noCPUs, noMemory, apart bool
	cpu, memory, own        int64 // millicores, bytes, dedicated CPUs
	huge                    int64 // bytes of free huge pages
}

// lacks returns what node i lacks for w, when w spans the given number of nodes.
func (l *Ledger) lacks(i int, w *Workload, parts int64) lack {
	a := &l.accounts[i]
	switch {
	case a.cpus == 0:
		return lack{noCPUs: true}
	case a.node.MemTotalBytes <= 0:
		return lack{noMemory: true}
	}

	short := lack{memory: max(0, -subtract(a.memoryFor(w, parts), part(w.MemoryBytes, parts)))}
	if w.Cores == SharedCores {
		short.cpu = max(0, -subtract(a.cpu, part(w.CPUMillicores, parts)))
		if a.open <= 0 { // even a workload without a reservation needs one shared CPU
			short.cpu = max(short.cpu, (1-a.open)*1000)
		}
	} else {
		short.own, short.cpu = l.lacksCores(i, w, parts)
	}

	if len(w.UntouchedHugePages) > 0 {
		short.huge = l.missingHugePages(w, a.nodeSet, parts)
	}

	short.apart = l.violatesAntiAffinity(i, w)
	return short
}

// violatesAntiAffinity reports whether anti-affinity with another workload keeps w off node i.
func (l *Ledger) violatesAntiAffinity(i int, w *Workload) bool {
	id := l.accounts[i].node.ID
	if w.Cluster == "" || w.Nodes.Contains(id) {
		return false
	}
	for j := range l.placed {
		if p := &l.placed[j]; keptApart(p, w) && p.Nodes.Contains(id) {
			return true
		}
	}
	return false
}

func keptApart(a, b *Workload) bool {
	alike := (a.Apart || b.Apart) && a.Role == b.Role
	return (alike || a.Alone || b.Alone) && a.Cluster == b.Cluster && a.Cluster != ""
}

// freeAfter returns the sum of the free CPU and memory shares of node i after placing w, in parts per
// million.
func (l *Ledger) freeAfter(i int, w *Workload) int64 {
	a := &l.accounts[i]
	return share(a.cpu-w.CPUMillicores, a.cpus) + share(a.memoryFor(w, 1)-w.MemoryBytes, a.node.MemTotalBytes)
}

// toMove returns how much of w's memory, in quarters, must migrate if w is pinned to node i.
func (l *Ledger) toMove(i int, w *Workload) int64 {
	return w.quartersToMigrate(w.memoryOn(l.accounts[i].node.ID))
}

// memoryOn returns w's current memory on a node, including huge pages.
func (w *Workload) memoryOn(node int) int64 { return w.InUse[node] + w.HugePages[node] }

// quartersToMigrate returns w's used memory minus bytes, in rounded quarters of its reservation. The
// rounding makes small differences irrelevant. A newly started server therefore gets the best fit, and
// two nodes with about half of the memory each rank equally.
func (w *Workload) quartersToMigrate(bytes int64) int64 {
	huge := sum(w.HugePages)
	inUse := sum(w.InUse)
	whole := huge + max(w.MemoryBytes, inUse)
	if whole <= 0 {
		return 0
	}
	return (4*share(huge+inUse-bytes, whole) + 500_000) / 1_000_000
}

// aboveBlue returns 1 if node i would exceed its blue threshold when w spans the given number of nodes,
// otherwise 0.
func (l *Ledger) aboveBlue(i int, w *Workload, parts int64) int64 {
	if w.Blue[l.accounts[i].node.ID] > parts {
		return 1
	}
	return 0
}

// deviceDistance returns the NUMA distance from node i to w's nearest device. It returns 0 if the device is local
// or its location is unknown.
func (l *Ledger) deviceDistance(i int, w *Workload) int64 {
	from := l.accounts[i].node
	if w.Near.Len() == 0 || w.Near.Contains(from.ID) {
		return 0
	}
	least := int64(0)
	for j := range l.accounts {
		if w.Near.Contains(l.accounts[j].node.ID) && j < len(from.Distances) && (least == 0 || int64(from.Distances[j]) < least) {
			least = int64(from.Distances[j])
		}
	}
	return least
}

// Free returns the capacity of node i for a new workload, in millicores and bytes. A value is negative
// if the node is overcommitted.
func (l *Ledger) Free(i int) (cpu, memory int64) {
	return l.accounts[i].cpu, l.accounts[i].memory - l.accounts[i].others
}

// MaxMemory returns the largest memory limit with which a workload can stay on the given nodes. The workload must not
// be in the ledger.
func (l *Ledger) MaxMemory(nodes CPUSet) int64 {
	var unreserved []int64
	for i := range l.accounts {
		if a := &l.accounts[i]; nodes.Contains(a.node.ID) {
			pools := a.node.MemTotalBytes - a.node.OrdinaryBytes()
			unreserved = append(unreserved, max(0, a.memory-pools))
		}
	}
	if len(unreserved) == 0 {
		return 0
	}
	return slices.Min(unreserved) * int64(len(unreserved))
}

// share returns part/whole in parts per million. whole must be positive. Large inputs are scaled down to
// avoid overflow.
func share(part, whole int64) int64 {
	for whole > math.MaxInt64/2_000_000 {
		part = part >> 1
		whole = whole >> 1
	}
	return max(-whole, min(part, whole)) * 1_000_000 / whole
}

// Choose returns the nodes for a request, or false if the request does not fit or the policy is unknown.
// Unlike Place, it gives no reasons. It does not allocate for a single-node placement with shared cores.
// The workload must not be in the ledger. r.Node is ignored.
func (l *Ledger) Choose(r *Request) (CPUSet, bool) {
	p := find(r.Policy)
	w := &r.Workload
	if p == nil {
		return CPUSet{}, false
	}

	w.Alone = w.Alone || p.alone
	if l.mayStay(p, w) {
		return w.Nodes, true
	}

	best := -1
	bestHere := false
	var least rank
	for i := range l.accounts {
		if l.lacks(i, w, 1) != (lack{}) {
			continue
		}
		// Prefer a node that w already uses, because part of its memory is there.
		here := w.Nodes.Contains(l.accounts[i].node.ID)
		if r := p.rank(l, i, w); best < 0 || here && !bestHere || here == bestHere && r.less(least) {
			best = i
			bestHere = here
			least = r
		}
	}

	if best >= 0 {
		return l.accounts[best].nodeSet, true
	}
	if p.several {
		return l.nearest(w)
	}
	return CPUSet{}, false
}

// mayStay reports whether w still fits on its current nodes. Staying has the highest priority, because a
// move copies the workload's memory.
func (l *Ledger) mayStay(p *Policy, w *Workload) bool {
	parts := w.Nodes.Len()
	if parts == 0 || parts > 1 && !p.several {
		return false
	}

	for i := range l.accounts {
		if w.Nodes.Contains(l.accounts[i].node.ID) {
			if l.lacks(i, w, int64(w.Nodes.Len())) != (lack{}) {
				return false
			}
			parts--
		}
	}
	return parts == 0 // false if one of w's nodes does not exist on this machine
}
