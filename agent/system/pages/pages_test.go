package pages

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

const mapsText = `55d0c0000000-55d0c0100000 r-xp 00000000 fe:01 1234 /usr/lib/postgresql/15/bin/postgres
7f0000000000-7f0004000000 rw-s 00000000 00:01 1053 /dev/zero (deleted)
7f0005000000-7f0005001000 rw-s 00000000 00:01 5 /SYSV0052e2c1 (deleted)
7f0006000000-7f0006001000 rw-s 00000000 00:1a 9 /dev/shm/PostgreSQL.1234
7f0007000000-7f0007001000 rw-p 00000000 00:01 1053 /dev/zero (deleted)
7f0008000000-7f0008001000 rw-s 00000000 fe:01 77 /data/mapped.file
7f0009000000-7f0009001000 rw-p 00000000 00:00 0
`

func TestOnlySharedMemoryIsFound(t *testing.T) {
	areas, err := parseMaps(strings.NewReader(mapsText))
	require.NoError(t, err)
	require.Equal(t, []segment{
		{"00:01", "1053", "/m/map_files/7f0000000000-7f0004000000", 64 << 20, nil},
		{"00:01", "5", "/m/map_files/7f0005000000-7f0005001000", 4096, nil},
		{"00:1a", "9", "/m/map_files/7f0006000000-7f0006001000", 4096, nil},
	}, segmentsOf(areas, "/m"))
}

func TestForeignMappingsAreSkipped(t *testing.T) {
	const more = `7f000a000000-7f000a001000 rw-s 00000000 00:05 88 /dev/infiniband/uverbs0
7f000b000000-7f000b001000 ---p 00000000 00:00 0
7f000c000000-7f000c200000 rw-s 00000000 00:0f 99 /anon_hugepage (deleted)
7f000d000000-7f000d001000 rw-s 00000000 00:0e 3 anon_inode:[io_uring]
7ffd00000000-7ffd00002000 r-xp 00000000 00:00 0 [vdso]
ffffffffff600000-ffffffffff601000 --xp 00000000 00:00 0 [vsyscall]
`
	areas, err := parseMaps(strings.NewReader(mapsText + more))
	require.NoError(t, err)
	var starts []string
	for _, a := range areas {
		if a.private() {
			starts = append(starts, strconv.FormatUint(uint64(a.start), 16))
		}
	}
	require.Equal(t, []string{"55d0c0000000", "7f0007000000", "7f0008000000", "7f0009000000"}, starts)
}

func TestOnlyPagesInMemoryAreLookedAt(t *testing.T) {
	const (
		here    = uint64(1) << 63
		swapped = uint64(1) << 62
	)
	var file []byte
	for _, e := range []uint64{0, here | 1<<56, swapped, here, here | 1<<61} {
		file = binary.NativeEndian.AppendUint64(file, e)
	}

	size := uintptr(os.Getpagesize())
	r := residentPages{copyOnWrite: map[uintptr]bool{}}
	require.NoError(t, r.read(bytes.NewReader(file), 0, 8*size), "the file may end early, with the process")
	require.Equal(t, []uintptr{size}, r.exclusive)
	require.Equal(t, []uintptr{3 * size, 4 * size}, r.common)
	require.Equal(t, map[uintptr]bool{3 * size: true}, r.copyOnWrite)
}

func TestOnlyPagesOfTheNodeThatIsNamedAreMoved(t *testing.T) {
	find := func([]uintptr) ([]int32, error) { return []int32{0, 1, 2, -int32(unix.ENOENT), 2}, nil }
	addresses := []uintptr{10, 11, 12, 13, 14}
	all, err := (&Mover{To: 0}).misplaced(addresses, find)
	require.NoError(t, err)
	require.Equal(t, []uintptr{11, 12, 14}, all)
	some, err := (&Mover{To: 0, From: new(2)}).misplaced(addresses, find)
	require.NoError(t, err)
	require.Equal(t, []uintptr{12, 14}, some)
}

func TestPagesThatAreOnOneOfSeveralNodesStay(t *testing.T) {
	find := func([]uintptr) ([]int32, error) { return []int32{0, 1, 2, 3}, nil }
	stray, err := (&Mover{To: 1, Home: []int{1, 2}}).misplaced([]uintptr{10, 11, 12, 13}, find)
	require.NoError(t, err)
	require.Equal(t, []uintptr{10, 13}, stray)
}

func TestBatchDurationIsBounded(t *testing.T) {
	m := &Mover{}
	after := func(pages int, took, unladen time.Duration) int {
		m.adapt(pages, took, func() time.Duration { return unladen })
		return m.batch
	}
	require.Equal(t, 64, after(64, time.Millisecond, 0))
	require.Equal(t, 128, after(64, time.Millisecond, 0))
	require.Equal(t, 128, after(3, time.Millisecond, 0), "the last pages of a mapping say little")
	for range 9 {
		after(m.batch, time.Millisecond, 0)
	}

	require.Equal(t, 1280, m.batch)
	require.Equal(t, 1280, after(1280, 15*time.Millisecond, 0))
	require.Equal(t, 320, after(1280, 80*time.Millisecond, 0))
	require.Equal(t, 640, after(320, 80*time.Millisecond, 70*time.Millisecond), "most of it was not for the pages")
	require.Equal(t, 64, after(640, time.Minute, time.Millisecond))
}

