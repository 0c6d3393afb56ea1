//go:build kernel || kernelv1

package exhaust

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

const cgroups = "/sys/fs/cgroup"

// unified says whether the machine has cgroups of version 2 alone; these tests run on
// version 1 as well.
func unified() bool {
	_, err := os.Stat(filepath.Join(cgroups, "cgroup.controllers"))
	return err == nil
}

// controllers are the hierarchies that matter here, "" for the one of version 2.
func controllers() []string {
	if unified() {
		return []string{""}
	}
	return []string{"cpu", "cpuacct", "cpuset", "memory"}
}

func put(t *testing.T, value string, path ...string) {
	t.Helper()
	require.NoError(t, write(filepath.Join(path...), value))
}

// node is a pod with one container, in which a database runs.
type node struct {
	path string
	db   *child
	// dirs are those of the container by controller.
	dirs map[string]string
}

// newNode gives the pod a memory limit and the container one of CPUs.
func newNode(t *testing.T, memory int64, millicores int64, dataDir string) *node {
	t.Helper()
	n := &node{path: fmt.Sprintf("mooring-load-%d", time.Now().UnixNano()), dirs: map[string]string{}}
	for _, c := range controllers() {
		pod := filepath.Join(cgroups, c, n.path)
		n.dirs[c] = filepath.Join(pod, "database")
		for _, dir := range []string{pod, n.dirs[c]} {
			require.NoError(t, os.Mkdir(dir, 0o755))
			t.Cleanup(func() {
				require.Eventually(t, func() bool { return syscall.Rmdir(dir) == nil }, 45*time.Second, 10*time.Millisecond, dir)
			})
			if c == "cpuset" {
				for _, file := range []string{"cpuset.cpus", "cpuset.mems"} {
					all, err := os.ReadFile(filepath.Join(filepath.Dir(dir), file))
					require.NoError(t, err)
					put(t, strings.TrimSpace(string(all)), dir, file)
				}
			}

			if c == "memory" && dir == pod {
				put(t, "1", pod, "memory.use_hierarchy") // as systemd and runc do; always on from Linux 5.11
			}
			if c == "" && dir == pod {
				put(t, "+cpu +memory", pod, "cgroup.subtree_control")
			}
		}
	}

	if unified() {
		put(t, fmt.Sprint(memory), cgroups, n.path, "memory.max")
		put(t, fmt.Sprintf("%d 100000", millicores*100), n.dirs[""], "cpu.max")
	} else {
		put(t, fmt.Sprint(memory), cgroups, "memory", n.path, "memory.limit_in_bytes")
		put(t, fmt.Sprint(millicores*100), n.dirs["cpu"], "cpu.cfs_quota_us")
	}

	n.db = run(t, "database", "", dataDir)
	for _, dir := range n.dirs {
		put(t, strconv.Itoa(n.db.Process.Pid), dir, "cgroup.procs")
	}
	return n
}

// group opens the container as the agent does.
func (n *node) group(t *testing.T) *cgroup.Group {
	t.Helper()
	fs, err := cgroup.New(cgroups)
	require.NoError(t, err)
	paths := map[string]string{}
	for c := range n.dirs {
		paths[c] = "/" + n.path + "/database"
	}
	g, err := fs.Open(paths)
	require.NoError(t, err)
	return g
}

func (n *node) rule(resource change.Resource, d time.Duration) change.LoadRule {
	return change.LoadRule{Resource: resource, PID: n.db.Process.Pid, Life: n.db.Process.Pid, Deadline: bootTime() + d}
}

// grow has the database take memory.
func (n *node) grow(t *testing.T, mib int) {
	t.Helper()
	_, err := fmt.Fprintln(n.db.in, mib)
	require.NoError(t, err)
	require.Contains(t, n.db.line(t), "has")
}

func (n *node) processorTime(t *testing.T) time.Duration {
	t.Helper()
	s, err := n.group(t).Stat()
	require.NoError(t, err)
	return s.CPUUsage
}

// atLength is how long a state is waited for whose time is not what is tested.
const atLength = time.Minute

