package pages

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// area is one line of /proc/PID/maps: "start-end perms offset device inode path" (show_map_vma in
// fs/proc/task_mmu.c).
type area struct {
	start, end                    uintptr
	access, offset, device, inode string
	path                          string // truncated at the first space; may be empty
	// inHugePages is true for shared memory on hugetlbfs, such as MySQL's SHM_HUGETLB segments, whose path
	// does not show this.
	inHugePages bool
}

func (a area) shared() bool   { return a.access[3] == 's' }
func (a area) writable() bool { return a.access[1] == 'w' }

// segment reports whether a is shared memory in ordinary pages, and hugeSegment whether it is in huge pages. Both are
// migrated through their file.
func (a area) segment() bool     { return a.shared() && sharedMemory(a.path) && !a.inHugePages }
func (a area) hugeSegment() bool { return a.shared() && a.hugetlb() }

// fileID identifies a file by its device and inode.
type fileID [2]string

func (a area) fileID() fileID { return fileID{a.device, a.inode} }

// fileRange returns a key that identifies the mapped file range.
func (a area) fileRange() string {
	return fmt.Sprint(a.device, " ", a.inode, " ", a.offset, " ", a.end-a.start)
}

// mapped lists the mappings of the process at dir.
func mapped(dir string) ([]area, error) {
	f, err := os.Open(filepath.Join(dir, "maps"))
	if err != nil {
		return nil, fmt.Errorf("open maps: %w", err)
	}
	defer f.Close()
	areas, err := parseMaps(f)
	for i, a := range areas {
		// hugetlbfs can be mounted anywhere. Like all file systems without a disk, it has the major number 0.
		inMemory := sharedMemory(a.path) || a.writable() && strings.HasPrefix(a.device, "00:")
		if a.shared() && inMemory && !a.hugetlb() && (a.start|a.end)%hugeStride == 0 {
			var fs unix.Statfs_t
			areas[i].inHugePages = unix.Statfs(a.file(dir), &fs) == nil && fs.Type == unix.HUGETLBFS_MAGIC
		}
	}
	return areas, err
}

// file returns the mapping's path in /proc/PID/map_files. dir is /proc/PID.
func (a area) file(dir string) string {
	return filepath.Join(dir, "map_files", fmt.Sprintf("%x-%x", a.start, a.end))
}

// These limits bound the agent's memory use. A process could have a million mappings with very long
// paths, far more than any database needs.
const (
	maxAreas      = 1 << 17
	maxLineLength = 128
)

func parseMaps(r io.Reader) ([]area, error) {
	var out []area
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		if len(out) == maxAreas {
			return nil, fmt.Errorf("the process has more than %d mappings", maxAreas)
		}

		f := strings.Fields(string(lines.Bytes()[:min(len(lines.Bytes()), maxLineLength)]))
		if len(f) < 5 || len(f[1]) != 4 {
			continue
		}

		from, to, _ := strings.Cut(f[0], "-")
		if from == "ffffffffff600000" {
			continue // [vsyscall] is above all that a process can map
		}

		start, err1 := strconv.ParseUint(from, 16, 63)
		end, err2 := strconv.ParseUint(to, 16, 63)
		if err := errors.Join(err1, err2); err != nil {
			return nil, fmt.Errorf("read maps line %q: %w", lines.Text(), err)
		}
		if end <= start {
			return nil, fmt.Errorf("read maps line %q: the range is empty", lines.Text())
		}

		a := area{start: uintptr(start), end: uintptr(end), access: f[1], offset: f[2], device: f[3], inode: f[4]}
		if len(f) > 5 {
			a.path = f[5]
		}
		out = append(out, a)
	}
	return out, lines.Err()
}

// segmentsOf lists the shared memory in ordinary pages of the process at dir.
func segmentsOf(areas []area, dir string) []segment {
	var out []segment
	for _, a := range areas {
		if a.segment() {
			out = append(out, segment{device: a.device, inode: a.inode, file: a.file(dir), length: int64(a.end - a.start)})
		}
	}
	return out
}

// SharedSize returns the size of a process's anonymous shared memory and the allocated part of it
// (including swapped pages), in bytes. It excludes huge pages, which do not count toward memory limits.
func SharedSize(procRoot string, pid int) (size, used int64, err error) {
	dir := filepath.Join(procRoot, strconv.Itoa(pid))
	areas, err := mapped(dir)
	for _, a := range areas {
		if !a.segment() || !strings.HasPrefix(a.path, "/dev/zero") && !strings.HasPrefix(a.path, "/SYSV") {
			continue
		}
		size += int64(a.end - a.start)
		if fi, missing := os.Stat(a.file(dir)); missing == nil {
			used += allocated(fi)
		} else {
			err = errors.Join(err, missing)
		}
	}
	return size, used, err
}
