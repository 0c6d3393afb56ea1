package cgroup

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// The methods in this file return the control files whose limits a fault lowers temporarily, together
// with the current values. The caller computes and sets FileChange.New.

// CPUControl returns the CPU limit file, the CFS period and the millicores available to the cgroup. That
// is the minimum of its own limit, its ancestors' limits and the size of its cpuset.
func (g *Group) CPUControl() (file change.FileChange, periodMicros, millicores int64, err error) {
	at, err := g.changeable("cpu")
	if err != nil {
		return file, 0, 0, err
	}

	own, err := g.fs.readCPULimit(at.dir)
	if err != nil {
		return file, 0, 0, err
	}
	// The kernel rejects a limit below the burst, and writing the limit may change the burst. See
	// burst.go.
	if burst, err := g.fs.readBurst(at.dir, own); err != nil || burst > 0 {
		return file, 0, 0, cmp.Or(err,
			fmt.Errorf("CPU burst is enabled (%s): disable it first, with `mooringctl resize INSTANCE --cpu-burst 0` or with the tool that set it", g.fs.burstFile()))
	}

	over, err := g.ancestors(g.controllerKey("cpu"), at)
	if err != nil {
		return file, 0, 0, err
	}

	all, err := g.allCPUs()
	if err != nil {
		return file, 0, 0, err
	}

	millicores = all * 1000
	for _, p := range append([]location{at}, over...) {
		limit, err := g.fs.cpuOf(p.dir)
		if err != nil {
			return file, 0, 0, err
		}
		if above(millicores, limit) {
			millicores = limit
		}
	}

	name := "cpu.max"
	if g.fs.version == 1 {
		name = "cpu.cfs_quota_us"
	}
	return at.file(name, ""), own.period, millicores, nil
}

// Own contains a cgroup's own limits, ignoring its ancestors, in the format of a container runtime
// update. The runtime treats 0 as "unchanged", so "unlimited" needs a different value.
type Own struct {
	// QuotaMicros is -1 if unlimited.
	QuotaMicros, PeriodMicros int64
	// MemoryBytes is math.MaxInt64 if unlimited (page_counter_memparse in mm/page_counter.c). With -1,
	// runc would also allow swap, and CRI-O would reject the update.
	MemoryBytes int64
	// MemoryHighBytes is 0 without that threshold.
	MemoryHighBytes int64
	// Shares is the CPU weight as shares if the weight tracks the CPU limit, and 0 otherwise.
	Shares int64
}

// OwnLimits returns the cgroup's limits for a container runtime update. If the cgroup may swap,
// MemoryBytes is 0, because the runtime disables swap when it sets a memory limit.
func (g *Group) OwnLimits() (Own, error) {
	cpu, err := g.changeable("cpu")
	if err != nil {
		return Own{}, err
	}
	l, err := g.fs.containerCPULimit(cpu.dir)
	if err != nil {
		return Own{}, err
	}
	memory, err := g.changeable("memory")
	if err != nil {
		return Own{}, err
	}
	own := Own{}

	own.MemoryBytes, err = g.fs.containerMemoryLimit(memory.dir)
	if err != nil {
		return Own{}, err
	}

	own.MemoryHighBytes, err = g.fs.readHigh(memory.dir)
	if err != nil {
		return Own{}, err
	}

	swaps, err := g.fs.maySwap(memory.dir, own.MemoryBytes)
	if err != nil {
		return Own{}, err
	}
	switch {
	case swaps:
		own.MemoryBytes = 0
	case own.MemoryBytes == 0:
		own.MemoryBytes = math.MaxInt64
	}
	own.QuotaMicros = l.quota
	own.PeriodMicros = l.period
	if l.quota <= 0 {
		own.QuotaMicros = -1
		return own, nil
	}
	follows, err := g.fs.weightFormula(cpu, l.millicores())
	if err != nil {
		return Own{}, err
	}
	if follows != nil {
		own.Shares = sharesOf(l.millicores())
	}
	return own, nil
}

