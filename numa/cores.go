package numa

import "slices"

// runsOn returns the CPUs of a node that w may run on now.
func runsOn(n *Node, w *Workload) CPUSet {
	switch {
	case w.CPUs.Len() > 0:
		return w.CPUs.Intersect(n.CPUs)
	case w.Nodes.Contains(n.ID):
		return n.CPUs
	}
	return CPUSet{}
}

// wholeCores expands cpus to include all sibling threads of their cores.
func wholeCores(n *Node, cpus CPUSet) CPUSet {
	var whole []int
	for _, core := range n.Cores {
		if touches(cpus, core) {
			whole = append(whole, core...)
		}
	}
	return NewCPUSet(whole...)
}

func touches(cpus CPUSet, core []int) bool {
	for _, cpu := range core {
		if cpus.Contains(cpu) {
			return true
		}
	}
	return false
}

// ownCPUs returns how many dedicated CPUs w needs per node when it spans the given number of nodes.
func ownCPUs(w *Workload, parts int64) int64 {
	return max(1, part(part(w.CPUMillicores, parts), 1000))
}

// threads returns how many CPUs the cores provide in the given mode.
func threads(cores [][]int, how Cores) int64 {
	if how == OneThread {
		return int64(len(cores))
	}
	var n int64
	for _, core := range cores {
		n += int64(len(core))
	}
	return n
}

// yields reports whether cores can be taken from w and dedicated to another workload (see OwnCores). A
// workload that is pinned to specific CPUs keeps them.
func (w *Workload) yields() bool {
	return w.Cores == SharedCores && w.CPUMillicores > 0 && w.CPUs.Len() == 0
}

// freeCores returns the cores of node i that can be dedicated to a workload.
func (l *Ledger) freeCores(i int) [][]int {
	n := l.accounts[i].node
	var used CPUSet
	for j := range l.placed {
		if p := &l.placed[j]; !p.yields() {
			used = used.Union(runsOn(n, p))
		}
	}

	var free [][]int
	for _, core := range n.Cores {
		if !touches(used, core) {
			free = append(free, core)
		}
	}
	return free
}

// lacksCores returns what node i lacks to give w dedicated cores, when w spans the given number of
// nodes. own is the number of missing dedicated CPUs. cpu is the resulting shortage for the other
// workloads, in millicores.
func (l *Ledger) lacksCores(i int, w *Workload, parts int64) (own, cpu int64) {
	a := &l.accounts[i]
	free := l.freeCores(i)
	need := ownCPUs(w, parts)
	own = max(0, need-threads(free, w.Cores))
	taken := int64(wholeCores(a.node, chooseCores(a.node, free, w, need)).Len())
	return own, max(0, -subtract(a.cpu-taken*1000, min(own, maxCPU)*1000))
}

// CPUs returns the CPU set for a workload that stays on its Nodes: dedicated cores if it requests them,
// otherwise all shared CPUs. If there are too few free cores, it returns the shared CPUs, and missing
// describes the shortage.
func (l *Ledger) CPUs(w *Workload) (cpus CPUSet, missing []Rejection) {
	has := *w
	parts := int64(w.Nodes.Len())
	for i := range l.accounts {
		id := l.accounts[i].node.ID
		if w.Cores == SharedCores || !w.Nodes.Contains(id) {
			continue
		}
		if own, cpu := l.lacksCores(i, w, parts); own > 0 || cpu > 0 {
			has.Cores = SharedCores
			missing = append(missing, Rejection{Node: id, OwnCPUs: own, CPUMillicores: cpu, Unlimited: l.unlimited(i, own)})
		}
	}

	for i := range l.accounts {
		if w.Nodes.Contains(l.accounts[i].node.ID) {
			cpus = cpus.Union(l.cpusFor(i, &has, parts))
		}
	}
	return cpus, missing
}

// unlimited returns the IDs of the workloads on node i that have no CPU reservation. Their demand is
// unknown, so their cores cannot be dedicated. It returns nil if no CPUs are lacking.
func (l *Ledger) unlimited(i int, lacking int64) []string {
	var ids []string
	for j := range l.placed {
		if p := &l.placed[j]; lacking > 0 && p.Cores == SharedCores && p.CPUMillicores == 0 && runsOn(l.accounts[i].node, p).Len() > 0 {
			ids = append(ids, p.ID)
		}
	}
	slices.Sort(ids)
	return ids
}

// cpusFor returns w's CPUs on node i, when w spans the given number of nodes: either dedicated cores or
// all shared CPUs. The node must have enough capacity.
func (l *Ledger) cpusFor(i int, w *Workload, parts int64) CPUSet {
	n := l.accounts[i].node
	if w.Cores != SharedCores {
		return chooseCores(n, l.freeCores(i), w, ownCPUs(w, parts))
	}
	open := n.CPUs
	for j := range l.placed {
		if p := &l.placed[j]; p.Cores != SharedCores {
			open = open.Minus(wholeCores(n, runsOn(n, p)))
		}
	}
	return open
}

// chooseCores selects free cores that provide the needed number of CPUs. It prefers the cores that w
// already uses. It then uses the last-level cache that fits most tightly or, if none is large enough,
// the one with the most free CPUs.
func chooseCores(n *Node, free [][]int, w *Workload, need int64) CPUSet {
	var chosen []int
	take := func(from func(core []int) bool) {
		for i, core := range free {
			if need <= 0 || core == nil || !from(core) {
				continue
			}
			if w.Cores == OneThread {
				core = core[:1]
			}
			chosen = append(chosen, core...)
			need -= int64(len(core))
			free[i] = nil
		}
	}
	take(func(core []int) bool { return touches(w.CPUs, core) })
	for need > 0 {
		var best CPUSet
		var most int64
		for _, cache := range n.Caches {
			var has [][]int
			for _, core := range free {
				if touches(cache, core) {
					has = append(has, core)
				}
			}
			if t := threads(has, w.Cores); t > most && most < need || t >= need && t < most {
				best = cache
				most = t
			}
		}

		if most == 0 { // the caches are unknown, or no free cores remain
			take(func([]int) bool { return true })
			break
		}
		take(func(core []int) bool { return touches(best, core) })
	}
	return NewCPUSet(chosen...)
}
