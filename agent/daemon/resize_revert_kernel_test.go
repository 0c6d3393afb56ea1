//go:build kernel

package daemon

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/resources/resize"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

func TestAnAdministratorMayPutBackAFormerLimit(t *testing.T) {
	in := inhabited(t)
	in.Source = "standalone"
	in.Declared = nil
	a := runHolder(t, in)
	require.Eventually(t, func() bool { return a.Snapshot() != nil }, 45*time.Second, 50*time.Millisecond)
	_, err := a.Resize(t.Context(), in.ID, cgroup.Size{CPUMillicores: new(int64(500))}, resize.Options{})
	require.NoError(t, err)
	key := "size of " + in.ID + "/-" // under which the agent watches the limits of a service
	for end := time.Now().Add(30 * time.Second); a.watcher.Last(key) == ""; time.Sleep(100 * time.Millisecond) {
		require.True(t, time.Now().Before(end), "nobody notices who writes")
		shellWrites(t, "cpu.max", "50000 100000")
	}

	shellWrites(t, "cpu.max", "max 100000")
	time.Sleep(10 * a.cfg.Tick)
	b, err := os.ReadFile(filepath.Join(heldDir, "cpu.max"))
	require.NoError(t, err)
	require.Equal(t, "max 100000\n", string(b))
}

func TestRevertRestoresUnlimited(t *testing.T) {
	in := inhabited(t)
	in.Source = "standalone"
	in.Declared = nil
	a := runHolder(t, in)
	require.Eventually(t, func() bool { return a.Snapshot() != nil }, 45*time.Second, 50*time.Millisecond)
	for _, c := range []struct {
		cpu, memory int64
		apply       func(context.Context, string, cgroup.Size, resize.Options) (*writer.Outcome, error)
		has         []string
	}{
		{500, 1 << 30, a.Resize, []string{"50000 100000\n", "1073741824\n"}},
		{0, 0, a.resizes.Restore, []string{"max 100000\n", "max\n"}},
	} {
		_, err := c.apply(t.Context(), in.ID, cgroup.Size{CPUMillicores: &c.cpu, MemoryBytes: &c.memory}, resize.Options{})
		require.NoError(t, err)
		for i, file := range []string{"cpu.max", "memory.max"} {
			b, err := os.ReadFile(filepath.Join(heldDir, file))
			require.NoError(t, err)
			require.Equal(t, c.has[i], string(b))
		}
	}
}
