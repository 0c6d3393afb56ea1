package discovery

const (
	// firstSweep limits the descriptors read by the first scan, which must find the owner of every
	// listener on the node.
	firstSweep = 1 << 16
	// laterSweep limits the descriptors read by each later scan.
	laterSweep = 1 << 12
	// maxMisses ends the search for a socket without an owner, such as one of the kernel's NFS services, until the next
	// full scan. One miss is not enough, because the owner can have started during the scan.
	maxMisses = 2
)

// sweep is the incremental search for the owners of listening sockets that belong to no known server. It
// visits processes in PID order. Each scan reads a limited number of descriptors, and the next scan
// resumes from there.
type sweep struct {
	// limit is the descriptor budget of the next scan. later applies to subsequent scans.
	limit, later int
	// owners maps socket inodes to PIDs.
	owners map[uint64]int
	// next is the PID at which the next scan resumes.
	next int
	// misses counts the searches of all processes since the last full scan that have not found a socket, by inode.
	misses map[uint64]int
}

// unknownListeners counts the processes, except the agent, that have a listening TCP socket that belongs
// to no known server. Processes that share a socket, such as forked workers, count once.
func (v *view) unknownListeners() int {
	if v.full {
		clear(v.sweep.misses)
	}

	netns := v.networkNamespaces()
	pending := v.unownedSockets()
	v.findOwners(pending, netns, v.sweep.limit)
	v.sweep.limit = v.sweep.later
	self := v.proc.self()
	owners := make(map[int]bool)
	for _, pid := range v.sweep.owners {
		if pid != self {
			owners[pid] = true
		}
	}
	return len(owners)
}

// networkNamespaces returns the namespace of each process except workers, and reads the
// listening sockets of each namespace.
func (v *view) networkNamespaces() map[int]uint64 {
	out := make(map[int]uint64)
	for _, p := range v.processes {
		if v.table[p.pid].worker {
			continue
		}
		id, err := v.netnsOf(p.pid)
		if err != nil {
			continue
		}
		if _, err := v.listenersIn(id, p.pid); err == nil {
			out[p.pid] = id
		}
	}
	return out
}

// unownedSockets removes exited owners from the cache. It returns the sockets with an unknown owner, as
// a map from inode to network namespace.
func (v *view) unownedSockets() map[uint64]uint64 {
	ours := make(map[uint64]bool)
	for _, srv := range v.servers {
		for _, inode := range srv.sockets {
			ours[inode] = true
		}
	}

	pending := make(map[uint64]uint64)
	owners := make(map[uint64]int)
	for netns, l := range v.listening {
		for _, inode := range l.inodes {
			pid, ok := v.sweep.owners[inode]
			switch {
			case ours[inode], v.sweep.misses[inode] >= maxMisses:
			case ok && v.table[pid] != nil && v.table[pid].executable != "":
				owners[inode] = pid
			default:
				pending[inode] = netns
			}
		}
	}

	v.sweep.owners = owners
	return pending
}

// findOwners finds the processes that own the pending sockets.
func (v *view) findOwners(pending map[uint64]uint64, netns map[int]uint64, limit int) {
	inNetNS := make(map[uint64]int)
	for _, id := range pending {
		inNetNS[id]++
	}
	begin := 0
	for begin < len(v.processes) && v.processes[begin].pid < v.sweep.next {
		begin++
	}
	for i := range v.processes {
		if len(pending) == 0 || v.ctx.Err() != nil {
			return
		}
		p := v.processes[(begin+i)%len(v.processes)]
		v.sweep.next = p.pid
		if limit <= 0 {
			return
		}
		// The listeners of a server are known, and it can have thousands of other sockets.
		if inNetNS[netns[p.pid]] == 0 || v.mains[p.pid] {
			continue
		}
		// Finish this process even if that exceeds the budget. Otherwise every scan would restart at the
		// same process.
		read, _, err := v.proc.sockets(p.pid, maxDescriptors, func(inode uint64) bool {
			if id, ok := pending[inode]; ok {
				v.sweep.owners[inode] = p.pid
				delete(pending, inode)
				inNetNS[id]--
			}
			return inNetNS[netns[p.pid]] > 0
		})
		if err == nil {
			limit -= read
		}
	}
	v.sweep.next = 0

	for inode := range pending {
		v.sweep.misses[inode]++
	}
}
