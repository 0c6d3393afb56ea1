//go:build kernel

package placement

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/policy"
	"github.com/mooring-dev/mooring/agent/node/pool"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/pages"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// holding starts a process in a cgroup of its own that has allocated some memory on node
// 0, and returns it as an instance.
func holding(t *testing.T, name string, mib int) state.Instance {
	t.Helper()
	// dd fills its buffer and then waits for ever to be rid of it.
	in := inCgroup(t, fmt.Sprintf("taskset -c 0 dd if=/dev/zero bs=%dM count=1 | sleep 1000", mib)).Instance
	in.Name = name
	in.Source = "standalone"
	filled := func() bool { return fakenode.AnonymousBytes(t, in.ID, 0) >= int64(mib)<<20 }
	require.Eventually(t, filled, time.Minute, 50*time.Millisecond)
	return in
}

// isOn requires an instance to be on one node, by the kernel's own word.
func isOn(t *testing.T, in *state.Instance, node int) {
	t.Helper()
	for _, file := range []string{"cpuset.cpus.effective", "cpuset.mems.effective"} {
		require.Equal(t, strconv.Itoa(node), fakenode.Read(t, filepath.Join(in.ID, file)))
	}
	there := fakenode.AnonymousBytes(t, in.ID, node)
	elsewhere := fakenode.AnonymousBytes(t, in.ID, 1-node)
	require.Greater(t, float64(there), 0.99*float64(there+elsewhere))
}

func TestPinDoesNotStallTheInstance(t *testing.T) {
	large := holding(t, "large", 320)
	small := holding(t, "small", 24)
	a := pinnerOf(t, pinConfig(t), large, small)
	atWork(t, a)
	var out *writer.Outcome
	var err error
	halfway := func() bool {
		return min(fakenode.AnonymousBytes(t, large.ID, 0), fakenode.AnonymousBytes(t, large.ID, 1)) > 16<<20
	}
	changes := cgroupChangesDuring(t, "/sys/fs/cgroup", halfway, func() { out, err = a.Place(t.Context(), "large", "", new(1), Options{}) })
	require.NoError(t, err)
	require.Positive(t, changes, "the migration blocks other cgroups")
	isOn(t, &large, 1)
	require.Equal(t, "1", out.Resources.MemoryNodes)

	// While one moves back, the agent takes its looks and pins another.
	var wg sync.WaitGroup
	wg.Go(func() { _, err = a.Place(t.Context(), "large", "", new(0), Options{}) })
	require.Eventually(t, func() bool {
		m := a.migrations.of(large.Cgroup.ID)
		return m != nil && m.moved() > 0
	}, time.Minute, 10*time.Millisecond)
	at := a.Snapshot().Time
	_, other := a.Place(t.Context(), "small", "", new(1), Options{})
	require.NoError(t, other)
	require.NotNil(t, a.migrations.of(large.Cgroup.ID), "it is still on its way")
	require.True(t, a.Snapshot().Time.After(at))
	in, found := a.Snapshot().Find("large")
	require.NoError(t, found)
	require.Contains(t, in.PlacementErr, "migrating to node 0")
	_, again := a.Place(t.Context(), "large", "", new(1), Options{})
	require.ErrorContains(t, again, "is already being pinned")
	wg.Wait()
	require.NoError(t, err)
	isOn(t, &large, 0)
	isOn(t, &small, 1)
}

