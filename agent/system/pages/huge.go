package pages

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"unsafe"

	"golang.org/x/sys/unix"
)

// hugeGroup is the number of huge pages that are looked for at a time.
const hugeGroup = 512

// hugeFile is a shared segment in huge pages.
//
// Only a page fault shows whether one of its pages exists: mincore reports those that the caller has touched
// (mincore_hugetlb in mm/mincore.c), and hugetlbfs cannot seek to holes. Each process of the server has touched only some.
type hugeFile struct {
	// path leads to the file through the process that was visited last.
	path                string
	pageSize, allocated int64
	// pending has the offsets of the pages to look for, in order. found counts the bytes that were visited.
	pending []int64
	found   int64
	// indirect is set if the pages have to be found through the processes that have touched them.
	indirect bool
	// failed is set if an error has ended the search.
	failed bool
	// sampled has the pages that count has seen.
	sampled tally
}

// statHuge prepares to visit a file's pages, or a sample of maxPages of them. It also returns a file that is too large.
func statHuge(path string, maxPages int) (*hugeFile, error) {
	var st unix.Stat_t
	if err := unix.Stat(path, &st); err != nil {
		return nil, fmt.Errorf("look at %s: %w", path, err)
	}

	h := &hugeFile{pageSize: max(hugeStride, int64(st.Blksize)), allocated: st.Blocks * blockBytes, sampled: tally{}}
	if h.allocated == 0 {
		return h, nil
	}

	// The offsets of this much take 32 MiB.
	const maxSize = 8 << 40
	if st.Size > maxSize {
		h.failed = true
		return h, fmt.Errorf("%s is larger than the limit of %dTi for a segment in huge pages", path, maxSize>>40)
	}

	// Most offsets of a sparse file are holes, which are cheap to find.
	const maxSparseness = 64
	sparseness := min(max(1, st.Size/h.allocated), maxSparseness)
	h.pending = sampleOffsets(st.Size, h.pageSize, int(min(int64(maxPages), maxSize/hugeStride)*sparseness))
	return h, nil
}

// sampleOffsets divides a length into units, and returns the offsets of all, or of about limit evenly spread ones. A fixed
// stride could make interleaved memory appear to be on one node.
func sampleOffsets(length, unit int64, limit int) (offsets []int64) {
	every := (length-1)/unit/int64(limit) + 1
	for first := int64(0); first < length; first += every * unit {
		if at := first + rand.Int64N(every)*unit; at < length {
			offsets = append(offsets, at)
		}
	}
	return offsets
}

// visit passes the pending pages that exist to use. a is a mapping of the file in the process at dir.
func (h *hugeFile) visit(dir string, pid int, a area, use func(pageList) error) error {
	h.path = a.file(dir)
	if h.allFound() {
		return nil
	}

	if !h.indirect {
		err := h.visitOwnMapping(use)

		h.indirect = errors.Is(err, errNoGuard)
		if !h.indirect {
			if !gone(err) {
				h.pending = nil
				h.failed = err != nil // another process would get the same result
			}
			return err
		}
	}
	offset, err := strconv.ParseInt(a.offset, 16, 64)
	if err != nil {
		return fmt.Errorf("read the offset of a mapping: %w", err)
	}
	inside := func(at int64) (uintptr, bool) {
		return a.start + uintptr(at-offset), at >= offset && at-offset < int64(a.end-a.start)
	}
	return h.visitMapped(pid, inside, nodesIn(pid), use)
}

// allFound reports whether the search can end. The server may have touched more pages since it started.
func (h *hugeFile) allFound() bool {
	var st unix.Stat_t
	if len(h.pending) > 0 && h.found >= h.allocated && unix.Stat(h.path, &st) == nil {
		h.allocated = st.Blocks * blockBytes
	}
	return len(h.pending) == 0 || h.found >= h.allocated
}

