package collect

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestALateTickIsKeptNowAndThen(t *testing.T) {
	g := Gap{path: filepath.Join(t.TempDir(), TickedFile)}
	begun := time.Unix(1.7e9, 0)
	kept := func() time.Duration {
		info, err := os.Stat(g.path)
		require.NoError(t, err)
		return info.ModTime().Sub(begun)
	}
	for _, tick := range []struct{ at, kept time.Duration }{
		{0, 0}, {TickSaveInterval - 1, 0}, {TickSaveInterval, TickSaveInterval},
	} {
		_, err := g.Tick(begun.Add(tick.at))
		require.NoError(t, err)
		require.Equal(t, tick.kept, kept())
	}
	next := Gap{path: g.path}
	between, err := next.Tick(begun)
	require.NoError(t, err)
	require.Zero(t, *between, "a clock that went back")
	g.path = filepath.Join(g.path, "no directory")
	require.ErrorContains(t, g.Save(begun), "save the agent's activity time")
}
