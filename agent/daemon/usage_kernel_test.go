//go:build kernel

package daemon

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/collect"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/usage"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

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

func TestUsageOfARealCgroup(t *testing.T) {
	cfg := Default()
	cfg.StateDir = "/scratch"
	groups, err := cgroup.New(cfg.CgroupRoot)
	require.NoError(t, err)
	u := collect.NewUsage(newHost(&cfg, groups, "", environment{clock: kernel.BootTime}), 0)
	caps := u.OpenLatency(cfg.Probe)
	t.Cleanup(func() { require.NoError(t, u.Close()) })
	require.Equal(t, []string{"block-latency", "fsync-latency"}, []string{caps[0].Name, caps[1].Name})
	require.True(t, caps[0].OK, caps[0].Detail)
	require.True(t, caps[1].OK, caps[1].Detail)

	gate := filepath.Join(t.TempDir(), "gate")
	require.NoError(t, unix.Mkfifo(gate, 0o600))
	file := fmt.Sprintf("/scratch/usage-%d", os.Getpid())
	t.Cleanup(func() { require.NoError(t, os.Remove(file)) })
	in := inCgroup(t, "read x <"+gate+"; dd if=/dev/zero of="+file+" bs=4k count=30 oflag=dsync; "+
		"dd if="+file+" of=/dev/null bs=4k iflag=direct; sleep 1000")
	tick := func() *state.Snapshot {
		next := &state.Snapshot{Instances: []state.InstanceStatus{in}}
		u.Report(nil, next)
		for _, c := range next.Collectors {
			require.Empty(t, c.Err, c.Name)
		}
		return next
	}
	tick() // from now on it is timed
	require.NoError(t, os.WriteFile(gate, []byte("go\n"), 0o600))
	var last *state.Usage
	require.Eventually(t, func() bool {
		last = tick().Instances[0].Usage
		return len(last.IO) == 3 && last.IO[0].Count >= 30 && last.IO[2].Count >= 30
	}, time.Minute, 50*time.Millisecond)
	require.Equal(t, "fsync", last.IO[2].Name)
	require.Equal(t, uint64(30), last.IO[2].Count)
	require.Positive(t, last.Group.CPU.Usage)
	require.Positive(t, last.Group.MemoryBytes)
	require.NotNil(t, last.Group.Pressure)
	require.NotEmpty(t, last.Group.Disks)
	require.Regexp(t, "^/dev/", last.Group.Disks[0].Device)
	require.GreaterOrEqual(t, last.Group.Disks[0].WriteBytes, int64(30*4096))
	require.GreaterOrEqual(t, last.Tasks.Threads, 1)
	require.Eventually(t, func() bool { s := tick().Instances[0].Usage.Survey; return s != nil && len(s.Directories) == 1 },
		time.Minute, 50*time.Millisecond)

	in.Cgroup.Shared = "others live in it"
	last = tick().Instances[0].Usage
	require.Len(t, last.IO, 1, "then only what its processes tell is known")
	require.Equal(t, "fsync", last.IO[0].Name)
}

func TestDirectoryScanHasNoSideEffects(t *testing.T) {
	data := fmt.Sprintf("/scratch/data-%d", os.Getpid())
	mounted := filepath.Join(data, "mounted")
	require.NoError(t, os.MkdirAll(mounted, 0o700))
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(data)) })
	require.NoError(t, unix.Mount("tmpfs", mounted, "tmpfs", 0, ""))
	t.Cleanup(func() { require.NoError(t, unix.Unmount(mounted, 0)) })
	require.NoError(t, os.WriteFile(filepath.Join(mounted, "file"), nil, 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(data, "table"), nil, 0o600))
	const user = 999
	require.NoError(t, os.Chown(data, user, user))
	long := time.Unix(1e9, 0)
	require.NoError(t, os.Chtimes(data, long, time.Now()))

	in := inCgroup(t, "sleep 1000")
	in.DataDir = data
	var looks atomic.Int64 // a minute apart
	surveyor := usage.NewSurveyor("/proc", usage.WithClock(func() time.Time { return long.Add(time.Duration(looks.Load()) * time.Minute) }))
	var found *state.Contents
	require.Eventually(t, func() bool {
		looks.Add(1)
		if s := surveyor.Latest(&in.Instance, nil); s != nil && len(s.Directories) == 1 {
			found = s.Directories[0].Contents
		}
		return found != nil
	}, time.Minute, 50*time.Millisecond)
	require.Equal(t, int64(2), found.Inodes, "the directory and its table, and nothing of what is mounted there")
	var st unix.Stat_t
	require.NoError(t, unix.Stat(data, &st))
	require.Equal(t, long.Unix(), st.Atim.Sec)
}
