package collect

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestALateTickIsKeptNowAndThen(t *testing.T) {
	dir := t.TempDir()
	g := NewGap(dir)
	begun := time.Unix(1.7e9, 0)
	kept := func() time.Duration {
		info, err := os.Stat(g.path)
		require.NoError(t, err)
		return info.ModTime().Sub(begun)
	}
	for _, tick := range []struct{ at, kept time.Duration }{
		{0, 0}, {TickSaveInterval - 1, 0}, {TickSaveInterval, TickSaveInterval},
	} {
		g.Keep(t.Context(), &state.Snapshot{Time: begun.Add(tick.at)})
		require.Equal(t, tick.kept, kept())
	}

	between, err := NewGap(dir).Tick(begun)
	require.NoError(t, err)
	require.Zero(t, *between, "a clock that went back")
	g.path = filepath.Join(g.path, "no directory")
	g.Keep(t.Context(), &state.Snapshot{Time: begun.Add(time.Minute)})
	_, err = g.Tick(begun.Add(time.Minute))
	require.ErrorContains(t, err, "save the agent's activity time")
}
