package cgroup

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"path"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// Poller tells whether a cgroup's Stat has changed, with one system call per file. It is not safe for concurrent use.
type Poller struct {
	// counters change by themselves, and settings after a write to one of sources, or if a CPU or memory goes offline.
	counters, settings []polledFile
	sources            []string
	cpuUnit            time.Duration

	rewrites *Rewrites
	// marked is Rewrites.flushed when the sources were marked, and watched is true if that has succeeded.
	marked  time.Time
	watched bool
	// checksum covers the settings. They were read at this Rewrites.version.
	checksum uint32
	version  uint64
}

// Poll is a reading of a Poller.
type Poll struct {
	// CPUUsage and MemoryUsageBytes are as in Stat.
	CPUUsage         time.Duration
	MemoryUsageBytes int64
	// Checksum covers the limits, the cpuset, and the throttled time and OOM kills of the cgroup and its parent. It also
	// changes when a controller is enabled, whose files only a new Poller reads.
	Checksum uint32
}

type polledValue int

const (
	polledChecksum polledValue = iota
	polledCPU
	polledMemory
)

type polledFile struct {
	dir, name string
	// key is the start of the only line that matters, if there are several.
	key   string
	value polledValue
	fd    int
}

// OpenPoller opens the cgroup's files. rewrites may be nil. The caller closes the result.
func (g *Group) OpenPoller(rewrites *Rewrites) (*Poller, error) {
	// Only the kernel's files are never replaced, and fail when their cgroup is removed.
	var fs unix.Statfs_t
	if err := unix.Statfs(g.main().dir, &fs); err != nil {
		return nil, fmt.Errorf("poll cgroup %q: %w", g.Path(), gone(err))
	}
	if fs.Type != unix.CGROUP_SUPER_MAGIC && fs.Type != unix.CGROUP2_SUPER_MAGIC {
		return nil, fmt.Errorf("poll cgroup %q: it is not on a cgroup file system", g.Path())
	}

	p := &Poller{cpuUnit: time.Microsecond, rewrites: rewrites}
	files := g.polledFiles2
	if g.fs.version == 1 {
		p.cpuUnit = time.Nanosecond
		files = g.polledFiles1
	}

	counters, limits, cpuset := files()
	p.sources = g.cpusetSources()
	for _, f := range limits {
		p.sources = append(p.sources, f.dir+"/"+f.name)
	}

	var err error
	p.counters, err = openPolled(counters)
	if err == nil {
		p.settings, err = openPolled(slices.Concat(limits, cpuset))
	}
	if err != nil {
		p.Close()
		return nil, fmt.Errorf("poll cgroup %q: %w", g.Path(), err)
	}
	return p, nil
}

// openPolled opens those of the files that exist. After an error, it returns the ones that are open.
func openPolled(files []polledFile) (opened []polledFile, err error) {
	for _, f := range files {
		f.fd, err = unix.Open(f.dir+"/"+f.name, unix.O_RDONLY|unix.O_CLOEXEC, 0)
		if errors.Is(err, unix.ENOENT) {
			continue
		}
		if err != nil {
			return opened, fmt.Errorf("open %s: %w", f.name, err)
		}
		opened = append(opened, f)
	}
	return opened, nil
}

func (g *Group) polledFiles1() (counters, limits, cpuset []polledFile) {
	cpu := g.locations["cpu"].dir
	memory := g.main().dir
	files := []polledFile{
		{dir: memory, name: "memory.usage_in_bytes", value: polledMemory},
		{dir: memory, name: "memory.oom_control", key: "oom_kill "},
	}
	if at, ok := g.locations["cpuacct"]; ok && at.path != "/" {
		files = append(files, polledFile{dir: at.dir, name: "cpuacct.usage", value: polledCPU})
	}

	counters = slices.Concat(files, polledThrottling(cpu, "throttled_time "))
	limits = slices.Concat(polledLimits(cpu, "cpu.cfs_quota_us", "cpu.cfs_period_us", g.fs.burstFile()),
		polledLimits(memory, "memory.limit_in_bytes"))
	return counters, limits, g.polledCpuset("cpuset.effective_cpus", "cpuset.effective_mems")
}

func (g *Group) polledFiles2() (counters, limits, cpuset []polledFile) {
	dir := g.main().dir
	files := []polledFile{
		{dir: dir, name: "memory.current", value: polledMemory},
		{dir: dir, name: "cpu.stat", key: "usage_usec ", value: polledCPU},
		{dir: dir, name: "memory.events", key: "oom_kill "},
		{dir: PodPath(dir), name: "memory.events", key: "oom_kill "},
	}
	if !isFile(dir+"/cpu.max") || !isFile(dir+"/cpuset.cpus") {
		files = append(files, polledLimits(dir, "cgroup.controllers")...)
	}

	counters = slices.Concat(files, polledThrottling(dir, "throttled_usec "))
	limits = polledLimits(dir, "cpu.max", g.fs.burstFile(), "memory.max")
	return counters, limits, g.polledCpuset("cpuset.cpus.effective", "cpuset.mems.effective")
}

