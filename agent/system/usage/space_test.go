package usage

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestTheLogOfOceanBaseIsBehindItsLink(t *testing.T) {
	proc := t.TempDir()
	home := filepath.Join(proc, "7/root/home/admin")
	for _, dir := range []string{"data-file/sstable", "data-log/clog", "oceanbase/store"} {
		require.NoError(t, os.MkdirAll(filepath.Join(home, dir), 0o755))
	}
	in := &state.Instance{Engine: state.OceanBase, MainPID: 7, DataDir: "/home/admin/data-file/sstable"}
	found, err := readDirectories(proc, in)
	require.NoError(t, err)
	require.Len(t, found, 1, "the data directory does not stand in for the log")

	require.NoError(t, os.Symlink("/home/admin/data-log/clog", filepath.Join(home, "oceanbase/store/clog")))
	found, err = readDirectories(proc, in)
	require.NoError(t, err)
	require.Len(t, found, 2)
	require.Equal(t, "/home/admin/oceanbase/store/clog", found[1].Path)
	require.Equal(t, "/home/admin/data-log/clog", found[1].Target)
	require.Empty(t, found[0].Target)
}

func TestAStandbyIsKnownByItsSignalFile(t *testing.T) {
	proc := t.TempDir()
	data := filepath.Join(proc, "7/root/data")
	require.NoError(t, os.MkdirAll(data, 0o755))
	in := &state.Instance{Engine: state.PostgreSQL, MainPID: 7, DataDir: "/data"}
	require.False(t, isStandby(proc, in))
	require.NoError(t, os.WriteFile(filepath.Join(data, "standby.signal"), nil, 0o600))
	require.True(t, isStandby(proc, in))
}
