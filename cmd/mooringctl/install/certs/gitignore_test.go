package certs

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestGitIgnoresEveryKey(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, Create(dir, Options{AgentName: "a", ControllerName: "c", Life: time.Hour, CALife: time.Hour, Now: time.Now()}))
	keys, err := filepath.Glob(filepath.Join(dir, "*", "*.key"))
	require.NoError(t, err)
	require.Len(t, keys, 3)
	for _, key := range keys {
		rules, err := os.ReadFile(filepath.Join(filepath.Dir(key), ".gitignore"))
		require.NoError(t, err)
		require.Equal(t, "*\n", string(rules))
	}
}