// maySwap reports whether a cgroup with the given memory limit may use swap.
func (f *FS) maySwap(dir string, limit int64) (bool, error) {
	name := "memory.swap.max"
	if f.version == 1 {
		name = "memory.memsw.limit_in_bytes"
	}

	v, err := readValue(filepath.Join(dir, name))
	if errors.Is(err, os.ErrNotExist) {
		return false, nil // the kernel has no swap accounting
	}
	if err != nil {
		return false, err
	}
	if f.version == 2 {
		return v != "0", nil
	}
	return v != strconv.FormatInt(limit, 10), nil
}

// allCPUs counts the CPUs that the cgroup's processes may run on.
func (g *Group) allCPUs() (int64, error) {
	var s Stat
	if err := g.readCPUSet(&s); err != nil {
		return 0, err
	}
	if s.CPUs == "" {
		var err error

		s.CPUs, _, err = g.fs.effective(g.fs.hierarchy("cpuset"))
		if err != nil {
			return 0, fmt.Errorf("read the node's CPUs: %w", err)
		}
	}
	l, err := parseList(s.CPUs)
	if err != nil {
		return 0, err
	}
	var n int64
	for _, s := range l {
		n += int64(s.last - s.first + 1)
	}
	return n, nil
}

// errNoHigh explains why the memory pressure fault is unavailable on cgroup v1.
var errNoHigh = errors.New("cgroup v1 has no limit that reclaims memory without OOM kills (memory.high): " +
	"use memory-load instead, or boot the node with cgroup v2")

// HighControl returns the memory.high file, its value (0 if unlimited) and the current usage in bytes.
// Above memory.high, the kernel reclaims memory and throttles processes, but never kills them.
func (g *Group) HighControl() (file change.FileChange, limit, used int64, err error) {
	if g.fs.version == 1 {
		return file, 0, 0, errNoHigh
	}
	at, err := g.changeable("memory")
	if err != nil {
		return file, 0, 0, err
	}

	limit, err = readBytes(filepath.Join(at.dir, "memory.high"))
	if err != nil {
		return file, 0, 0, notEnabled(err, "memory")
	}

	used, err = readBytes(filepath.Join(at.dir, "memory.current"))
	if err != nil {
		return file, 0, 0, err
	}

	return at.file("memory.high", ""), limit, used, nil
}

// ThreadControl returns the pids.max file, its value (0 if unlimited) and the number of threads in the
// cgroup and its descendants.
func (g *Group) ThreadControl() (file change.FileChange, limit, running int64, err error) {
	at, err := g.changeable("pids")
	if err != nil {
		return file, 0, 0, err
	}

	limit, err = readBytes(filepath.Join(at.dir, "pids.max"))
	if err != nil {
		return file, 0, 0, notEnabled(err, "pids")
	}

	running, err = readInt(filepath.Join(at.dir, "pids.current"))
	if err != nil {
		return file, 0, 0, err
	}

	return at.file("pids.max", ""), limit, running, nil
}

// DiskControls returns the file for each I/O limit, by io.max key such as "rbps". On cgroup v2 the file
// is always io.max. On v1 each limit has its own file.
func (g *Group) DiskControls() (map[string]change.FileChange, error) {
	controller := "blkio"
	if g.fs.version == 2 {
		controller = "io"
	}

	at, err := g.changeable(controller)
	if err != nil {
		return nil, err
	}

	files := map[string]change.FileChange{}
	for _, key := range ioMaxKeys() {
		name := "io.max"
		if g.fs.version == 1 {
			name = throttleFile(key)
		}
		if !isFile(filepath.Join(at.dir, name)) {
			return nil, fmt.Errorf("%s: %w; the node's administrator must enable it in cgroup.subtree_control, from the root downward",
				name, notEnabled(os.ErrNotExist, controller))
		}
		files[key] = at.file(name, "")
	}
	return files, nil
}

// throttleFile returns the cgroup v1 file that corresponds to an io.max key.
func throttleFile(key string) string {
	direction := "read"
	what := key[1:]
	if key[0] == 'w' {
		direction = "write"
	}
	return "blkio.throttle." + direction + "_" + what + "_device"
}

