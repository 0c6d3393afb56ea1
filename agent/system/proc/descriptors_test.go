package proc

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestListOfDescriptorsIsBounded(t *testing.T) {
	root := t.TempDir()
	require.NoError(t, os.MkdirAll(root+"/7/fd", 0o700))
	for _, fd := range []string{"0", "1", "2"} {
		require.NoError(t, os.Symlink("/dev/null", root+"/7/fd/"+fd))
	}

	for limit, want := range map[int]int{2: 2, 4: 3} {
		visited := 0
		n, whole, err := Descriptors(root, 7, limit, func(int, string) bool {
			visited++
			return true
		})
		require.NoError(t, err)
		require.Equal(t, []any{want, want, limit > want}, []any{n, visited, whole})
	}
}

func TestAListingSurvivesTheReplacementOfItsMount(t *testing.T) {
	socket, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	require.NoError(t, err)
	defer unix.Close(socket)
	var st unix.Stat_t
	require.NoError(t, unix.Fstat(socket, &st))
	listed := map[int]uint64{}
	_, _, err = Descriptors("/proc", os.Getpid(), maxCached, func(fd int, link string) bool {
		scratch.cached.Store(maxCached)
		inode, err := SocketAt("/proc", os.Getpid(), socket)
		require.NoError(t, err)
		require.Equal(t, st.Ino, inode)
		listed[fd] = SocketInode(link)
		return true
	})
	require.NoError(t, err)
	require.Equal(t, st.Ino, listed[socket])
}
