package writer

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/compat"
)

func TestCompatPendingUpdates(t *testing.T) {
	compat.Fixture(t, "untold.json", func(t *testing.T, dir string) {
		all := pendingUpdates{path: filepath.Join(dir, PendingFile), by: *compat.Filled[map[string]pendingUpdate]()}
		require.NoError(t, all.write())
	}, func(t *testing.T, dir string) {
		due, err := (&pendingUpdates{path: filepath.Join(dir, PendingFile)}).due(compat.Time)
		require.NoError(t, err)
		compat.Whole(t, compat.Read(t, dir, "untold.json"), due)
		require.Equal(t, "Path", due["key"].Cgroup.Path)
	})
}