// process makes the directory of a process whose root leads to target, or is
// empty.
func process(t *testing.T, target string) string {
	t.Helper()
	dir := t.TempDir()
	if target == "" {
		require.NoError(t, os.MkdirAll(filepath.Join(dir, "root/dev/shm"), 0o755))
	} else {
		require.NoError(t, os.Symlink(target, filepath.Join(dir, "root")))
	}
	return dir
}

func TestSharedMemoryThatNobodyHasMappedIsFoundInAPodsOwnFileSystem(t *testing.T) {
	// The host's /dev/shm is another file system than that of the test's files.
	pod := process(t, "")
	host := process(t, "/")
	shm := filepath.Join(pod, "root/dev/shm")
	segmentFile := filepath.Join(shm, "PostgreSQL.1")
	require.NoError(t, os.WriteFile(segmentFile, []byte("x"), 0o600))
	require.NoError(t, os.Symlink("/etc/passwd", filepath.Join(shm, "link")))
	require.NoError(t, unix.Mkfifo(filepath.Join(shm, "pipe"), 0o600))
	found, release, err := posix(pod, host)
	require.NoError(t, err)
	defer release()
	require.Len(t, found, 1)
	require.Equal(t, segmentFile, found[0].file)
	require.EqualValues(t, 1, found[0].length)

	t.Run("and opened while it is the same file", func(t *testing.T) {
		f, err := found[0].open()
		require.NoError(t, err)
		require.NoError(t, f.Close())
	})
	require.NoError(t, os.Rename(segmentFile, filepath.Join(shm, "kept")))
	replace := map[string]func() error{
		"not a link in its place":   func() error { return os.Symlink("kept", segmentFile) },
		"not a pipe in its place":   func() error { return unix.Mkfifo(segmentFile, 0o600) },
		"not a file in its place":   func() error { return os.WriteFile(segmentFile, nil, 0o600) },
		"not when it was taken out": func() error { return nil },
	}
	for name, put := range replace {
		t.Run(name, func(t *testing.T) {
			require.NoError(t, put())
			_, err := found[0].open()
			require.True(t, gone(err), "%v", err)
			require.NoError(t, os.RemoveAll(segmentFile))
		})
	}
}

func TestNoMoreFilesAreListedThanAServerHas(t *testing.T) {
	pod := process(t, "")
	for i := range maxShmFiles + 1 {
		require.NoError(t, os.WriteFile(filepath.Join(pod, "root/dev/shm", strconv.Itoa(i)), nil, 0o600))
	}
	found, release, err := posix(pod, process(t, "/"))
	defer release()
	require.ErrorContains(t, err, "only 4096 of the files")
	require.Len(t, found, maxShmFiles)
}

func TestLittleIsKeptOfManyMappings(t *testing.T) {
	line := "7f0000000000-7f0000001000 r--s 00000000 fe:01 77 /data/" + strings.Repeat("long", 1000) + "\n"
	areas, err := parseMaps(strings.NewReader(line))
	require.NoError(t, err)
	require.Len(t, areas, 1)
	require.Equal(t, "77", areas[0].inode)
	require.Less(t, len(areas[0].path), maxLineLength)
	_, err = parseMaps(strings.NewReader(strings.Repeat("1000-2000 r--p 0 00:00 0\n", maxAreas+1)))
	require.ErrorContains(t, err, "more than 131072 mappings")
}

func TestSharedMemoryThatMayBeOthersIsNotListed(t *testing.T) {
	withFile := func(t *testing.T) string {
		dir := process(t, "")
		require.NoError(t, os.WriteFile(filepath.Join(dir, "root/dev/shm/PostgreSQL.1"), []byte("x"), 0o600))
		return dir
	}
	linked := func(t *testing.T) string {
		dir := process(t, "")
		require.NoError(t, os.Remove(filepath.Join(dir, "root/dev/shm")))
		require.NoError(t, os.Symlink(filepath.Join(withFile(t), "root/dev/shm"), filepath.Join(dir, "root/dev/shm")))
		return dir
	}
	tests := map[string]struct{ pod, host string }{
		"the host's own file system":         {withFile(t), process(t, "")},
		"a host that cannot be looked at":    {withFile(t), t.TempDir()},
		"a process without one":              {t.TempDir(), process(t, "/")},
		"a link that leads out of the pod's": {linked(t), process(t, "/")},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			found, release, err := posix(tt.pod, tt.host)
			require.NoError(t, err)
			release()
			require.Empty(t, found)
		})
	}
}

