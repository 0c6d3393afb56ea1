//go:build kernelv1

package iofault

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

func TestV1IOFaults(t *testing.T) {
	require.True(t, kerneltest.CgroupV1(), "this test needs cgroup v1: make test-vm-v1")
	f, err := OpenIOFaults()
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, f.Close()) })
	lab := newIOLab(t)
	testIOEffect(t, f, lab)
	testIONames(t, f, lab)
	testIOAltered(t, f, lab)

	t.Run("the v2 hierarchy of a hybrid node does not select processes", func(t *testing.T) {
		unified := t.TempDir()
		require.NoError(t, unix.Mount("cgroup2", unified, "cgroup2", 0, ""))
		t.Cleanup(func() { require.NoError(t, unix.Unmount(unified, 0)) })
		move := func(p *ioPeer, dir string) {
			require.NoError(t, os.WriteFile(filepath.Join(dir, "cgroup.procs"), []byte(strconv.Itoa(p.cmd.Process.Pid)), 0))
		}
		shared := filepath.Join(unified, "runtime.service")
		require.NoError(t, os.Mkdir(shared, 0o755))
		t.Cleanup(func() { require.NoError(t, os.Remove(shared)) })
		for _, p := range []*ioPeer{lab.target, lab.neighbour} {
			move(p, shared)
			t.Cleanup(func() { move(p, unified) })
		}
		rule := lab.rule(time.Minute)
		setIO(t, f, "hybrid", rule)
		require.Equal(t, "10 5", lab.target.ask(t, "write %s 10", lab.victim))
		require.Equal(t, "0 0", lab.neighbour.ask(t, "write %s 10", lab.victim))
	})
}
