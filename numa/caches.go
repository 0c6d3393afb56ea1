package numa

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// cpuDir returns the sysfs directory of a CPU.
func (r *reader) cpuDir(cpu int) string {
	return filepath.Join(r.sys, "devices/system/cpu", "cpu"+strconv.Itoa(cpu))
}

// caches groups cpus by last-level cache, in the order of their first CPU.
func (r *reader) caches(cpus CPUSet) ([]CPUSet, error) {
	var caches []CPUSet
	for left := cpus; left.Len() > 0; {
		first := left.cpus[0]
		shared, err := r.lastLevelCache(first)
		if err != nil {
			return nil, err
		}
		cache := left
		if shared.Contains(first) {
			cache = left.Intersect(shared)
		}
		caches = append(caches, cache)
		left = left.Minus(cache)
	}
	return caches, nil
}

// lastLevelCache returns the CPUs that share a last-level cache with cpu. The set is empty if the
// machine does not report caches, as on some VMs. The cache's index varies by machine, and attributes
// that the firmware omits have no file (drivers/base/cacheinfo.c, cache_default_attrs_is_visible).
func (r *reader) lastLevelCache(cpu int) (CPUSet, error) {
	dir := filepath.Join(r.cpuDir(cpu), "cache")
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return CPUSet{}, nil
	}
	if err != nil {
		return CPUSet{}, err
	}

	var last CPUSet
	var highest int64
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), "index") {
			continue
		}

		index := filepath.Join(dir, e.Name())
		kind, err := os.ReadFile(filepath.Join(index, "type"))
		if errors.Is(err, fs.ErrNotExist) || strings.TrimSpace(string(kind)) == "Instruction" {
			continue
		}
		if err != nil {
			return CPUSet{}, err
		}

		level, err := readInt(filepath.Join(index, "level"))
		if errors.Is(err, fs.ErrNotExist) || err == nil && level <= highest {
			continue
		}
		if err != nil {
			return CPUSet{}, err
		}

		shared, err := readCPUSet(filepath.Join(index, "shared_cpu_list"))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return CPUSet{}, err
		}

		last = shared
		highest = level
	}
	return last, nil
}

// sockets returns the physical package IDs of cpus in ascending order. If an ID is unknown, its file is
// missing or contains -1.
func (r *reader) sockets(cpus CPUSet) ([]int, error) {
	var sockets []int
	for _, cpu := range cpus.cpus {
		id, err := readInt(filepath.Join(r.cpuDir(cpu), "topology/physical_package_id"))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if id >= 0 && !slices.Contains(sockets, int(id)) {
			sockets = append(sockets, int(id))
		}
	}

	slices.Sort(sockets)
	return sockets, nil
}
