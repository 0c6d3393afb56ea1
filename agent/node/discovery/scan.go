package discovery

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/proc"
)

// scanner finds servers. Apart from identities, the state that it keeps between scans is only a cache.
type scanner struct {
	opts Options
	proc procFS
	// byExecutable is the table of engines by base name of the executable.
	byExecutable map[string]state.Engine

	// hasPriority reports whether to inspect a process before others, given the contents of its
	// /proc/PID/cgroup. It may be nil.
	hasPriority func(cgroup string) bool
	// declaredGateways returns the gateways that policies add to byExecutable. It may be nil.
	declaredGateways func() map[string][]declaredGateway

	mu sync.Mutex
	// known caches the listening sockets of database processes, by PID. inspections counts all inspections.
	known       map[int]socketCache
	inspections int
	// budget is the number of file descriptors that the next scan may read. laterBudget applies to
	// subsequent scans.
	budget, laterBudget int
	sweep               sweep
	// incremental is true if scans can tell which processes have run. Otherwise each is a full scan.
	incremental bool
	scans       int
	lastFull    time.Time
	// table is by PID. listening is by network namespace, and loses an entry when a process there runs or exits.
	table     map[int]*knownProcess
	listening map[uint64]*listeners
	// exclusive has the cgroups in which a server was alone since the last full scan.
	exclusive map[serverGroup]bool
	// hostInterfaces are the names of the host's network interfaces in the last scan. linkChanges counts the scans since
	// which a server may have another link.
	hostInterfaces string
	linkChanges    int
	// identities is replaced, never modified.
	identities []Identity
}

// server is a listening process of a known engine.
type server struct {
	pid        int
	executable string
	engine     state.Engine
	netns      uint64
	// sockets are the inodes of its listening TCP sockets.
	sockets []uint64
	ports   []uint16
	cgroup  state.Cgroup
}

// userProcess is a process with an executable.
type userProcess struct {
	pid        int
	executable string
}

// view contains the data of one scan.
type view struct {
	*scanner
	ctx       context.Context
	full      bool
	groups    hierarchy
	hostNetNS uint64
	processes []userProcess
	servers   []server
	// ids contains the standalone ID of each server, by PID.
	ids map[int]string
	// mains is true for the main PID of each server, except gateways.
	mains map[int]bool
	// local are the listening unix sockets of each network namespace, ascending.
	local map[uint64][]uint64
	// stats has the stat lines that the table cannot keep.
	stats    map[int]procStat
	links    map[uint64]int
	problems []string
	// groupPIDs caches membersWithoutHelpers by directory.
	groupPIDs map[string][]int
}

func newScanner(o Options) *scanner {
	s := &scanner{
		opts: o.withDefaults(), byExecutable: make(map[string]state.Engine), known: make(map[int]socketCache),
		budget: firstBudget, laterBudget: laterBudget, sweep: sweep{limit: firstSweep, later: laterSweep, misses: map[uint64]int{}},
		table: map[int]*knownProcess{}, listening: map[uint64]*listeners{}, exclusive: map[serverGroup]bool{},
	}
	s.proc = procFS{root: s.opts.ProcRoot}
	s.incremental = proc.SharesPIDs(s.opts.ProcRoot)
	for _, e := range Engines() {
		for _, name := range e.Traits().Executables {
			s.byExecutable[name] = e
		}
	}
	return s
}

type sharedScanKey struct{}

// WithSharedScan returns a context with which a Kubernetes source and its Standalone read the node's processes only
// once. Use it for one call of each.
func WithSharedScan(ctx context.Context) context.Context {
	return context.WithValue(ctx, sharedScanKey{}, new(view))
}

// scan finds the servers. The caller holds the lock until it is done with the
// view.
func (s *scanner) scan(ctx context.Context) (*view, error) {
	shared, _ := ctx.Value(sharedScanKey{}).(*view)
	if shared != nil && shared.scanner == s {
		return shared, nil
	}
	v := &view{
		scanner: s, ctx: s.proc.context(ctx), groupPIDs: make(map[string][]int),
		mains: make(map[int]bool), local: make(map[uint64][]uint64), stats: make(map[int]procStat),
		links: make(map[uint64]int),
	}
	if !s.incremental || time.Since(s.lastFull) >= fullScanInterval {
		v.full = true
		s.lastFull = time.Now()
		clear(s.listening)
		clear(s.exclusive)
	}
	var err error

	v.groups, err = readHierarchy(s.opts.CgroupRoot)
	if err != nil {
		return nil, err
	}

	v.hostNetNS, err = s.proc.netns(s.opts.HostPID)
	if err != nil {
		return nil, fmt.Errorf("read the host's network namespace from process %d (the agent needs root, CAP_SYS_PTRACE and the host's pid namespace): %w", s.opts.HostPID, err)
	}

	v.checkHostInterfaces()
	if err := v.readProcesses(); err != nil {
		return nil, err
	}
	if err := v.findServers(); err != nil {
		return nil, err
	}
	v.assignIDs()
	v.markWorkers()
	if shared != nil {
		*shared = *v
		shared.problems = slices.Clone(v.problems)
	}
	return v, nil
}

func (v *view) problemf(format string, args ...any) {
	v.problems = append(v.problems, fmt.Sprintf(format, args...))
}

// listenersIn returns the listening sockets of a network namespace, read at most once
// per scan through one of its processes.
func (v *view) listenersIn(netns uint64, pid int) (*listeners, error) {
	if l, ok := v.listening[netns]; ok {
		return l, nil
	}
	l, err := v.proc.tcpListeners(pid)
	if err == nil {
		v.listening[netns] = l
	}
	return l, err
}

// unixListenersIn is listenersIn for unix sockets.
func (v *view) unixListenersIn(netns uint64, pid int) ([]uint64, error) {
	if l, ok := v.local[netns]; ok {
		return l, nil
	}
	l, err := v.proc.unixListeners(pid)
	if err == nil {
		v.local[netns] = l
	}
	return l, err
}

// checkHostInterfaces has link look at all servers again if the host has gained or lost an interface. Otherwise, none of
// them has gained or lost a veth that ends there.
func (v *view) checkHostInterfaces() {
	names := v.proc.interfaces(v.opts.HostPID)
	if v.full || names == "" || names != v.hostInterfaces {
		v.linkChanges++
	}
	v.hostInterfaces = names
}

// link returns the host's end of the network namespace's veth.
func (v *view) link(srv server) int {
	if srv.netns == v.hostNetNS {
		return 0
	}
	if index, ok := v.links[srv.netns]; ok {
		return index
	}

	known := v.known[srv.pid]
	if known.linkChanges != v.linkChanges {
		known.link = v.readLink(srv, known)
	}
	v.links[srv.netns] = known.link
	return known.link
}

// readLink finds the link of a server, unless its interfaces are the same as before.
func (v *view) readLink(srv server, known socketCache) int {
	var err error
	interfaces := v.proc.interfaces(srv.pid)
	if interfaces == "" || interfaces != known.interfaces {
		known.link, err = v.opts.PeerLink(srv.pid)
	}

	if err == nil {
		known.interfaces = interfaces
		known.linkChanges = v.linkChanges
		v.known[srv.pid] = known
	} else if !vanished(err) {
		v.problemf("process %d (%s): find its network link: %v", srv.pid, srv.executable, err)
	}
	return known.link
}
