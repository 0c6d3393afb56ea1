package atomicfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"
)

// onlyFile returns the content of the one file in dir.
func onlyFile(t *testing.T, dir string) string {
	t.Helper()
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, entries, 1)
	data, err := os.ReadFile(filepath.Join(dir, entries[0].Name()))
	require.NoError(t, err)
	return string(data)
}

func TestWriteReplacesFileAndLeftover(t *testing.T) {
	dir := t.TempDir()
	name := filepath.Join(dir, "state.json")
	require.NoError(t, os.WriteFile(name, []byte("old content"), 0o644))
	require.NoError(t, os.WriteFile(name+TempSuffix, []byte("left by a crash"), 0o644))
	require.NoError(t, Write(name, []byte("new"), 0o600))
	require.Equal(t, "new", onlyFile(t, dir))
	info, err := os.Stat(name)
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o600), info.Mode())
}

func TestWriteKeepsOldContentOnError(t *testing.T) {
	dir := t.TempDir()
	name := filepath.Join(dir, "state.json")
	require.NoError(t, Write(name, []byte("old"), 0o600))
	require.NoError(t, os.Mkdir(name+TempSuffix, 0o700))
	require.ErrorContains(t, Write(name, []byte("new"), 0o600), "create "+name+TempSuffix)
	require.NoError(t, os.Remove(name+TempSuffix))
	require.Equal(t, "old", onlyFile(t, dir))
}

func TestWriteRemovesTemporaryFileIfRenameFails(t *testing.T) {
	dir := t.TempDir()
	require.ErrorContains(t, Write(dir, []byte("new"), 0o600), "replace "+dir)
	require.NoFileExists(t, dir+TempSuffix)
}

func TestWriteSharedAllowsConcurrentWriters(t *testing.T) {
	dir := t.TempDir()
	root, err := os.OpenRoot(dir)
	require.NoError(t, err)
	defer root.Close()
	versions := []string{strings.Repeat("a", 9000), strings.Repeat("b", 5000), "c"}
	var writers errgroup.Group
	for _, v := range versions {
		writers.Go(func() error { return WriteShared(root, "report.html", []byte(v), 0o644) })
	}
	require.NoError(t, writers.Wait())
	require.Contains(t, versions, onlyFile(t, dir))
}
