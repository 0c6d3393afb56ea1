package cgroup

import (
	"fmt"
	"path"
	"path/filepath"

	"github.com/containerd/cgroups/v3"
)

// OwnMemoryLimit returns the lowest memory limit of the calling process's cgroup and its ancestors in bytes, or 0 if
// there is none. root is the mount point of the cgroup file system.
func OwnMemoryLimit(root string) (int64, error) {
	f, err := New(root)
	if err != nil {
		return 0, err
	}

	paths, own, err := cgroups.ParseCgroupFileUnified("/proc/self/cgroup")
	if err != nil {
		return 0, fmt.Errorf("find own cgroup: %w", err)
	}
	if f.version == 1 {
		own = paths["memory"]
	}
	return f.lowestMemoryLimit(own)
}

func (f *FS) lowestMemoryLimit(group string) (lowest int64, err error) {
	for p := path.Join("/", group); ; p = path.Dir(p) {
		limit, err := f.readMemoryLimit(filepath.Join(f.hierarchy("memory"), p))
		if err != nil {
			return 0, err
		}
		if limit > 0 && (lowest == 0 || limit < lowest) {
			lowest = limit
		}
		if p == "/" {
			return lowest, nil
		}
	}
}
