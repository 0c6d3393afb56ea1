package journal

import (
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/node/statedisk"
)

func TestAJournalOpensOnAFailingDiskAndExcludesASecondAgent(t *testing.T) {
	for _, failure := range []error{unix.EROFS, statedisk.ErrStalled} {
		for _, records := range []int{0, 1} {
			dir := t.TempDir()
			if records > 0 {
				earlier, err := Open(dir)
				require.NoError(t, err)
				require.NoError(t, earlier.Append("fault", nil))
				require.NoError(t, earlier.Close())
			}

			current := failure
			failing := realDisk()
			failing.stalled = func() error { return current }

			j, err := open(dir, failing)
			require.NoError(t, err)
			require.Len(t, j.open, records)
			require.ErrorIs(t, j.Append("resize", nil), failure)

			_, err = open(dir, failing)
			require.ErrorIs(t, err, errInUse)
			_, err = Open(dir)
			require.ErrorIs(t, err, errInUse, "the disk can recover before the first agent writes")

			current = nil
			require.NoError(t, j.Append("resize", nil))
			require.NoError(t, j.Close())

			j, err = Open(dir)
			require.NoError(t, err)
			require.Len(t, j.open, records+1)
			require.NoError(t, j.Close())
		}
	}
}
