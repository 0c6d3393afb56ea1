//go:build kernelv1

package daemon

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/resources/placement"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

const root1 = "/sys/fs/cgroup"

// holding1 starts a process in cgroups of version 1 that has allocated some memory on node 0, and
// returns it as an instance.
func holding1(t *testing.T, name string, mib int) state.Instance {
	t.Helper()
	// Or those that are made have no CPUs and take no process.
	require.NoError(t, os.WriteFile(root1+"/cpuset/cgroup.clone_children", []byte("1"), 0))
	in := state.Instance{ID: "/" + name, Name: name, Source: "standalone", Engine: state.PostgreSQL, DataDir: "/scratch",
		Cgroup: state.Cgroup{Version: 1, Path: "/" + name, Paths: map[string]string{}}}
	var join strings.Builder
	for _, controller := range []string{"cpu", "cpuacct", "cpuset", "memory", "freezer", "pids"} {
		dir := filepath.Join(root1, controller, name)
		require.NoError(t, os.Mkdir(dir, 0o755))
		t.Cleanup(func() {
			require.Eventually(t, func() bool {
				err := syscall.Rmdir(dir)
				return err == nil || errors.Is(err, syscall.ENOENT)
			}, time.Minute, 50*time.Millisecond)
		})
		in.Cgroup.Paths[controller] = "/" + name
		fmt.Fprintf(&join, "echo $$ >%s/cgroup.procs; ", dir)
	}

	fi, err := os.Stat(filepath.Join(root1, "memory", name))
	require.NoError(t, err)
	in.Cgroup.ID = fi.Sys().(*syscall.Stat_t).Ino
	cmd := exec.Command("sh", "-ec", join.String()+fmt.Sprintf("taskset -c 0 dd if=/dev/zero bs=%dM count=1 | sleep 1000", mib))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		require.NoError(t, syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL))
		_ = cmd.Wait() // it was killed
	})
	in.MainPID = cmd.Process.Pid
	in.PIDs = []int{cmd.Process.Pid}
	require.Eventually(t, func() bool { return anonymous1(t, name)[0] >= int64(mib)<<20 }, time.Minute, 50*time.Millisecond)
	return in
}

// anonymous1 is how much memory of its own an instance has on each node, by the kernel's count.
func anonymous1(t *testing.T, name string) (bytes [2]int64) {
	t.Helper()
	for line := range strings.Lines(fakenode.Read(t, filepath.Join(root1, "memory", name, "memory.numa_stat"))) {
		if f := strings.Fields(line); strings.HasPrefix(f[0], "anon=") {
			for node := range bytes {
				_, text, _ := strings.Cut(f[1+node], "=")
				pages, err := strconv.ParseInt(text, 10, 64)
				require.NoError(t, err)
				bytes[node] = pages * int64(os.Getpagesize())
			}
		}
	}
	return bytes
}

func TestV1PinDoesNotStallAndIsReverted(t *testing.T) {
	in := holding1(t, "large", 256)
	a := pinner(t, pinConfig(t), in)
	require.Equal(t, 1, a.host.Cgroups().Version(), "this test needs cgroup version 1: make test-vm-v1")
	atWork(t, a)
	cpuset := func(file string) string { return fakenode.Read(t, filepath.Join(root1, "cpuset/large", file)) }
	require.NoError(t, os.WriteFile(filepath.Join(root1, "cpuset/large", "cpuset.memory_migrate"), []byte("1"), 0))
	var err error
	halfway := func() bool { on := anonymous1(t, "large"); return min(on[0], on[1]) > 16<<20 }
	changes := cgroupChangesDuring(t, root1+"/cpuset", halfway, func() {
		_, err = a.Place(t.Context(), "large", "", new(1), placement.Options{})
	})
	require.NoError(t, err)
	require.Equal(t, []string{"1", "1", "0"}, []string{cpuset("cpuset.cpus"), cpuset("cpuset.mems"), cpuset("cpuset.memory_migrate")})
	lies := anonymous1(t, "large")
	require.Greater(t, float64(lies[1]), 0.99*float64(lies[0]+lies[1]))
	require.Positive(t, changes, "the migration blocks other cgroups")

	_, err = a.Place(t.Context(), "large", "", nil, placement.Options{Everywhere: true})
	require.NoError(t, err)
	require.Equal(t, []string{"0-1", "0-1", "1"}, []string{cpuset("cpuset.cpus"), cpuset("cpuset.mems"), cpuset("cpuset.memory_migrate")})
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
