//go:build kernel

package injector

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
)

// TestNodeDiskIsNotAFaultTarget gives directories of the node disks of their own.
func TestNodeDiskIsNotAFaultTarget(t *testing.T) {
	root := t.TempDir()
	inspector := NewInspector(host.New(host.Config{ProcRoot: root, StateDir: root}), nil, nil, nil, nil)
	for path, what := range map[string]string{
		"var/lib/etcd":    "etcd",
		"var/lib/rancher": "the files of k3s or RKE2",
		"var/lib/kubelet": "the kubelet's directory",
	} {
		dir := filepath.Join(root, "1/root", path)
		require.NoError(t, os.MkdirAll(dir, 0o755))
		require.NoError(t, unix.Mount("tmpfs", dir, "tmpfs", 0, ""))
		t.Cleanup(func() { require.NoError(t, unix.Unmount(dir, 0)) })
		var st unix.Stat_t
		require.NoError(t, unix.Stat(dir, &st))
		require.Equal(t, what,
			inspector.VolumeUsers(&state.Instance{}, state.Device{})[state.Device{Major: unix.Major(st.Dev), Minor: unix.Minor(st.Dev)}])
	}
}