func TestAPinGoesOnWithTheNextAgent(t *testing.T) {
	// More than maxSyncBytes should remain, so that the next agent migrates in batches.
	in := holding(t, "large", 256)
	cfg := pinConfig(t)
	killed := pinnerOf(t, cfg, in)
	p, err := killed.placer.beginPin(t.Context(), "large", "", new(1), Options{})
	require.NoError(t, err)
	finish := p.ended(t, killed)
	var wg sync.WaitGroup
	wg.Go(func() { _, err = killed.migrator.migrate(&in, p.group, p.migration) })
	require.Eventually(t, func() bool { return p.migration.moved() > 16<<20 }, time.Minute, time.Millisecond)
	// What a killed agent does: nothing more.
	p.migration.stop(errStopping)
	wg.Wait()
	finish()
	require.ErrorIs(t, err, errStopping)
	require.NoError(t, killed.journal.Close())
	require.Equal(t, "0-1", fakenode.Read(t, filepath.Join(in.ID, "cpuset.mems.effective")), "it may use both meanwhile")
	require.Equal(t, "1", fakenode.Read(t, filepath.Join(in.ID, "cpuset.cpus.effective")))
	require.Positive(t, fakenode.AnonymousBytes(t, in.ID, 0))

	next := pinnerOf(t, cfg, in)
	atWork(t, next)
	require.Eventually(t, func() bool { return fakenode.Read(t, filepath.Join(in.ID, "cpuset.mems.effective")) == "1" }, 5*time.Minute,
		50*time.Millisecond)
	// A small remainder migrates after the cpuset has narrowed.
	require.Eventually(t, func() bool { return next.migrations.of(in.Cgroup.ID) == nil }, time.Minute, 50*time.Millisecond)
	isOn(t, &in, 1)
	require.Eventually(t, func() bool { return next.Snapshot().Instances[0].PlacementErr == "" }, time.Minute, 50*time.Millisecond)
	require.Eventually(t, func() bool { // that is noted a moment later
		_, unfinished := next.assignments.unfinished(in.Cgroup.ID)
		return !unfinished
	}, time.Minute, 50*time.Millisecond)
	_, err = next.Place(t.Context(), "large", "", nil, Options{Everywhere: true})
	require.NoError(t, err)
	require.Equal(t, "0-1", fakenode.Read(t, filepath.Join(in.ID, "cpuset.mems.effective")))
}

// TestAPodStaysWithinTheCPUsOfItsKubelet has a static CPU manager give one of two CPUs to
// another pod while the first is pinned.
func TestAPodStaysWithinTheCPUsOfItsKubelet(t *testing.T) {
	kubelet := func(state string) {
		require.NoError(t, os.MkdirAll("/var/lib/kubelet", 0o755))
		require.NoError(t, os.WriteFile(fakenode.CPUManagerState, []byte(state), 0o600))
	}
	t.Cleanup(func() { require.NoError(t, os.Remove(fakenode.CPUManagerState)) })
	in := holding(t, "orders", 8)
	in.Source = "kubernetes"
	in.PodUID = "u1"
	a := pinnerOf(t, pinConfig(t), in)
	node := 1
	kubelet(`{"policyName":"static","defaultCpuSet":"0","entries":{"u2":{"db":"1"}},"checksum":1}`)
	_, err := a.Place(t.Context(), "orders", "", &node, Options{})
	require.ErrorIs(t, err, reject.ErrRefused)
	kubelet(`{"policyName":"static","defaultCpuSet":"0-1","checksum":1}`)
	_, err = a.Place(t.Context(), "orders", "", &node, Options{})
	require.NoError(t, err)
	isOn(t, &in, 1)
	kubelet(`{"policyName":"static","defaultCpuSet":"1","entries":{"u2":{"db":"0"}},"checksum":1}`)
	_, err = a.Place(t.Context(), "orders", "", nil, Options{Everywhere: true})
	require.NoError(t, err)
	require.Equal(t, "1", fakenode.Read(t, filepath.Join(in.ID, "cpuset.cpus.effective")), "CPU 0 is another pod's")
	require.Equal(t, "0-1", fakenode.Read(t, filepath.Join(in.ID, "cpuset.mems.effective")))
}

