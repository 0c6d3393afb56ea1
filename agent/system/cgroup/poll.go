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
	files   []polledFile
	cpuUnit time.Duration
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

// OpenPoller opens the cgroup's files. The caller closes the result.
func (g *Group) OpenPoller() (*Poller, error) {
	// Only the kernel's files are never replaced, and fail when their cgroup is removed.
	var fs unix.Statfs_t
	if err := unix.Statfs(g.main().dir, &fs); err != nil {
		return nil, fmt.Errorf("poll cgroup %q: %w", g.Path(), gone(err))
	}
	if fs.Type != unix.CGROUP_SUPER_MAGIC && fs.Type != unix.CGROUP2_SUPER_MAGIC {
		return nil, fmt.Errorf("poll cgroup %q: it is not on a cgroup file system", g.Path())
	}
	p, files := &Poller{cpuUnit: time.Microsecond}, g.polledFiles2
	if g.fs.version == 1 {
		p.cpuUnit, files = time.Nanosecond, g.polledFiles1
	}
	for _, f := range files() {
		var err error
		f.fd, err = unix.Open(f.dir+"/"+f.name, unix.O_RDONLY|unix.O_CLOEXEC, 0)
		if err == nil {
			p.files = append(p.files, f)
		} else if !errors.Is(err, unix.ENOENT) {
			p.Close()
			return nil, fmt.Errorf("open %s of cgroup %q: %w", f.name, g.Path(), err)
		}
	}
	return p, nil
}

func (g *Group) polledFiles1() []polledFile {
	cpu, memory := g.locations["cpu"].dir, g.main().dir
	files := []polledFile{
		{dir: memory, name: "memory.usage_in_bytes", value: polledMemory},
		{dir: memory, name: "memory.oom_control", key: "oom_kill "},
	}
	if at, ok := g.locations["cpuacct"]; ok && at.path != "/" {
		files = append(files, polledFile{dir: at.dir, name: "cpuacct.usage", value: polledCPU})
	}
	return slices.Concat(files, polledThrottling(cpu, "throttled_time "),
		polledLimits(cpu, "cpu.cfs_quota_us", "cpu.cfs_period_us", g.fs.burstFile()),
		polledLimits(memory, "memory.limit_in_bytes"), g.polledCpuset("cpuset.effective_cpus", "cpuset.effective_mems"))
}

func (g *Group) polledFiles2() []polledFile {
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
	return slices.Concat(files, polledThrottling(dir, "throttled_usec "),
		polledLimits(dir, "cpu.max", g.fs.burstFile(), "memory.max"),
		g.polledCpuset("cpuset.cpus.effective", "cpuset.mems.effective"))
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
		at.dir, at.path = path.Dir(at.dir), path.Dir(at.path)
	}
	return []polledFile{{dir: at.dir, name: cpus}, {dir: at.dir, name: mems}}
}

// Read reads the files into a buffer of at least one page. It fails if the cgroup was removed.
func (p *Poller) Read(buffer []byte) (Poll, error) {
	var poll Poll
	for i := range p.files {
		f := &p.files[i]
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
	for _, f := range p.files {
		_ = unix.Close(f.fd) // it was only read
	}
	p.files = nil
}