func TestMemoryThatShrinksIsAnError(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "segment"))
	require.NoError(t, err)
	defer f.Close()
	size := os.Getpagesize()
	require.NoError(t, f.Truncate(int64(2*size)))
	mem, err := unix.Mmap(int(f.Fd()), 0, 2*size, unix.PROT_READ, unix.MAP_SHARED)
	require.NoError(t, err)
	defer func() { require.NoError(t, unix.Munmap(mem)) }()
	require.NoError(t, touch(mem, []int{0, size}))
	require.NoError(t, f.Truncate(int64(size)))
	require.ErrorContains(t, touch(mem, []int{0, size}), "shared memory shrank while it was moved")
	require.False(t, debug.SetPanicOnFault(false), "the setting is as it was")
	require.Panics(t, func() { _ = touch(mem[:1], []int{1}) }, "a mistake of the agent's own stays one")
}

func moveSegment(t *testing.T, m *Mover, s segment) (left int64, err error) {
	err = m.segment(t.Context(), s, false, func(l pageList) error {
		n, err := m.migrate(t.Context(), l, 1)
		left += n
		return err
	})
	return left, err
}

func TestHolesAreSkipped(t *testing.T) {
	fd, err := unix.MemfdCreate("sparse", 0)
	require.NoError(t, err)
	f := os.NewFile(uintptr(fd), "sparse")
	defer f.Close()
	require.NoError(t, f.Truncate(1<<50))
	ended := make(chan error, 1)
	go func() {
		_, err := moveSegment(t, new(Mover), segment{file: fmt.Sprintf("/proc/self/fd/%d", fd)})
		ended <- err
	}()
	select {
	case err := <-ended:
		require.NoError(t, err)
	case <-time.After(20 * time.Second):
		t.Fatal("a petabyte without memory is gone through")
	}
}

func TestPageScanIsBoundedByMemorySize(t *testing.T) {
	m := &Mover{seen: maxScanBytes - window}
	_, err := m.area(t.Context(), bytes.NewReader(nil), area{start: 0, end: 2 * window, access: "rw-p"}, &residentPages{pid: 1 << 30})
	require.ErrorIs(t, err, errAborted)
	require.ErrorContains(t, err, "more than 64Ti mapped")
}

func TestSwapIsSeen(t *testing.T) {
	const heading = "Filename\t\t\t\tType\t\tSize\t\tUsed\t\tPriority\n"
	root := t.TempDir()
	require.False(t, swaps(root), "a kernel without it")
	for text, want := range map[string]bool{heading: false, heading + "/dev/vdb  partition\t8388604\t\t0\t\t-2\n": true} {
		require.NoError(t, os.WriteFile(filepath.Join(root, "swaps"), []byte(text), 0o600))
		require.Equal(t, want, swaps(root), text)
	}
	require.NoError(t, os.Remove(filepath.Join(root, "swaps")))
	require.NoError(t, os.Mkdir(filepath.Join(root, "swaps"), 0o755))
	require.True(t, swaps(root), "what cannot be read")
}

func TestDamagedMapsAreRefused(t *testing.T) {
	for _, line := range []string{
		"zz-7f00 rw-s 0 00:01 5 /dev/zero (deleted)",
		"7f00 rw-s 0 00:01 5 /dev/zero (deleted)",
		"7f01-7f00 rw-s 0 00:01 5 /dev/zero (deleted)",
	} {
		_, err := parseMaps(strings.NewReader(line))
		require.ErrorContains(t, err, "7f0", line)
	}
}

func TestAProcessThatEndedIsNoError(t *testing.T) {
	for _, root := range []string{t.TempDir(), "/proc"} {
		left, err := (&Mover{ProcRoot: root}).Move(t.Context(), []int{1 << 30})
		require.NoError(t, err)
		require.Zero(t, left)
	}
}

func TestAProcessThatIsEndingIsNoError(t *testing.T) {
	cmd := exec.Command("/bin/true")
	require.NoError(t, cmd.Start())
	// Dead, and not yet waited for: the state in which its memory is gone.
	require.NoError(t, unix.Waitid(unix.P_PID, cmd.Process.Pid, nil, unix.WEXITED|unix.WNOWAIT, nil))
	_, err := (&Mover{ProcRoot: "/proc"}).Move(t.Context(), []int{cmd.Process.Pid})
	require.NoError(t, err)
	require.NoError(t, cmd.Wait())
}

func FuzzParseMaps(f *testing.F) {
	f.Add(mapsText)
	f.Fuzz(func(t *testing.T, text string) {
		areas, err := parseMaps(strings.NewReader(text))
		if err != nil {
			return
		}
		for _, a := range areas {
			a.private()
		}
		for _, s := range segmentsOf(areas, "/m") {
			require.Positive(t, s.length)
		}
	})
}
