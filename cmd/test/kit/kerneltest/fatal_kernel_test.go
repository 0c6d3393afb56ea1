//go:build kernel

package kerneltest

import (
	"os/exec"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestAProcessEndsAtTheCallThatWasChosen(t *testing.T) {
	c, err := NewFatalCalls()
	require.NoError(t, err)
	defer c.Close()
	for name, first := range map[string]int64{"of all": AnyCall, "of those since one of a kind": unix.SYS_KILL} {
		t.Run(name, func(t *testing.T) {
			cmd := exec.Command("/bin/sh", "-c", "read go; while :; do kill -0 $$; done")
			in, err := cmd.StdinPipe()
			require.NoError(t, err)
			require.NoError(t, cmd.Start())
			require.NoError(t, c.Watch(cmd.Process.Pid, first, 1000))
			_, err = in.Write([]byte("\n"))
			require.NoError(t, err)
			var end *exec.ExitError
			require.ErrorAs(t, cmd.Wait(), &end)
			require.Equal(t, syscall.SIGKILL, end.Sys().(syscall.WaitStatus).Signal())
			made, err := c.Made()
			require.NoError(t, err)
			require.GreaterOrEqual(t, made, uint64(1000))
			require.Less(t, made, uint64(1010), "it dies before it is back from the kernel")
		})
	}
}

func TestNothingIsCountedBeforeTheFirstOfItsKind(t *testing.T) {
	c, err := NewFatalCalls()
	require.NoError(t, err)
	defer c.Close()
	cmd := exec.Command("/bin/sh", "-c", "read go; i=0; while [ $i -lt 1000 ]; do kill -0 $$; i=$((i+1)); done")
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	require.NoError(t, c.Watch(cmd.Process.Pid, unix.SYS_FSYNC, 1))
	_, err = in.Write([]byte("\n"))
	require.NoError(t, err)
	require.NoError(t, cmd.Wait())
	made, err := c.Made()
	require.NoError(t, err)
	require.Zero(t, made)
}
