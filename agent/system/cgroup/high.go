package cgroup

import (
	"math"
	"path/filepath"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// With MemoryQoS, the kubelet sets memory.high between a Burstable container's request and its limit
// (generateLinuxContainerResources in pkg/kubelet/kuberuntime). The kernel throttles the server there, whatever
// memory.max allows.

// readHigh returns memory.high in dir, or 0 if there is none.
func (f *FS) readHigh(dir string) (int64, error) {
	if f.version == 1 {
		return 0, nil
	}
	high, err := readBytes(filepath.Join(dir, "memory.high"))
	return high, ignoreMissing(err)
}

// MemoryHigh returns the usage from which the kernel throttles the cgroup, or 0 if there is no such threshold.
func (g *Group) MemoryHigh() (int64, error) {
	high, err := g.fs.readHigh(g.main().dir)
	return high, g.goneOr(err)
}

// planHigh returns the writes that keep memory.high at its share of the memory limit.
func (g *Group) planHigh(from, to int64) ([]change.FileChange, error) {
	if g.fs.version == 1 || from == 0 || to == 0 {
		return nil, nil
	}

	at, err := g.changeable("memory")
	if err != nil {
		return nil, err
	}

	scope, _, err := g.enclosing("memory", at)
	if err != nil {
		return nil, err
	}

	var plan []change.FileChange
	for _, p := range append([]location{at}, scope...) {
		high, err := g.fs.readHigh(p.dir)
		if err != nil {
			return nil, err
		}
		if high > 0 {
			share := min(1, float64(high)/float64(from))
			plan = append(plan, p.file("memory.high", bytesOr(int64(math.Round(share*float64(to))), "max")))
		}
	}
	return plan, nil
}