// figure prints one figure of the accuracy table.
func figure(t *testing.T, name string, value float64, unit, comparison string, goal float64, ok bool) {
	t.Helper()
	b, err := json.Marshal(map[string]any{
		"name":  name,
		"value": value,
		"unit":  unit,
		"goal":  comparison + " " + fmt.Sprint(goal),
		"ok":    ok,
	})
	require.NoError(t, err)
	fmt.Println(string(b))
	require.True(t, ok, "%s", b)
}

// begin applies a rule as the agent does, and keeps it going until the test ends.
func begin(t *testing.T, r *change.LoadRule) (*Handler, change.Change) {
	t.Helper()
	h := New("/proc")
	c := change.Change{Class: change.Load, Load: r}
	h.Logins = logins
	require.NoError(t, h.Prepare(&c))
	require.NoError(t, h.Apply(c))
	t.Cleanup(func() { require.NoError(t, h.Revert(c)) })
	go renewing(t.Context(), h)
	require.NoError(t, h.AwaitLogin(c))
	return h, c
}

// renewing keeps loads going until ctx ends, as an agent does, also while they log in: that can take
// an emulated processor longer than a lease.
func renewing(ctx context.Context, h *Handler) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(Lease / 3):
			_ = h.Renew() // without it the load ends, and with it the test
		}
	}
}

func TestProcessorTimeIsUsedWithinTheInstancesOwnLimit(t *testing.T) {
	for _, c := range []struct{ limit, use int64 }{{1000, 300}, {500, 400}, {1500, 1200}} {
		t.Run(fmt.Sprintf("%dm of %dm", c.use, c.limit), func(t *testing.T) {
			n := newNode(t, 1<<30, c.limit, "")
			r := n.rule(change.Processor, time.Minute)
			r.Millicores = c.use
			var err error
			r.Groups, err = n.group(t).Processor()
			require.NoError(t, err)
			h, fault := begin(t, &r)
			// "make bench-accuracy" measures the precision, which depends on the machine.
			hits, err := h.Hits(fault)
			require.NoError(t, err)
			before := n.processorTime(t)
			begun := time.Now()
			want := 4 * time.Duration(c.use) * time.Millisecond
			require.Eventually(t, func() bool { return n.processorTime(t)-before >= want }, 45*time.Second, 20*time.Millisecond)
			used := n.processorTime(t) - before
			took := time.Since(begun)
			require.Less(t, 1000*used.Seconds()/took.Seconds(), 1.2*float64(c.use), "millicores")
			var counted uint64
			require.Eventually(t, func() bool {
				counted, err = h.Hits(fault)
				return err == nil && float64(counted-hits) >= 0.85*float64(used.Milliseconds())
			}, 45*time.Second, 20*time.Millisecond)
			require.NoError(t, h.Revert(fault))
			require.LessOrEqual(t, int64(counted), n.processorTime(t).Milliseconds(), "hits are milliseconds of CPU time")
			left, err := h.Remains(fault)
			require.NoError(t, err)
			require.Empty(t, left)
			idle := n.processorTime(t)
			time.Sleep(200 * time.Millisecond)
			require.Less(t, n.processorTime(t)-idle, 5*time.Millisecond)
		})
	}
}

func TestTheDatabaseFindsMemoryUnderALoad(t *testing.T) {
	n := newNode(t, 300<<20, 2000, "")
	n.grow(t, 40)
	r := n.rule(change.Memory, 3*atLength)
	r.PPM = 900_000
	r.FreeBytes = 16 << 20
	pod, err := n.group(t).Above()
	require.NoError(t, err)
	r.Groups = []change.Group{pod}
	inUse := func() int64 {
		_, used, err := cgroup.MemoryOf(pod.Path)
		require.NoError(t, err)
		return used
	}
	settled := func() bool { return inUse() > 264<<20 && inUse() < 276<<20 }
	h, fault := begin(t, &r)
	require.Eventually(t, settled, atLength, 50*time.Millisecond, "%d MiB are in use", inUse()>>20)
	figure(t, "memory-load: off 270 MiB of 300", float64(inUse()-270<<20)/(1<<20), "MiB", "within", 6, settled())
	hits, err := h.Hits(fault)
	require.NoError(t, err)
	require.GreaterOrEqual(t, hits, uint64(200))

	n.grow(t, 20)
	require.Eventually(t, settled, atLength, 10*time.Millisecond, "%d MiB are in use", inUse()>>20)
	require.Empty(t, h.Ended(fault), "it gave back what the database took")

	n.grow(t, 180)
	require.Empty(t, h.Ended(fault), "nobody had to be killed, though 240 MiB are the database's own now")
	n.grow(t, 1)
	require.NoError(t, h.Revert(fault))
	left, err := h.Remains(fault)
	require.NoError(t, err)
	require.Empty(t, left)
}

