package placement

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/pages"
	"github.com/mooring-dev/mooring/numa"
)

// migrator moves memory pages between NUMA nodes and checks that the target has capacity.
type migrator struct {
	host       *host.Host
	snapshots  *snapshot.Store
	writer     *writer.Writer
	migrations *migrations
	log        *slog.Logger

	// huge and untouched are the functions of package pages, except in tests.
	huge      func(procRoot string, pid int) (map[int]int64, error)
	untouched func(procRoot string, pid int) (map[int64]int64, error)
}

const (
	// maxPasses is the maximum number of passes over the memory. A page that is busy in one pass can often
	// move in the next.
	maxPasses = 3
	// negligibleShare is the fraction of an instance's memory that can remain without another pass, up to maxSyncBytes
	// bytes.
	negligibleShare = 0.005
	// maxSyncBytes is how much memory can remain on the old nodes when they are removed from cpuset.mems. The
	// kernel moves it synchronously, which blocks cgroup creation and container starts on the whole
	// machine.
	maxSyncBytes = 64 << 20
	// maxSyncTime is how long the kernel may need for that, because each process that shares a page adds to it.
	maxSyncTime = 2 * time.Second
	// minFreeBytes is the memory that must stay available on a target node, unless marginPercent is more.
	minFreeBytes = 128 << 20
	// progressInterval is the interval between checks of the progress and the free memory.
	progressInterval = 200 * time.Millisecond
)

// migrate moves an instance's memory to the nodes of m in small batches, each to the node with the most
// available memory. It stops no process and holds no lock. It returns the bytes that could not move,
// such as pages under I/O.
func (mg *migrator) migrate(in *state.Instance, g *cgroup.Group, m *migration) (left int64, err error) {
	left, _, err = mg.remoteMemory(g, m.nodes)
	if err != nil {
		return 0, err
	}

	if m.all.CompareAndSwap(0, left) {
		m.left.Store(left)
	}
	c := mg.snapshots.Backpressure(in.ID, mg.log)
	var looked time.Time
	mover := pages.Mover{ProcRoot: mg.host.ProcRoot(), To: m.nodes.First(), Home: m.nodes.List()}
	defer func() { m.migrated += mover.Moved() }()
	// The cgroup counts no huge pages, and the mover misses parts of transparent ones.
	expected := m.left.Load()
	remote := left
	advance := func(nowRemote int64) error {
		return m.advance(expected-max(mover.Moved(), remote-nowRemote), time.Now())
	}
	mover.Before = func(ctx context.Context) error {
		if time.Since(looked) > progressInterval {
			now, _, err := mg.remoteMemory(g, m.nodes)
			if errors.Is(err, cgroup.ErrGone) {
				return err
			}
			if err != nil {
				now = remote // the error is reported after the pass
			}
			if err := advance(now); err != nil {
				return err
			}
			to, err := mg.mostAvailableNode(m.nodes, 0)
			if err != nil {
				return err
			}
			mover.To = to
			looked = time.Now()
		}
		c.Wait(ctx)
		return nil
	}
	for range maxPasses {
		pids, perr := g.Procs()
		if perr != nil {
			return left, fmt.Errorf("list processes: %w", perr)
		}
		var stuck int64
		stuck, err = mover.Move(m.ctx, pids)
		var all int64
		var serr error

		left, all, serr = mg.remoteMemory(g, m.nodes)
		if serr != nil {
			return left, errors.Join(err, serr)
		}

		if err := advance(left); err != nil {
			return left, err
		}
		left = max(left, stuck)
		mg.log.Info("memory migrated", "component", "agent", "instance", in.ID, "node", m.nodes.String(), "bytes",
			max(mover.Moved(), m.moved()), "left", left, "err", units.OneLine(err))
		switch {
		case errors.Is(err, pages.ErrFull), m.ctx.Err() != nil:
			return left, err
		case left <= maxSyncBytes && float64(left) <= negligibleShare*float64(all) && (err == nil || mg.host.Cgroups().Version() == 2):
			return left, nil // ignore any error, because almost nothing remains
		}
	}
	return left, err
}

