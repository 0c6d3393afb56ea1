package admission

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestProfileWriteErrorIsLoggedOnce(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "missing")
	synctest.Test(t, func(t *testing.T) {
		said, err := os.Create(filepath.Join(t.TempDir(), "log"))
		require.NoError(t, err)
		defer said.Close()
		warnings := func() int {
			synctest.Wait()
			text, err := os.ReadFile(said.Name())
			require.NoError(t, err)
			return strings.Count(string(text), "cannot save the profiles")
		}
		log := slog.New(slog.NewTextHandler(said, nil))
		p := OpenProfiles(dir, log)
		ctx, end := context.WithCancel(t.Context())
		go p.Run(ctx, log)
		time.Sleep(3*profileSaveInterval + time.Second)
		require.Equal(t, 1, warnings())
		require.NoError(t, os.Mkdir(dir, 0o700))
		time.Sleep(profileSaveInterval)
		require.FileExists(t, p.path)
		require.NoError(t, os.RemoveAll(dir))
		end()
		require.Equal(t, 2, warnings())
	})
}
