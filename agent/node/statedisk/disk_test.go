package statedisk_test

import (
	"os"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/node/statedisk"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakedisk"
)

func TestTheNewestContentIsSavedWhenTheDiskRecovers(t *testing.T) {
	for _, failure := range []error{syscall.EROFS, syscall.ENOSPC, statedisk.ErrStalled} {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			disk := statedisk.New(dir)
			device := fakedisk.Under(t, disk)
			file := disk.File("policy.json")

			device.Fail(failure)
			file.Set([]byte("old"))
			require.ErrorIs(t, file.AwaitBriefly(t.Context()), failure)
			file.Set([]byte("new"))
			require.ErrorIs(t, file.Await(t.Context()), failure)

			disk.Check(t.Context())
			require.ErrorIs(t, disk.Err(), failure)
			require.ErrorContains(t, disk.Err(), dir)
			require.Equal(t, failure == statedisk.ErrStalled, disk.Try(func() error { return nil }) != nil)

			device.Repair()
			disk.Check(t.Context())
			synctest.Wait()
			require.NoError(t, disk.Err())
			require.NoError(t, file.Await(t.Context()))

			saved, err := os.ReadFile(file.Path())
			require.NoError(t, err)
			require.Equal(t, "new", string(saved))

			entries, err := os.ReadDir(dir)
			require.NoError(t, err)
			require.Len(t, entries, 1, "a check leaves no file")
		})
	}
}
