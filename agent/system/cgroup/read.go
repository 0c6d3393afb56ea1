package cgroup

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/mooring-dev/mooring/agent/system/safefile"
)

// unlimited is the threshold from which a cgroup v1 memory limit means "no limit". The kernel shows the
// largest multiple of the page size below 2^63.
const unlimited = math.MaxInt64 - 1<<20

func isNoDevice(err error) bool { return errors.Is(err, syscall.ENODEV) }

// readValue returns the first line of a control file without its newline.
func readValue(name string) (string, error) {
	b, err := safefile.ReadKernelFile(name)
	if err != nil {
		return "", err
	}
	line, _, _ := strings.Cut(string(b), "\n")
	return line, nil
}

func readWords(name string) ([]string, error) {
	v, err := readValue(name)
	return strings.Fields(v), err
}

// readBytes reads a memory size. It returns 0 for "max" and its cgroup v1 equivalents.
func readBytes(name string) (int64, error) {
	v, err := readValue(name)
	if err != nil {
		return 0, err
	}

	n, err := parseBytes(v)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", name, err)
	}
	if n == math.MaxInt64 {
		return 0, nil
	}
	return n, nil
}

// parseBytes parses a memory size from a control file. math.MaxInt64 means unlimited.
func parseBytes(s string) (int64, error) {
	if s == "max" || s == "-1" {
		return math.MaxInt64, nil
	}
	n, err := strconv.ParseUint(s, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%q is not a size in bytes", s)
	}
	if n >= unlimited {
		return math.MaxInt64, nil
	}
	return int64(n), nil
}

// maxQuota, in microseconds, is above the kernel's maximum (max_cfs_runtime in kernel/sched/core.c), but
// can be multiplied by 1000 without overflow.
const maxQuota = 1 << 50

// cpuLimit is a CFS bandwidth limit in microseconds. A quota of -1 means unlimited.
type cpuLimit struct {
	quota, period int64
}

// parseCPUMax reads "max 100000", "200000 100000" or a quota alone, which
// leaves the period 0.
func parseCPUMax(s string) (cpuLimit, error) {
	f := strings.Fields(s)
	l := cpuLimit{quota: -1}
	var err error
	ok := len(f) == 1 || len(f) == 2
	if ok && f[0] != "max" {
		l.quota, err = strconv.ParseInt(f[0], 10, 64)
		ok = err == nil && l.quota > 0 && l.quota <= maxQuota
	}
	if ok && len(f) == 2 {
		l.period, err = strconv.ParseInt(f[1], 10, 64)
		ok = err == nil && l.period > 0 && l.period <= maxQuota
	}

	if !ok {
		return cpuLimit{}, fmt.Errorf("%q is not a CPU limit", s)
	}
	return l, nil
}

// millicores returns the limit in millicores, or 0 if unlimited.
func (l cpuLimit) millicores() int64 {
	if l.quota < 0 || l.period <= 0 {
		return 0
	}
	return l.quota * 1000 / l.period
}

// readCPULimit reads a cgroup's CPU limit. A missing cpu.max (root cgroup or disabled controller) means
// unlimited.
func (f *FS) readCPULimit(dir string) (cpuLimit, error) {
	if f.version == 2 {
		v, err := readValue(filepath.Join(dir, "cpu.max"))
		if errors.Is(err, os.ErrNotExist) {
			return cpuLimit{quota: -1, period: defaultPeriod}, nil
		}
		if err != nil {
			return cpuLimit{}, err
		}

		l, err := parseCPUMax(v)
		if err != nil || l.period == 0 {
			return cpuLimit{}, fmt.Errorf("%s: %q is not a CPU limit and a period", filepath.Join(dir, "cpu.max"), v)
		}
		return l, nil
	}

	quota, err := readInt(filepath.Join(dir, "cpu.cfs_quota_us"))
	if err != nil {
		return cpuLimit{}, err
	}

	period, err := readInt(filepath.Join(dir, "cpu.cfs_period_us"))
	if err != nil {
		return cpuLimit{}, err
	}
	if quota > maxQuota || period <= 0 || period > maxQuota {
		return cpuLimit{}, fmt.Errorf("CPU limit in %s is out of range: quota %d, period %d", dir, quota, period)
	}
	return cpuLimit{quota: quota, period: period}, nil
}

// readMemoryLimit returns a cgroup's memory limit in bytes, or 0 if unlimited.
func (f *FS) readMemoryLimit(dir string) (int64, error) {
	name := "memory.max"
	if f.version == 1 {
		name = "memory.limit_in_bytes"
	}
	n, err := readBytes(filepath.Join(dir, name))
	if f.version == 2 && errors.Is(err, os.ErrNotExist) {
		return 0, nil
	}
	return n, err
}

func readInt(name string) (int64, error) {
	v, err := readValue(name)
	if err != nil {
		return 0, err
	}
	n, err := strconv.ParseInt(v, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%s: %q is not a number", name, v)
	}
	return n, nil
}

// readKeys reads a flat file of "key value" lines, such as memory.stat.
func readKeys(name string) (map[string]int64, error) {
	data, err := safefile.ReadKernelFile(name)
	if err != nil {
		return nil, err
	}
	keys, err := parseKeys(string(data))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return keys, nil
}

func parseKeys(text string) (map[string]int64, error) {
	keys := make(map[string]int64, strings.Count(text, "\n"))
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		key, value, ok := strings.Cut(line, " ")
		n, err := strconv.ParseUint(value, 10, 64)
		if !ok || err != nil {
			return nil, fmt.Errorf("line %q is not a key and a number", line)
		}
		keys[key] = int64(min(n, math.MaxInt64))
	}
	return keys, nil
}

// parseNodeStat sums the named lines of memory.numa_stat by node, and multiplies the sums by unit. Lines
// look like "anon N0=1 N1=2" on cgroup v2 and "total=3 N0=1 N1=2" on v1. It returns nil if no line
// matches.
func parseNodeStat(text string, unit int64, names ...string) (map[int]int64, error) {
	var nodes map[int]int64
	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		if len(f) == 0 {
			continue
		}

		name, _, _ := strings.Cut(f[0], "=")
		if !slices.Contains(names, name) {
			continue
		}
		if nodes == nil {
			nodes = make(map[int]int64)
		}

		for _, item := range f[1:] {
			node, value, err := parseNodeItem(item)
			if err != nil {
				return nil, err
			}
			if value > (math.MaxInt64-nodes[node])/unit {
				return nil, fmt.Errorf("%q is too large", item)
			}
			nodes[node] += value * unit
		}
	}
	return nodes, nil
}

func parseNodeItem(item string) (node int, value int64, err error) {
	key, number, ok := strings.Cut(item, "=")
	id, isNode := strings.CutPrefix(key, "N")
	if !ok || !isNode {
		return 0, 0, fmt.Errorf("%q is not a node and a number", item)
	}

	n, err := strconv.ParseUint(id, 10, 16)
	if err != nil {
		return 0, 0, fmt.Errorf("%q is not a node and a number", item)
	}

	value, err = strconv.ParseInt(number, 10, 64)
	if err != nil || value < 0 {
		return 0, 0, fmt.Errorf("%q is not a node and a number", item)
	}
	return int(n), value, nil
}

func readNodeStat(name string, unit int64, names ...string) (map[int]int64, error) {
	data, err := safefile.ReadKernelFile(name)
	if err != nil {
		return nil, err
	}
	nodes, err := parseNodeStat(string(data), unit, names...)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return nodes, nil
}
