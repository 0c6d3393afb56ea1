package probe

import (
	"io"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

func TestLibsslIsFoundAmongMappings(t *testing.T) {
	root := t.TempDir()
	maps := func(pid int, text string) {
		dir := filepath.Join(root, strconv.Itoa(pid))
		require.NoError(t, os.Mkdir(dir, 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "maps"), []byte(text), 0o644))
	}
	maps(2, "55d0c000-55d0d000 r-xp 00002000 fe:01 11 /bin/sh\n7ffc0000-7ffc2000 rw-p 00000000 00:00 0 [stack]\n7ffd0000-7ffd1000 rw-p 00000000 00:00 0 \n")
	maps(3, "7f10a000-7f10b000 r--p 00000000 fe:01 77 /usr/lib/libssl.so.3\n"+
		"7f10b000-7f163000 r-xp 0001e000 fe:01 77 /usr/lib/libssl.so.3 (deleted)\n")
	p := kernel.ProcFS{Root: root}
	got, err := findLibssl(p, []int{1, 2, 3})
	require.NoError(t, err)
	require.Equal(t,
		&library{pid: 3, path: "/usr/lib/libssl.so.3", file: "fe:01 77", open: filepath.Join(root, "3/map_files/7f10b000-7f163000")}, got)

	_, err = findLibssl(p, []int{1, 2})
	require.ErrorContains(t, err, "has not loaded libssl")
	maps(4, "xyz r-xp 00002000 fe:01 11 /bin/sh\n")
	_, err = findLibssl(p, []int{4})
	require.ErrorContains(t, err, "read mapping")
}

func TestALibraryIsOpenedOnceAndAtOnce(t *testing.T) {
	dir := t.TempDir()
	image, err := io.ReadAll(kerneltest.NewLibrary().File(nil))
	require.NoError(t, err)
	image = append(image, make([]byte, 0x2000)...)
	libs := map[string]*library{}
	for _, name := range []string{"libssl.so.3", "libssl.so.1"} {
		lib := &library{open: filepath.Join(dir, name)}
		require.NoError(t, os.WriteFile(lib.open, image, 0o600))
		libs[name] = lib
		f, err := os.Open(lib.open)
		require.NoError(t, err)
		defer f.Close()
		view, err := unix.Mmap(int(f.Fd()), 0, 1, unix.PROT_READ, unix.MAP_PRIVATE)
		require.NoError(t, err)
		defer unix.Munmap(view)
		require.NoError(t, kernel.ProcFS{Root: "/proc"}.Mappings("self", func(m *kernel.Mapping) bool {
			if m.Path == lib.open {
				lib.file = m.File
			}
			return true
		}))
		require.NotEmpty(t, lib.file)
	}
	mine := libs["libssl.so.3"]
	code, err := openLibrary(mine, "SSL_")
	require.NoError(t, err)
	require.Equal(t, map[string]uint64{"SSL_read": 0x1010, "SSL_write": 0x1020}, code.functions)
	require.NoError(t, os.Remove(mine.open))
	require.NoError(t, os.Symlink(libs["libssl.so.1"].open, mine.open))
	at, err := os.Stat(kernel.OwnFile(int(code.file.Fd())))
	require.NoError(t, err)
	was, err := code.file.Stat()
	require.NoError(t, err)
	require.True(t, os.SameFile(at, was), "probes are set in what was read")
	require.NoError(t, code.file.Close())

	_, err = openLibrary(mine, "SSL_")
	require.ErrorContains(t, err, "mapped a different library")
	require.NoError(t, unix.Mkfifo(filepath.Join(dir, "pipe"), 0o600))
	_, err = openLibrary(&library{open: filepath.Join(dir, "pipe")}, "SSL_")
	require.ErrorContains(t, err, "not a regular file")

	leased := filepath.Join(dir, "leased")
	require.NoError(t, os.WriteFile(leased, image, 0o600))
	holder, err := os.Open(leased)
	require.NoError(t, err)
	defer holder.Close()
	_, err = unix.FcntlInt(holder.Fd(), unix.F_SETLEASE, unix.F_WRLCK)
	require.NoError(t, err)
	_, err = openLibrary(&library{open: leased}, "SSL_")
	require.ErrorIs(t, err, unix.EWOULDBLOCK)
}
