package cgroup

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProcsBelow(t *testing.T) {
	pod := t.TempDir()
	for dir, pids := range map[string]string{"": "", "db": "9\n7\n9\n", "sidecar": "", "sidecar/job": "8\n"} {
		require.NoError(t, os.MkdirAll(filepath.Join(pod, dir), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(pod, dir, "cgroup.procs"), []byte(pids), 0o600))
	}
	require.NoError(t, os.Mkdir(pod+"/removed", 0o700))

	pids, err := ProcsBelow(pod, 5)
	require.NoError(t, err)
	require.Equal(t, []int{7, 8, 9}, pids)

	_, err = ProcsBelow(pod, 4)
	require.ErrorContains(t, err, "more than 4 descendant cgroups")

	_, err = ProcsBelow(pod+"/removed", 5)
	require.ErrorIs(t, err, fs.ErrNotExist)
}
