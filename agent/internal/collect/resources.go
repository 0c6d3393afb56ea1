package collect

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/cgroup"
	"github.com/mooring-dev/mooring/agent/internal/host"
	"github.com/mooring-dev/mooring/agent/internal/kubelet"
	"github.com/mooring-dev/mooring/agent/state"
	"github.com/mooring-dev/mooring/numa"
)

// Placements adds placement status to a snapshot. placement.Manager implements it.
type Placements interface {
	Describe(nodes []state.Node, in *state.InstanceStatus)
	ReportHeadroom(next *state.Snapshot, t *numa.Topology)
}

// Resources reads the NUMA topology and the cgroups of instances.
type Resources struct {
	host       *host.Host
	kubelet    *kubelet.Monitor
	placements Placements

	interval time.Duration

	topology *numa.Topology // nil until it is read
	nodes    []state.Node
	lastRead time.Time // when topology was read
	// groups caches open cgroups by ID until the topology is read again.
	groups map[uint64]*cgroup.Group
}

// NewResources returns a Resources that reads the topology once per interval.
func NewResources(h *host.Host, k *kubelet.Monitor, p Placements, interval time.Duration) *Resources {
	return &Resources{host: h, kubelet: k, placements: p, interval: interval, groups: map[uint64]*cgroup.Group{}}
}

// ReportNodes adds the NUMA nodes to a snapshot. They are cached, because reading them takes several files per CPU.
func (re *Resources) ReportNodes(next *state.Snapshot) error {
	if time.Since(re.lastRead) < re.interval && !re.lastRead.IsZero() {
		next.Nodes = re.nodes
		return nil
	}
	clear(re.groups)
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
	re.topology, re.nodes, re.lastRead = t.Only(host.CPUsOf(t, t.NodeIDs()).Minus(reserved)), nodes, time.Now()
	next.Nodes = nodes
	return nil
}

// ReportInstances adds the given instances and their cgroup statistics to a snapshot. An instance whose cgroup cannot
// be read is included with the error.
func (re *Resources) ReportInstances(next *state.Snapshot, instances []state.Instance) error {
	var errs []error
	for _, in := range instances {
		s := state.InstanceStatus{Instance: in}
		if t := re.topology; t != nil {
			disk := t.Disks[in.DataDevice.String()]
			s.Disk, s.DiskNodes = disk.Name, disk.Nodes.String()
		}
		// The statistics of a shared cgroup would include other processes.
		if in.Cgroup.Shared == "" {
			if err := re.measure(&s); err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", in.ID, err))
			}
		}
		re.placements.Describe(next.Nodes, &s)
		next.Instances = append(next.Instances, s)
	}
	re.placements.ReportHeadroom(next, re.topology)
	return errors.Join(errs...)
}

// measure reads an instance's cgroup into s, and sets s.Err if that fails. A failure to read only the
// pod's counters leaves the other values valid.
func (re *Resources) measure(s *state.InstanceStatus) error {
	var err error
	g := re.groups[s.Cgroup.ID]
	if g == nil || g.Path() != s.Cgroup.Path {
		g, err = re.host.Open(&s.Instance)
		re.groups[s.Cgroup.ID] = g
	}
	if err == nil {
		s.Resources, err = host.ReadCgroup(g)
	}
	if err != nil {
		s.Err = err.Error()
		return err
	}
	if s.PodUID == "" || host.OutsidePodCgroup(&s.Instance) {
		return nil
	}
	return measurePod(g, &s.Resources)
}

// measurePod adds the counters of the pod's cgroup. The container's own are not enough: an OOM kill of the server
// removes its cgroup, and the pod's quota can run out before the container's.
func measurePod(g *cgroup.Group, r *state.Resources) error {
	kills, ok, err := g.OOMKillsAbove()
	if ok {
		r.PodOOMKills = &kills
	}
	if err != nil || r.CPUMillicores == 0 {
		return err
	}
	throttled, ok, err := g.ThrottledAbove()
	if ok {
		r.PodCPUThrottled = &throttled
	}
	return err
}
