//go:build kernelv1

package cgroup

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// controllers1 are the version 1 hierarchies in which the tests make their own
// cgroups.
func controllers1() []string {
	return []string{"cpu", "cpuacct", "cpuset", "memory", "freezer", "pids", "blkio"}
}

// group1 makes "mooring.test/db" in every hierarchy and opens it. It returns
// the group and the directories by controller.
func group1(t *testing.T) (*Group, map[string]string) {
	t.Helper()
	fs, err := New("/sys/fs/cgroup")
	require.NoError(t, err)
	require.Equal(t, 1, fs.Version(), "these tests need cgroup version 1: make test-vm-v1")
	paths := map[string]string{}
	dirs := map[string]string{}
	for _, c := range controllers1() {
		parent := filepath.Join("/sys/fs/cgroup", c, "mooring.test")
		dirs[c] = filepath.Join(parent, "db")
		paths[c] = "/mooring.test/db"
		makeDir(t, parent)
		makeDir(t, dirs[c])
		if c == "cpuset" {
			for _, d := range []string{parent, dirs[c]} {
				put(t, filepath.Join(d, "cpuset.cpus"), get(t, "/sys/fs/cgroup/cpuset/cpuset.cpus"))
				put(t, filepath.Join(d, "cpuset.mems"), get(t, "/sys/fs/cgroup/cpuset/cpuset.mems"))
			}
		}
	}

	delete(paths, "cpuacct") // found on its own
	g, err := fs.Open(paths)
	require.NoError(t, err)
	return g, dirs
}

func startIn1(t *testing.T, sizeMiB int, dirs map[string]string) int {
	t.Helper()
	var all []string
	for _, c := range controllers1() {
		all = append(all, dirs[c])
	}
	return startIn(t, sizeMiB, all...)
}

func TestV1LimitsApplyAndRevert(t *testing.T) {
	g, dirs := group1(t)
	startIn1(t, 64, dirs)
	before, err := g.Stat()
	require.NoError(t, err)
	require.Zero(t, before.CPUMillicores)
	require.Zero(t, before.MemoryLimitBytes)
	require.Greater(t, before.MemoryInUseBytes, 60*mib, "the kernel counts in batches")
	require.Greater(t, before.MemoryUsageBytes, 60*mib)
	require.NotEmpty(t, before.CPUs)
	require.NotEmpty(t, before.MemoryNodes)
	require.Greater(t, before.NodeBytes[0]+before.NodeBytes[1], 60*mib)

	set, err := g.PlanResize(before, Size{CPUMillicores: pointer(100), MemoryBytes: pointer(512 * mib)})
	require.NoError(t, err)
	first := apply(t, change.File, set...)
	s, err := g.Stat()
	require.NoError(t, err)
	require.Equal(t, int64(100), s.CPUMillicores)
	require.Equal(t, 512*mib, s.MemoryLimitBytes)
	require.Eventually(t, func() bool {
		now, err := g.Stat()
		return err == nil && now.CPUThrottled > s.CPUThrottled && now.CPUUsage > s.CPUUsage
	}, eventually, often, "a busy process is held back")

	// With a limit on memory and swap together both must move, in order.
	put(t, filepath.Join(dirs["memory"], "memory.memsw.limit_in_bytes"), "1073741824")
	for _, size := range []int64{1024, 256, 2048} {
		now, err := g.Stat()
		require.NoError(t, err)
		plan, err := g.PlanResize(now, Size{CPUMillicores: pointer(size), MemoryBytes: pointer(size * mib)})
		require.NoError(t, err)
		require.Len(t, plan, 3)
		done := apply(t, change.File, plan...)
		after, err := g.Stat()
		require.NoError(t, err)
		require.Equal(t, size, after.CPUMillicores)
		require.Equal(t, size*mib, after.MemoryLimitBytes)
		revert(t, done)
	}
	require.Equal(t, "1073741824", get(t, dirs["memory"], "memory.memsw.limit_in_bytes"))
	put(t, filepath.Join(dirs["memory"], "memory.memsw.limit_in_bytes"), "-1")
	revert(t, first)
	require.Equal(t, "-1", get(t, dirs["cpu"], "cpu.cfs_quota_us"))
	after, err := g.Stat()
	require.NoError(t, err)
	require.Zero(t, after.CPUMillicores)
	require.Zero(t, after.MemoryLimitBytes)
	require.Zero(t, after.OOMKills)
}

