package discovery

import (
	"cmp"
	"maps"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

const (
	// maxDescriptors limits how many file descriptors are read per process. Listening sockets have low
	// numbers, because a server opens them before it accepts clients.
	maxDescriptors = 1 << 16
	// firstBudget limits the file descriptors that the first scan reads, and laterBudget those of each
	// later scan. A long scan delays new instances, and any pod can run a program with a server's name.
	// Processes with many descriptors are inspected last.
	firstBudget = 1 << 20
	laterBudget = 2 * maxDescriptors
)

// socketCache caches the listening sockets of a database process. It is valid until the process or the
// listeners in its network namespace change.
type socketCache struct {
	start  uint64
	netns  uint64
	inodes []uint64 // all TCP listeners in the namespace
	locals []uint64 // all unix listeners in the namespace
	// sockets are the process's own TCP listeners. If there are none, local shows whether it listens on
	// a unix socket.
	sockets []uint64
	local   bool
	// truncated is true if the process has more descriptors than were read.
	truncated bool
	// inspection is the sequence number of the last inspection, or 0.
	inspection int
	// link is the HostLink. Finding it needs a new thread, so it is kept while the interfaces are the same.
	link       int
	interfaces string
	// linkChanges is that of the scanner when the interfaces were read.
	linkChanges int
}

func (k *socketCache) listens() bool { return len(k.sockets) > 0 || k.local }

// candidate is a process of a known engine that may be a server.
type candidate struct {
	userProcess
	engine       state.Engine
	start, netns uint64
	known        socketCache
	// Candidates with a lower rank are inspected first. slots is the size of the descriptor table.
	rank, slots int
}

// findServers inspects the processes of known engines. A server's children run the same executable, so
// the main process is the one whose parent does not.
func (v *view) findServers() error {
	engineOf := v.engines()
	last := v.known
	v.known = make(map[int]socketCache)
	var pending []*candidate
	for _, p := range v.processes {
		if err := v.ctx.Err(); err != nil {
			return err
		}

		name, ok := engineOf[p.pid]
		if !ok {
			continue
		}

		st, err := v.stat(p.pid)
		if err != nil || engineOf[st.parent] == name && !v.isSupervised(name, st.parent, engineOf) {
			continue
		}

		c := &candidate{userProcess: p, engine: name, start: st.start, known: last[p.pid]}
		current, err := v.isCurrent(c)
		switch {
		case err != nil:
			v.failed(c, err)
		case current:
			v.accept(c)
		default:
			pending = append(pending, c)
		}
	}

	if err := v.inspectAll(pending); err != nil {
		return err
	}

	v.dropGatewayWorkers()
	slices.SortFunc(v.servers, func(a, b server) int { return cmp.Compare(a.pid, b.pid) })
	return nil
}

// engines returns the engine of each process that has one, by PID.
func (v *view) engines() map[int]state.Engine {
	var declared map[string][]declaredGateway
	if v.declaredGateways != nil {
		declared = v.declaredGateways()
	}
	engineOf := make(map[int]state.Engine, len(v.processes))
	for _, p := range v.processes {
		if e := cmp.Or(v.declaredEngineOf(p.pid, declared[p.executable]), v.byExecutable[p.executable]); e != "" {
			engineOf[p.pid] = e
		}
	}
	return engineOf
}

func (v *view) failed(c *candidate, err error) {
	if !vanished(err) {
		v.problemf("process %d (%s): %v", c.pid, c.executable, err)
	}
}

// isCurrent reports whether a candidate needs no inspection, because its cache entry is valid or it is a
// Sentinel.
func (v *view) isCurrent(c *candidate) (bool, error) {
	confirmed := !v.full && c.known.start == c.start && c.known.listens()
	if c.engine.Wire() == state.WireRedis && !confirmed {
		args, err := v.proc.args(c.pid)
		if err != nil {
			return false, err
		}
		if isSentinel(args) {
			c.known = socketCache{}
			return true, nil
		}
	}
	var err error

	c.netns, err = v.netnsOf(c.pid)
	if err != nil {
		return false, err
	}

	if c.known.start != c.start || c.known.netns != c.netns {
		c.known = socketCache{}
	}
	all, err := v.listenersIn(c.netns, c.pid)
	if err != nil || c.known.inspection == 0 || !slices.Equal(c.known.inodes, all.inodes) {
		return false, err
	}
	if len(c.known.sockets) > 0 {
		return true, nil
	}
	locals, err := v.unixListenersIn(c.netns, c.pid)
	return err == nil && slices.Equal(c.known.locals, locals), err
}

// inspectAll inspects candidates within the budget. New candidates in declared pods go first, then other new
// candidates, then known servers. In each group, the longest waiting candidate goes first. A skipped
// server keeps its cached state.
func (v *view) inspectAll(pending []*candidate) error {
	for _, c := range pending {
		if err := v.prioritize(c); err != nil {
			c.rank = -1
			v.failed(c, err)
		}
	}

	pending = slices.DeleteFunc(pending, func(c *candidate) bool { return c.rank < 0 })
	slices.SortStableFunc(pending, func(a, b *candidate) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.known.inspection, b.known.inspection), cmp.Compare(a.slots, b.slots))
	})
	left := v.budget
	v.budget = v.laterBudget
	waiting := 0
	cut := 0
	for _, c := range pending {
		if err := v.ctx.Err(); err != nil {
			return err
		}
		if c.slots <= left {
			read, err := v.inspect(c)
			left -= read
			if err != nil {
				v.failed(c, err)
				continue
			}
		} else if !c.known.listens() {
			waiting++
		}
		v.accept(c)
	}

	for _, k := range v.known {
		if k.truncated && !k.listens() {
			cut++
		}
	}
	if waiting > 0 {
		v.problemf(
			"%d processes that may be databases are deferred to later scans because there are too many open files to inspect", waiting)
	}

	if cut > 0 {
		v.problemf("%d processes may be databases and have no listening socket among their first %d open files", cut, maxDescriptors)
	}
	return nil
}