// TestAnInstanceLargerThanANodeIsPinnedToBoth is on a machine of two nodes with a CPU each.
func TestAnInstanceLargerThanANodeIsPinnedToBoth(t *testing.T) {
	in := holding(t, "large", 96)
	a := pinnerOf(t, pinConfig(t), in)
	sized := func(max string) {
		require.NoError(t, os.WriteFile(filepath.Join(in.ID, "cpu.max"), []byte(max), 0))
		a.tick(t.Context())
	}
	place := func(policy string, node *int) error {
		_, err := a.Place(t.Context(), "large", policy, node, Options{})
		return err
	}
	isOnBoth := func() {
		for _, file := range []string{"cpuset.cpus", "cpuset.mems", "cpuset.cpus.effective", "cpuset.mems.effective"} {
			require.Equal(t, "0-1", fakenode.Read(t, filepath.Join(in.ID, file)), file)
		}
	}
	sized("150000 100000")
	require.ErrorIs(t, place("", nil), reject.ErrRefused)
	require.Empty(t, fakenode.Read(t, filepath.Join(in.ID, "cpuset.mems")))
	require.NoError(t, place(state.NUMAMinimalNodes, nil))
	isOnBoth()

	sized("50000 100000")
	require.NoError(t, place("", new(1)))
	isOn(t, &in, 1)
	a.tick(t.Context())
	require.NoError(t, place(state.NUMAMinimalNodes, nil))
	isOn(t, &in, 1)

	sized("150000 100000")
	require.NoError(t, place(state.NUMAMinimalNodes, nil))
	isOnBoth()
	_, unfinished := a.assignments.unfinished(in.Cgroup.ID)
	require.False(t, unfinished)
}

func TestGivingAllNodesBackEndsAPin(t *testing.T) {
	in := holding(t, "large", 128)
	a := pinnerOf(t, pinConfig(t), in)
	done := make(chan error, 1)
	go func() {
		_, err := a.Place(t.Context(), "large", "", new(1), Options{})
		done <- err
	}()
	require.Eventually(t, func() bool {
		m := a.migrations.of(in.Cgroup.ID)
		return m != nil && m.moved() > 0
	}, time.Minute, time.Millisecond)
	out, err := a.Place(t.Context(), "large", "", nil, Options{Everywhere: true})
	require.NoError(t, err)
	require.ErrorIs(t, <-done, errUnpinned)
	require.Equal(t, []string{"0-1", "0-1"}, []string{out.Resources.CPUs, out.Resources.MemoryNodes})
	require.Positive(t, fakenode.AnonymousBytes(t, in.ID, 0))
	_, unfinished := a.assignments.unfinished(in.Cgroup.ID)
	require.False(t, unfinished)
}

func TestPagesThatCannotMoveLeaveAnInstanceOnBothNodes(t *testing.T) {
	const size = maxSyncBytes + 16<<20
	in := holding(t, "large", 1)
	// This process is one of the instance's meanwhile, and has that memory on node 0.
	home := "/sys/fs/cgroup" + strings.TrimPrefix(fakenode.Read(t, "/proc/self/cgroup"), "0::")
	enter := func(dir string) { require.NoError(t, os.WriteFile(filepath.Join(dir, "cgroup.procs"), []byte("0"), 0)) }
	enter(in.ID)
	defer enter(home)
	require.NoError(t, os.WriteFile(filepath.Join(in.ID, "cpuset.mems"), []byte("0"), 0))
	mem, err := unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS|unix.MAP_POPULATE)
	require.NoError(t, err)
	defer func() { require.NoError(t, unix.Munmap(mem)) }()
	// A page that a pipe refers to cannot move.
	var pipe [2]int
	require.NoError(t, unix.Pipe2(pipe[:], unix.O_CLOEXEC))
	release := sync.OnceFunc(func() { require.NoError(t, errors.Join(unix.Close(pipe[0]), unix.Close(pipe[1]))) })
	defer release()
	_, err = unix.FcntlInt(uintptr(pipe[1]), unix.F_SETPIPE_SZ, size)
	require.NoError(t, err)
	n, err := unix.Vmsplice(pipe[1], []unix.Iovec{{Base: &mem[0], Len: size}}, 0)
	require.NoError(t, err)
	require.Equal(t, size, n)

	a := pinnerOf(t, pinConfig(t), in)
	_, err = a.Place(t.Context(), "large", "", new(1), Options{})
	require.ErrorIs(t, err, errInUse)
	require.ErrorContains(t, err, "Mi of its memory has not migrated to node 1")
	require.Equal(t, "0-1", fakenode.Read(t, filepath.Join(in.ID, "cpuset.mems.effective")))
	require.Greater(t, fakenode.AnonymousBytes(t, in.ID, 0), int64(maxSyncBytes))

	release()
	_, err = a.Place(t.Context(), "large", "", new(1), Options{})
	require.NoError(t, err)
	isOn(t, &in, 1)
}

