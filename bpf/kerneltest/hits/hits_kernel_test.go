//go:build kernel

package hits

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/change"
	"github.com/mooring-dev/mooring/bpf"
	"github.com/mooring-dev/mooring/bpf/kerneltest"
)

func TestFaultHitsAreVisibleToOtherProcesses(t *testing.T) {
	_, err := Open(Files)
	require.ErrorContains(t, err, "no fault")
	f, err := bpf.OpenIOFaults()
	require.NoError(t, err)
	defer f.Close()

	file := filepath.Join(t.TempDir(), "table")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	var st unix.Stat_t
	require.NoError(t, unix.Stat(file, &st))
	own := kerneltest.Cgroup(t)
	require.NoError(t, os.WriteFile(filepath.Join(own, "cgroup.procs"), []byte("0"), 0))
	defer func() {
		require.NoError(t, os.WriteFile(filepath.Join(filepath.Dir(own), "cgroup.procs"), []byte("0"), 0))
	}()
	require.NoError(t, f.Set("1", change.IORule{
		CgroupID: kerneltest.CgroupID(t, own), Major: unix.Major(st.Dev), Minor: unix.Minor(st.Dev),
		Write: true, Errno: int(unix.EIO), PPM: 1_000_000, Deadline: bpf.BootTime() + time.Minute,
	}))

	c, err := Open(Files)
	require.NoError(t, err)
	defer c.Close()
	for n := range uint64(3) {
		now, err := c.Now()
		require.NoError(t, err)
		require.Equal(t, n, now)
		require.ErrorIs(t, os.WriteFile(file, []byte("x"), 0o600), unix.EIO)
	}
	require.NoError(t, f.Clear("1"))
	now, err := c.Now()
	require.NoError(t, err)
	require.Zero(t, now)
}
