//go:build kernel

package cgroup

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

func TestCpusetWriterIsIdentified(t *testing.T) {
	w, err := NewWriters("/proc")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, w.Close()) })
	dir := dbserver.Cgroup(t)
	cpus := filepath.Join(dir, "cpuset.cpus")
	mems := filepath.Join(dir, "cpuset.mems")
	require.NoError(t, w.Watch("orders", cpus, mems))
	require.NoError(t, os.WriteFile(mems, []byte("0"), 0))
	time.Sleep(100 * time.Millisecond)
	require.Empty(t, w.Last("orders"), "what we write ourselves is no news")

	// One that lives on for a moment.
	sh := exec.Command("/bin/sh", "-c", "echo 0 > "+cpus+"; sleep 1")
	require.NoError(t, sh.Run())
	require.Regexp(t, `^sh \(process \d+, child of .*\)$`, w.Last("orders"))
	require.Equal(t, sh.Process.Pid, w.LastPID("orders"))
	w.Forget("orders")
	require.NoError(t, exec.Command("/bin/sh", "-c", "echo 0 > "+cpus).Run())
	require.Empty(t, w.Last("orders"))
	require.Error(t, w.Watch("gone", filepath.Join(dir, "no-such-file")))
}