// polledThrottling returns the files of readCPUStat and ThrottledAbove.
func polledThrottling(dir, key string) []polledFile {
	if isFile(dir + "/cpu.stat.local") {
		return []polledFile{{dir: dir, name: "cpu.stat.local", key: key}}
	}
	return []polledFile{{dir: dir, name: "cpu.stat", key: key}, {dir: PodPath(dir), name: "cpu.stat", key: key}}
}

// polledLimits includes the scope around crun's subgroup.
func polledLimits(dir string, names ...string) (files []polledFile) {
	for _, dir := range slices.Compact([]string{dir, ContainerPath(dir)}) {
		for _, name := range names {
			files = append(files, polledFile{dir: dir, name: name})
		}
	}
	return files
}

// polledCpuset returns the files of readCPUSet.
func (g *Group) polledCpuset(cpus, mems string) []polledFile {
	at, ok := g.locations[g.controllerKey("cpuset")]
	if !ok {
		return nil
	}
	for at.path != "/" && !isFile(at.dir+"/"+cpus) {
		at.dir = path.Dir(at.dir)
		at.path = path.Dir(at.path)
	}
	return []polledFile{{dir: at.dir, name: cpus}, {dir: at.dir, name: mems}}
}

// cpusetSources returns the files that determine the effective cpuset, which the ancestors restrict.
func (g *Group) cpusetSources() (paths []string) {
	at, ok := g.locations[g.controllerKey("cpuset")]
	for ok && at.path != "/" {
		paths = append(paths, at.dir+"/cpuset.cpus", at.dir+"/cpuset.mems")
		at.dir = path.Dir(at.dir)
		at.path = path.Dir(at.path)
	}
	return paths
}

// Read reads the files into a buffer of at least one page. It fails if the cgroup was removed.
func (p *Poller) Read(buffer []byte) (Poll, error) {
	r := p.rewrites
	if r != nil && !p.marked.Equal(r.flushed) { // before the reading, so that no write falls between the two
		p.marked = r.flushed
		p.watched = r.watch(p.sources)
	}

	settings, err := p.read(p.settings, 0, buffer)
	if err != nil {
		return Poll{}, err
	}

	p.checksum = settings.Checksum
	if r != nil {
		p.version = r.version
	}
	return p.read(p.counters, p.checksum, buffer)
}

// ReadUnlessKnown is like Read, but skips the settings unless one may have been written before Rewrites.Check. It misses
// CPUs and memory nodes that go offline.
func (p *Poller) ReadUnlessKnown(buffer []byte) (Poll, error) {
	if !p.watched || p.version != p.rewrites.version {
		return p.Read(buffer)
	}
	return p.read(p.counters, p.checksum, buffer)
}

// read continues a checksum with some files.
func (p *Poller) read(files []polledFile, checksum uint32, buffer []byte) (Poll, error) {
	poll := Poll{Checksum: checksum}
	for i := range files {
		f := &files[i]
		line, err := f.read(buffer)
		var n int64
		if err == nil && f.value != polledChecksum {
			n, err = strconv.ParseInt(string(bytes.TrimSpace(line)), 10, 64)
		}

		switch {
		case err != nil:
			return Poll{}, fmt.Errorf("read %s/%s: %w", f.dir, f.name, gone(err))
		case f.value == polledCPU:
			poll.CPUUsage = time.Duration(n) * p.cpuUnit
		case f.value == polledMemory:
			poll.MemoryUsageBytes = n
		default:
			poll.Checksum = crc32.Update(poll.Checksum, crc32.IEEETable, line)
		}
	}
	return poll, nil
}

// read returns the rest of the key's line. A read at offset 0 generates the file again (fs/seq_file.c).
func (f *polledFile) read(buffer []byte) ([]byte, error) {
	n, err := unix.Pread(f.fd, buffer, 0)
	if err != nil {
		return nil, err
	}
	for line := range bytes.Lines(buffer[:n]) {
		if rest, ok := bytes.CutPrefix(line, []byte(f.key)); ok {
			return rest, nil
		}
	}
	return nil, nil
}

// Close closes the files.
func (p *Poller) Close() {
	for _, f := range slices.Concat(p.counters, p.settings) {
		_ = unix.Close(f.fd) // it was only read
	}
	p.counters = nil
	p.settings = nil
}
