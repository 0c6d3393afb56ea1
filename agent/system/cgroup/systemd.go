package cgroup

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// Settings are the values of one cgroup that systemd rewrites from its own record, for example at a reload.
type Settings struct {
	// CPUMillicores and MemoryBytes are 0 without a limit.
	CPUMillicores, MemoryBytes int64
	// MemoryHighBytes is 0 without that threshold.
	MemoryHighBytes int64
	// CPUWeight is cpu.weight, or cpu.shares on cgroup v1. It is 0 without the controller.
	CPUWeight int64
	// NoSwap reports that memory.swap.max is 0.
	NoSwap bool
	// CPUs and Mems are the configured cpuset. systemd does not manage it on cgroup v1, where both are empty.
	CPUs, Mems string
}

// Settings reads the cgroup at path, which must be the same in all hierarchies.
func (f *FS) Settings(path string) (Settings, error) {
	cpu, errCPU := f.locate("cpu", path)
	memory, errMemory := f.locate("memory", path)
	if err := errors.Join(errCPU, errMemory); err != nil {
		return Settings{}, err
	}

	var s Settings
	var errWeight, errHigh error
	s.MemoryHighBytes, errHigh = f.readHigh(memory.dir)
	s.CPUMillicores, errCPU = f.cpuOf(cpu.dir)
	s.MemoryBytes, errMemory = f.readMemoryLimit(memory.dir)
	s.CPUWeight, errWeight = readInt(filepath.Join(cpu.dir, f.weightFile()))
	errs := []error{errCPU, errMemory, errHigh, ignoreMissing(errWeight)}
	if f.version == 2 {
		read := func(file string) string {
			text, err := readValue(filepath.Join(memory.dir, file))
			errs = append(errs, ignoreMissing(err))
			return text
		}
		s.NoSwap = read("memory.swap.max") == "0"
		s.CPUs = read("cpuset.cpus")
		s.Mems = read("cpuset.mems")
	}
	return s, gone(errors.Join(errs...))
}

func ignoreMissing(err error) error {
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}

// Growth is a write that raises or removes a CPU or memory limit.
type Growth struct {
	// Path is the cgroup's path below the root of its hierarchy.
	Path string
	// Size holds the new limit.
	Size Size
}

// GrowthOf returns the growth that a prepared change causes, or nil.
func (f *FS) GrowthOf(c change.FileChange) (*Growth, error) {
	dir := filepath.Dir(c.Path)
	switch filepath.Base(c.Path) {
	case "memory.max", "memory.limit_in_bytes":
		from, errOld := parseBytes(c.Old)
		to, errNew := parseBytes(c.New)
		if err := errors.Join(errOld, errNew); err != nil || to <= from {
			return nil, err
		}
		if to >= unlimited {
			to = 0
		}
		return &Growth{strings.TrimPrefix(dir, f.hierarchy("memory")), Size{MemoryBytes: &to}}, nil
	case "cpu.max", "cpu.cfs_quota_us":
		now, err := f.readCPULimit(dir)
		if err != nil {
			return nil, gone(err)
		}
		from := millicoresIn(c.Old, now.period)
		to := millicoresIn(c.New, now.period)
		if !above(to, from) {
			return nil, nil
		}
		return &Growth{strings.TrimPrefix(dir, f.hierarchy("cpu")), Size{CPUMillicores: &to}}, nil
	}
	return nil, nil
}

// millicoresIn converts a valid value of cpu.max or cpu.cfs_quota_us.
func millicoresIn(value string, period int64) int64 {
	text, _, _ := strings.Cut(value, " ")
	quota, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0 // "max"
	}
	return cpuLimit{quota: quota, period: period}.millicores()
}

// RoundCPU rounds a limit up to 1% of a CPU, the precision that systemd keeps across a reload.
func RoundCPU(millicores int64) int64 {
	if millicores <= 0 || millicores > maxQuota {
		return millicores
	}
	return (millicores + 9) / 10 * 10
}

// isSlice reports whether systemd created the cgroup, judging by its name.
func (p location) isSlice() bool { return strings.HasSuffix(p.path, ".slice") }
