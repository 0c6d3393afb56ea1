package cgroup

import (
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// LimitFiles is the maximum number of files that one Limits keeps open.
const LimitFiles = 5

// Limits reads a cgroup's limits for frequent polling. It keeps the control files open, so each read is
// one system call and eight times as fast. Create it with Group.OpenLimits.
//
// If a control file is missing, the error wraps fs.ErrNotExist. After the cgroup is removed or
// recreated, reads return ErrGone. Reads are safe for concurrent use.
type Limits struct {
	version int
	files   map[string]int // descriptors by name
}

// limitFiles lists the control files by cgroup version and controller.
var limitFiles = map[int]map[string][]string{
	1: {
		"cpu":    {"cpu.cfs_quota_us", "cpu.cfs_period_us"},
		"memory": {"memory.limit_in_bytes"},
		"cpuset": {"cpuset.effective_cpus", "cpuset.effective_mems"},
	},
	2: {"cpu": {"cpu.max"}, "memory": {"memory.max"}, "cpuset": {"cpuset.cpus.effective", "cpuset.mems.effective"}},
}

// LimitPaths returns the paths of the cgroup's CPU and memory limit files.
func (g *Group) LimitPaths() []string {
	var paths []string
	for _, controller := range []string{"cpu", "memory"} {
		if at, ok := g.locations[g.controllerKey(controller)]; ok {
			for _, name := range limitFiles[g.fs.version][controller] {
				paths = append(paths, filepath.Join(at.dir, name))
			}
		}
	}
	return paths
}

// OpenLimits opens the control files. The caller closes them.
func (g *Group) OpenLimits() (*Limits, error) {
	l := &Limits{version: g.fs.version, files: map[string]int{}}
	for controller, names := range limitFiles[g.fs.version] {
		at, ok := g.locations[g.controllerKey(controller)]
		for _, name := range names {
			if !ok {
				continue
			}
			fd, err := unix.Open(filepath.Join(at.dir, name), unix.O_RDONLY|unix.O_CLOEXEC, 0)
			if isMissing(err) {
				continue
			}
			if err != nil {
				return nil, errors.Join(fmt.Errorf("open %s of cgroup %q: %w", name, g.Path(), gone(err)), l.Close())
			}
			l.files[name] = fd
		}
	}

	if err := g.check(); err != nil { // the cgroup may have been recreated
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// Close closes the files. Do not read afterwards.
func (l *Limits) Close() error {
	var errs []error
	for _, fd := range l.files {
		errs = append(errs, unix.Close(fd))
	}
	l.files = nil
	return errors.Join(errs...)
}

// CPUMillicores returns the CPU limit, or 0 if unlimited.
func (l *Limits) CPUMillicores() (int64, error) {
	if l.version == 2 {
		text, err := l.read("cpu.max")
		if err != nil {
			return 0, err
		}
		limit, err := parseCPUMax(text)
		return limit.millicores(), err
	}

	quota, err := l.number("cpu.cfs_quota_us")
	if err != nil {
		return 0, err
	}

	period, err := l.number("cpu.cfs_period_us")
	return cpuLimit{quota: quota, period: period}.millicores(), err
}

// MemoryBytes returns the memory limit, or 0 if unlimited.
func (l *Limits) MemoryBytes() (int64, error) {
	name := "memory.max"
	if l.version == 1 {
		name = "memory.limit_in_bytes"
	}

	text, err := l.read(name)
	if err != nil {
		return 0, err
	}

	n, err := parseBytes(text)
	if n == math.MaxInt64 {
		n = 0
	}
	return n, err
}

// CPUs and MemoryNodes return the effective cpuset in the kernel's list format.
func (l *Limits) CPUs() (string, error) {
	if l.version == 1 {
		return l.read("cpuset.effective_cpus")
	}
	return l.read("cpuset.cpus.effective")
}

func (l *Limits) MemoryNodes() (string, error) {
	if l.version == 1 {
		return l.read("cpuset.effective_mems")
	}
	return l.read("cpuset.mems.effective")
}

func (l *Limits) number(name string) (int64, error) {
	text, err := l.read(name)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(text, 10, 64)
}

// read returns the first line of a file.
func (l *Limits) read(name string) (string, error) {
	fd, ok := l.files[name]
	if !ok {
		return "", fmt.Errorf("read %s: %w", name, unix.ENOENT)
	}

	var b [4096]byte // the kernel returns at most one page for these files
	for {
		n, err := unix.Pread(fd, b[:], 0)
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if err != nil {
			return "", fmt.Errorf("read %s: %w", name, gone(err))
		}
		line, _, _ := strings.Cut(string(b[:n]), "\n")
		return line, nil
	}
}