// mostAvailableNode returns the node with the most available memory. It returns pages.ErrFull if the additional
// bytes do not fit on all nodes combined.
func (mg *migrator) mostAvailableNode(nodes numa.CPUSet, more int64) (node int, err error) {
	most := int64(math.MinInt64)
	for _, n := range nodes.List() {
		room, kept, err := mg.availableMemory(n)
		if err != nil {
			return 0, err
		}
		spare := room - kept
		if spare > most { // the previous best node now counts among the others
			node, most, spare = n, spare, most
		}
		more -= max(0, spare)
	}
	return node, mg.checkNodeMemory(node, max(0, more))
}

// checkNodeMemory returns pages.ErrFull if the additional bytes would leave the node with too little free memory
// and page cache. A migration must not stall the allocations of other workloads.
func (mg *migrator) checkNodeMemory(node int, more int64) error {
	room, kept, err := mg.availableMemory(node)
	if err == nil && room-more < kept {
		err = fmt.Errorf("only %dMi would remain free on node %d: %w", max(0, room-more)>>20, node, pages.ErrFull)
	}
	return err
}

// availableMemory returns a node's available memory (free memory plus page cache), and how much of it must stay
// available.
func (mg *migrator) availableMemory(node int) (room, kept int64, err error) {
	memory, err := readNodeMemory(mg.host, mg.snapshots.Latest().Nodes)
	if err != nil {
		return 0, 0, err
	}
	if memory.Node(node) == nil {
		return 0, 0, fmt.Errorf("read memory of node %d: it is not in the topology", node)
	}
	room, kept = memory.headroom(numa.NewCPUSet(node))
	return room, kept, nil
}

// remoteMemory returns a cgroup's memory outside the given nodes, and its total memory. On cgroup v1 the
// first result is 0, because the counters include page cache, which does not migrate. Callers rely on
// the count of pages.Mover there.
func (mg *migrator) remoteMemory(g *cgroup.Group, nodes numa.CPUSet) (stray, all int64, err error) {
	stat, err := g.Stat()
	if err != nil {
		return 0, 0, fmt.Errorf("read back memory: %w", err)
	}
	for n, bytes := range stat.NodeBytes {
		all += bytes
		if !nodes.Contains(n) && mg.host.Cgroups().Version() == 2 {
			stray += bytes
		}
	}
	return stray, all, nil
}

// migrateRemainder migrates the memory that an earlier placement left on other nodes, unless admit rejects that.
func (mg *migrator) migrateRemainder(in *state.InstanceStatus, nodes numa.CPUSet, admit func() error) error {
	g, err := mg.host.Open(&in.Instance)
	if err != nil {
		return err
	}

	left, all, err := mg.remoteMemory(g, nodes)
	if err != nil || float64(left) <= negligibleShare*float64(all) {
		return err
	}
	if err := admit(); err != nil {
		return err
	}

	m, err := mg.startMove(&in.Instance, nodes.List()...)
	if err != nil {
		return err
	}
	defer mg.migrations.finish(&in.Instance, m)
	_, err = mg.migrate(&in.Instance, g, m)
	return err
}

// startMove registers a migration, unless the agent is shutting down.
func (mg *migrator) startMove(in *state.Instance, nodes ...int) (*migration, error) {
	tx := mg.writer.Lock()
	defer tx.Unlock()
	if tx.Closed() {
		return nil, reject.ErrClosing
	}
	return mg.migrations.begin(in, numa.NewCPUSet(nodes...))
}

// bytesOutside returns the bytes of memory outside the given nodes.
func bytesOutside(nodes []int, r state.Resources) int64 {
	var sum int64
	for n, bytes := range r.NodeBytes {
		if !slices.Contains(nodes, n) {
			sum += bytes
		}
	}
	return sum
}

// canSkipMigration reports whether a pin can skip the batched migration, because the kernel would move at most
// maxSyncBytes bytes. It checks mapped files and huge pages per process, because cgroups do not count them by
// node.
//
// An instance that loses no node needs no migration, even if its nodes are full. The exception is a
// repeated manual pin to one node, which moves leftover pages.
func (mg *migrator) canSkipMigration(p *pinning) bool {
	had, err := numa.ParseCPUSet(p.previousMems)
	if err == nil && had.Len() > 0 && had.Minus(p.migration.nodes).Len() == 0 &&
		(p.migration.nodes.Len() > 1 || !p.manual && mg.host.Cgroups().Version() == 2) {
		return true
	}

	pids, err := p.group.Procs()
	if err != nil || mg.host.Cgroups().Version() == 1 || max(p.stray, p.migration.all.Load()) > maxSyncBytes ||
		p.estimate.moving > maxSyncTime {
		return false
	}

	for _, pid := range pids {
		if n, err := mg.host.ProcessBytes(pid, "RssFile:", "HugetlbPages:"); err != nil || n > maxSyncBytes {
			return false
		}
	}
	return true
}

