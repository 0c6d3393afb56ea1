package cgroup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// Processor returns the cgroups that a process must join to share this group's CPU limit, CPU accounting
// and cpuset.
func (g *Group) Processor() ([]change.Group, error) {
	if _, err := g.changeable("cpu"); err != nil {
		return nil, err
	}
	if g.fs.version == 2 {
		return []change.Group{g.main().group()}, nil
	}

	var all []change.Group
	for _, controller := range []string{"cpu", "cpuacct", "cpuset"} {
		// The root cgroup restricts nothing, so there is no need to join it.
		at, ok := g.locations[controller]
		if ok && at.path != "/" && !slices.Contains(all, at.group()) {
			all = append(all, at.group())
		}
	}
	return all, nil
}

// Itself returns the cgroup's directory and ID. On cgroup v1, it uses the memory hierarchy.
func (g *Group) Itself() change.Group { return g.main().group() }

// Above returns the parent cgroup in the memory hierarchy. For a container, that is the pod's cgroup.
func (g *Group) Above() (change.Group, error) {
	dir := PodPath(g.main().dir)
	id, err := inode(dir)
	if err != nil {
		return change.Group{}, err
	}
	return change.Group{Path: dir, ID: id}, nil
}

func (p location) group() change.Group { return change.Group{Path: p.dir, ID: p.id} }

// MemoryOf returns the memory limit (0 if unlimited) and the unreclaimable usage of the v1 or v2 cgroup
// in dir, including descendants. See Stat.MemoryInUseBytes.
func MemoryOf(dir string) (limit, inUse int64, err error) {
	keys, err := readKeys(filepath.Join(dir, "memory.stat"))
	if err != nil {
		return 0, 0, err
	}
	limit, err = readBytes(filepath.Join(dir, "memory.max"))
	if err == nil {
		return limit, keys["anon"] + keys["shmem"] + keys["sock"] + kernelInUse(keys), nil
	}
	if !errors.Is(err, os.ErrNotExist) {
		return 0, 0, err
	}

	limit, err = readBytes(filepath.Join(dir, "memory.limit_in_bytes"))
	if err != nil {
		return 0, 0, fmt.Errorf("found no memory limit of cgroup v1 or v2: %w", err)
	}

	kernel, err := readBytes(filepath.Join(dir, "memory.kmem.usage_in_bytes"))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return 0, 0, err
	}
	return limit, keys["total_rss"] + keys["total_shmem"] + kernel, nil
}
