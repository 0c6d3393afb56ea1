package main

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestGoMemoryLimit(t *testing.T) {
	require.EqualValues(t, 550, goMemoryLimit(1000, 300))
	require.EqualValues(t, 250, goMemoryLimit(1000, 2000))
	require.EqualValues(t, math.MaxInt64, goMemoryLimit(0, 300))
}

func TestMapBytesCountsEachMapOnce(t *testing.T) {
	dir := t.TempDir()
	for fd, info := range map[string]string{
		"3": "memlock:\t4096\nmap_id:\t7\n", "4": "memlock:\t4096\nmap_id:\t7\n", "5": "memlock:\t100\nmap_id:\t8\n",
		"6": "memlock:\t8192\nprog_id:\t9\n",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, fd), []byte("pos:\t0\n"+info), 0o600))
	}
	require.EqualValues(t, 4196, mapBytes(dir, []string{"3", "4", "5", "6", "7"}))
}

func TestAnonymousDescriptorsOmitFiles(t *testing.T) {
	event, err := unix.Eventfd(0, unix.EFD_CLOEXEC) // it shares its inode with all BPF maps
	require.NoError(t, err)
	defer unix.Close(event)

	file, err := os.Create(filepath.Join(t.TempDir(), "file"))
	require.NoError(t, err)
	defer file.Close()

	require.Contains(t, anonymousDescriptors(), fmt.Sprint(event))
	require.NotContains(t, anonymousDescriptors(), fmt.Sprint(file.Fd()))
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
	t.Setenv("GOMAXPROCS", "16")
	t.Setenv("GOMEMLIMIT", "1TiB")
	tuneRuntime(ctx, root, slog.Default())
	require.Equal(t, 16, runtime.GOMAXPROCS(0))
	require.EqualValues(t, 1<<40, debug.SetMemoryLimit(-1))

	t.Setenv("GOMAXPROCS", "")
	t.Setenv("GOMEMLIMIT", "")
	tuneRuntime(ctx, root, slog.Default())
	require.Equal(t, maxProcs, runtime.GOMAXPROCS(0))
	require.Equal(t, int64(850e6), debug.SetMemoryLimit(-1))
}
