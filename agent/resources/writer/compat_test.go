package writer

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

func TestCompatPendingUpdates(t *testing.T) {
	contract.Fixture(t, "untold.json", func(t *testing.T, dir string) {
		all := pendingUpdates{path: filepath.Join(dir, PendingFile), by: *contract.Filled[map[string]pendingUpdate]()}
		require.NoError(t, all.write())
	}, func(t *testing.T, dir string) {
		due, err := (&pendingUpdates{path: filepath.Join(dir, PendingFile)}).due(contract.Time)
		require.NoError(t, err)
		contract.Whole(t, contract.Read(t, dir, "untold.json"), due)
		require.Equal(t, "Path", due["key"].Cgroup.Path)
	})
}