func TestAFullNodeEndsAPin(t *testing.T) {
	in := holding(t, "large", 256)
	a := pinnerOf(t, pinConfig(t), in)
	p, err := a.placer.beginPin(t.Context(), "large", "", new(1), Options{})
	require.NoError(t, err)
	finish := p.ended(t, a)
	// What earlier tests have read there would be room.
	require.NoError(t, os.WriteFile("/proc/sys/vm/drop_caches", []byte("3"), 0))
	free := func() int { // with the page cache, which is room as well
		b, err := exec.Command("awk", `/MemFree|ctive\(file\)/ {n += $4} END {print int(n/1024)}`,
			"/sys/devices/system/node/node1/meminfo").Output()
		require.NoError(t, err)
		n, err := strconv.Atoi(strings.TrimSpace(string(b)))
		require.NoError(t, err)
		return n
	}
	before := free()
	filler := exec.Command("sh", "-c", fmt.Sprintf("taskset -c 1 dd if=/dev/zero bs=%dM count=1 | sleep 1000", before-192))
	filler.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	require.NoError(t, filler.Start())
	t.Cleanup(func() {
		require.NoError(t, syscall.Kill(-filler.Process.Pid, syscall.SIGKILL))
		_ = filler.Wait() // it was killed
	})
	require.Eventually(t, func() bool { return free() < 256 }, time.Minute, 100*time.Millisecond)
	left, err := a.migrator.migrate(&in, p.group, p.migration)
	require.ErrorIs(t, err, pages.ErrFull)
	require.Positive(t, left)
	require.Less(t, fakenode.AnonymousBytes(t, in.ID, 0), int64(250<<20), "a part has moved")
	err = a.placer.rollBack(&p, err)
	finish()
	require.ErrorIs(t, err, reject.ErrRefused)
	require.ErrorContains(t, err, "the NUMA node is full")
	require.Greater(t, fakenode.AnonymousBytes(t, in.ID, 0), int64(254<<20), "and has left the full node again")
	require.Equal(t, "0-1", fakenode.Read(t, filepath.Join(in.ID, "cpuset.mems.effective")))
	require.Equal(t, "0-1", fakenode.Read(t, filepath.Join(in.ID, "cpuset.cpus.effective")), "as before")
	require.Contains(t, fakenode.Read(t, filepath.Join(in.ID, "memory.events")), "oom_kill 0")
	_, unfinished := a.assignments.unfinished(in.Cgroup.ID)
	require.False(t, unfinished)
}

// TestNodePoolMigratesMemory has two instances on node 0, whose limits are too much for its
// lines, and lets the first of them move.
func TestNodePoolMigratesMemory(t *testing.T) {
	large := holding(t, "large", 128)
	small := holding(t, "small", 8)
	for _, in := range []*state.Instance{&large, &small} {
		in.Declared = &state.Declared{Namespace: "db", Pod: in.Name, PodUID: in.Name, Policy: "db/postgres", NUMA: state.NUMASingleNode}
	}
	a := pinnerOf(t, pinConfig(t), large, small)
	total := a.Snapshot().Nodes[0].TotalBytes
	for _, in := range []*state.Instance{&large, &small} {
		_, err := a.Place(t.Context(), in.Name, "", new(0), Options{byReconciler: true})
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(in.ID, "memory.max"), []byte(strconv.FormatInt(total/10*3, 10)), 0))
	}
	require.NoError(t, a.SetPolicy(t.Context(), policy.Declarations{Digest: "d1", Lines: &pool.Rules{
		Class: "dense", CPU: []float64{0.7, 0.8, 0.9}, Memory: []float64{0.4, 0.5, 0.9}, From: "core", Rebalance: true,
	}}, false))
	week(a, time.Now().UTC().Hour(), 3)
	a.tick(t.Context())
	require.Len(t, a.Snapshot().Pool.Moves, 1)
	move := a.Snapshot().Pool.Moves[0]
	require.Empty(t, move.NotNow)
	require.Equal(t, large.ID, move.Instance)
	require.Greater(t, move.Bytes, int64(127<<20))

	atWork(t, a)
	_, err := a.Rebalance(t.Context(), move.Instance, move.To, Options{})
	require.NoError(t, err)
	require.Equal(t, "1", fakenode.Read(t, filepath.Join(large.ID, "cpuset.cpus.effective")), "it runs there at once")
	require.Eventually(t, func() bool {
		p := a.Snapshot().Pool
		return p.Last != nil && !p.Last.Moving && len(p.Moves) == 0
	}, time.Minute, 50*time.Millisecond)
	isOn(t, &large, 1)
	isOn(t, &small, 0)
	require.Empty(t, a.Snapshot().Pool.Last.Err)
	require.Positive(t, a.moves.last.Load().Pace, "how fast that went is known for the next one")
}

