package resize

import (
	"cmp"
	"errors"
	"fmt"
	"os"

	"github.com/mooring-dev/mooring/agent/api/guard"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/numa"
)

// effectiveSize returns an instance's effective size for the requested resources. Without a limit, that is the
// capacity of the machine, or of the part that the instance is pinned to.
func effectiveSize(nodes []state.Node, has *state.Resources, of cgroup.Size) (s cgroup.Size, err error) {
	may, errCPUs := numa.ParseCPUSet(has.CPUs)
	on, errNodes := numa.ParseCPUSet(has.MemoryNodes)
	if err := errors.Join(errCPUs, errNodes); err != nil {
		return s, fmt.Errorf("read the instance's placement: %w", err)
	}

	var millicores, bytes int64
	for _, n := range nodes {
		cpus, err := numa.ParseCPUSet(n.CPUs)
		if err != nil {
			return s, fmt.Errorf("read CPUs of node %d: %w", n.ID, err)
		}
		if may.Len() > 0 {
			cpus = cpus.Intersect(may)
		}
		millicores += 1000 * int64(cpus.Len())
		if on.Len() == 0 || on.Contains(n.ID) {
			bytes += n.TotalBytes
		}
	}

	if of.CPUMillicores != nil {
		s.CPUMillicores = new(cmp.Or(has.CPUMillicores, millicores))
	}
	if of.MemoryBytes != nil {
		s.MemoryBytes = new(cmp.Or(has.MemoryLimitBytes, bytes))
	}
	return s, nil
}

// limitsIn returns an instance's limits for the requested resources. 0 means unlimited.
func limitsIn(has *state.Resources, of cgroup.Size) (s cgroup.Size) {
	if of.CPUMillicores != nil {
		s.CPUMillicores = new(has.CPUMillicores)
	}
	if of.MemoryBytes != nil {
		s.MemoryBytes = new(has.MemoryLimitBytes)
	}
	return s
}

// hasSize reports whether the current size matches the requested limits, ignoring rounding.
func hasSize(has, asked cgroup.Size) bool {
	return (asked.CPUMillicores == nil || guard.SameCPU(value(has.CPUMillicores), *asked.CPUMillicores)) &&
		(asked.MemoryBytes == nil || value(has.MemoryBytes)/pageSize == *asked.MemoryBytes/pageSize)
}

func equalSize(a, b cgroup.Size) bool {
	return value(a.CPUMillicores) == value(b.CPUMillicores) && value(a.MemoryBytes) == value(b.MemoryBytes)
}

// pageSize is the smallest unit of a memory limit in the kernel. Some arm64 kernels use 64 KiB.
var pageSize = int64(os.Getpagesize())

// value returns *v, or 0 if v is nil.
func value(v *int64) int64 {
	if v == nil {
		return 0
	}
	return *v
}
