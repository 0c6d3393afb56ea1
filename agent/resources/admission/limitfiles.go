package admission

import (
	"sync"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

// limitFiles keeps the limit files of instances open on a node with capacity thresholds, because every
// growth check reads the current limits of all instances.
type limitFiles struct {
	mu sync.RWMutex
	by map[uint64]*cgroup.Limits // by cgroup ID
}

// sync opens the files of new instances and closes those of removed ones. It uses at most a quarter of
// RLIMIT_NOFILE; further instances fall back to a full cgroup read. Each open file costs a page of
// kernel memory.
func (l *limitFiles) sync(instances []state.InstanceStatus, open func(*state.Instance) (*cgroup.Group, error)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var files unix.Rlimit
	_ = unix.Getrlimit(unix.RLIMIT_NOFILE, &files) // on failure the limit is 0, so no file is opened
	here := map[uint64]bool{}
	for i := range instances {
		in := &instances[i]
		here[in.Cgroup.ID] = true
		if in.Cgroup.Shared != "" || l.by[in.Cgroup.ID] != nil || uint64(len(l.by)+1)*cgroup.LimitFiles > files.Cur/4 {
			continue
		}

		g, err := open(&in.Instance)
		if err != nil {
			continue // the snapshot reports this error
		}
		if f, err := g.OpenLimits(); err == nil {
			l.by[in.Cgroup.ID] = f
		}
	}

	for id, f := range l.by {
		if !here[id] {
			_ = f.Close() // the files are read-only
			delete(l.by, id)
		}
	}
}

// resourceSet selects the resources whose limits a check needs.
type resourceSet struct{ cpu, memory bool }

// read updates r with the current limits of a cgroup. It returns false if the cgroup's files are not
// open. A value that cannot be read, for example of a removed cgroup, stays unchanged.
func (l *limitFiles) read(id uint64, r *state.Resources, of resourceSet) bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	f := l.by[id]
	if f == nil {
		return false
	}
	if of.cpu {
		renew(&r.CPUMillicores, f.CPUMillicores)
		renew(&r.CPUs, f.CPUs)
	}

	if of.memory {
		renew(&r.MemoryLimitBytes, f.MemoryBytes)
		renew(&r.MemoryNodes, f.MemoryNodes)
	}
	return true
}

func renew[T any](value *T, read func() (T, error)) {
	if now, err := read(); err == nil {
		*value = now
	}
}