// atWork runs the agent's loops until the test ends.
func atWork(t *testing.T, a *testAgent) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { a.snapshots.Run(ctx, a.cfg.Tick, a.tick) })
	wg.Go(func() { a.reconcile(ctx) })
	t.Cleanup(func() { cancel(); a.Interrupt(); wg.Wait() })
}

// cgroupChangesDuring runs migrate, and counts how often another program could create a cgroup
// below root, move a process into it and remove it while halfway reported a partial migration.
// Writing cpuset.mems alone allows none, because the kernel holds the cgroup lock until the end.
func cgroupChangesDuring(t *testing.T, root string, halfway func() bool, migrate func()) (changes int) {
	t.Helper()
	cmd := exec.Command("sleep", "1000")
	require.NoError(t, cmd.Start())
	defer func() {
		require.NoError(t, cmd.Process.Kill())
		_ = cmd.Wait() // it was killed
	}()
	done := make(chan struct{})
	go func() { defer close(done); migrate() }()
	dir := filepath.Join(root, "mooring-other")
	for {
		started := halfway()
		require.NoError(t, os.Mkdir(dir, 0o755))
		for _, to := range []string{dir, root} {
			require.NoError(t, os.WriteFile(filepath.Join(to, "cgroup.procs"), []byte(strconv.Itoa(cmd.Process.Pid)), 0))
		}

		require.NoError(t, syscall.Rmdir(dir))
		if started && halfway() {
			changes++
		}

		select {
		case <-done:
			return changes
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// inCgroup starts a shell in a cgroup of its own and returns it as an instance.
func inCgroup(t *testing.T, script string) state.InstanceStatus {
	t.Helper()
	path := dbserver.Cgroup(t)
	dir, err := os.Open(path)
	require.NoError(t, err)
	defer dir.Close()
	cmd := exec.Command("sh", "-c", script)
	cmd.SysProcAttr = &syscall.SysProcAttr{UseCgroupFD: true, CgroupFD: int(dir.Fd()), Setpgid: true}
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		require.NoError(t, syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL))
		_ = cmd.Wait() // it was killed
	})
	return state.InstanceStatus{Instance: state.Instance{
		ID: path, MainPID: cmd.Process.Pid, PIDs: []int{cmd.Process.Pid}, DataDir: "/scratch", Engine: state.PostgreSQL,
		Cgroup: state.Cgroup{Version: 2, Path: "/" + filepath.Base(path), ID: dbserver.CgroupID(t, path)},
	}}
}

// pinnerOf returns an agent for instances on the real node.
func pinnerOf(t testing.TB, cfg testConfig, instances ...state.Instance) *testAgent {
	t.Helper()
	cgroups, err := cgroup.New("/sys/fs/cgroup")
	require.NoError(t, err)
	h := host.New(host.Config{
		ProcRoot: "/proc", SysRoot: "/sys", CgroupRoot: "/sys/fs/cgroup", StateDir: cfg.StateDir,
		BootID: fakenode.Read(t, "/proc/sys/kernel/random/boot_id"), Cgroups: cgroups, Clock: kernel.BootTime,
	})
	f := &fixture{}
	f.Result.Instances = instances
	return f.agentOn(t, h, cfg, slog.New(slog.NewTextHandler(t.Output(), nil)))
}

func pinConfig(t testing.TB) testConfig {
	return testConfig{StateDir: t.TempDir(), Pool: pool.Default(), Tick: 100 * time.Millisecond, Discover: 100 * time.Millisecond}
}
