//go:build kernel

package pages

import (
	"context"
	"errors"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

const testBytes = 8 << 20

// TestMain lets the test binary be a process that wrote to shared memory and
// unmapped most of it again, as a forked backend that ended would leave it.
func TestMain(m *testing.M) {
	if size := os.Getenv("PAGES_SERVER"); size != "" {
		serve(size)
	}
	if os.Getenv("PAGES_HOLDER") == "" {
		// Automatic NUMA balancing would move pages back to where they are looked
		// at, while the test counts them.
		if err := os.WriteFile("/proc/sys/kernel/numa_balancing", []byte("0"), 0); err != nil {
			panic(err)
		}
		os.Exit(m.Run())
	}

	mem := share()
	for i := 0; i < len(mem); i += os.Getpagesize() {
		mem[i] = 1
	}
	// The pages stay in the segment, and leave this process's page tables.
	if err := unix.Madvise(mem, unix.MADV_DONTNEED); err != nil {
		panic(err)
	}

	os.Stdout.WriteString("ready\n")
	time.Sleep(time.Hour)
}

func share() []byte {
	mem, err := unix.Mmap(-1, 0, testBytes, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED|unix.MAP_ANONYMOUS)
	if err != nil {
		panic(err)
	}
	return mem
}

// holder starts one bound to the CPU of a node, so that its memory lies there.
func holder(t *testing.T, node int) int {
	t.Helper()
	cmd := exec.Command("taskset", "-c", strconv.Itoa(node), "/proc/self/exe")
	cmd.Path = "/usr/bin/taskset"
	cmd.Args[3] = os.Args[0]
	cmd.Env = append(os.Environ(), "PAGES_HOLDER=1")
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		require.NoError(t, cmd.Process.Kill())
		_ = cmd.Wait() // it was killed
	})
	_, err = out.Read(make([]byte, 8))
	require.NoError(t, err)
	return cmd.Process.Pid
}

func TestSharedMemoryThatNobodyHasMappedMoves(t *testing.T) {
	pid := holder(t, 0)
	moved := func(node int) int64 {
		left, err := (&Mover{ProcRoot: "/proc", To: node}).Shared(t.Context(), []int{pid, pid})
		require.NoError(t, err)
		return left
	}
	require.Zero(t, moved(1))
	require.Equal(t, map[int32]int{1: testBytes / os.Getpagesize()}, where(t, pid))
	require.Zero(t, moved(0))
	require.Equal(t, map[int32]int{0: testBytes / os.Getpagesize()}, where(t, pid))
}

func TestASegmentIsMeasuredAndMovedOnce(t *testing.T) {
	const processes = 100
	pid := holder(t, 0)
	pids := slices.Repeat([]int{pid}, processes)
	segmentOf := func() Region {
		f, err := Measure(t.Context(), "/proc", pids)
		require.NoError(t, err)
		return f.Regions[0]
	}
	size := int64(os.Getpagesize())
	require.Equal(t, Region{Bytes: map[int]int64{0: testBytes}, PageSize: size, Processes: processes}, segmentOf())
	m := &Mover{ProcRoot: "/proc", To: 1}
	_, err := m.Shared(t.Context(), pids)
	require.NoError(t, err)
	require.EqualValues(t, testBytes, m.seen)
	require.EqualValues(t, testBytes, m.Moved())
	require.Equal(t, map[int]int64{1: testBytes}, segmentOf().Bytes)
}

func TestASegmentIsReleasedWithItsServer(t *testing.T) {
	pid := holder(t, 0)
	m := &Mover{ProcRoot: "/proc", To: 1}
	m.Before = func(context.Context) error {
		if m.Moved() == 0 {
			return nil
		}
		return errors.Join(unix.Kill(pid, unix.SIGKILL), unix.Waitid(unix.P_PID, pid, nil, unix.WEXITED|unix.WNOWAIT, nil))
	}
	_, err := m.Shared(t.Context(), []int{pid})
	require.NoError(t, err)
	require.EqualValues(t, minBatchPages*os.Getpagesize(), m.Moved())
}

func TestSpeedIsMeasured(t *testing.T) {
	s, err := MeasureSpeed(0, 1)
	require.NoError(t, err)
	t.Logf("%+v", s)
	require.Positive(t, s.Page)
	require.Positive(t, s.Call)
	_, err = MeasureSpeed(0, 9)
	require.ErrorContains(t, err, "node 9")
}

