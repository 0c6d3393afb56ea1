package cgroup

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"time"
)

// Stat contains a cgroup's limits and usage.
type Stat struct {
	// CPUMillicores and MemoryLimitBytes are the cgroup's own limits, or 0 if unlimited. An ancestor may
	// have lower limits.
	CPUMillicores    int64
	MemoryLimitBytes int64
	// CPUBurstMillicores is how far the cgroup may exceed its CPU limit in one period, using saved
	// quota.
	CPUBurstMillicores int64
	// CPUUsage and CPUThrottled are the total CPU time used and the total time throttled. On cgroup v1,
	// CPUUsage is 0 if the cpuacct directory is unknown.
	CPUUsage     time.Duration
	CPUThrottled time.Duration
	// MemoryUsageBytes is all charged memory, including page cache.
	MemoryUsageBytes int64
	// MemoryInUseBytes is the memory that cannot be reclaimed without swapping.
	//
	// On cgroup v2, it is anon + shmem + sock + unreclaimable kernel memory (kernel - slab_reclaimable
	// since Linux 5.18, otherwise slab_unreclaimable + kernel_stack + pagetables + percpu). Locked file
	// pages are not counted, because no supported engine locks any.
	//
	// On v1, it is rss + shmem + memory.kmem.usage_in_bytes, including descendants. All kernel memory
	// counts, because v1 does not report the reclaimable part.
	MemoryInUseBytes int64
	// SwappedBytes is the swap usage. MemoryUsageBytes and MemoryInUseBytes do not include it.
	SwappedBytes int64
	// InheritedBytes and MemoryHighBytes are for MemoryFloor, and Stat leaves them 0. See Group.InheritedMemory and
	// Group.MemoryHigh.
	InheritedBytes, MemoryHighBytes int64
	// OOMKills counts OOM-killed processes. On cgroup v2, it includes descendants.
	OOMKills int64
	// CPUs and MemoryNodes are the effective cpuset in the kernel's list format. If the cpuset
	// controller is disabled, they come from the nearest ancestor that has it, or are empty.
	CPUs        string
	MemoryNodes string
	// NodeBytes is the memory by NUMA node, or nil if the kernel does not report it. On cgroup v2 (since
	// Linux 5.9), it counts anonymous and shared memory, which migrates with the cpuset. Unmapped page
	// cache does not migrate (kernel/cgroup/cpuset.c). On v1, it counts all pages on the LRU lists.
	NodeBytes map[int]int64
}

// Stat reads the cgroup's limits and usage without blocking. The files are read in sequence, so the
// values of a busy cgroup may be slightly inconsistent.
func (g *Group) Stat() (Stat, error) {
	var s Stat
	if err := g.check(); err != nil {
		return s, err
	}

	read := g.stat2
	if g.fs.version == 1 {
		read = g.stat1
	}
	if err := read(&s); err != nil {
		return Stat{}, fmt.Errorf("read cgroup %q: %w", g.Path(), g.goneOr(err))
	}
	if err := g.readCPUSet(&s); err != nil {
		return Stat{}, fmt.Errorf("read cpuset of cgroup %q: %w", g.Path(), g.goneOr(err))
	}
	return s, nil
}

// OOMKillsAbove counts the OOM kills in the parent cgroup and its descendants, including removed ones.
// cgroup v2 counts each event in all ancestors (memcg_memory_event in include/linux/memcontrol.h),
// unless it is mounted with memory_localevents. The result is false on v1, and if the parent is the root
// or has no memory controller. The call does not block.
func (g *Group) OOMKillsAbove() (int64, bool, error) {
	if g.fs.version == 1 {
		return 0, false, nil
	}

	dir := PodPath(g.main().dir)
	keys, err := readKeys(filepath.Join(dir, "memory.events"))
	if errors.Is(err, os.ErrNotExist) {
		return 0, false, nil
	}
	if err != nil {
		return 0, false, fmt.Errorf("read cgroup above %q: %w", g.Path(), g.goneOr(err))
	}

	n, ok := keys["oom_kill"]
	return n, ok, nil
}

// ThrottledAbove returns for how long the parent's quota has throttled it. That time overlaps with Stat's CPUThrottled.
// The result is false if CPUThrottled already includes it, or if the parent has no CPU controller.
func (g *Group) ThrottledAbove() (time.Duration, bool, error) {
	dir := g.locations[g.controllerKey("cpu")].dir
	key := "throttled_usec"
	unit := time.Microsecond
	if g.fs.version == 1 {
		key = "throttled_time"
		unit = time.Nanosecond
	}
	if isFile(filepath.Join(dir, "cpu.stat.local")) {
		return 0, false, nil
	}

	keys, err := readKeys(filepath.Join(PodPath(dir), "cpu.stat"))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return 0, false, fmt.Errorf("read cgroup above %q: %w", g.Path(), g.goneOr(err))
	}

	n, ok := keys[key]
	return time.Duration(n) * unit, ok, nil
}

// goneOr returns ErrGone if err was caused by the removal of the cgroup, and err otherwise.
func (g *Group) goneOr(err error) error {
	if isNoDevice(err) {
		return gone(err)
	}
	if errors.Is(err, os.ErrNotExist) {
		if now := g.check(); now != nil {
			return now
		}
	}
	return err
}