// TestALoadThatTheKernelHoldsUpEndsWhenTold gives the load one processor, and less
// memory than it takes at once.
func TestALoadThatTheKernelHoldsUpEndsWhenTold(t *testing.T) {
	n := newNode(t, 200<<20, 1000, "")
	pod, err := n.group(t).Above()
	require.NoError(t, err)
	r := n.rule(change.Memory, time.Minute)
	r.PPM = 900_000
	r.Groups = []change.Group{pod}
	own, err := makeGroup(pod.Path)
	require.NoError(t, err)
	if unified() {
		put(t, fmt.Sprint(2<<20), own, "memory.high")
	} else {
		put(t, fmt.Sprint(3<<20), own, "memory.limit_in_bytes")
		put(t, "1", own, "memory.oom_control")
	}

	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var all, one unix.CPUSet
	require.NoError(t, unix.SchedGetaffinity(0, &all))
	for cpu := 0; one.Count() == 0; cpu++ {
		if all.IsSet(cpu) {
			one.Set(cpu)
		}
	}

	require.NoError(t, unix.SchedSetaffinity(0, &one))
	h, fault := begin(t, &r)
	require.NoError(t, unix.SchedSetaffinity(0, &all))
	p := h.running[encodeRule(r)]
	time.Sleep(500 * time.Millisecond)
	require.NoError(t, h.Revert(fault))
	// Linux 6.12 holds it up for so long that it is killed.
	require.Contains(t, []string{"stopped on request", "killed because it did not stop on request"}, p.why)
}

// volume is a small ext4 with nothing on it.
func volume(t *testing.T) string {
	t.Helper()
	dir := dbserver.Dir(t) // which other users may enter
	image := filepath.Join(dir, "image")
	mount := filepath.Join(dir, "mount")
	require.NoError(t, os.Mkdir(mount, 0o755))
	require.NoError(t, os.WriteFile(image, nil, 0o600))
	require.NoError(t, os.Truncate(image, 256<<20))
	for _, args := range [][]string{{"modprobe", "-q", "loop"}, {"mkfs.ext4", "-q", image}, {"mount", "-o", "loop", image, mount}} {
		out, err := exec.Command(args[0], args[1:]...).CombinedOutput()
		// Built into some kernels, and then there is no such module.
		require.True(t, err == nil || args[0] == "modprobe", "%v: %v: %s", args, err, out)
	}

	t.Cleanup(func() { require.NoError(t, unix.Unmount(mount, 0)) })
	require.NoError(t, os.Chmod(mount, 0o777))
	return mount
}

func free(t *testing.T, dir string) (forUsers, forRoot int64) {
	t.Helper()
	var st unix.Statfs_t
	require.NoError(t, unix.Statfs(dir, &st))
	return int64(st.Bavail) * int64(st.Bsize), int64(st.Bfree) * int64(st.Bsize)
}

// asUser writes a file as a database does, without root's privileges.
func asUser(dir string) error {
	cmd := exec.Command("dd", "if=/dev/zero", "of="+filepath.Join(dir, "wal"), "bs=64k", "count=1", "conv=fsync")
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 12345, Gid: 12345}}
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return os.Remove(filepath.Join(dir, "wal"))
}

func (n *node) space(t *testing.T, dir string) change.LoadRule {
	t.Helper()
	r := n.rule(change.Space, time.Minute)
	var st unix.Stat_t
	require.NoError(t, unix.Stat(dir, &st))
	r.Major = unix.Major(st.Dev)
	r.Minor = unix.Minor(st.Dev)
	return r
}

