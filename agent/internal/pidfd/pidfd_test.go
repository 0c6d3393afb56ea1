package pidfd

import (
	"os/exec"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/bpf/kerneltest/oldkernel"
)

func startSleep(t *testing.T) *exec.Cmd {
	cmd := exec.Command("sleep", "600")
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	return cmd
}

func TestDescriptorFollowsOneProcess(t *testing.T) {
	for name, c := range map[string]struct {
		firstMissing uint32
		errno        unix.Errno
	}{
		"current":            {unix.SYS_PIDFD_OPEN + 1, unix.ENOSYS},
		"RHEL 8":             {unix.SYS_PIDFD_OPEN, unix.ENOSYS},
		"Linux 4.19":         {oldkernel.After419, unix.ENOSYS},
		"old seccomp filter": {oldkernel.After419, unix.EPERM},
	} {
		target, other := startSleep(t), startSleep(t)
		t.Run(name, func(t *testing.T) {
			runtime.LockOSThread() // the thread and its filter end with the subtest
			require.NoError(t, oldkernel.BlockInThread(c.firstMissing, oldkernel.Last, c.errno))
			pid := target.Process.Pid
			fd, err := Open(pid)
			require.NoError(t, err)
			defer unix.Close(fd)
			require.Equal(t, name == "current", Pollable(fd))
			requireExited := func(want bool) {
				exited, err := Exited(fd)
				require.NoError(t, err)
				require.Equal(t, want, exited)
			}
			requireExited(false)

			require.NoError(t, Signal(fd, pid, unix.SIGTERM))
			require.NoError(t, unix.Waitid(unix.P_PID, pid, nil, unix.WEXITED|unix.WNOWAIT, nil))
			requireExited(true)
			require.EqualError(t, target.Wait(), "signal: terminated")
			requireExited(true)

			require.ErrorIs(t, Signal(fd, other.Process.Pid, unix.SIGTERM), unix.ESRCH, "the ID belongs to another process")
			_, err = Open(pid)
			require.ErrorIs(t, err, unix.ESRCH)
		})
	}
}
