package safefile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReadMatchesReadFile(t *testing.T) {
	dir := t.TempDir()
	long := filepath.Join(dir, "long")
	require.NoError(t, os.WriteFile(long, []byte(strings.Repeat("4711\n", 3000)), 0o600))
	for _, name := range []string{long, "/proc/self/cgroup", dir, filepath.Join(dir, "missing")} {
		want, wantErr := os.ReadFile(name)
		got, err := ReadKernelFile(name)
		require.Equal(t, wantErr, err)
		require.Equal(t, string(want), string(got))
	}
}