func TestADiskIsFullForTheDatabaseAndThenEmptyAgain(t *testing.T) {
	dir := volume(t)
	n := newNode(t, 1<<30, 2000, dir)
	before, all := free(t, dir)
	for _, left := range []int64{0, 10 << 20} {
		r := n.space(t, dir)
		r.FreeBytes = left
		require.NoError(t, asUser(dir))
		h, fault := begin(t, &r)
		require.Equal(t, before, fault.Load.Before)
		require.Eventually(t, func() bool {
			// What is about to be given to a file is not free either, and some of it may
			// be again.
			now, _ := free(t, dir)
			time.Sleep(50 * time.Millisecond)
			later, _ := free(t, dir)
			return now == later && now <= left+4096
		}, 45*time.Second, time.Millisecond)
		during, root := free(t, dir)
		figure(t, fmt.Sprintf("disk-fill: free beyond the %d MiB asked for", left>>20), float64(during-left), "bytes", "within", 4096,
			max(during-left, left-during) <= 4096)
		require.GreaterOrEqual(t, root, all-before-4096, "what is reserved for root is left")
		if left == 0 {
			require.ErrorContains(t, asUser(dir), "No space left on device")
		} else {
			require.NoError(t, asUser(dir))
		}

		entries, err := os.ReadDir(dir)
		require.NoError(t, err)
		for _, e := range entries {
			require.Contains(t, []string{"lost+found", "wal"}, e.Name(), "nothing of the load can be seen")
		}

		hits, err := h.Hits(fault)
		require.NoError(t, err)
		require.InDelta(t, (before-during)>>20, hits, 1)
		require.NoError(t, h.Revert(fault))
		_ = os.Remove(filepath.Join(dir, "wal"))
		after, _ := free(t, dir)
		require.Equal(t, before, after)
		require.NoError(t, asUser(dir))
	}
}

// TestADiskThatIsEmptiedAtTheDeadline has the agent undo a load that is just ending.
func TestADiskThatIsEmptiedAtTheDeadline(t *testing.T) {
	dir := volume(t)
	n := newNode(t, 1<<30, 2000, dir)
	before, _ := free(t, dir)
	lasts := time.Second
	for i := 0; i < 12; i++ {
		r := n.space(t, dir)
		r.Deadline = bootTime() + lasts
		h := New("/proc")
		fault := change.Change{Class: change.Load, Load: &r}
		require.NoError(t, h.Prepare(&fault))
		if err := h.Apply(fault); err != nil {
			// A slow machine may reach the deadline before the load has started.
			require.True(t, bootTime() >= r.Deadline && lasts < time.Minute, "%v", err)
			lasts = 2 * lasts
			i = i - 1
		}

		time.Sleep(r.Deadline - bootTime() + time.Duration(i)*250*time.Microsecond)
		require.NoError(t, h.Revert(fault))
		after, _ := free(t, dir)
		require.Equal(t, before, after)
	}
}

// TestAKilledAgentLeavesNothing kills the agent in the middle of each load.
func TestAKilledAgentLeavesNothing(t *testing.T) {
	dir := volume(t)
	n := newNode(t, 200<<20, 1000, dir)
	burn := n.rule(change.Processor, time.Minute)
	memory := n.rule(change.Memory, time.Minute)
	disk := n.space(t, dir)
	var err error
	burn.Millicores = 1000
	burn.Groups, err = n.group(t).Processor()
	require.NoError(t, err)
	pod, err := n.group(t).Above()
	require.NoError(t, err)
	memory.PPM = 900_000
	memory.Groups = []change.Group{pod}
	before, _ := free(t, dir)
	for _, r := range []change.LoadRule{burn, memory, disk} {
		t.Run(string(r.Resource), func(t *testing.T) {
			a := run(t, "agent", encode(t, r), "")
			time.Sleep(500 * time.Millisecond)
			if r.Resource == change.Space {
				require.Eventually(t, func() bool { during, _ := free(t, dir); return during < before/10 }, 45*time.Second,
					10*time.Millisecond)
			}

			a.kill()
			requireGone(t, r, time.Second)
			// The kernel gives the space back as it closes the file of a process that is gone.
			filled := func() bool { after, _ := free(t, dir); return after != before }
			require.LessOrEqual(t, kerneltest.Overrun(time.Now(), filled), time.Second)
			next := New("/proc")
			c := change.Change{Class: change.Load, Load: &r}
			require.NoError(t, next.Revert(c))
			left, err := next.Remains(c)
			require.NoError(t, err)
			require.Empty(t, left)
			require.NoError(t, n.db.Process.Signal(syscall.Signal(0)), "the database lives")
		})
	}
}