func TestV1ParentsAreRaisedFirstAndLoweredLast(t *testing.T) {
	g, dirs := group1(t)
	startIn1(t, 8, dirs)
	parent := filepath.Dir(dirs["cpu"])
	put(t, filepath.Join(parent, "cpu.cfs_quota_us"), "100000")
	put(t, filepath.Join(dirs["cpu"], "cpu.cfs_quota_us"), "100000")
	s, err := g.Stat()
	require.NoError(t, err)
	_, err = g.PlanResize(s, Size{CPUMillicores: pointer(1500)})
	require.ErrorContains(t, err, `exceeds the 1000m that the parent cgroup "/mooring.test" allows`)
	up, err := g.PlanResize(s, Size{CPUMillicores: pointer(1500), Parents: true})
	require.NoError(t, err)
	raised := apply(t, change.File, up...)
	require.Equal(t, "150000", get(t, parent, "cpu.cfs_quota_us"))
	s, err = g.Stat()
	require.NoError(t, err)
	down, err := g.PlanResize(s, Size{CPUMillicores: pointer(500), Parents: true})
	require.NoError(t, err)
	lowered := apply(t, change.File, down...)
	require.Equal(t, "50000", get(t, parent, "cpu.cfs_quota_us"))
	revert(t, lowered)
	revert(t, raised)
	require.Equal(t, "100000", get(t, parent, "cpu.cfs_quota_us"))

	// The kernel's own refusal, as it reaches the operator.
	c := change.Change{Class: change.File, File: &up[1]}
	require.ErrorContains(t, Files{}.Apply(c), "above the parent's quota")
}

func TestV1ALimitBelowWhatIsInUseIsRefusedByTheKernel(t *testing.T) {
	g, dirs := group1(t)
	pid := startIn1(t, 64, dirs)
	s, err := g.Stat()
	require.NoError(t, err)
	require.ErrorContains(t, CheckMemory(s, 32*mib, false), "risk an OOM kill")
	require.NoError(t, CheckMemory(s, MemoryFloor(s), false))
	// Not to let the kernel swap its way below the limit.
	put(t, filepath.Join(dirs["memory"], "memory.swappiness"), "0")
	plan, err := g.PlanResize(s, Size{MemoryBytes: pointer(32 * mib)})
	require.NoError(t, err)
	c := change.Change{Class: change.File, File: &plan[0]}
	require.NoError(t, Files{}.Prepare(&c))
	err = Files{}.Apply(c)
	require.ErrorIs(t, err, unix.EBUSY)
	require.ErrorContains(t, err, "usage exceeds the new limit")
	require.NoError(t, Files{}.Revert(c))
	require.NoError(t, unix.Kill(pid, 0))
	after, err := g.Stat()
	require.NoError(t, err)
	require.Zero(t, after.MemoryLimitBytes)
	require.Zero(t, after.OOMKills)
}

func TestV1PinAndGiveBack(t *testing.T) {
	g, dirs := group1(t)
	startIn1(t, 8, dirs)
	all := get(t, dirs["cpuset"], "cpuset.cpus")
	plan, err := g.PlanPin("0", "0")
	require.NoError(t, err)
	require.Equal(t, "1", plan[0].New, "pages follow")
	done := apply(t, change.File, plan...)
	s, err := g.Stat()
	require.NoError(t, err)
	require.Equal(t, "0", s.CPUs)
	require.Equal(t, "0", s.MemoryNodes)
	back, err := g.PlanPin("", "")
	require.NoError(t, err)
	apply(t, change.File, back...)
	require.Equal(t, all, get(t, dirs["cpuset"], "cpuset.cpus"))
	revert(t, done)
	require.Equal(t, all, get(t, dirs["cpuset"], "cpuset.cpus"))
	require.Equal(t, "0", get(t, dirs["cpuset"], "cpuset.memory_migrate"))
	_, err = g.PlanPin("500", "")
	require.ErrorContains(t, err, "not all allowed")
	for value, meaning := range map[string]string{"": "cannot be empty", "500": "exceeds this kernel"} {
		c := change.Change{Class: change.File, File: &change.FileChange{
			Path: filepath.Join(dirs["cpuset"], "cpuset.cpus"), CgroupID: plan[0].CgroupID, New: value,
		}}
		require.ErrorContains(t, Files{}.Apply(c), meaning)
	}
}

func TestV1PinMovesThePagesAlong(t *testing.T) {
	g, dirs := group1(t)
	home, err := g.PlanPin("0", "0")
	require.NoError(t, err)
	apply(t, change.File, home...)
	startIn1(t, 64, dirs)
	require.Greater(t, nodeShare(stat1(t, g), 0), 0.9)
	away, err := g.PlanPin("1", "1")
	require.NoError(t, err)
	apply(t, change.File, away...)
	require.Eventually(t, func() bool { return nodeShare(stat1(t, g), 1) > 0.9 }, eventually, often)
}

