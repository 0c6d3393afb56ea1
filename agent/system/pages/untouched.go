package pages

import (
	"fmt"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"
)

// Untouched returns the bytes of huge pages that a process has mapped and the kernel has not allocated yet, by page
// size. A size whose pages are all allocated has the value 0.
func Untouched(procRoot string, pid int) (map[int64]int64, error) {
	dir := filepath.Join(procRoot, strconv.Itoa(pid))
	areas, err := mapped(dir)
	bySize := map[int64]int64{}
	counted := map[string]bool{}
	for _, a := range areas {
		segment := a.device + " " + a.inode
		if err != nil || !a.hugetlb() || a.shared() && counted[segment] {
			continue
		}
		counted[segment] = true
		var size, bytes int64
		size, bytes, err = a.untouched(dir, pid)
		bySize[size] += bytes
	}

	switch {
	case err == nil:
		return bySize, nil
	case ended(procRoot, pid):
		return nil, nil
	}
	return nil, fmt.Errorf("find the huge pages of process %d: %w", pid, err)
}

// untouched returns the page size of a hugetlbfs mapping, and the bytes that are not allocated.
func (a area) untouched(dir string, pid int) (size, bytes int64, err error) {
	bytes = int64(a.end - a.start)
	var file unix.Stat_t
	if unix.Stat(a.file(dir), &file) != nil {
		return hugeStride, bytes, nil // assume the worst
	}

	size = int64(file.Blksize)
	if a.shared() {
		// The file counts the pages that any process has touched (hugetlb_add_to_page_cache in mm/hugetlb.c).
		return size, max(0, max(bytes, file.Size)-file.Blocks*blockBytes), nil
	}

	on := map[int]int64{}
	err = a.countHuge(pid, on)
	for _, touched := range on {
		bytes -= touched
	}
	return size, bytes, err
}
