package dbserver

import (
	"os/exec"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/system/proc"
)

func TestLaunchedProcessOutlivesTheCallersThread(t *testing.T) {
	cmd := exec.Command("sleep", "0.2")
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	var err error
	proc.OnDiscardedThread(func() { err = Launch(cmd.Start) })
	require.NoError(t, err)
	require.NoError(t, cmd.Wait())
}