// TestV1NewOnlineCPUsAreNotInherited switches a processor off, which only a virtual machine
// is for.
func TestV1NewOnlineCPUsAreNotInherited(t *testing.T) {
	require.Equal(t, "1", os.Getenv("VMTEST"))
	const online = "/sys/devices/system/cpu/cpu1/online"
	g, dirs := group1(t)
	parent := filepath.Dir(dirs["cpuset"])
	allowed := func() string {
		cpus, mems, err := g.Allowed()
		require.NoError(t, err)
		require.Equal(t, "0-1", mems)
		return cpus
	}
	require.Equal(t, "0-1", allowed())
	put(t, online, "0")
	t.Cleanup(func() { put(t, online, "1") })
	require.Eventually(t, func() bool { return allowed() == "0" && get(t, dirs["cpuset"], "cpuset.cpus") == "0" }, eventually, often)
	put(t, online, "1")
	require.Eventually(t, func() bool { return get(t, "/sys/fs/cgroup/cpuset/cpuset.cpus") == "0-1" }, eventually, often)
	require.Equal(t, "0", allowed())
	_, err := g.PlanPin("0-1", "")
	require.ErrorContains(t, err, "not all allowed")
	put(t, filepath.Join(parent, "cpuset.cpus"), "0-1")
	require.Equal(t, "0-1", allowed())
	require.Equal(t, "0", get(t, dirs["cpuset"], "cpuset.cpus"), "nor to those below")
}

func TestV1FreezeAndThaw(t *testing.T) {
	g, dirs := group1(t)
	startIn1(t, 8, dirs)
	require.True(t, usageGrows(t, g))
	plan, err := g.PlanFreeze()
	require.NoError(t, err)
	done := apply(t, change.Freeze, plan)
	require.False(t, usageGrows(t, g))
	again := change.Change{Class: change.Freeze, File: &plan}
	require.ErrorContains(t, Files{}.Prepare(&again), "another program has frozen")
	revert(t, done)
	require.True(t, usageGrows(t, g))
}

func TestV1ForeignProcessesAreLeftAlone(t *testing.T) {
	g, dirs := group1(t)
	startIn1(t, 8, dirs)
	startIn(t, 8, dirs["freezer"])
	_, err := g.PlanFreeze()
	require.ErrorContains(t, err, "also contains processes outside the memory cgroup")
	s, err := g.Stat()
	require.NoError(t, err)
	_, err = g.PlanResize(s, Size{CPUMillicores: pointer(500)})
	require.NoError(t, err, "cpu is the instance's alone")
}

func TestV1ARemovedCgroupIsGone(t *testing.T) {
	g, dirs := group1(t)
	plan, err := g.PlanFreeze()
	require.NoError(t, err)
	done := apply(t, change.Freeze, plan)
	require.NoError(t, unix.Rmdir(dirs["freezer"]))
	require.NoError(t, os.Mkdir(dirs["freezer"], 0o755))
	put(t, filepath.Join(dirs["freezer"], "freezer.state"), "FROZEN")
	revert(t, done)
	require.Equal(t, "FROZEN", get(t, dirs["freezer"], "freezer.state"), "not ours any more")
	require.ErrorIs(t, Files{}.Apply(done[0]), ErrGone)
	put(t, filepath.Join(dirs["freezer"], "freezer.state"), "THAWED")

	limits, err := g.OpenLimits()
	require.NoError(t, err)
	_, err = limits.MemoryBytes()
	require.NoError(t, err)
	require.NoError(t, unix.Rmdir(dirs["memory"]))
	_, err = g.Stat()
	require.ErrorIs(t, err, ErrGone)
	_, err = limits.MemoryBytes()
	require.ErrorIs(t, err, ErrGone)
	require.NoError(t, limits.Close())
	_, err = g.PlanFreeze()
	require.ErrorIs(t, err, ErrGone)
}

func TestV1Probes(t *testing.T) {
	fs, err := New("/sys/fs/cgroup")
	require.NoError(t, err)
	for name, probe := range map[string]func() (string, error){
		"limits": fs.ProbeLimits, "cpuset": fs.ProbeCpuset, "freeze": fs.ProbeFreeze, "threads": fs.ProbeThreads,
	} {
		t.Run(name, func(t *testing.T) {
			detail, err := probe()
			require.NoError(t, err)
			require.Contains(t, detail, "cgroup v1: ")
			t.Log(detail)
		})
	}

	left, err := filepath.Glob("/sys/fs/cgroup/*/" + probeName)
	require.NoError(t, err)
	require.Empty(t, left)
}