// readCPUStat prefers the throttled time of cpu.stat.local (Linux 6.6), which includes the quotas of ancestors. A pod
// has the same quota as its only container, and the kernel throttles whichever runs out first (kernel/sched/fair.c),
// so the container's cpu.stat can miss all throttling.
func readCPUStat(dir string) (map[string]int64, error) {
	keys, err := readKeys(filepath.Join(dir, "cpu.stat"))
	if err != nil {
		return nil, err
	}
	local, err := readKeys(filepath.Join(dir, "cpu.stat.local"))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	maps.Copy(keys, local)
	return keys, nil
}

func (g *Group) stat2(s *Stat) error {
	dir := g.main().dir
	cpu, err := readCPUStat(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	s.CPUUsage = time.Duration(cpu["usage_usec"]) * time.Microsecond
	s.CPUThrottled = time.Duration(cpu["throttled_usec"]) * time.Microsecond
	events, err := readKeys(filepath.Join(dir, "memory.events"))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	s.OOMKills = events["oom_kill"]
	limit, err := g.fs.containerCPULimit(dir)
	if err != nil {
		return err
	}
	s.CPUMillicores = limit.millicores()

	s.CPUBurstMillicores, err = g.fs.readBurst(dir, limit)
	if err != nil {
		return err
	}

	s.MemoryLimitBytes, err = g.fs.containerMemoryLimit(dir)
	if err != nil {
		return err
	}

	s.MemoryUsageBytes, err = readBytes(filepath.Join(dir, "memory.current"))
	if err != nil {
		return notEnabled(err, "memory")
	}

	keys, err := readKeys(filepath.Join(dir, "memory.stat"))
	if err != nil {
		return err
	}
	s.MemoryInUseBytes = keys["anon"] + keys["shmem"] + keys["sock"] + kernelInUse(keys)
	s.SwappedBytes, err = readBytes(filepath.Join(dir, "memory.swap.current"))
	if err != nil && !errors.Is(err, os.ErrNotExist) { // the file is missing without swap accounting
		return err
	}
	s.NodeBytes, err = readNodeStat(filepath.Join(dir, "memory.numa_stat"), 1, "anon", "shmem")
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}

func kernelInUse(keys map[string]int64) int64 {
	if all, ok := keys["kernel"]; ok {
		return max(0, all-keys["slab_reclaimable"])
	}
	return keys["slab_unreclaimable"] + keys["kernel_stack"] + keys["pagetables"] + keys["percpu"]
}

func (g *Group) stat1(s *Stat) error {
	if at, ok := g.locations["cpuacct"]; ok && at.path != "/" {
		used, err := readInt(filepath.Join(at.dir, "cpuacct.usage"))
		if err != nil {
			return err
		}
		s.CPUUsage = time.Duration(used)
	}
	cpu, err := readCPUStat(g.locations["cpu"].dir)
	if err != nil {
		return err
	}
	dir := g.locations["memory"].dir
	oom, err := readKeys(filepath.Join(dir, "memory.oom_control"))
	if err != nil {
		return err
	}
	s.CPUThrottled = time.Duration(cpu["throttled_time"])
	s.OOMKills = oom["oom_kill"]

	s.MemoryUsageBytes, err = readInt(filepath.Join(dir, "memory.usage_in_bytes"))
	if err != nil {
		return err
	}

	s.MemoryLimitBytes, err = g.fs.containerMemoryLimit(dir)
	if err != nil {
		return err
	}

	limit, err := g.fs.containerCPULimit(g.locations["cpu"].dir)
	if err != nil {
		return err
	}
	s.CPUMillicores = limit.millicores()

	s.CPUBurstMillicores, err = g.fs.readBurst(g.locations["cpu"].dir, limit)
	if err != nil {
		return err
	}

	keys, err := readKeys(filepath.Join(dir, "memory.stat"))
	if err != nil {
		return err
	}
	kernel, err := readBytes(filepath.Join(dir, "memory.kmem.usage_in_bytes"))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	s.MemoryInUseBytes = keys["total_rss"] + keys["total_shmem"] + kernel
	s.SwappedBytes = keys["total_swap"]
	s.NodeBytes, err = g.nodeBytes1(dir)
	return err
}

func (g *Group) nodeBytes1(dir string) (map[int]int64, error) {
	name := filepath.Join(dir, "memory.numa_stat")
	page := int64(os.Getpagesize())
	nodes, err := readNodeStat(name, page, "hierarchical_total")
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil || nodes != nil {
		return nodes, err
	}
	return readNodeStat(name, page, "total") // kernels before 3.17
}

// readCPUSet fills CPUs and MemoryNodes.
func (g *Group) readCPUSet(s *Stat) error {
	at, ok := g.locations[g.controllerKey("cpuset")]
	if !ok {
		return nil
	}

	for p := at.path; ; p = path.Dir(p) {
		var err error
		s.CPUs, s.MemoryNodes, err = g.fs.effective(filepath.Join(g.fs.hierarchy("cpuset"), p))
		if !errors.Is(err, os.ErrNotExist) {
			return err
		}
		if p == "/" {
			return nil
		}
	}
}

// effective returns the CPUs and memory nodes that processes in dir may use.
func (f *FS) effective(dir string) (cpus, mems string, err error) {
	cpuFile := "cpuset.cpus.effective"
	memFile := "cpuset.mems.effective"
	if f.version == 1 {
		cpuFile = "cpuset.effective_cpus"
		memFile = "cpuset.effective_mems"
	}

	cpus, err = readValue(filepath.Join(dir, cpuFile))
	if err != nil {
		return "", "", err
	}

	mems, err = readValue(filepath.Join(dir, memFile))
	return cpus, mems, err
}

func notEnabled(err error, controller string) error {
	if errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("the %s controller is not enabled for this cgroup: %w", controller, err)
	}
	return err
}
