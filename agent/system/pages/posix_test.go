package pages

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

func TestSharedMemoryOpensOnLinux419(t *testing.T) {
	path := filepath.Join(t.TempDir(), "PostgreSQL.1")
	require.NoError(t, os.WriteFile(path, nil, 0o600))
	var seen unix.Stat_t
	require.NoError(t, unix.Stat(path, &seen))
	dir, err := os.Open(filepath.Dir(path))
	require.NoError(t, err)
	defer dir.Close()

	runtime.LockOSThread() // the thread ends with the test
	require.NoError(t, kerneltest.BlockSyscallsInThread(kerneltest.SyscallsAfter419, kerneltest.LastSyscall, unix.ENOSYS))
	f, err := openEntry(dir, filepath.Base(path), &seen)
	require.NoError(t, err)
	require.NoError(t, f.Close())
}