// visitOwnMapping maps the file into the agent, which shows all its pages.
func (h *hugeFile) visitOwnMapping(use func(pageList) error) (err error) {
	f, err := segment{file: h.path}.openFile()
	if err != nil {
		return err
	}
	defer f.Close()
	length := (f.length + h.pageSize - 1) / h.pageSize * h.pageSize
	mem, err := unix.Mmap(int(f.Fd()), 0, int(length), unix.PROT_READ, unix.MAP_SHARED|unix.MAP_NORESERVE)
	if err != nil {
		return fmt.Errorf("map shared huge pages: %w", err)
	}
	defer func() { err = errors.Join(err, unix.Munmap(mem)) }()
	if guard, err := guardHoles(mem); err == nil {
		defer unix.Close(guard)
	} else if !f.isFull() {
		return err
	}

	begin := addressOf(mem)
	find := func(some []uintptr) ([]int32, error) {
		if err := f.checkInUse(); err != nil {
			return nil, err
		}
		for _, at := range some {
			_ = touch(mem, []int{int(at - begin)}) // nodesOf reports a hole
		}
		return nodesOf(0, some)
	}
	return h.visitMapped(0, func(at int64) (uintptr, bool) { return begin + uintptr(at), at < length }, find, use)
}

// visitMapped passes the pending pages that a process has to use, and leaves the others pending.
func (h *hugeFile) visitMapped(pid int, addressOf func(offset int64) (uintptr, bool), find finder, use func(pageList) error) error {
	var absent []int64
	defer func() { h.pending = append(absent, h.pending...) }()
	for !h.allFound() {
		group := h.pending[:min(hugeGroup, len(h.pending))]
		var offsets, outside []int64
		var addresses []uintptr
		for _, at := range group {
			if address, ok := addressOf(at); ok {
				offsets = append(offsets, at)
				addresses = append(addresses, address)
			} else {
				outside = append(outside, at)
			}
		}

		present, missing, err := partition(addresses, offsets, find)
		if err == nil && len(present) > 0 {
			err = use(pageList{pid, present, h.pageSize, find})
		}
		if err != nil {
			return err
		}

		h.found += int64(len(present)) * h.pageSize
		absent = append(append(absent, outside...), missing...)
		h.pending = h.pending[len(group):]
	}
	return nil
}

// partition returns the addresses of the pages that exist, and the offsets of the others.
func partition(addresses []uintptr, offsets []int64, find finder) (present []uintptr, missing []int64, err error) {
	if len(addresses) == 0 {
		return nil, nil, nil
	}

	nodes, err := find(addresses)
	for i, node := range nodes {
		if node >= 0 {
			present = append(present, addresses[i])
		} else {
			missing = append(missing, offsets[i])
		}
	}
	return present, missing, err
}

func (h *hugeFile) count(l pageList) error { return h.sampled.add(l) }

// bytes returns the allocated memory by node, as far as count shows it.
func (h *hugeFile) bytes() map[int]int64 { return h.sampled.scaled(float64(h.allocated)).rounded() }

// The interface of userfaultfd (include/uapi/linux/userfaultfd.h).
const (
	uffdAPI           = 0xaa
	uffdFeatureSIGBUS = 1 << 7
	uffdModeMissing   = 1 << 0
	uffdioAPI         = 0xc018aa3f
	uffdioRegister    = 0xc020aa00
)

var errNoGuard = errors.New("userfaultfd is not available")

// guardHoles makes a read of a page that does not exist raise SIGBUS instead of allocating it, until the returned
// descriptor is closed (hugetlb_no_page in mm/hugetlb.c). It affects only this mapping. Tests replace it.
var guardHoles = func(mem []byte) (int, error) {
	fd, _, errno := unix.Syscall(unix.SYS_USERFAULTFD, unix.O_CLOEXEC, 0, 0)
	if errno != 0 {
		return 0, fmt.Errorf("%w: %v", errNoGuard, errno)
	}
	api := struct{ api, features, ioctls uint64 }{api: uffdAPI, features: uffdFeatureSIGBUS}
	_, _, errno = unix.Syscall(unix.SYS_IOCTL, fd, uffdioAPI, uintptr(unsafe.Pointer(&api)))
	if errno == 0 {
		register := struct{ start, length, mode, ioctls uint64 }{uint64(addressOf(mem)), uint64(len(mem)), uffdModeMissing, 0}
		_, _, errno = unix.Syscall(unix.SYS_IOCTL, fd, uffdioRegister, uintptr(unsafe.Pointer(&register)))
	}
	if errno != 0 {
		return 0, errors.Join(fmt.Errorf("%w: %v", errNoGuard, errno), unix.Close(int(fd)))
	}
	return int(fd), nil
}
