//go:build kernel

package pages

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// TestHugePagesMoveWhereNoneAreFree has the kernel make them, and give back as many on the node
// that they leave.
func TestHugePagesMoveWhereNoneAreFree(t *testing.T) {
	reserveHugePages(t, [2]int{4, 0})
	mem, err := unix.Mmap(-1, 0, 4*hugeStride, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS|unix.MAP_HUGETLB)
	require.NoError(t, err)
	defer func() { require.NoError(t, unix.Munmap(mem)) }()
	for i := 0; i < 3*hugeStride; i += hugeStride {
		mem[i] = 1
	}

	requireOneUntouchedPage(t)
	for _, node := range []int{0, 1} {
		left, err := (&Mover{ProcRoot: "/proc", To: node}).Private(t.Context(), []int{os.Getpid()})
		require.NoError(t, err)
		require.Zero(t, left)
		on, err := Huge("/proc", os.Getpid())
		require.NoError(t, err)
		require.Equal(t, map[int]int64{node: 3 * hugeStride}, on)
	}

	require.Equal(t, [2]int{1, 3}, hugePools(t))
	on, err := Huge("/proc", 1<<30)
	require.NoError(t, err)
	require.Empty(t, on, "it has ended")
}

// TestHugePagesOfASegmentMove has a System V segment of huge pages, as MySQL makes them, beside
// one of small pages.
func TestHugePagesOfASegmentMove(t *testing.T) {
	reserveHugePages(t, [2]int{0, 4})
	const shmHugetlb = 0o4000 // include/uapi/linux/shm.h
	for _, flags := range []int{shmHugetlb, 0} {
		id, err := unix.SysvShmGet(unix.IPC_PRIVATE, 4*hugeStride, unix.IPC_CREAT|0o600|flags)
		require.NoError(t, err)
		mem, err := unix.SysvShmAttach(id, 0, 0)
		require.NoError(t, err)
		defer func() { require.NoError(t, unix.SysvShmDetach(mem)) }()
		_, err = unix.SysvShmCtl(id, unix.IPC_RMID, nil)
		require.NoError(t, err)
		for i := 0; i < 3*hugeStride; i += hugeStride {
			mem[i] = 1
		}
	}

	requireOneUntouchedPage(t)
	on, err := Huge("/proc", os.Getpid())
	require.NoError(t, err)
	require.Equal(t, map[int]int64{1: 3 * hugeStride}, on)
	left, err := (&Mover{ProcRoot: "/proc", To: 0}).Move(t.Context(), []int{os.Getpid()})
	require.NoError(t, err)
	require.Zero(t, left)
	on, err = Huge("/proc", os.Getpid())
	require.NoError(t, err)
	require.Equal(t, map[int]int64{0: 3 * hugeStride}, on)
}

// TestSharedHugePagesAreScannedOnce has 128 GiB of buffers, of which three pages exist, and no process has one of them mapped.
func TestSharedHugePagesAreScannedOnce(t *testing.T) {
	const (
		size      = 128 << 30
		processes = 60
	)
	reserveHugePages(t, [2]int{0, 4})
	fd, err := unix.MemfdCreate("buffers", unix.MFD_HUGETLB)
	require.NoError(t, err)
	defer unix.Close(fd)
	mem, err := unix.Mmap(fd, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED|unix.MAP_NORESERVE)
	require.NoError(t, err)
	defer func() { require.NoError(t, unix.Munmap(mem)) }()
	mem[0] = 1
	mem[5*hugeStride] = 1
	// Linux 4.19 cannot migrate a huge page that fallocate has created (isolate_huge_page in mm/hugetlb.c).
	exited, err := unix.Mmap(fd, 9*hugeStride, hugeStride, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED|unix.MAP_NORESERVE)
	require.NoError(t, err)
	exited[0] = 1
	require.NoError(t, unix.Munmap(exited))
	move := func(to int) int64 {
		batches := 0
		m := &Mover{ProcRoot: "/proc", To: to, Before: func(context.Context) error { batches++; return nil }}
		left, err := m.Shared(t.Context(), slices.Repeat([]int{os.Getpid()}, processes))
		require.NoError(t, err)
		require.Zero(t, left)
		require.LessOrEqual(t, batches, 3)
		var st unix.Stat_t
		require.NoError(t, unix.Fstat(fd, &st))
		require.EqualValues(t, 3*hugeStride, st.Blocks*blockBytes, "no page is allocated")
		return m.Moved()
	}
	require.EqualValues(t, 3*hugeStride, move(0))
	require.Zero(t, move(0))
	on, err := Huge("/proc", os.Getpid())
	require.NoError(t, err)
	require.Equal(t, map[int]int64{0: 3 * hugeStride}, on)

	guard := guardHoles
	defer func() { guardHoles = guard }()
	guardHoles = func([]byte) (int, error) { return 0, errNoGuard }
	sink(mem[0] + mem[5*hugeStride])
	sink(mem[9*hugeStride])
	require.EqualValues(t, 3*hugeStride, move(1), "without userfaultfd, the pages are found through the processes")
}

func requireOneUntouchedPage(t *testing.T) {
	t.Helper()
	untouched, err := Untouched("/proc", os.Getpid())
	require.NoError(t, err)
	require.Equal(t, map[int64]int64{hugeStride: hugeStride}, untouched)
}

// reserveHugePages gives each NUMA node its number of huge pages. A migrated page joins the pool of its new node, so
// the cleanup empties all pools.
func reserveHugePages(t *testing.T, want [2]int) {
	t.Helper()
	t.Cleanup(func() { require.NoError(t, os.WriteFile("/proc/sys/vm/nr_hugepages", []byte("0"), 0)) })
	require.Zero(t, hugePools(t), "an earlier test has left huge pages")

	for node, count := range want {
		require.NoError(t, os.WriteFile(hugePoolFile(node), []byte(strconv.Itoa(count)), 0))
	}

	require.Equal(t, want, hugePools(t))
}

// hugePools returns the number of huge pages on each NUMA node.
func hugePools(t *testing.T) [2]int {
	t.Helper()

	var pools [2]int

	for node := range pools {
		content, err := os.ReadFile(hugePoolFile(node))
		require.NoError(t, err)

		pools[node], err = strconv.Atoi(strings.TrimSpace(string(content)))
		require.NoError(t, err)
	}

	return pools
}

func hugePoolFile(node int) string {
	return fmt.Sprintf("/sys/devices/system/node/node%d/hugepages/hugepages-2048kB/nr_hugepages", node)
}