// prioritize sets a candidate's rank and descriptor table size.
func (v *view) prioritize(c *candidate) error {
	slots, err := v.proc.fdTableSize(c.pid)
	if err != nil {
		return err
	}

	c.slots = min(slots, maxDescriptors)
	c.rank = 1
	if c.known.listens() {
		c.rank = 2
	} else if v.hasPriority != nil {
		cgroup, err := safefile.ReadKernelFile(v.proc.path(c.pid, "cgroup"))
		if err != nil {
			return err
		}
		if v.hasPriority(string(cgroup)) {
			c.rank = 0
		}
	}
	return nil
}

// inspect finds a candidate's listening sockets and returns how many descriptors it read. It stops early
// once it has found all listeners of the network namespace.
func (v *view) inspect(c *candidate) (read int, err error) {
	all, err := v.listenersIn(c.netns, c.pid)
	if err != nil {
		return 0, err
	}

	locals, err := v.unixListenersIn(c.netns, c.pid)
	if err != nil {
		return 0, err
	}

	v.inspections++
	k := socketCache{start: c.start, netns: c.netns, inodes: all.inodes, locals: locals, inspection: v.inspections}
	if len(all.inodes)+len(locals) > 0 {
		own := make(map[uint64]bool)
		complete := false
		read, complete, err = v.proc.sockets(c.pid, maxDescriptors, func(inode uint64) bool {
			if _, ok := all.ports[inode]; ok {
				own[inode] = true
			} else if _, ok := slices.BinarySearch(locals, inode); ok {
				k.local = true
			}
			return len(own) < len(all.inodes) || len(own) == 0 && !k.local
		})
		if err != nil {
			return read, err
		}

		k.sockets = slices.Sorted(maps.Keys(own))
		k.truncated = !complete
	}

	c.known = k
	return read, nil
}

// accept caches a candidate and, if it is listening, adds it to the servers.
func (v *view) accept(c *candidate) {
	if c.known.inspection == 0 {
		return
	}
	v.known[c.pid] = c.known
	if !c.known.listens() {
		return
	}
	srv := server{
		pid: c.pid, executable: c.executable, engine: c.engine, netns: c.netns, sockets: c.known.sockets,
	}
	for _, inode := range c.known.sockets {
		if port, ok := v.listening[c.netns].ports[inode]; ok {
			srv.ports = append(srv.ports, port)
		}
	}
	slices.Sort(srv.ports)
	srv.ports = slices.Compact(srv.ports)
	var err error

	srv.cgroup, err = v.cgroupOf(c.pid)
	if err != nil {
		v.failed(c, err)
		return
	}

	v.servers = append(v.servers, srv)
	v.mains[c.pid] = !srv.engine.Gateway()
}

func (v *view) cgroupOf(pid int) (state.Cgroup, error) {
	data, err := safefile.ReadKernelFile(v.proc.path(pid, "cgroup"))
	if err != nil {
		return state.Cgroup{}, err
	}
	m, err := parseMembership(data)
	if err != nil {
		return state.Cgroup{}, err
	}
	return v.groups.resolve(m)
}
