package proc

import (
	"os/exec"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

func startSleep(t *testing.T) *exec.Cmd {
	cmd := exec.Command("sleep", "600")
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	return cmd
}

func TestDescriptorFollowsOneProcess(t *testing.T) {
	for name, c := range map[string]struct {
		firstMissing uint32
		errno        unix.Errno
	}{
		"current":            {unix.SYS_PIDFD_OPEN + 1, unix.ENOSYS},
		"RHEL 8":             {unix.SYS_PIDFD_OPEN, unix.ENOSYS},
		"Linux 4.19":         {kerneltest.SyscallsAfter419, unix.ENOSYS},
		"old seccomp filter": {kerneltest.SyscallsAfter419, unix.EPERM},
	} {
		target := startSleep(t)
		other := startSleep(t)
		t.Run(name, func(t *testing.T) {
			runtime.LockOSThread() // the thread and its filter end with the subtest
			require.NoError(t, kerneltest.BlockSyscallsInThread(c.firstMissing, kerneltest.LastSyscall, c.errno))
			pid := target.Process.Pid
			fd, err := OpenPidfd(pid)
			require.NoError(t, err)
			defer unix.Close(fd)
			require.Equal(t, name == "current", PidfdPollable(fd))
			requireExited := func(want bool) {
				exited, err := PidfdExited(fd)
				require.NoError(t, err)
				require.Equal(t, want, exited)
			}
			requireExited(false)

			require.NoError(t, SignalPidfd(fd, pid, unix.SIGTERM))
			require.NoError(t, unix.Waitid(unix.P_PID, pid, nil, unix.WEXITED|unix.WNOWAIT, nil))
			requireExited(true)
			require.EqualError(t, target.Wait(), "signal: terminated")
			requireExited(true)

			require.ErrorIs(t, SignalPidfd(fd, other.Process.Pid, unix.SIGTERM), unix.ESRCH, "the ID belongs to another process")
			_, err = OpenPidfd(pid)
			require.ErrorIs(t, err, unix.ESRCH)
		})
	}
}
