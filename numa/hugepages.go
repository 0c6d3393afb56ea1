package numa

// A page fault takes a huge page from the pools of the process's memory nodes, and raises SIGBUS if they are empty. The
// kernel's reservation does not prevent that, because it is not per node (hugetlb_acct_memory in mm/hugetlb.c).

// OrdinaryBytes returns the node's memory outside its huge page pools. Memory limits apply only to this part.
func (n *Node) OrdinaryBytes() int64 {
	bytes := n.MemTotalBytes
	for size, pages := range n.HugePages {
		bytes -= size * pages.Total
	}
	return max(0, bytes)
}

// hugeDemand returns the bytes that w will take from one pool of a node, when w spans the given number of nodes. It
// includes the pages that must migrate there, because a migration takes free pages before it allocates any.
func (w *Workload) hugeDemand(node int, size, parts int64) int64 {
	untouched, mapped := w.UntouchedHugePages[size]
	if !mapped {
		return 0
	}
	return max(0, part(untouched+sum(w.HugePages), parts)-w.HugePages[node])
}

// MissingHugePages returns how many bytes of free huge pages w's nodes lack, so that w and the other workloads there
// can touch all that they have mapped. The workload must not be in the ledger.
func (l *Ledger) MissingHugePages(w *Workload) int64 {
	return l.missingHugePages(w, w.Nodes, int64(w.Nodes.Len()))
}

func (l *Ledger) missingHugePages(w *Workload, nodes CPUSet, parts int64) (missing int64) {
	for size, untouched := range w.UntouchedHugePages {
		var own, free int64
		for i := range l.accounts {
			n := l.accounts[i].node
			if !nodes.Contains(n.ID) {
				continue
			}

			own += w.hugeDemand(n.ID, size, parts)
			free += size * n.HugePages[size].Free
			for j := range l.placed {
				if p := &l.placed[j]; p.Nodes.Contains(n.ID) {
					free -= p.hugeDemand(n.ID, size, int64(p.Nodes.Len()))
					untouched += p.UntouchedHugePages[size]
				}
			}
		}

		if own > 0 && untouched > 0 {
			missing += max(0, own-free)
		}
	}
	return missing
}
