//go:build kernel

package daemon

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/faults/injector"
	"github.com/mooring-dev/mooring/chaos"
)

// readIn has a process of a cgroup read a file.
func readIn(t *testing.T, dir, file string) error {
	t.Helper()
	fd, err := os.Open(dir)
	require.NoError(t, err)
	defer fd.Close()
	cmd := exec.Command("cat", file)
	cmd.SysProcAttr = &syscall.SysProcAttr{UseCgroupFD: true, CgroupFD: int(fd.Fd())}
	return cmd.Run()
}

// requireReadFails renews the lease of file faults first: no loop does that here, and a slow machine outlasts it.
func (a *Agent) requireReadFails(t *testing.T, file string) {
	t.Helper()
	require.NoError(t, a.handlers.Of(change.IO).(injector.Renewer).Renew(time.Minute))
	require.Error(t, readIn(t, heldDir, file))
}

func TestTheNextContainerHasAFaultOnlyWhenItIsBegunAgain(t *testing.T) {
	a, in := tangible(t)
	file := filepath.Join(in.DataDir, "folder/table")
	require.NoError(t, os.WriteFile(file, []byte("rows"), 0o600))
	begin := func(uid, kind string, params map[string]string) {
		_, _, err := a.StartFault(t.Context(), chaos.Spec{UID: uid, Kind: kind, Instance: "orders", Duration: time.Minute, Params: params},
			injector.Options{})
		require.NoError(t, err)
	}
	begin("cpu", "cpu-throttle", map[string]string{"cpu": "0.5"})
	begin("net", "net-delay", map[string]string{"delay": "1ms"})
	begin("files", "io-error", nil)
	a.requireReadFails(t, file)

	require.NoError(t, unix.Kill(in.MainPID, unix.SIGKILL))
	require.Eventually(t, func() bool { return os.Remove(heldDir) == nil }, 45*time.Second, 10*time.Millisecond)
	t.Cleanup(func() { require.NoError(t, os.Mkdir(heldDir, 0o755)) }) // for who made the first one
	next := inhabited(t)
	require.NoError(t, readIn(t, heldDir, file))
	for _, uid := range []string{"files", "cpu"} {
		require.Eventually(t, func() bool { return a.faultNamed(t, uid).Phase == state.FaultEnded }, 45*time.Second, 10*time.Millisecond)
		f := a.faultNamed(t, uid)
		require.Equal(t, "container ended", f.Reason)
		require.True(t, f.Verified, f.Err)
		require.Empty(t, f.Residue)
	}
	require.Equal(t, state.FaultActive, a.faultNamed(t, "net").Phase, "the pod has its interface as before")

	in.Cgroup = next.Cgroup
	in.MainPID = next.MainPID
	in.PIDs = next.PIDs
	a.tick(t.Context())
	begin("again", "io-error", nil)
	a.requireReadFails(t, file)
	_, err := a.StopFault("again")
	require.NoError(t, err)
	require.NoError(t, readIn(t, heldDir, file))
}
