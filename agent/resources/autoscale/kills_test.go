package autoscale

import (
	"encoding/binary"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestOnlyKillsAtTheOwnLimitCount(t *testing.T) {
	for name, tt := range map[string]struct {
		version     int
		file, text  string
		kills, want int64
	}{
		"v2":                  {2, "memory.events", "max 9\noom 1\noom_kill 1\n", 1, 512},
		"v2, full node":       {2, "memory.events", "max 9\noom 0\noom_kill 1\n", 1, 0},
		"v2, sidecar":         {2, "memory.events", "max 9\noom 1\noom_kill 1\n", 0, 0},
		"v1 without a watch":  {1, "memory.max_usage_in_bytes", "512\n", 1, 512},
		"v1, below the limit": {1, "memory.max_usage_in_bytes", "400\n", 1, 0},
	} {
		p := &podMemory{dir: t.TempDir(), seen: time.Now()}
		require.NoError(t, os.WriteFile(p.dir+"/"+tt.file, []byte(tt.text), 0o600))
		require.NoError(t, p.read(tt.version, p.seen))
		before := &state.InstanceStatus{Resources: state.Resources{MemoryLimitBytes: 512}}
		after := &state.InstanceStatus{Resources: state.Resources{MemoryLimitBytes: 640, OOMKills: tt.kills}}
		require.Equal(t, tt.want, p.killedAt(before, after), name)
	}
}

func TestWatchIgnoresTheLimitOfAllPodsAndTheRemoval(t *testing.T) {
	root := t.TempDir()
	dir := root + "/pod/db"
	require.NoError(t, os.MkdirAll(dir, 0o700))
	for _, at := range []string{root, dir} {
		require.NoError(t, os.WriteFile(at+"/memory.oom_control", nil, 0o600))
	}

	w, err := watchOOMs("db", dir)
	require.NoError(t, err)
	defer w.close()
	firesAfter := func(events ...notifications) bool {
		for _, n := range events {
			_, err := unix.Write(n.fd, binary.NativeEndian.AppendUint64(nil, 1))
			require.NoError(t, err)
		}
		return w.fired()
	}
	require.False(t, firesAfter(w.above, w.own))
	require.True(t, firesAfter(w.own))
	require.False(t, firesAfter())
	require.NoError(t, os.RemoveAll(dir))
	require.False(t, firesAfter(w.own))
	require.True(t, firesAfter(w.own), "a kill preceded the removal")
}
