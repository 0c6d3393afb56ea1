package pages

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// backends returns a /proc with processes from PID 2 on that all have the given files.
func backends(t *testing.T, n int, files map[string]string) (root string, pids []int) {
	t.Helper()
	root = t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(root, "zoneinfo"), []byte(zoneinfo), 0o600))
	for name, text := range files {
		path := filepath.Join(root, "backend", name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	}

	for pid := 2; len(pids) < n; pid++ {
		require.NoError(t, os.Symlink("backend", filepath.Join(root, strconv.Itoa(pid))))
		pids = append(pids, pid)
	}
	return root, pids
}

func TestThousandsOfBackendsAreSampled(t *testing.T) {
	const (
		processes = 4500
		mappings  = 240
	) // together more than maxSampleRanges
	size := int64(os.Getpagesize())
	var maps strings.Builder
	for i := range int64(mappings) {
		fmt.Fprintf(&maps, "%x-%x rw-p 0 00:00 0\n", i*size, (i+1)*size)
	}

	var pagemap []byte
	for _, e := range []uint64{pageExclusive | 10, 110, pageOfFile | 111} {
		pagemap = binary.NativeEndian.AppendUint64(pagemap, pagePresent|e)
	}

	root, pids := backends(t, processes, map[string]string{"maps": maps.String(), "pagemap": string(pagemap), "statm": "9 3 1"})
	require.Len(t, sampleProcesses(root, pids), largestProcesses+otherProcesses)
	f, err := Measure(t.Context(), root, pids)
	require.NoError(t, err)
	require.Equal(t, []Region{
		{Bytes: map[int]int64{0: processes * size}, PageSize: size, Processes: 1},
		{Bytes: map[int]int64{1: size}, PageSize: size, Processes: processes},
		{Bytes: map[int]int64{1: size}, PageSize: size, Processes: processes, Cache: true},
	}, f.Regions, "the inherited and the file-backed page count once")
}

func TestTheLargestProcessIsAlwaysRead(t *testing.T) {
	root, pids := backends(t, 1000, map[string]string{"statm": "9 3 1"})
	require.NoError(t, os.Mkdir(filepath.Join(root, "5000"), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(root, "5000/statm"), []byte("9000 8000 1"), 0o600))
	sample := sampleProcesses(root, append(pids, 5000))
	weights := 0.0
	for _, p := range sample {
		weights += p.weight
	}
	require.Equal(t, sampledProcess{pid: 5000, anonymous: 7999, shared: 1, weight: 1}, sample[0])
	require.EqualValues(t, 1001, weights)
}

func TestSegmentsAreScannedOnceForAllProcesses(t *testing.T) {
	const maps = "7f0000000000-7f2000000000 rw-s 00000000 00:0f 99 /anon_hugepage (deleted)\n" + // 128 GiB
		"7f3000000000-7f3000001000 rw-s 00000000 00:01 5 /SYSV0052e2c1 (deleted)\n" +
		"7f4000000000-7f4004000000 rw-s 00000000 fe:01 77 /data/mapped.file\n"
	root, pids := backends(t, 600, map[string]string{"maps": maps, "pagemap": "", "map_files/7f0000000000-7f2000000000": ""})
	areas, err := mapped(filepath.Join(root, "2"))
	require.NoError(t, err)
	set := newSegmentSet(root, maxSharedSamples)
	scans := 0
	set.ordinary = func(segment) error {
		scans++
		if scans == 1 {
			return os.ErrNotExist // the first process has exited
		}

		return nil
	}
	for _, pid := range pids {
		require.NoError(t, set.visit(pid, areas))
	}
	require.Equal(t, 2, scans)
	require.Len(t, set.hugeFiles, 1)

	m := &Mover{ProcRoot: root}
	_, err = m.Private(t.Context(), pids)
	require.NoError(t, err)
	require.EqualValues(t, 64<<20, m.seen, "only the mapped file is scanned, and once")
}

func TestHugePagesAreLookedForUntilAllAreFound(t *testing.T) {
	const pages = 4 * hugeGroup
	h := &hugeFile{pageSize: hugeStride, allocated: pages / 2 * hugeStride, pending: sampleOffsets(pages*hugeStride, hugeStride, pages)}
	lookups := 0
	visits := map[uintptr]int{}
	for pid := range 600 {
		// The first two processes have each touched every fourth page.
		find := func(addresses []uintptr) ([]int32, error) {
			nodes := make([]int32, len(addresses))
			for i, at := range addresses {
				lookups++
				if int(at/hugeStride)%4 != pid {
					nodes[i] = -1
				}
			}
			return nodes, nil
		}
		require.NoError(t, h.visitMapped(pid, func(at int64) (uintptr, bool) { return uintptr(at), true }, find, func(l pageList) error {
			for _, at := range l.addresses {
				visits[at]++
				require.Equal(t, 1, visits[at])
			}
			return nil
		}))
	}

	require.Len(t, visits, pages/2)
	require.Equal(t, pages+pages*3/4, lookups)
}

func TestTheSearchForHugePagesContinuesWhileTheFileGrows(t *testing.T) {
	h := &hugeFile{path: filepath.Join(t.TempDir(), "buffers"), pending: []int64{0}, allocated: 4096, found: 4096}
	require.NoError(t, os.WriteFile(h.path, []byte(strings.Repeat("x", 1<<20)), 0o600))
	require.False(t, h.allFound())
	h.found = h.allocated
	require.True(t, h.allFound())
}

func TestHugePagesThatCannotBeReachedAreLeft(t *testing.T) {
	const file = "7f0000000000-7f0040000000"
	root, pids := backends(t, 3, map[string]string{"maps": file + " rw-s 0 00:0f 99 /anon_hugepage (deleted)\n", "map_files": ""})
	left, err := (&Mover{ProcRoot: root}).Shared(t.Context(), pids)
	require.ErrorContains(t, err, file)
	require.EqualValues(t, 1<<30, left)
}

func TestBatchesShrinkWithTheProcessesThatShareAPage(t *testing.T) {
	for sharers, want := range map[int]int{1: minBatchPages, 160: 5, 10_000: 1} {
		var first int
		find := func(addresses []uintptr) ([]int32, error) {
			first = len(addresses)
			return nil, os.ErrNotExist
		}
		_, err := new(Mover).migrate(t.Context(), pageList{addresses: make([]uintptr, 1000), pageSize: 4096, find: find}, sharers)
		require.ErrorIs(t, err, os.ErrNotExist)
		require.Equal(t, want, first)
	}
}
