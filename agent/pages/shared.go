package pages

import (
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
// It maps each segment into the agent and touches only existing pages. Its results are as for Move.
//
// It covers anonymous shared mappings, System V, memfd and POSIX shared memory. In a pod, that includes
// unmapped files in /dev/shm.
func (m *Mover) Shared(ctx context.Context, pids []int) (left int64, err error) {
	m.seen = 0
	var errs []error
	swap := swaps(m.ProcRoot)
	done := map[[2]string]bool{}
	for _, pid := range pids {
		dir := filepath.Join(m.ProcRoot, strconv.Itoa(pid))
		found, err := segments(dir)
		unmapped, release, perr := posix(dir, filepath.Join(m.ProcRoot, "1"))
		for _, err := range []error{err, perr} {
			if err != nil && !gone(err) {
				errs = append(errs, err)
			}
		}
		found = append(found, unmapped...)
		for _, s := range found {
			key := [2]string{s.device, s.inode}
			if done[key] {
				continue
			}
			n, err := m.segment(ctx, s, swap)
			if gone(err) {
				continue // another process may still map the segment
			}
			done[key] = true
			left += n
			if err != nil {
				errs = append(errs, fmt.Errorf("move shared memory of process %d: %w", pid, err))
			}
			if errors.Is(err, errAborted) {
				release()
				return left, errors.Join(errs...)
			}
		}
		release()
	}
	return left, errors.Join(errs...)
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

// segment migrates a segment's existing pages, one window at a time. It scans the whole file, which may
// be longer than the mapping. If swap is true, it touches only resident pages, because allocated pages
// may be swapped out and touching them would read them back.
func (m *Mover) segment(ctx context.Context, s segment, swap bool) (left int64, err error) {
	open := s.open
	if open == nil {
		open = func() (*os.File, error) { return os.OpenFile(s.file, os.O_RDWR, 0) }
	}
	f, err := open()
	if err != nil {
		return 0, fmt.Errorf("open %s: %w", s.file, err)
	}
	defer f.Close()
	fi, err := f.Stat()
	if err != nil {
		return 0, fmt.Errorf("look at %s: %w", s.file, err)
	}
	length := fi.Size()
	if length == 0 {
		length = s.length
	}
	whole := !swap && allocated(fi) >= length
	for at := int64(0); at < length; at += window {
		if whole {
			// The server may have released pages since the last check, by punching holes with fallocate.
			if fi, err = f.Stat(); err != nil {
				return left, fmt.Errorf("look at %s: %w", s.file, err)
			}
			whole = allocated(fi) >= length
		}
		if !whole && fi.Size() > 0 {
			at = nextData(f, at)
		}
		if at >= length {
			break
		}
		if err := m.step(ctx, min(window, length-at)); err != nil {
			return left, err
		}
		n, err := m.part(ctx, int(f.Fd()), at, min(window, length-at), whole)
		left += int64(n * os.Getpagesize())
		if err != nil {
			return left, err
		}
	}
	return left, nil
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

// allocated returns the number of bytes allocated to a file.
func allocated(fi fs.FileInfo) int64 {
	st, ok := fi.Sys().(*syscall.Stat_t)
	if !ok {
		return 0
	}
	return st.Blocks * 512 // st_blocks always counts 512-byte units
}

// part maps, migrates and unmaps one window of a segment. If whole is true, all pages exist and the
// result of mincore is ignored. This covers unused pages that PostgreSQL reserved with fallocate: they
// are charged to the instance, but mincore reports them as absent because they are not up to date
// (mm/mincore.c).
func (m *Mover) part(ctx context.Context, fd int, at, length int64, whole bool) (left int, err error) {
	began := time.Now()
	mem, err := unix.Mmap(fd, at, int(length), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return 0, fmt.Errorf("map shared memory: %w", err)
	}
	defer func() { err = errors.Join(err, unix.Munmap(mem)) }()
	size := os.Getpagesize()
	resident := make([]byte, (len(mem)+size-1)/size)
	if _, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&mem[0])), uintptr(len(mem)), uintptr(unsafe.Pointer(&resident[0]))); errno != 0 {
		return 0, fmt.Errorf("find resident pages: %w", errno)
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
	m.throttleScan(ctx, time.Since(began))
	return m.migrate(ctx, 0, addresses, func(some []uintptr) ([]int32, error) {
		offsets := make([]int, len(some))
		for i, at := range some {
			offsets[i] = int(at - begin)
		}
		if err := touch(mem, offsets); err != nil {
			return nil, err
		}
		return nodesOf(0, some)
	})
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
