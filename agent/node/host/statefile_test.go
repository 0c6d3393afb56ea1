package host

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStateFiles(t *testing.T) {
	path := filepath.Join(t.TempDir(), "sizes.json")

	sizes, err := LoadState[[]int]("the size file", path)
	require.NoError(t, err)
	require.Nil(t, sizes)

	require.NoError(t, SaveState(path, []int{1, 2}))
	sizes, err = LoadState[[]int]("the size file", path)
	require.NoError(t, err)
	require.Equal(t, []int{1, 2}, sizes)

	const damaged = `[1, "two"]`
	require.NoError(t, WriteState(path, []byte(damaged)))
	sizes, err = LoadState[[]int]("the size file", path)
	require.ErrorContains(t, err, "the size file is corrupted")
	require.Nil(t, sizes, "a part of a damaged file is not used")
	require.NoFileExists(t, path)

	aside, err := filepath.Glob(path + ".damaged-*")
	require.NoError(t, err)
	require.Len(t, aside, 1)

	kept, err := os.ReadFile(aside[0])
	require.NoError(t, err)
	require.Equal(t, damaged, string(kept))
}
