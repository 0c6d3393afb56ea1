package safefile

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func openDir(t *testing.T, path string) int {
	fd, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC, 0)
	require.NoError(t, err)
	t.Cleanup(func() { unix.Close(fd) })
	return fd
}

// inode closes fd and returns its inode number.
func inode(fd int, err error) (uint64, error) {
	if err != nil {
		return 0, err
	}
	defer unix.Close(fd)
	var st unix.Stat_t
	err = unix.Fstat(fd, &st)
	return st.Ino, err
}

// newTree returns a directory with files and links. Its parent contains the file "outside".
func newTree(t *testing.T) string {
	root := filepath.Join(t.TempDir(), "root")
	require.NoError(t, os.MkdirAll(root+"/dir/dir", 0o755))
	require.NoError(t, os.WriteFile(root+"/../outside", nil, 0o600))
	for _, dir := range []string{root, root + "/dir"} {
		require.NoError(t, unix.Mkfifo(dir+"/fifo", 0o600))
		for name, target := range map[string]string{
			"abs": "/dir", "rel": "dir/dir", "up": "../..", "loop": "loop", "host": filepath.Dir(root), "file": "fifo",
		} {
			require.NoError(t, os.Symlink(target, dir+"/"+name))
		}
	}
	return root
}

func TestEmulationMatchesOpenat2(t *testing.T) {
	root := openDir(t, newTree(t))
	names := []string{"", ".", "..", "dir", "fifo", "abs", "rel", "up", "loop", "host", "file", "outside"}
	paths := append([]string{}, names...)
	for i := 0; strings.Count(paths[i], "/") < 2; i++ {
		for _, name := range names {
			paths = append(paths, paths[i]+"/"+name)
		}
	}

	before, err := os.ReadDir("/proc/self/fd")
	require.NoError(t, err)
	for _, how := range []unix.OpenHow{
		{Flags: unix.O_PATH, Resolve: unix.RESOLVE_IN_ROOT},
		{Flags: unix.O_PATH, Resolve: unix.RESOLVE_BENEATH},
		{Flags: unix.O_DIRECTORY, Resolve: unix.RESOLVE_IN_ROOT},
		{Flags: unix.O_DIRECTORY, Resolve: unix.RESOLVE_IN_ROOT | unix.RESOLVE_NO_SYMLINKS | unix.RESOLVE_NO_XDEV},
	} {
		for _, path := range paths {
			want, wantErr := inode(unix.Openat2(root, path, &how))
			for errors.Is(wantErr, unix.EAGAIN) { // a rename anywhere on the machine
				want, wantErr = inode(unix.Openat2(root, path, &how))
			}
			got, err := inode(emulate(root, path, &how))
			require.Equal(t, []any{want, wantErr}, []any{got, err}, "%q with %+v", path, how)
		}
	}

	after, err := os.ReadDir("/proc/self/fd")
	require.NoError(t, err)
	require.Len(t, after, len(before), "leaked descriptors")
}

func TestEmulationRejectsMountsMagicLinksAndDeepPaths(t *testing.T) {
	_, err := emulate(openDir(t, "/"), "proc", &unix.OpenHow{Flags: unix.O_PATH, Resolve: unix.RESOLVE_NO_XDEV})
	require.ErrorIs(t, err, unix.EXDEV)

	how := &unix.OpenHow{Flags: unix.O_PATH, Resolve: unix.RESOLVE_IN_ROOT}
	_, err = emulate(openDir(t, "/proc/self"), "root", how)
	require.ErrorIs(t, err, unix.ELOOP)

	dir := t.TempDir()
	deep := strings.Repeat("/d", maxDepth+1)
	require.NoError(t, os.MkdirAll(dir+deep, 0o755))
	_, err = emulate(openDir(t, dir), deep, how)
	require.ErrorIs(t, err, unix.ENAMETOOLONG)
}

func TestEmulationStaysInRootDuringRenames(t *testing.T) {
	root := openDir(t, newTree(t))
	var done atomic.Bool
	var renaming sync.WaitGroup
	defer renaming.Wait()
	defer done.Store(true)
	renaming.Go(func() {
		for !done.Load() {
			if err := unix.Renameat2(root, "dir/dir", root, "host", unix.RENAME_EXCHANGE); err != nil {
				t.Error(err)
				return
			}
		}
	})
	for range 500 {
		for _, path := range []string{"dir/dir/outside", "dir/dir/../../outside"} {
			_, err := emulate(root, path, &unix.OpenHow{Flags: unix.O_PATH, Resolve: unix.RESOLVE_IN_ROOT})
			require.ErrorIs(t, err, unix.ENOENT)
		}
	}
}
