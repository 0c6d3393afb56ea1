package pages

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// window is the number of bytes that are scanned, or mapped into the agent, at a time.
const window = 64 << 20

// segment is one shared memory object.
type segment struct {
	device, inode string
	file          string // below /proc/PID/map_files, unless open is set
	length        int64
	// open, if set, is used instead of opening the file by path, which would be unsafe.
	open func() (*os.File, error)
}

// Shared migrates all pages of the processes' shared memory, including pages that they have not mapped.
// It maps each segment into the agent once, and touches only existing pages. Its results are as for Move.
//
// It covers anonymous shared mappings, System V, memfd and POSIX shared memory, in ordinary and huge pages. In a pod,
// that includes unmapped files in /dev/shm.
func (m *Mover) Shared(ctx context.Context, pids []int) (left int64, err error) {
	m.seen = 0
	var errs []error
	migrate := func(l pageList) error {
		n, err := m.migrate(ctx, l, len(pids))
		left += n
		return err
	}
	swap := swaps(m.ProcRoot)
	all := newSegmentSet(m.ProcRoot, math.MaxInt)
	all.listed = map[shmView]bool{}
	all.ordinary = func(s segment) error { return m.segment(ctx, s, swap, migrate) }
	all.huge = func(_ *hugeFile, l pageList) error { return migrate(l) }
	for _, pid := range pids {
		began := time.Now()
		areas, err := mapped(filepath.Join(m.ProcRoot, strconv.Itoa(pid)))
		m.throttle(ctx, time.Since(began))
		if err == nil {
			err = errors.Join(all.visit(pid, areas), m.step(ctx, 0))
		} else if gone(err) {
			continue
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("move shared memory of process %d: %w", pid, err))
		}

		if errors.Is(err, errAborted) {
			break
		}
	}

	// No cgroup counter shows the huge pages that an error has left behind.
	for _, h := range all.hugeFiles {
		if h.failed {
			left += max(0, h.allocated-h.found)
		}
	}
	return left, errors.Join(errs...)
}

// segmentSet visits each shared segment of an instance once, however many processes map it.
type segmentSet struct {
	procRoot string
	// maxHugePages is the size of the sample of each segment in huge pages.
	maxHugePages int
	// ordinary receives a whole segment, and huge some existing pages of one.
	ordinary func(segment) error
	huge     func(*hugeFile, pageList) error

	done      map[fileID]bool
	hugeFiles map[fileID]*hugeFile
	// listed has the views of /dev/shm that were read. If it is nil, only mapped segments are visited.
	listed map[shmView]bool
}

func newSegmentSet(procRoot string, maxHugePages int) *segmentSet {
	return &segmentSet{procRoot: procRoot, maxHugePages: maxHugePages, done: map[fileID]bool{}, hugeFiles: map[fileID]*hugeFile{}}
}

// visit visits the segments of a process that no earlier process had. It stops only for an abortError.
func (ss *segmentSet) visit(pid int, areas []area) error {
	dir := filepath.Join(ss.procRoot, strconv.Itoa(pid))
	var errs []error
	// A segment that is gone stays pending, because another process may still map it.
	record := func(err error) (aborted bool) {
		if err != nil && !gone(err) {
			errs = append(errs, err)
		}
		return errors.Is(err, errAborted)
	}
	for _, a := range areas {
		if a.hugeSegment() && record(ss.visitHuge(dir, pid, a)) {
			return errors.Join(errs...)
		}
	}
	found := segmentsOf(areas, dir)
	view, ok := shmViewOf(dir)
	if ok && ss.listed != nil && !ss.listed[view] {
		unmapped, release, err := posix(dir, filepath.Join(ss.procRoot, "1"))
		defer release()
		record(err)
		found = append(found, unmapped...)
		defer func() { ss.listed[view] = !ended(ss.procRoot, pid) }()
	}
	for _, s := range found {
		id := fileID{s.device, s.inode}
		if ss.done[id] {
			continue
		}
		err := ss.ordinary(s)

		ss.done[id] = !gone(err)
		if record(err) {
			break
		}
	}
	return errors.Join(errs...)
}

func (ss *segmentSet) visitHuge(dir string, pid int, a area) (err error) {
	h := ss.hugeFiles[a.fileID()]
	if h == nil {
		h, err = statHuge(a.file(dir), ss.maxHugePages)
		if gone(err) {
			return err
		}

		if h == nil {
			h = &hugeFile{pageSize: hugeStride, allocated: int64(a.end - a.start), failed: true} // assume the worst
		}

		ss.hugeFiles[a.fileID()] = h
		if err != nil {
			return err
		}
	}
	return h.visit(dir, pid, a, func(l pageList) error { return ss.huge(h, l) })
}

// swaps reports whether /proc/swaps lists a swap area (swap_show in mm/swapfile.c). A missing file means
// that the kernel has no swap support. On other errors, it assumes that there is swap.
func swaps(procRoot string) bool {
	b, err := os.ReadFile(filepath.Join(procRoot, "swaps"))
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	_, listed, _ := strings.Cut(string(b), "\n")
	return strings.TrimSpace(listed) != ""
}

func gone(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ESRCH)
}

// sharedMemory reports whether a mapped path is shared memory rather than a file on disk.
func sharedMemory(path string) bool {
	for _, prefix := range []string{"/dev/zero", "/SYSV", "/memfd:", "/dev/shm/"} {
		if strings.HasPrefix(path, prefix) {
			return true
		}
	}
	return false
}

