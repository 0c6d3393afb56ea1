//go:build scenario

package scenarios

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// A scenario that is killed while it waits for its slow disk still ends, and leaves nothing behind.
func TestBedCleansUpAKilledScenario(t *testing.T) {
	const victimVariable = "MOORING_TEST_VICTIM"
	if os.Getenv(victimVariable) != "" {
		testbed.Run(t, testbed.Options{NoInstall: true}, dieDuringAWrite)
		return
	}

	t.Parallel()
	sandboxes := t.TempDir()
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), victimVariable+"=true", "TMPDIR="+sandboxes)
	victim, err := rig.Start("victim", filepath.Join(t.TempDir(), "log"), cmd, nil)
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	require.ErrorAs(t, victim.Wait(ctx), new(*exec.ExitError))
	require.Contains(t, victim.Tail(), "signal: killed")
	// The sandbox's directory is removed after its last process and cgroup.
	left, err := os.ReadDir(sandboxes)
	require.NoError(t, err)
	require.Empty(t, left)
}

func dieDuringAWrite(b *testbed.Bed) {
	disk := b.SlowDisk()
	file, err := os.OpenFile(b.Volume("file"), os.O_CREATE|os.O_WRONLY|os.O_SYNC, 0o600)
	require.NoError(b.T, err)
	disk.Set(1, time.Hour)
	time.AfterFunc(time.Second, func() { _ = syscall.Kill(os.Getpid(), syscall.SIGKILL) })
	for {
		_, err := file.WriteAt([]byte("data"), 0)
		require.NoError(b.T, err)
	}
}