// sweep migrates the pages that remain after cpuset.mems was narrowed, and adds the final state to out.
func (mg *migrator) sweep(p *pinning, out *writer.Outcome) error {
	left, all, err := mg.remoteMemory(p.group, p.migration.nodes)
	if err == nil && float64(left) > negligibleShare*float64(all) {
		_, err = mg.migrate(&p.in.Instance, p.group, p.migration)
	}
	if err != nil {
		return fmt.Errorf("pin %q: it is restricted to %s, but its memory did not migrate: %w", p.in.ID,
			host.DescribeNodes(p.migration.nodes), err)
	}

	out.Resources, err = mg.host.Stat(&p.in.Instance)
	if err != nil {
		return fmt.Errorf("read back %q: %w", p.in.ID, err)
	}

	stays := bytesOutside(p.migration.nodes.List(), out.Resources)
	out.Reasons = append(out.Reasons, fmt.Sprintf("%dMi of memory migrated in %s (estimated: %s)",
		max(p.migration.migrated, p.stray-stays)>>20, units.Estimate(time.Since(p.migration.began)), units.Estimate(p.estimate.takes)))
	if stays > 1<<20 && float64(stays) > negligibleShare*float64(all) {
		out.Reasons = append(out.Reasons, fmt.Sprintf("%dMi could not be migrated and remains on other nodes", stays>>20))
	}
	return nil
}

// checkCapacity returns pages.ErrFull if the nodes cannot hold the additional bytes plus the instance's huge
// pages, which cgroup usage does not include.
func (mg *migrator) checkCapacity(g *cgroup.Group, to numa.CPUSet, more int64) error {
	huge, err := mg.hugePagesNeeded(g, to)
	if err != nil || more+huge <= maxSyncBytes {
		return err
	}
	if _, err = mg.mostAvailableNode(to, more+huge); err != nil && huge > 0 {
		err = fmt.Errorf("%s would need %dMi of huge pages in addition to its free ones: %w", host.DescribeNodes(to), huge>>20, err)
	}
	return err
}

// hugePagesNeeded returns the bytes of huge pages that the target nodes must allocate for a migration, beyond
// their free huge pages. The kernel allocates them and frees the source pages (alloc_migrate_huge_page
// in mm/hugetlb.c). It cannot do that for 1 GiB pages.
func (mg *migrator) hugePagesNeeded(g *cgroup.Group, to numa.CPUSet) (int64, error) {
	on, err := mg.hugePages(g)
	if err != nil || len(on) == 0 {
		return 0, err
	}

	t, err := numa.Read(mg.host.SysRoot(), mg.host.ProcRoot())
	if err != nil {
		return 0, fmt.Errorf("read topology: %w", err)
	}

	missing := bytesOutside(to.List(), state.Resources{NodeBytes: on})
	for _, n := range t.Nodes {
		for size, pages := range n.HugePages {
			if to.Contains(n.ID) {
				missing -= size * pages.Free
			}
		}
	}
	return max(0, missing), nil
}

// hugePages returns an instance's hugetlbfs memory by node, or nil if it has none. It inspects every
// page, so it is too expensive for each tick.
func (mg *migrator) hugePages(g *cgroup.Group) (map[int]int64, error) {
	pids, err := g.Procs()
	if err != nil {
		return nil, fmt.Errorf("list processes: %w", err)
	}

	// The processes of a forking server share their huge pages, so read only the largest.
	var most int64
	var holder int
	for _, pid := range pids {
		if n, err := mg.host.ProcessBytes(pid, "HugetlbPages:"); err == nil && n > most {
			most = n
			holder = pid
		}
	}

	if most == 0 {
		return nil, nil
	}
	return mg.huge(mg.host.ProcRoot(), holder)
}

func (mg *migrator) hugePagesOf(in *state.Instance) (map[int]int64, error) {
	g, err := mg.host.Open(in)
	if err != nil {
		return nil, err
	}
	return mg.hugePages(g)
}

// untouchedHugePages reads only the main process, from which the others inherit their buffers.
func (mg *migrator) untouchedHugePages(in *state.Instance) (map[int64]int64, error) {
	return mg.untouched(mg.host.ProcRoot(), in.MainPID)
}