// TestV1AnInstanceGetsTheCPUTimeItIsLeft compares the kernel's own counters: CPU time
// and enforcement periods.
func TestV1AnInstanceGetsTheCPUTimeItIsLeft(t *testing.T) {
	g, dirs := group1(t)
	startIn1(t, 8, dirs)
	file, period, _, err := g.CPUControl()
	require.NoError(t, err)
	const share = 0.25
	file.New = strconv.FormatInt(int64(share*float64(period)), 10)
	c := change.Change{Class: change.File, File: &file}
	h := Files{Yield: true}
	require.NoError(t, h.Prepare(&c))
	require.NoError(t, h.Apply(c))
	throttled := func() uint64 {
		held, err := Held(file)
		require.NoError(t, err)
		return held["cpu.stat nr_throttled"]
	}
	before := stat1(t, g)
	first := throttled()
	begun := time.Now()
	require.Eventually(t, func() bool { return throttled() >= first+30 }, time.Minute, often)
	periods := throttled() - first
	used := stat1(t, g).CPUUsage - before.CPUUsage
	took := time.Since(begun)
	quota := share * float64(time.Duration(period)*time.Microsecond)
	// A slow machine has fewer throttled periods and uses less CPU time, which breaks neither bound.
	require.Greater(t, float64(used), 0.9*quota*float64(periods), "a throttled period has used its quota")
	require.Less(t, float64(used), 1.25*share*float64(took))
	require.NoError(t, h.Revert(c))
	require.Equal(t, "-1", get(t, file.Path))
}

func stat1(t *testing.T, g *Group) Stat {
	t.Helper()
	s, err := g.Stat()
	require.NoError(t, err)
	return s
}

func TestV1ThreadsAndDisksAreLimited(t *testing.T) {
	g, dirs := group1(t)
	startIn1(t, 8, dirs)
	file, limit, running, err := g.ThreadControl()
	require.NoError(t, err)
	require.Zero(t, limit)
	require.Positive(t, running)
	file.New = strconv.FormatInt(running, 10)
	files, err := g.DiskControls()
	require.NoError(t, err)
	var st unix.Stat_t
	require.NoError(t, unix.Stat("/scratch", &st))
	slow := files["riops"]
	slow.New = fmt.Sprintf("%d:%d 50", unix.Major(st.Dev), unix.Minor(st.Dev))
	for _, f := range []change.FileChange{file, slow} {
		c := change.Change{Class: change.File, File: &f}
		h := Files{Yield: true}
		require.NoError(t, h.Prepare(&c))
		before := get(t, f.Path)
		require.NoError(t, h.Apply(c))
		now, err := Read(f)
		require.NoError(t, err)
		require.Equal(t, f.New, now)
		_, err = Held(f)
		require.NoError(t, err)
		require.NoError(t, h.Revert(c))
		require.Equal(t, before, get(t, f.Path))
	}

	_, _, _, err = g.HighControl()
	require.ErrorIs(t, err, errNoHigh)
}

func TestV1PageCacheIsTakenAStepAtATime(t *testing.T) {
	g, dirs := group1(t)
	file := filepath.Join("/scratch", t.Name()) // on a disk
	t.Cleanup(func() { require.NoError(t, os.Remove(file)) })
	out, err := exec.CommandContext(t.Context(), "sh", "-c",
		`echo $$ > "$0/cgroup.procs" && exec dd if=/dev/zero of="$1" bs=1M count=160 conv=fsync`, dirs["memory"], file).CombinedOutput()
	require.NoError(t, err, string(out))
	before, err := g.Stat()
	require.NoError(t, err)
	require.Greater(t, before.MemoryUsageBytes, 150*mib)
	require.NoError(t, g.Reclaim(0, time.Second), "which asks whether it can")
	after := before
	for end := time.Now().Add(eventually); before.MemoryUsageBytes-after.MemoryUsageBytes < 16*mib && time.Now().Before(end); {
		require.NoError(t, g.Reclaim(16*mib, time.Second)) // any signal ends it early
		after, err = g.Stat()
		require.NoError(t, err)
	}

	t.Logf("%d of %d MiB were taken", (before.MemoryUsageBytes-after.MemoryUsageBytes)/mib, before.MemoryUsageBytes/mib)
	require.InDelta(t, 48*mib, before.MemoryUsageBytes-after.MemoryUsageBytes, float64(32*mib), "the rest stays")
	require.Zero(t, after.MemoryLimitBytes)
}

func TestV1ABurstIsTakenAwayBeforeALimitBelowIt(t *testing.T) {
	g, dirs := group1(t)
	burstsAndShrinks(t, g, dirs["cpu"], filepath.Dir(dirs["cpu"]))
}

func TestV1NoWriteOfAResizeBreaksARuleOfTheKernel(t *testing.T) {
	g, dirs := group1(t)
	startIn1(t, 8, dirs)
	anyResizeIsTakenBackAnywhere(t, g, [2][2]string{
		{dirs["cpu"] + "/../cpu.cfs_quota_us", dirs["cpu"] + "/cpu.cfs_quota_us"},
		{dirs["memory"] + "/../memory.limit_in_bytes", dirs["memory"] + "/memory.limit_in_bytes"},
	})
}
