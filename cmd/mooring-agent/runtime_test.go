package main

import (
	"context"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestGoMemoryLimit(t *testing.T) {
	require.EqualValues(t, 550, goMemoryLimit(1000, 300))
	require.EqualValues(t, 250, goMemoryLimit(1000, 2000))
	require.EqualValues(t, math.MaxInt64, goMemoryLimit(0, 300))
}

func TestMapBytesCountsEachMapOnce(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.Mkdir(dir+"/fd", 0o700))
	require.NoError(t, os.Mkdir(dir+"/fdinfo", 0o700))
	for fd, info := range map[string]string{
		"3": "memlock:\t4096\nmap_id:\t7\n", "4": "memlock:\t4096\nmap_id:\t7\n", "5": "memlock:\t100\nmap_id:\t8\n",
		"6": "memlock:\t8192\nprog_id:\t9\n",
	} {
		kind := "anon_inode:bpf-map"
		if strings.Contains(info, "prog_id") {
			kind = "anon_inode:bpf-prog"
		}
		require.NoError(t, os.Symlink(kind, filepath.Join(dir, "fd", fd)))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "fdinfo", fd), []byte("pos:\t0\n"+info), 0o600))
	}
	require.EqualValues(t, 4196, mapBytes(dir))
}

func TestEnvironmentOverridesRuntimeSettings(t *testing.T) {
	root := t.TempDir()
	for name, content := range map[string]string{"cgroup.controllers": "cpu memory", "memory.max": "1000000000"} {
		require.NoError(t, os.WriteFile(filepath.Join(root, name), []byte(content), 0o600))
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(16))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(1 << 40))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	t.Setenv("GOGC", "100")
	t.Setenv("GOMAXPROCS", "16")
	t.Setenv("GOMEMLIMIT", "1TiB")
	tuneRuntime(ctx, root, slog.Default())
	require.Equal(t, 16, runtime.GOMAXPROCS(0))
	require.EqualValues(t, 1<<40, debug.SetMemoryLimit(-1))

	t.Setenv("GOMAXPROCS", "")
	t.Setenv("GOMEMLIMIT", "")
	tuneRuntime(ctx, root, slog.Default())
	require.Equal(t, maxProcs, runtime.GOMAXPROCS(0))
	require.Equal(t, 850e6-mapBytes("/proc/self"), debug.SetMemoryLimit(-1))
}
