package placement

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/system/sleep"
	"github.com/mooring-dev/mooring/numa"
)

const (
	// guardInterval is shorter than a tick, because a process can allocate gigabytes in a second.
	guardInterval = 100 * time.Millisecond
	// guardRetry is the pause after an attempt to widen an instance. It lets a snapshot show the result.
	guardRetry = 2 * time.Second
	// hugePagesMaxAge is how long the guard reuses what it has read of an instance's mappings.
	hugePagesMaxAge = 5 * time.Second
	// marginPercent of a node's memory, and at least minFreeBytes, must be available to its pinned instances.
	marginPercent = 3
)

// nodeMemory is the current memory of a machine's NUMA nodes.
type nodeMemory struct {
	*numa.Topology
	// kernelShare is the fraction of each node that counts as free, but that only the kernel can allocate.
	kernelShare float64
}

func readNodeMemory(h *host.Host, nodes []state.Node) (m nodeMemory, err error) {
	m.Topology = memoryTopology(nodes)
	var total int64
	for i, n := range m.Nodes {
		m.Nodes[i], err = numa.ReadMemory(h.SysRoot(), n)
		if err != nil {
			return m, err
		}

		total += n.MemTotalBytes
	}
	// Database hosts often raise this setting to gigabytes. If it is unreadable, the margin covers the default.
	text, _ := os.ReadFile(filepath.Join(h.ProcRoot(), "sys/vm/min_free_kbytes"))
	kib, _ := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	m.kernelShare = float64(kib<<10) / float64(max(1, total))
	return m, nil
}

// headroom returns the bytes that processes can still allocate on some nodes, and the margin that a pin needs there.
func (m nodeMemory) headroom(on numa.CPUSet) (available, margin int64) {
	for i := range m.Nodes {
		if n := &m.Nodes[i]; on.Contains(n.ID) {
			available += n.MemFreeBytes + n.MemReclaimableBytes - int64(m.kernelShare*float64(n.MemTotalBytes))
			margin += max(minFreeBytes, n.OrdinaryBytes()*marginPercent/100)
		}
	}
	return available, margin
}

func (m nodeMemory) nearlyFull(on numa.CPUSet) bool {
	available, margin := m.headroom(on)
	return available < margin
}

// guard widens the pins whose NUMA nodes are about to run out of memory or huge pages.
type guard struct {
	placer *placer
	// untouched caches the untouched huge pages by cgroup ID, since untouchedAt.
	untouched   map[uint64]map[int64]int64
	untouchedAt time.Time
	// withPins is the last snapshot that awaitPins has accepted.
	withPins *state.Snapshot
}

// Guard protects pinned instances until ctx ends. It waits for no tick, migration or fault.
func (gd *guard) Guard(ctx context.Context) {
	var attempts sync.WaitGroup
	defer attempts.Wait()
	var busy sync.Map
	for sleep.For(ctx, guardInterval) && gd.awaitPins(ctx) {
		for in, why := range gd.endangered(gd.placer.snapshots.Latest()) {
			if _, running := busy.LoadOrStore(in.Cgroup.ID, true); running {
				continue
			}
			// A runtime that is slow to update one container must not delay the others.
			attempts.Go(func() {
				defer busy.Delete(in.Cgroup.ID)
				gd.placer.giveWay(ctx, in, why)
				sleep.For(ctx, guardRetry)
			})
		}
	}
}

// awaitPins waits for a snapshot with an instance to protect, and returns false if ctx ends first.
func (gd *guard) awaitPins(ctx context.Context) bool {
	for {
		next := gd.placer.snapshots.Next()
		snap := gd.placer.snapshots.Latest()
		if snap != nil && snap == gd.withPins {
			return true
		}
		if instances, _ := confinedInstances(snap); len(instances) > 0 {
			gd.withPins = snap
			return true
		}

		select {
		case <-ctx.Done():
			return false
		case <-next:
		}
	}
}

// confinedInstances returns the instances that cannot use all memory nodes.
func confinedInstances(snap *state.Snapshot) ([]*state.InstanceStatus, []numa.Workload) {
	if snap == nil || len(snap.Nodes) < 2 {
		return nil, nil
	}

	var instances []*state.InstanceStatus
	var confined []numa.Workload
	for i := range snap.Instances {
		in := &snap.Instances[i]
		on, err := numa.ParseCPUSet(in.Resources.MemoryNodes)
		withheld := func(n state.Node) bool { return n.TotalBytes > 0 && !on.Contains(n.ID) }
		if err == nil && on.Len() > 0 && slices.ContainsFunc(snap.Nodes, withheld) {
			instances = append(instances, in)
			confined = append(confined, numa.Workload{ID: in.ID, Nodes: on})
		}
	}
	return instances, confined
}

// endangered returns the instances that the kernel might soon kill because of their memory nodes.
func (gd *guard) endangered(snap *state.Snapshot) map[*state.InstanceStatus]widening {
	instances, confined := confinedInstances(snap)
	if len(confined) == 0 {
		return nil
	}

	memory, err := readNodeMemory(gd.placer.host, snap.Nodes)
	if err != nil {
		return nil // the topology collector reports it
	}

	lacksHugePages := func(w numa.Workload) bool {
		return len(w.UntouchedHugePages) > 0 && ledgerWithout(memory.Topology, confined, w.ID).MissingHugePages(&w) > 0
	}
	if hasHugePages(snap.Nodes) {
		gd.addUntouched(instances, confined, hugePagesMaxAge)
		if slices.ContainsFunc(confined, lacksHugePages) {
			gd.addUntouched(instances, confined, 0) // the servers themselves may have taken the pages
		}
	}

	found := map[*state.InstanceStatus]widening{}
	for i, w := range confined {
		var lacking string
		switch {
		case memory.nearlyFull(w.Nodes):
			lacking = "memory"
		case lacksHugePages(w):
			lacking = "huge pages"
		default:
			continue
		}
		why := fmt.Sprintf("NUMA %s ran short of %s", host.DescribeNodes(w.Nodes), lacking)
		found[instances[i]] = widening{Nodes: w.Nodes.List(), Reason: why}
	}
	return found
}

// addUntouched sets the untouched huge pages of each instance's workload.
func (gd *guard) addUntouched(instances []*state.InstanceStatus, workloads []numa.Workload, maxAge time.Duration) {
	if time.Since(gd.untouchedAt) >= maxAge {
		gd.untouched = map[uint64]map[int64]int64{}
		gd.untouchedAt = time.Now()
	}
	for i, in := range instances {
		if _, known := gd.untouched[in.Cgroup.ID]; !known {
			// A failure is retried with the next refresh.
			gd.untouched[in.Cgroup.ID], _ = gd.placer.migrator.untouchedHugePages(&in.Instance)
		}
		workloads[i].UntouchedHugePages = gd.untouched[in.Cgroup.ID]
	}
}
