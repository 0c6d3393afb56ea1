//go:build kernel

package kerneltest_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/bpf/iofault"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

func TestFaultHitsAreVisibleToOtherProcesses(t *testing.T) {
	_, err := kerneltest.OpenHitCounter(kerneltest.Files)
	require.ErrorContains(t, err, "no fault")
	f, err := iofault.OpenIOFaults()
	require.NoError(t, err)
	defer f.Close()

	file := filepath.Join(t.TempDir(), "table")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	var st unix.Stat_t
	require.NoError(t, unix.Stat(file, &st))
	own := dbserver.Cgroup(t)
	require.NoError(t, os.WriteFile(filepath.Join(own, "cgroup.procs"), []byte("0"), 0))
	defer func() {
		require.NoError(t, os.WriteFile(filepath.Join(filepath.Dir(own), "cgroup.procs"), []byte("0"), 0))
	}()
	require.NoError(t, f.Set("1", change.IORule{
		CgroupID: dbserver.CgroupID(t, own), Major: unix.Major(st.Dev), Minor: unix.Minor(st.Dev),
		Write: true, Errno: int(unix.EIO), PPM: 1_000_000, Deadline: kernel.BootTime() + time.Minute,
	}))

	c, err := kerneltest.OpenHitCounter(kerneltest.Files)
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
