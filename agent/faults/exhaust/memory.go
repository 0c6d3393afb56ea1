package exhaust

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

const (
	// minAdjustment is the smallest amount to allocate or release. Smaller differences are noise.
	minAdjustment = 1 << 20
	// maxAllocation is the maximum allocation per poll.
	maxAllocation = 256 << 20
	// cushionChunk is the size of the chunks that are filled and then marked MADV_FREE.
	cushionChunk = 4 << 20
	// pollsPerGC is the number of polls between garbage collections. Automatic collection is off, because it
	// would make all threads wait for one that is blocked in the kernel.
	pollsPerGC = 100
	// groupName is the cgroup of a memory load, below that of the pod.
	groupName = "mooring.load"
)

// ballast is the memory that a memory load occupies.
//
// Its first part, the cushion, is marked MADV_FREE, so the kernel can reclaim it immediately if the
// database grows between two polls. Relying on the OOM killer is not safe: it skips a dying process that
// is still freeing memory (css_task_iter_advance in kernel/cgroup/cgroup.c), and would kill the database
// next.
type ballast struct {
	rule change.LoadRule
	// area is a mapping as large as the pod's initial memory limit.
	area []byte
	// cushion is the size of the MADV_FREE part of area. end is the offset at which the allocated memory
	// after it ends.
	cushion, end int64
}

func (b *ballast) work() error {
	debug.SetGCPercent(-1)
	for polls := 0; ; polls++ {
		if polls%pollsPerGC == 0 {
			runtime.GC()
		}
		if err := b.adjust(); err != nil {
			return err
		}
		time.Sleep(pollInterval)
	}
}

// adjust allocates or releases memory to bring the pod's usage to the target.
func (b *ballast) adjust() error {
	room, _, limit, err := memoryRoom(b.rule)
	if err != nil {
		return err
	}
	if b.area == nil {
		b.area, err = reserve(limit)
		if err != nil {
			return err
		}

		// A database allocates less than a quarter of its limit between two polls.
		b.cushion = min(max(limit/4, 256<<20), 1<<30, limit) &^ (cushionChunk - 1)
		b.end = b.cushion
	}
	spare, err := nodeSpare("/proc")
	if err != nil {
		return err
	}
	room = min(room, spare)
	switch {
	case room >= minAdjustment:
		return b.allocate(min(room, maxAllocation))
	case room <= -minAdjustment:
		return b.release(-room)
	}
	return nil
}

// memoryRoom returns the pod's target usage minus its current usage (negative if above the target), its
// free memory and its limit.
func memoryRoom(r change.LoadRule) (room, free, limit int64, err error) {
	limit, used, err := cgroup.MemoryOf(r.Groups[0].Path)
	if err != nil {
		return 0, 0, 0, fmt.Errorf("read memory of the pod: %w", err)
	}
	if limit == 0 {
		return 0, 0, 0, errors.New("the pod has no memory limit")
	}
	const million = 1_000_000
	share := limit/million*int64(r.PPM) + limit%million*int64(r.PPM)/million
	return min(share, limit-r.FreeBytes) - used, limit - used, limit, nil
}

// reserve maps address space, which uses no memory until it is written.
func reserve(size int64) ([]byte, error) {
	area, err := unix.Mmap(-1, 0, int(size), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS|unix.MAP_NORESERVE)
	if err != nil {
		return nil, fmt.Errorf("reserve %d bytes of address space: %w", size, err)
	}
	// Huge pages cannot be released partially. EINVAL means that the kernel has no transparent huge
	// pages.
	if err := unix.Madvise(area, unix.MADV_NOHUGEPAGE); err != nil && !errors.Is(err, unix.EINVAL) {
		return nil, fmt.Errorf("ask for small pages: %w", err)
	}
	return area, nil
}

// allocate allocates n bytes, refilling the MADV_FREE part first.
func (b *ballast) allocate(n int64) error {
	page := int64(os.Getpagesize())
	for at := int64(0); at < b.cushion && n > 0; at += cushionChunk {
		part := b.area[at : at+cushionChunk]
		missing := false
		// A reclaimed page reads as zero.
		for i := int64(0); i < cushionChunk && n > 0; i += page {
			if part[i] == 0 {
				part[i] = 1
				missing = true
				n -= page
			}
		}

		if missing {
			if err := unix.Madvise(part, unix.MADV_FREE); err != nil {
				return fmt.Errorf("release memory: %w", err)
			}
		}
	}

	for last := min(b.end+max(0, n), int64(len(b.area))); b.end < last; b.end += page {
		b.area[b.end] = 1
	}
	return nil
}

// release releases n bytes, taking them from the MADV_FREE part last.
func (b *ballast) release(n int64) error {
	page := int64(os.Getpagesize())
	from := max(b.cushion, b.end-n) / page * page
	to := min(b.end, int64(len(b.area)))
	n -= to - from
	b.end = from
	for ; n > 0 && from > 0; from -= page {
		if b.area[from-page] != 0 {
			n -= page
		}
	}

	if from == to {
		return nil
	}
	if err := unix.Madvise(b.area[from:to], unix.MADV_DONTNEED); err != nil {
		return fmt.Errorf("give memory back: %w", err)
	}
	return nil
}

// nodeSpare returns the node's available memory minus a reserve: 10% of its total plus 100 MiB, the
// kubelet's default eviction threshold. The result may be negative. Like the kubelet, and unlike
// MemAvailable, it counts active page cache as used (see memory.available in "Node-pressure Eviction" in
// the Kubernetes documentation).
func nodeSpare(procRoot string) (int64, error) {
	text, err := os.ReadFile(filepath.Join(procRoot, "meminfo"))
	if err != nil {
		return 0, fmt.Errorf("read the node's memory: %w", err)
	}

	const evicts = 100 << 20
	meminfo := map[string]int64{}
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(line, ":")
		if name != "MemTotal" && name != "MemFree" && name != "Inactive(file)" {
			continue
		}
		kib, err := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(value), " kB"), 10, 64)
		if err != nil {
			return 0, fmt.Errorf("read the node's memory: %w", err)
		}
		meminfo[name] = kib << 10
	}

	if len(meminfo) != 3 {
		return 0, errors.New("the node does not report its free memory")
	}
	return meminfo["MemFree"] + meminfo["Inactive(file)"] - meminfo["MemTotal"]/10 - evicts, nil
}