// ProbeHigh is like ProbeLimits, but tests memory.high.
func (f *FS) ProbeHigh() (detail string, err error) {
	if f.version == 1 {
		return "", errNoHigh
	}
	return f.probeOne("memory", probeWrite{change.File, "memory.high", "67108864"})
}

// ProbeThreads is like ProbeLimits, but tests pids.max.
func (f *FS) ProbeThreads() (detail string, err error) {
	return f.probeOne("pids", probeWrite{change.File, "pids.max", "100"})
}

// ProbeDisk is like ProbeLimits, but tests an I/O limit on a disk, given as "major:minor".
func (f *FS) ProbeDisk(disk string) (detail string, err error) {
	if f.version == 1 {
		return f.probeOne("blkio", probeWrite{change.File, throttleFile("riops"), disk + " 1000"})
	}
	return f.probeOne("io", probeWrite{change.File, "io.max", disk + " riops=1000"})
}

func (f *FS) probeOne(controller string, w probeWrite) (string, error) {
	return f.probe([]string{controller}, func(string) ([]probeWrite, error) { return []probeWrite{w}, nil })
}

// Held returns how often the kernel has enforced the limit in c's file since the cgroup was created, by
// counter name. For disks, it counts all requests that were subject to the limit.
func Held(c change.FileChange) (map[string]uint64, error) {
	dir, file := filepath.Split(c.Path)
	count := func(from, key string) (map[string]uint64, error) {
		keys, err := readKeys(filepath.Join(dir, from))
		if err != nil {
			return nil, gone(err)
		}
		return map[string]uint64{from + " " + key: uint64(keys[key])}, nil
	}
	switch file {
	case "cpu.max", "cpu.cfs_quota_us":
		return count("cpu.stat", "nr_throttled")
	case "memory.high":
		return count("memory.events", "high")
	case "pids.max":
		return count("pids.events", "max")
	case "io.max":
		return diskRequestsV2(dir, c.New)
	}

	if strings.HasPrefix(file, "blkio.throttle.") {
		return diskRequestsV1(dir, file, c.New)
	}
	return nil, nil
}

// diskRequestsV2 returns the read or write request counts for the directions that limit restricts. Lines in
// io.stat look like "8:0 rbytes=1 wbytes=2 rios=3 wios=4 …".
func diskRequestsV2(dir, limit string) (map[string]uint64, error) {
	device, _, _ := strings.Cut(limit, " ")
	content, err := os.ReadFile(filepath.Join(dir, "io.stat"))
	if err != nil {
		return nil, gone(err)
	}

	held := map[string]uint64{}
	for _, kind := range []string{"r", "w"} {
		if strings.Contains(limit, " "+kind) {
			held[kind+"ios"] = field(string(content), device, kind+"ios=")
		}
	}
	return held, nil
}

// diskRequestsV1 counts requests from blkio.throttle.io_serviced, whose lines read
// "8:0 Read 3".
func diskRequestsV1(dir, file, limit string) (map[string]uint64, error) {
	device, _, _ := strings.Cut(limit, " ")
	content, err := os.ReadFile(filepath.Join(dir, "blkio.throttle.io_serviced"))
	if err != nil {
		return nil, gone(err)
	}
	kind := "Read"
	if strings.HasPrefix(file, "blkio.throttle.write") {
		kind = "Write"
	}
	return map[string]uint64{kind: field(string(content), device+" "+kind, "")}, nil
}

// field returns the number after prefix in the line that begins with start, or 0 if not found.
func field(content, start, prefix string) uint64 {
	for line := range strings.Lines(content) {
		rest, ok := strings.CutPrefix(line, start+" ")
		for word := range strings.FieldsSeq(rest) {
			text, has := strings.CutPrefix(word, prefix)
			if !ok || !has {
				continue
			}
			var n uint64
			if _, err := fmt.Sscan(text, &n); err == nil {
				return n
			}
		}
	}
	return 0
}
