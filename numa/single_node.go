package numa

// singleNode is the default policy. It avoids leaving a node with free CPUs but no memory, or the
// reverse. It then prefers the fuller node, which preserves capacity for large instances.
var singleNode = Policy{
	Name: SingleNode,
	Help: "all CPUs and memory on the single node that fits best and preserves the most capacity for other instances",
	why:  "as the best fit",
	rank: func(l *Ledger, node int, w *Workload) rank {
		fit := l.freeAfter(node, w) + skewWeight*l.skew(node, w)
		return rank{l.toMove(node, w), l.aboveBlue(node, w, 1), l.deviceDistance(node, w), l.lost(node, w), fit}
	},
}

// skewWeight is the weight of the skew relative to free capacity. In simulations of five machine types,
// all weights of 4 or more stranded about the same capacity.
const skewWeight = 4

// skew returns how much w would increase the difference between the free CPU and memory shares of node
// i, in parts per million. It is negative if w improves the balance.
func (l *Ledger) skew(i int, w *Workload) int64 {
	a := &l.accounts[i]
	gap := func(cpu, memory int64) int64 {
		d := share(cpu, a.cpus) - share(memory, a.node.MemTotalBytes)
		return max(d, -d)
	}
	free := a.memoryFor(w, 1)
	return gap(a.cpu-w.CPUMillicores, free-w.MemoryBytes) - gap(a.cpu, free)
}