// segmentFile is an open segment.
type segmentFile struct {
	*os.File
	// path leads to it for as long as the server uses it.
	path   string
	info   fs.FileInfo
	length int64
}

// openFile opens the whole file, which may be longer than the mapping.
func (s segment) openFile() (*segmentFile, error) {
	open := s.open
	if open == nil {
		open = func() (*os.File, error) { return os.OpenFile(s.file, os.O_RDWR, 0) }
	}

	f, err := open()
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", s.file, err)
	}

	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("look at %s: %w", s.file, err), f.Close())
	}
	return &segmentFile{File: f, path: s.file, info: info, length: cmp.Or(info.Size(), s.length)}, nil
}

// checkInUse fails once the server has released the segment. The agent must then close it, because a restarted server
// needs that memory.
func (f *segmentFile) checkInUse() error {
	now, err := os.Stat(f.path)
	if gone(err) || err == nil && !os.SameFile(now, f.info) {
		return fmt.Errorf("%s was released: %w", f.path, fs.ErrNotExist)
	}
	return nil
}

// isFull reports whether all pages are allocated. The server can release some at any time, by punching holes.
func (f *segmentFile) isFull() bool {
	info, err := f.Stat()
	return err == nil && allocated(info) >= f.length
}

// segment passes a segment's existing pages to use, one window at a time. If swap is true, it touches only resident
// pages, because allocated pages may be swapped out and touching them would read them back.
func (m *Mover) segment(ctx context.Context, s segment, swap bool, use func(pageList) error) error {
	f, err := s.openFile()
	if err != nil {
		return err
	}
	defer f.Close()
	for at := int64(0); at < f.length; at += window {
		whole := !swap && f.isFull()
		if !whole && f.info.Size() > 0 {
			at = nextData(f.File, at)
		}
		if at >= f.length {
			break
		}

		length := min(window, f.length-at)
		if err := m.step(ctx, length); err != nil {
			return err
		}

		began := time.Now()
		err := f.part(at, length, whole, func(l pageList) error {
			m.throttle(ctx, time.Since(began))
			return use(l)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// nextData skips holes: it returns the offset of the next window that contains data.
func nextData(f *os.File, at int64) int64 {
	next, err := unix.Seek(int(f.Fd()), at, unix.SEEK_DATA)
	switch {
	case errors.Is(err, unix.ENXIO):
		return math.MaxInt64
	case err != nil:
		return at // hugetlbfs cannot report holes
	}
	return next / window * window
}

// blockBytes is the unit of st_blocks.
const blockBytes = 512

// allocated returns the number of bytes allocated to a file.
func allocated(fi fs.FileInfo) int64 {
	st, ok := fi.Sys().(*syscall.Stat_t)
	if !ok {
		return 0
	}
	return st.Blocks * blockBytes
}

// part maps one range of a segment, and passes its existing pages to use. If whole is true, all pages exist and the
// result of mincore is ignored. This covers unused pages that PostgreSQL reserved with fallocate: they
// are charged to the instance, but mincore reports them as absent because they are not up to date
// (mm/mincore.c).
func (f *segmentFile) part(at, length int64, whole bool, use func(pageList) error) (err error) {
	mem, err := unix.Mmap(int(f.Fd()), at, int(length), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return fmt.Errorf("map shared memory: %w", err)
	}
	defer func() { err = errors.Join(err, unix.Munmap(mem)) }()
	size := os.Getpagesize()
	resident := make([]byte, (len(mem)+size-1)/size)
	if _, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&mem[0])), uintptr(len(mem)),
		uintptr(unsafe.Pointer(&resident[0]))); errno != 0 {
		return fmt.Errorf("find resident pages: %w", errno)
	}

	begin := addressOf(mem)
	var addresses []uintptr
	for i, r := range resident {
		// Touching a page that does not exist would allocate it, and charge
		// it to the agent.
		if r&1 != 0 || whole {
			addresses = append(addresses, begin+uintptr(i*size))
		}
	}

	find := func(some []uintptr) ([]int32, error) {
		if err := f.checkInUse(); err != nil {
			return nil, err
		}
		offsets := make([]int, len(some))
		for i, at := range some {
			offsets[i] = int(at - begin)
		}
		if err := touch(mem, offsets); err != nil {
			return nil, err
		}
		return nodesOf(0, some)
	}
	return use(pageList{addresses: addresses, pageSize: int64(size), find: find})
}

// addressOf returns the start address of mapped memory, which the Go runtime never moves.
func addressOf(mem []byte) uintptr { return uintptr(unsafe.Pointer(&mem[0])) }

// touch reads a byte at each offset to map the pages into the agent. If the server truncates the file, a
// read raises SIGBUS, which touch converts to an error.
func touch(mem []byte, offsets []int) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		switch r := recover().(type) {
		case nil:
		case interface{ Addr() uintptr }: // a memory fault; see debug.SetPanicOnFault
			err = fmt.Errorf("shared memory shrank while it was moved: no page at %#x", r.Addr())
		default:
			panic(r)
		}
	}()
	var touched byte
	for _, at := range offsets {
		touched ^= mem[at]
	}

	sink(touched)
	return nil
}

// sink keeps the compiler from dropping the reads that map the pages.
//
//go:noinline
func sink(byte) {}
