package cgroup

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// Amount is a quantity of CPU and memory.
type Amount struct {
	CPUMillicores int64 `json:"cpuMillicores"`
	MemoryBytes   int64 `json:"memoryBytes"`
}

// podLimit contains the container's and the pod's limit for one resource, rounded to the precision of
// the pod's cgroup. 0 means unlimited.
type podLimit struct {
	limit
	at             location
	container, pod int64
}

func (g *Group) podLimit(l limit) (podLimit, error) {
	at := g.locations[g.controllerKey(l.controller)]
	_, over, err := g.enclosing(l.controller, at)
	if err != nil {
		return podLimit{}, err
	}
	container, errContainer := l.read(at.dir)
	pod, errPod := l.read(over[0].dir)
	return podLimit{l, over[0], l.round(over[0], container), l.round(over[0], pod)}, gone(errors.Join(errContainer, errPod))
}

// sidecars returns the pod's limit minus the container's. If the pod's limit is lower than the
// container's, it was reset, so the container's original limit is subtracted instead.
func (p podLimit) sidecars(original int64) int64 {
	own := p.container
	if p.pod < own {
		own = p.round(p.at, original)
	}
	if own == 0 {
		return 0
	}
	return max(p.pod-own, 0)
}

// SidecarShare returns the part of the pod's limits that belongs to its other containers. original
// contains this container's limits before any resize.
func (g *Group) SidecarShare(original Amount) (Amount, error) {
	cpu, errCPU := g.podLimit(g.fs.cpuResource())
	memory, errMemory := g.podLimit(g.fs.memoryResource())
	if err := errors.Join(errCPU, errMemory); err != nil {
		return Amount{}, err
	}
	return Amount{cpu.sidecars(original.CPUMillicores), memory.sidecars(original.MemoryBytes)}, nil
}

// PlanPodLimits returns the writes that raise a pod's limits to those of this container plus its sidecars' share.
func (g *Group) PlanPodLimits(sidecars Amount) ([]change.FileChange, error) {
	var plan []change.FileChange
	for _, r := range []struct {
		limit
		sidecars int64
	}{{g.fs.cpuResource(), sidecars.CPUMillicores}, {g.fs.memoryResource(), sidecars.MemoryBytes}} {
		p, err := g.podLimit(r.limit)
		if err != nil {
			return nil, err
		}
		if need := p.container + r.sidecars; p.container != 0 && above(need, p.pod) {
			raise, err := p.set(p.at, p.pod, need)
			if err != nil {
				return nil, err
			}
			plan = append(plan, raise...)
		}
	}
	return plan, nil
}

// InheritedMemory returns the shared memory that counts against the pod's limit, but belongs to none of its
// containers. Files in a memory-backed volume stay charged to the removed cgroup of the container that wrote them.
func (g *Group) InheritedMemory() (int64, error) {
	p, err := g.podLimit(g.fs.memoryResource())
	if err != nil || p.pod == 0 {
		return 0, err
	}

	key := "shmem"
	if g.fs.version == 1 {
		key = "total_shmem"
	}

	pod, errStat := readKeys(filepath.Join(p.at.dir, "memory.stat"))
	children, errDir := os.ReadDir(p.at.dir)
	if err := errors.Join(errStat, errDir); err != nil {
		return 0, gone(err)
	}

	inherited := pod[key]
	for _, c := range children {
		if c.IsDir() {
			own, _ := readKeys(filepath.Join(p.at.dir, c.Name(), "memory.stat")) // a container may just have ended
			inherited -= own[key]
		}
	}
	return max(inherited, 0), nil
}