func TestSharedMemoryTellsHowMuchOfItIsUsed(t *testing.T) {
	before, had, err := SharedSize("/proc", os.Getpid())
	require.NoError(t, err)
	mem := share()
	defer func() { require.NoError(t, unix.Munmap(mem)) }()
	for i := range testBytes / 4 {
		mem[i] = 1
	}
	size, used, err := SharedSize("/proc", os.Getpid())
	require.NoError(t, err)
	require.EqualValues(t, testBytes, size-before)
	require.EqualValues(t, testBytes/4, used-had)
}

func TestReservedPagesThatWereNeverUsedMove(t *testing.T) {
	fd, err := unix.MemfdCreate("reserved", 0)
	require.NoError(t, err)
	f := os.NewFile(uintptr(fd), "reserved")
	defer f.Close()
	require.NoError(t, unix.Fallocate(fd, 0, 0, testBytes))
	s := segment{file: "/proc/self/fd/" + strconv.Itoa(fd), length: testBytes}
	for _, node := range []int{1, 0} {
		left, err := moveSegment(t, &Mover{To: node}, s)
		require.NoError(t, err)
		require.Zero(t, left)
		require.Equal(t, map[int32]int{int32(node): testBytes / os.Getpagesize()}, pagesOf(t, f))
	}
}

func TestPagesThatAreGivenBackMeanwhileAreNotAllocatedAgain(t *testing.T) {
	fd, err := unix.MemfdCreate("punched", 0)
	require.NoError(t, err)
	f := os.NewFile(uintptr(fd), "punched")
	defer f.Close()
	require.NoError(t, unix.Fallocate(fd, 0, 0, window+testBytes))
	punched := false
	m := &Mover{To: 0, Before: func(context.Context) error {
		if punched {
			return nil
		}
		punched = true
		return unix.Fallocate(fd, unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, window, testBytes)
	}}
	_, err = moveSegment(t, m, segment{file: "/proc/self/fd/" + strconv.Itoa(fd)})
	require.NoError(t, err)
	fi, err := f.Stat()
	require.NoError(t, err)
	require.EqualValues(t, window, allocated(fi))
}

// where counts the pages of pid's segment by node.
func where(t *testing.T, pid int) map[int32]int {
	t.Helper()
	dir := "/proc/" + strconv.Itoa(pid)
	areas, err := mapped(dir)
	require.NoError(t, err)
	counts := map[int32]int{}
	for _, s := range segmentsOf(areas, dir) {
		if s.length != testBytes {
			continue
		}
		f, err := os.OpenFile(s.file, os.O_RDWR, 0)
		require.NoError(t, err)
		defer f.Close()
		maps.Copy(counts, pagesOf(t, f))
	}
	return counts
}

// pagesOf counts the pages of a file in memory by node.
func pagesOf(t *testing.T, f *os.File) map[int32]int {
	t.Helper()
	mem, err := unix.Mmap(int(f.Fd()), 0, testBytes, unix.PROT_READ, unix.MAP_SHARED)
	require.NoError(t, err)
	defer func() { require.NoError(t, unix.Munmap(mem)) }()
	counts := map[int32]int{}
	for i := 0; i < len(mem); i += os.Getpagesize() {
		sink(mem[i])
		address := uintptr(unsafe.Pointer(&mem[i]))
		status := int32(-1)
		_, _, errno := unix.Syscall6(unix.SYS_MOVE_PAGES, 0, 1, uintptr(unsafe.Pointer(&address)), 0, uintptr(unsafe.Pointer(&status)), 0)
		require.Zero(t, errno)
		counts[status]++
	}
	return counts
}

func TestPrivateMemoryMoves(t *testing.T) {
	mem, err := unix.Mmap(-1, 0, testBytes, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS)
	require.NoError(t, err)
	defer func() { require.NoError(t, unix.Munmap(mem)) }()
	var addresses []uintptr
	for i := 0; i < len(mem); i += os.Getpagesize() {
		mem[i] = 1
		addresses = append(addresses, uintptr(unsafe.Pointer(&mem[i])))
	}

	for _, node := range []int{1, 0} {
		_, err := (&Mover{ProcRoot: "/proc", To: node}).Private(t.Context(), []int{os.Getpid()})
		require.NoError(t, err)
		nodes, err := nodesOf(0, addresses)
		require.NoError(t, err)
		for _, n := range nodes {
			require.EqualValues(t, node, n)
		}
	}
}
