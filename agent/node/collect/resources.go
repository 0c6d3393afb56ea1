package collect

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/numa"
)

// Placements adds placement status to a snapshot. placement.Manager implements it.
type Placements interface {
	Describe(nodes []state.Node, in *state.InstanceStatus)
	ReportHeadroom(next *state.Snapshot, t *numa.Topology)
}

// Resources reads the NUMA topology and the cgroups of instances.
type Resources struct {
	// Lanes may be nil.
	Lanes *snapshot.Lanes

	host       *host.Host
	kubelet    *kubelet.Monitor
	placements Placements

	interval time.Duration

	topology *numa.Topology // nil until it is read
	nodes    []state.Node
	lastRead time.Time // when topology was read

	// cgroups is indexed by instance ID, and round counts the calls of ReportInstances.
	cgroups           map[string]*cgroupReader
	round, maxPollers uint64
	buffer            [4096]byte
	// rewrites is nil until the node is large, and if the kernel does not report writes.
	rewrites     *cgroup.Rewrites
	openRewrites sync.Once
}

// NewResources returns a Resources that reads the topology once per interval.
func NewResources(h *host.Host, k *kubelet.Monitor, p Placements, interval time.Duration) *Resources {
	return &Resources{
		host: h, kubelet: k, placements: p, interval: interval, cgroups: map[string]*cgroupReader{}, maxPollers: maxPollers(),
	}
}

// ReportNodes adds the NUMA nodes to a snapshot. They are cached, because reading them takes several files per CPU.
func (re *Resources) ReportNodes(next *state.Snapshot) error {
	if time.Since(re.lastRead) < re.interval && !re.lastRead.IsZero() {
		next.Nodes = re.nodes
		return nil
	}

	t, err := numa.Read(re.host.SysRoot(), re.host.ProcRoot())
	if err != nil {
		return fmt.Errorf("read topology: %w", err)
	}

	reserved := re.kubelet.State().Reserved
	// Allocate a new slice, because published snapshots are immutable.
	nodes := make([]state.Node, 0, len(t.Nodes))
	for _, n := range t.Nodes {
		s := state.Node{
			ID: n.ID, CPUs: n.CPUs.String(), TotalBytes: n.MemTotalBytes,
			FreeBytes: n.MemFreeBytes, Distances: n.Distances, Cores: len(n.Cores), Reserved: n.CPUs.Intersect(reserved).String(),
		}
		for _, cache := range n.Caches {
			s.Caches = append(s.Caches, cache.String())
		}

		for _, d := range t.Interfaces {
			if d.Nodes.Contains(n.ID) {
				s.Interfaces = append(s.Interfaces, d.Name)
			}
		}

		for _, size := range slices.Sorted(maps.Keys(n.HugePages)) {
			p := n.HugePages[size]
			s.HugePages = append(s.HugePages, state.HugePages{PageBytes: size, TotalBytes: size * p.Total, FreeBytes: size * p.Free})
		}
		nodes = append(nodes, s)
	}

	// Reserved CPUs do not count as headroom for new instances.
	re.topology = t.Only(host.CPUsOf(t, t.NodeIDs()).Minus(reserved))
	re.nodes = nodes
	re.lastRead = time.Now()
	next.Nodes = nodes
	return nil
}

// ReportInstances adds the given instances and their cgroup statistics to a snapshot. An instance whose cgroup cannot
// be read is included with the error.
func (re *Resources) ReportInstances(next *state.Snapshot, instances []state.Instance) error {
	var errs []error
	re.round++
	if re.Lanes.Node() != snapshot.Everything {
		re.openRewrites.Do(func() { re.rewrites, _ = cgroup.OpenRewrites() }) // without it, each tick reads the limits
	}
	re.rewrites.Check(time.Now())

	next.Instances = slices.Grow(next.Instances, len(instances))
	for i, in := range instances {
		next.Instances = append(next.Instances, state.InstanceStatus{Instance: in})
		s := &next.Instances[len(next.Instances)-1]
		if t := re.topology; t != nil {
			disk := t.Disks[in.DataDevice.String()]
			s.Disk = disk.Name
			s.DiskNodes = disk.Nodes.String()
		}
		// The statistics of a shared cgroup would include other processes.
		if in.Cgroup.Shared == "" {
			if err := re.measure(s, i); err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", in.ID, err))
			}
		}
		re.placements.Describe(next.Nodes, s)
	}
	for id, c := range re.cgroups {
		if c.round != re.round {
			c.close()
			delete(re.cgroups, id)
		}
	}
	re.placements.ReportHeadroom(next, re.topology)
	return errors.Join(errs...)
}

func (re *Resources) measure(s *state.InstanceStatus, position int) error {
	c := re.cgroups[s.ID]
	if c == nil {
		c = new(cgroupReader)
		re.cgroups[s.ID] = c
	}

	c.round = re.round
	c.rewrites = re.rewrites
	depth := re.Lanes.Of(s.ID)
	if uint64(position) >= re.maxPollers {
		depth = snapshot.Everything
	}
	return c.measure(re.host, s, depth, re.buffer[:])
}

// Close implements io.Closer.
func (re *Resources) Close() error {
	for _, c := range re.cgroups {
		c.close()
	}
	clear(re.cgroups)

	err := re.rewrites.Close()
	re.rewrites = nil
	return err
}
