package proc

import (
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// sleeper is a process to be stopped, and what ends it.
func sleeper(t *testing.T) (c change.Change, kill func()) {
	t.Helper()
	cmd := exec.Command("sleep", "600")
	require.NoError(t, cmd.Start())
	kill = func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // it was killed
	}
	t.Cleanup(kill)
	started, err := Started("/proc", cmd.Process.Pid)
	require.NoError(t, err)
	return change.Change{Class: change.Process, Process: &change.ProcessStop{PID: cmd.Process.Pid, Started: started, Title: "sleep"}}, kill
}

// stands waits for a process to be stopped or not: a signal arrives when the process runs next.
func stands(t *testing.T, c change.Change, want bool) {
	t.Helper()
	require.Eventually(t, func() bool {
		is, err := Handler{"/proc"}.Stands(c.Process)
		return err == nil && is == want
	}, 20*time.Second, time.Millisecond)
}

func TestStopAndContinue(t *testing.T) {
	h := Handler{"/proc"}
	c, kill := sleeper(t)
	require.NoError(t, h.Prepare(&c))
	stands(t, c, false)
	require.NoError(t, h.Apply(c))
	stands(t, c, true)
	require.ErrorContains(t, h.Prepare(&c), "is already stopped")
	for range 2 {
		require.NoError(t, h.Revert(c))
		stands(t, c, false)
	}

	require.NoError(t, h.Apply(c))
	kill()
	require.NoError(t, h.Revert(c))
	_, err := h.Stands(c.Process)
	require.ErrorIs(t, err, ErrEnded)
	require.ErrorIs(t, h.Prepare(&c), ErrEnded)
	require.ErrorIs(t, h.Apply(c), ErrEnded)
}

func TestReusedPIDIsLeftAlone(t *testing.T) {
	h := Handler{"/proc"}
	c, _ := sleeper(t)
	former := change.Change{Class: change.Process, Process: &change.ProcessStop{PID: c.Process.PID, Started: c.Process.Started - 1}}
	require.ErrorIs(t, h.Prepare(&former), ErrEnded)
	require.ErrorIs(t, h.Apply(former), ErrEnded)
	stands(t, c, false)
	require.NoError(t, syscall.Kill(c.Process.PID, syscall.SIGSTOP))
	stands(t, c, true)
	require.NoError(t, h.Revert(former))
	stands(t, c, true)
}
