package admission

import (
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/pool"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/agent/resources/profile"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

// Policy provides the node's thresholds. policy.Store implements it.
type Policy interface {
	Rules() pool.Rules
}

// Placements ranks instances for rebalancing. placement.Store implements it.
type Placements interface {
	MoveOrder(in *state.InstanceStatus) int
}

// Pins is the ledger of each NUMA node. Package placement implements it.
type Pins interface {
	// CheckMemory returns an error if a larger memory limit fits neither on the instance's NUMA nodes nor on any that
	// its policy allows. The caller holds the node lock.
	CheckMemory(snap *state.Snapshot, in *state.InstanceStatus, want cgroup.Size) error
}

// Config holds the dependencies of a Ledger.
type Config struct {
	Host       *host.Host
	Snapshots  *snapshot.Store
	Writer     *writer.Writer
	Policy     Policy
	Profiles   *Profiles
	Log        *slog.Logger
	Placements Placements
	// DeclaredOnly leaves out pods that no policy declares.
	DeclaredOnly bool
}

// Ledger accounts for the CPU and memory that instances have or have reserved. It is safe for concurrent use.
type Ledger struct {
	host       *host.Host
	snapshots  *snapshot.Store
	writer     *writer.Writer
	policy     Policy
	profiles   *Profiles
	log        *slog.Logger
	placements Placements
	pins       Pins

	declaredOnly bool
	reserves     reservations
	limits       limitFiles
}

// NewLedger returns a Ledger without reservations.
func NewLedger(c Config) *Ledger {
	return &Ledger{
		host: c.Host, snapshots: c.Snapshots, writer: c.Writer, policy: c.Policy, profiles: c.Profiles,
		log: c.Log, placements: c.Placements,
		declaredOnly: c.DeclaredOnly,
		reserves:     reservations{by: map[string]reservation{}},
		limits:       limitFiles{by: map[uint64]*cgroup.Limits{}},
	}
}

// Attach subjects growth to the ledger of each NUMA node. Call it before the first request.
func (le *Ledger) Attach(pins Pins) { le.pins = pins }

// Close closes the limit files.
func (le *Ledger) Close() { le.limits.sync(nil, nil) }

// Current returns the instances of a snapshot with their current limits.
func (le *Ledger) Current(snap *state.Snapshot) []state.InstanceStatus {
	return le.reread(snap, resourceSet{cpu: true, memory: true})
}

// counts reports whether an instance counts toward the capacity thresholds. Undeclared pods do not: any
// user who can create pods could otherwise block all growth with a fake database that has a node-sized
// limit. Without a controller there are no declarations, so every database counts.
func (le *Ledger) counts(in *state.Instance) bool {
	return !in.MonitoredOnly() && (!le.declaredOnly || in.Declared != nil || !discovery.InPod(in.Cgroup.Path))
}

// Pool computes the node's committed capacity. Instances with a shared or unreadable cgroup are left out.
func (le *Ledger) Pool(nodes []state.Node, instances []state.InstanceStatus) (*pool.Pool, error) {
	members := make([]pool.Member, 0, len(instances))
	for i := range instances {
		if in := &instances[i]; in.Err == "" && in.Cgroup.Shared == "" && le.counts(&in.Instance) {
			members = append(members, le.Member(in))
		}
	}
	return pool.New(le.policy.Rules(), nodes, members)
}

// Member returns an instance's share of the pool: the larger of its limits and its reservation. Without
// limits, its peak CPU usage and its memory in use count instead.
func (le *Ledger) Member(in *state.InstanceStatus) pool.Member {
	m := pool.Member{
		ID: in.ID, CPUMillicores: in.Resources.CPUMillicores, MemoryBytes: in.Resources.MemoryLimitBytes,
		CPUs: in.Resources.CPUs, MemoryNodes: in.Resources.MemoryNodes, Cluster: host.ClusterOf(in),
	}
	if le.policy.Rules().Rebalance {
		m.Order = le.placements.MoveOrder(in)
	}
	if m.CPUMillicores == 0 {
		m.CPUMillicores = le.profiles.Book().CPUPeak(in.ID)
	}

	if m.MemoryBytes == 0 {
		m.MemoryBytes = in.Resources.MemoryInUseBytes
	}

	cpu, memory := le.reserves.of(in.ID, le.host.Uptime)
	m.ReservedCPU = max(0, cpu-m.CPUMillicores)
	m.ReservedMemory = max(0, memory-m.MemoryBytes)
	m.CPUMillicores += m.ReservedCPU
	m.MemoryBytes += m.ReservedMemory
	return m
}

// Report adds the pool to a snapshot if the node has thresholds.
func (le *Ledger) Report(next *state.Snapshot) error {
	if le.policy.Rules().Class == "" || len(next.Nodes) == 0 {
		le.limits.sync(nil, nil)
		return nil
	}
	le.limits.sync(next.Instances, le.host.Open)
	p, err := le.Pool(next.Nodes, next.Instances)
	if err != nil {
		return err
	}
	next.Pool = p.State()
	return nil
}

// reread returns the instances of a snapshot with the current limits of the selected resources, because
// the snapshot can predate the last placement or resize. Usage is not refreshed. It reads in parallel,
// because a request is waiting.
func (le *Ledger) reread(snap *state.Snapshot, of resourceSet) []state.InstanceStatus {
	now := slices.Clone(snap.Instances)
	var all sync.WaitGroup
	for some := range slices.Chunk(now, 50) {
		all.Go(func() {
			for i := range some {
				le.readLimits(&some[i], of)
			}
		})
	}
	all.Wait()
	return now
}

func (le *Ledger) readLimits(in *state.InstanceStatus, of resourceSet) {
	if in.Cgroup.Shared != "" || in.Err == "" && le.limits.read(in.Cgroup.ID, &in.Resources, of) {
		return
	}
	if r, err := le.host.Stat(&in.Instance); err == nil {
		in.Resources = r
		in.Err = ""
	}
}

// RaiseLimit explains how much of an advised increase fits below the red threshold. It returns nil if all of it fits.
func (le *Ledger) RaiseLimit(snap *state.Snapshot, raise profile.Advice) []string {
	in, err := snap.Find(raise.Instance)
	if err != nil || snap.Pool == nil {
		return nil
	}

	p, err := le.Pool(snap.Nodes, snap.Instances)
	if err != nil {
		return nil // the snapshot's collector has already reported the error
	}

	cpu, memory, err := p.Room(le.Member(in))
	if err != nil {
		return nil
	}

	room := cpu
	unit := units.CPU
	if raise.Resource == profile.Memory {
		room = memory
		unit = units.Memory
	}
	if room.Most >= raise.Proposed {
		return nil
	}
	return []string{fmt.Sprintf("at most %s fits below the red threshold of %s", unit(room.Most), host.DescribePlace(room.Node))}
}
