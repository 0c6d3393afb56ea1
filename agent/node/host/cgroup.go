package host

import (
	"fmt"
	"os"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/numa"
)

// Open returns the cgroup of an instance. The error wraps cgroup.ErrGone if the cgroup was removed or recreated.
func (h *Host) Open(in *state.Instance) (*cgroup.Group, error) {
	paths := in.Cgroup.Paths
	if in.Cgroup.Version == 2 {
		paths = map[string]string{"": in.Cgroup.Path}
	}

	g, err := h.Cgroups().Open(paths)
	if err != nil {
		return nil, fmt.Errorf("open cgroup %s: %w", in.Cgroup.Path, err)
	}
	if g.ID() != in.Cgroup.ID {
		return nil, fmt.Errorf("%w: %s was recreated after the instance was discovered; retry in %v", cgroup.ErrGone, in.Cgroup.Path,
			5*time.Second)
	}
	return g, nil
}

// Stat reads the current limits and usage of an instance.
func (h *Host) Stat(in *state.Instance) (state.Resources, error) {
	g, err := h.Open(in)
	if err != nil {
		return state.Resources{}, err
	}
	return ReadCgroup(g)
}

// ReadCgroup reads the current limits and usage of an open cgroup.
func ReadCgroup(g *cgroup.Group) (state.Resources, error) {
	s, err := g.Stat()
	if err != nil {
		return state.Resources{}, err
	}
	return ResourcesOf(s), nil
}

// ResourcesOf converts cgroup statistics to their form in a snapshot.
func ResourcesOf(s cgroup.Stat) state.Resources {
	return state.Resources{
		CPUMillicores: s.CPUMillicores, CPUBurstMillicores: s.CPUBurstMillicores, CPUUsage: s.CPUUsage, CPUThrottled: s.CPUThrottled,
		MemoryLimitBytes: s.MemoryLimitBytes, MemoryUsageBytes: s.MemoryUsageBytes,
		MemoryInUseBytes: s.MemoryInUseBytes, OOMKills: s.OOMKills,
		CPUs: s.CPUs, MemoryNodes: s.MemoryNodes, NodeBytes: s.NodeBytes,
	}
}

// SameCPU reports whether two limits in millicores are equal within systemd's precision, 1% of a CPU.
func SameCPU(a, b int64) bool { return max(a-b, b-a) < 10 }

// SameMemory reports whether two limits in bytes are equal within the kernel's precision, one page.
func SameMemory(a, b int64) bool { return max(a-b, b-a) < int64(os.Getpagesize()) }

// SameList reports whether two kernel lists name the same CPUs or NUMA nodes.
func SameList(a, b string) bool {
	l, errA := numa.ParseCPUSet(a)
	m, errB := numa.ParseCPUSet(b)
	return errA == nil && errB == nil && l.Equal(m)
}
