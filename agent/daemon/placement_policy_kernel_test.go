//go:build kernel

package daemon

import (
	"bufio"
	"context"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

const (
	heldPath = "/mooring-hold-test"
	heldDir  = "/sys/fs/cgroup" + heldPath
)

// inhabited makes a cgroup of version 2 with a process in it and returns it as
// a declared instance.
func inhabited(t *testing.T) state.Instance {
	t.Helper()
	return inhabitedBy(t, heldPath, "ledger-0", fakenode.PodUID, state.NUMASingleNode)
}

// inhabitedBy is inhabited for a pod of its own and what its policy wants.
func inhabitedBy(t *testing.T, path, pod, uid, wants string) state.Instance {
	t.Helper()
	dir := "/sys/fs/cgroup" + path
	require.NoError(t, os.Mkdir(dir, 0o755))
	fd, err := os.Open(dir)
	require.NoError(t, err)
	defer fd.Close()
	cmd := exec.Command("sleep", "3600")
	cmd.SysProcAttr = &syscall.SysProcAttr{UseCgroupFD: true, CgroupFD: int(fd.Fd()), Cloneflags: syscall.CLONE_NEWNET}
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		require.NoError(t, cmd.Process.Kill())
		_ = cmd.Wait() // it was killed
		require.Eventually(t, func() bool { return os.Remove(dir) == nil }, 45*time.Second, 50*time.Millisecond)
	})
	fi, err := fd.Stat()
	require.NoError(t, err)
	return state.Instance{
		ID:      "bank/" + pod + "/db",
		Name:    pod,
		Engine:  state.PostgreSQL,
		Source:  "kubernetes",
		MainPID: cmd.Process.Pid,
		PIDs:    []int{cmd.Process.Pid},
		Cgroup:  state.Cgroup{Version: 2, Path: path, ID: fi.Sys().(*syscall.Stat_t).Ino},
		Declared: &state.Declared{
			Namespace: "bank",
			Pod:       pod,
			PodUID:    uid,
			Policy:    "bank/postgres",
			Cluster:   "ledger",
			Role:      "primary",
			NUMA:      wants,
		},
	}
}

// memsOf are the NUMA nodes whose memory an instance may use, by the kernel's word.
func memsOf(t *testing.T, in state.Instance) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("/sys/fs/cgroup", in.Cgroup.Path, "cpuset.mems.effective"))
	require.NoError(t, err)
	return strings.TrimSpace(string(b))
}

// runHolder runs an agent that holds instances where they are to be.
func runHolder(t *testing.T, instances ...state.Instance) *Agent {
	t.Helper()
	f := &fixture{}
	f.Result.Instances = instances
	cfg := Default()
	cfg.NodeName = "n1"
	cfg.Probe = "off"
	cfg.StateDir = t.TempDir()
	cfg.Tick = 100 * time.Millisecond
	cfg.Discover = 100 * time.Millisecond
	a, err := New(cfg, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	t.Cleanup(a.Close)
	a.discoverFrom(f)
	a.capabilities = []state.Capability{{Name: "pin", OK: true}, {Name: "resize", OK: true}}
	require.NoError(t, a.watcher.Open("/proc"))
	t.Cleanup(func() { require.NoError(t, a.watcher.Close()) })
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { a.snapshots.Run(ctx, a.cfg.Tick, a.tick) })
	wg.Go(func() { a.reconcile(ctx) })
	t.Cleanup(func() { cancel(); wg.Wait() })
	return a
}

func TestPrimariesOfAClusterAreSpreadOverNUMANodes(t *testing.T) {
	first := inhabitedBy(t, heldPath+"-0", "ledger-0", fakenode.PodUID, state.NUMASpread)
	second := inhabitedBy(t, heldPath+"-1", "ledger-1", fakenode.PodUID[:35]+"b", state.NUMASpread)
	a := runHolder(t, first, second)
	require.Eventually(t, func() bool {
		one := memsOf(t, first)
		other := memsOf(t, second)
		return one == "0" && other == "1" || one == "1" && other == "0"
	}, 45*time.Second, 50*time.Millisecond)
	require.Eventually(t, func() bool {
		for _, in := range a.Snapshot().Instances {
			if in.PlacementErr != "" || in.Placement == nil || in.Placement.Policy != state.NUMASpread {
				return false
			}
		}
		return true
	}, 45*time.Second, 50*time.Millisecond)
}

// shellWrites has a shell write a control file of heldPath. It is there until the test's end, to
// be named.
func shellWrites(t *testing.T, file, value string) {
	t.Helper()
	sh := exec.Command("/bin/sh", "-c", "echo "+value+" > "+filepath.Join(heldDir, file)+" && echo written && read end")
	end, err := sh.StdinPipe()
	require.NoError(t, err)
	out, err := sh.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, sh.Start())
	t.Cleanup(func() {
		require.NoError(t, end.Close())
		_ = sh.Wait() // there was nothing to read
	})
	_, err = bufio.NewReader(out).ReadString('\n')
	require.NoError(t, err)
}

func TestPlacementIsRepairedUntilConflict(t *testing.T) {
	in := inhabited(t)
	a := runHolder(t, in)
	mems := func() string { return memsOf(t, in) }
	held := func(want string) {
		require.Eventually(t, func() bool {
			s := a.Snapshot()
			return s != nil && len(s.Instances) == 1 && mems() == want && s.Instances[0].PlacementErr == "" &&
				s.Instances[0].Placement != nil
		}, 45*time.Second, 50*time.Millisecond, "its cpuset is to be %q, is %q", want, mems())
	}
	require.Eventually(t, func() bool { return mems() == "0" || mems() == "1" }, 45*time.Second, 50*time.Millisecond)
	node := mems()
	held(node)
	for end := time.Now().Add(30 * time.Second); a.watcher.Last(in.ID) == ""; time.Sleep(100 * time.Millisecond) {
		require.True(t, time.Now().Before(end), "nobody notices who writes")
		shellWrites(t, "cpuset.mems", node)
	}

	for range writer.MaxRewrites {
		shellWrites(t, "cpuset.mems", "0-1")
		require.Eventually(t, func() bool { return mems() == node }, 45*time.Second, 50*time.Millisecond)
		held(node)
	}

	all, err := os.ReadFile("/sys/fs/cgroup/cpuset.cpus.effective")
	require.NoError(t, err)
	shellWrites(t, "cpuset.cpus", strings.TrimSpace(string(all)))
	require.Eventually(t, func() bool {
		return strings.Contains(a.Snapshot().Instances[0].PlacementErr, " writes its cpuset (4 times")
	}, 45*time.Second, 50*time.Millisecond)
	require.Regexp(t, `^sh \(process \d+, child of .+\) writes its cpuset`, a.Snapshot().Instances[0].PlacementErr)
	require.Eventually(t, func() bool { return mems() == "0-1" }, 45*time.Second, 50*time.Millisecond,
		"it is not left with the memory of one node")
}
