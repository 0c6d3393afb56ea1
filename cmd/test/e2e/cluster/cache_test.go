package cluster

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOpenCacheSaysWhatToRun(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("MOORING_CACHE", dir)
	_, err := OpenCache()
	require.ErrorContains(t, err, "run cmd/test/setup.sh all")
	for _, tree := range []string{"qemu", "rootfs", "control"} {
		write(t, filepath.Join(dir, tree, ".stamp"), "x")
	}

	write(t, filepath.Join(dir, "use.lock"), "")
	_, err = OpenCache()
	require.ErrorContains(t, err, "kube is not in "+dir+": run cmd/test/setup.sh kube")
	write(t, filepath.Join(dir, "kube/.stamp"), "x")
	c, err := OpenCache()
	require.NoError(t, err)
	require.Equal(t, filepath.Join(dir, "kube/bin/kubectl"), c.Kube("kubectl"))
	require.NoError(t, c.Close())
}
