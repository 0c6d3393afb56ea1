package keeper

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

func TestCompatMarkerAndTally(t *testing.T) {
	contract.Fixture(t, "keepers", func(t *testing.T, dir string) {
		dir = filepath.Join(dir, "keepers")
		require.NoError(t, os.Mkdir(dir, 0o755))
		require.NoError(t, writeMarker(dir, "fault-1", *contract.Filled[Duty]()))
		contract.Write(t, dir, ".TALLY", []byte("...")) // stallOnce appends a dot per stall, but needs a real cgroup
	}, func(t *testing.T, dir string) {
		dir = filepath.Join(dir, "keepers")
		duty, err := read(filepath.Join(dir, "fault-1"))
		require.NoError(t, err)
		contract.Whole(t, contract.Read(t, dir, "fault-1"), duty)
		require.Equal(t, "Old", duty.Changes[0].File.Old)
		stalls, err := Stalled(&change.StallRule{Tally: filepath.Join(dir, ".TALLY")})
		require.NoError(t, err)
		require.Equal(t, uint64(3), stalls)
	})
}
