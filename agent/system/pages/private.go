package pages

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Bits of an entry of /proc/PID/pagemap (Documentation/admin-guide/mm/pagemap.rst).
const (
	pagePresent   = 1 << 63
	pageOfFile    = 1 << 61 // file-backed or shared memory
	pageExclusive = 1 << 56 // mapped once
)

// hugeStride is the smallest hugetlbfs page size that the package handles.
const hugeStride = 2 << 20

// Private migrates the processes' mapped anonymous and file-backed pages, except shared memory (see
// Shared). Its results are as for Move.
func (m *Mover) Private(ctx context.Context, pids []int) (left int64, err error) {
	m.seen = 0
	seen := map[string]bool{}
	for _, pid := range pids {
		n, err := m.process(ctx, pid, len(pids), seen)
		left += n
		if err != nil && (errors.Is(err, errAborted) || !ended(m.ProcRoot, pid)) {
			return left, fmt.Errorf("move memory of process %d: %w", pid, err)
		}
	}
	return left, nil
}

// process migrates the pages of one of an instance's processes. It skips the file ranges in seen, which were already
// migrated for another process.
func (m *Mover) process(ctx context.Context, pid, processes int, seen map[string]bool) (left int64, err error) {
	began := time.Now()
	dir := filepath.Join(m.ProcRoot, strconv.Itoa(pid))
	areas, err := mapped(dir)
	if err != nil {
		return 0, err
	}

	pagemap, err := os.Open(filepath.Join(dir, "pagemap"))
	if err != nil {
		return 0, fmt.Errorf("open pagemap: %w", err)
	}
	defer pagemap.Close()
	m.throttle(ctx, time.Since(began))
	pending := &residentPages{pid: pid, processes: processes, copyOnWrite: map[uintptr]bool{}}
	for _, a := range areas {
		if !a.private() {
			continue
		}
		if a.sameInAllProcesses() {
			if seen[a.fileRange()] {
				continue
			}
			seen[a.fileRange()] = true
		}

		n, err := m.area(ctx, pagemap, a, pending)
		left += n
		if err != nil {
			return left, err
		}
	}

	n, err := m.flush(ctx, pending)
	return left + n, err
}

// residentPages collects the pages of a process's small mappings, because each call of move_pages(2) interrupts all CPUs.
type residentPages struct {
	pid, processes int
	// exclusive has the pages that only this process maps, and common the others.
	exclusive, common []uintptr
	copyOnWrite       map[uintptr]bool
}

// area collects the resident pages of one mapping, one window at a time. It migrates them when they fill a batch.
func (m *Mover) area(ctx context.Context, pagemap io.ReaderAt, a area, pending *residentPages) (left int64, err error) {
	for at := a.start; at < a.end; at += window {
		if err := m.step(ctx, int64(min(window, a.end-at))); err != nil {
			return left, err
		}

		var n int64
		if a.hugetlb() {
			n, err = m.migrate(ctx, pageList{pending.pid, a.huge(at), hugeStride, nodesIn(pending.pid)}, 1)
		} else {
			began := time.Now()
			err = pending.read(pagemap, at, min(at+window, a.end))
			m.throttle(ctx, time.Since(began))
			if err == nil && len(pending.exclusive)+len(pending.common) >= maxBatchPages {
				n, err = m.flush(ctx, pending)
			}
		}

		left += n
		if err != nil {
			return left, err
		}
	}
	return left, nil
}

// flush migrates the collected pages.
func (m *Mover) flush(ctx context.Context, r *residentPages) (left int64, err error) {
	find := func(some []uintptr) ([]int32, error) { return visible(r.pid, some, r.copyOnWrite) }
	size := int64(os.Getpagesize())
	left, err = m.migrate(ctx, pageList{r.pid, r.exclusive, size, find}, 1)
	if err != nil {
		return left, err
	}

	// Most have migrated with an earlier process, and the batches for the others are small.
	var stray []uintptr
	if len(r.common) > 0 {
		began := time.Now()
		stray, err = m.misplaced(r.common, find)
		m.throttle(ctx, time.Since(began))
	}
	if err != nil {
		return left, err
	}

	more, err := m.migrate(ctx, pageList{r.pid, stray, size, find}, r.processes)
	r.exclusive = r.exclusive[:0]
	r.common = r.common[:0]
	clear(r.copyOnWrite)
	return left + more, err
}

// Huge returns a process's hugetlbfs memory by NUMA node, in bytes. cgroups report this only since Linux
// 5.17, and only with the hugetlb controller. Shared memory counts whole, and is sampled if it is large.
func Huge(procRoot string, pid int) (map[int]int64, error) {
	dir := filepath.Join(procRoot, strconv.Itoa(pid))
	areas, err := mapped(dir)
	on := map[int]int64{}
	shared := newSegmentSet(procRoot, maxSharedSamples)
	shared.huge = (*hugeFile).count
	for _, a := range areas {
		switch {
		case err != nil:
		case a.hugeSegment():
			err = shared.visitHuge(dir, pid, a)
		case a.hugetlb():
			err = a.countHuge(pid, on)
		}
	}

	if err != nil && !ended(procRoot, pid) {
		return nil, fmt.Errorf("find the huge pages of process %d: %w", pid, err)
	}

	for _, h := range shared.hugeFiles {
		for node, bytes := range h.bytes() {
			on[node] += bytes
		}
	}
	return on, nil
}

// countHuge adds the bytes of a hugetlbfs mapping that the process has touched to their nodes.
func (a area) countHuge(pid int, on map[int]int64) error {
	for at := a.start; at < a.end; at += window {
		nodes, err := nodesOf(pid, a.huge(at))
		if err != nil {
			return err
		}
		for _, n := range nodes {
			if n >= 0 {
				on[int(n)] += hugeStride
			}
		}
	}
	return nil
}

// read adds the resident pages between two addresses.
func (r *residentPages) read(pagemap io.ReaderAt, start, end uintptr) error {
	size := uintptr(os.Getpagesize())
	entries := make([]byte, (end-start)/size*8)
	n, err := pagemap.ReadAt(entries, int64(start/size*8))
	if err != nil && !errors.Is(err, io.EOF) {
		return fmt.Errorf("read pagemap: %w", err)
	}

	for i := 0; i+8 <= n; i += 8 {
		e := binary.NativeEndian.Uint64(entries[i:])
		at := start + uintptr(i/8)*size
		switch {
		case e&pagePresent == 0:
		case e&pageExclusive != 0:
			r.exclusive = append(r.exclusive, at)
		default:
			r.common = append(r.common, at)
			if e&pageOfFile == 0 {
				r.copyOnWrite[at] = true
			}
		}
	}
	return nil
}

// visible is like nodesOf, but first reveals resident pages that automatic NUMA balancing has made
// inaccessible. Linux 6.1 to 6.5 report such pages as ENOENT (gup_can_follow_protnone in
// include/linux/mm.h), or as EFAULT for a transparent huge page (no_page_table in mm/gup.c).
// Copy-on-write pages are not revealed, because the kernel would copy them. They are few, and the cpuset
// change migrates them.
//
// Revealing a page often makes NUMA balancing migrate it to the caller's node.
func visible(pid int, addresses []uintptr, copyOnWrite map[uintptr]bool) ([]int32, error) {
	nodes, err := nodesOf(pid, addresses)
	if err != nil {
		return nil, err
	}

	var hidden []uintptr
	for i, n := range nodes {
		if (n == -int32(unix.ENOENT) || n == -int32(unix.EFAULT)) && !copyOnWrite[addresses[i]] {
			hidden = append(hidden, addresses[i])
		}
	}
	if len(hidden) == 0 {
		return nodes, nil
	}

	if err := reveal(pid, hidden); err != nil {
		return nil, err
	}
	return nodesOf(pid, addresses)
}

// reveal restores access to pages that NUMA balancing has hidden, as the process's next access would. It
// calls process_vm_readv, which faults the pages in (process_vm_rw_single_vec in
// mm/process_vm_access.c). The destination is unmapped, so no data is copied.
func reveal(pid int, pages []uintptr) error {
	size := os.Getpagesize()
	for len(pages) > 0 {
		n := 1
		// The kernel takes up to 1024 pages at a time.
		for n < len(pages) && n < 512 && pages[n] == pages[0]+uintptr(n*size) {
			n++
		}
		nowhere := []unix.Iovec{{Len: uint64(n * size)}}
		_, err := unix.ProcessVMReadv(pid, nowhere, []unix.RemoteIovec{{Base: pages[0], Len: n * size}}, 0)
		if err != nil && !errors.Is(err, unix.EFAULT) {
			return fmt.Errorf("reveal pages that Linux 6.1 to 6.5 hide while kernel.numa_balancing is on (set it to 0): %w", err)
		}
		pages = pages[n:]
	}
	return nil
}

// ended reports whether the process has exited or has released its address space (size 0 in
// /proc/PID/statm).
func ended(procRoot string, pid int) bool {
	b, err := os.ReadFile(filepath.Join(procRoot, strconv.Itoa(pid), "statm"))
	return gone(err) || bytes.HasPrefix(b, []byte("0 "))
}

// private reports whether a is migrated through the process's address space. This excludes shared
// memory, device and kernel mappings, and inaccessible mappings.
func (a area) private() bool {
	switch {
	case strings.HasPrefix(a.access, "---"), a.segment(), a.hugeSegment():
		return false
	case strings.HasPrefix(a.path, "/dev/"):
		return a.path == "/dev/zero" || a.hugetlb()
	}
	return !strings.HasPrefix(a.path, "[v") && !strings.HasPrefix(a.path, "anon_inode:")
}

// sameInAllProcesses reports whether a is a range of a file to which the process cannot add pages of its own.
func (a area) sameInAllProcesses() bool { return a.inode != "0" && (a.shared() || !a.writable()) }

func (a area) hugetlb() bool {
	return a.inHugePages || strings.HasPrefix(a.path, "/anon_hugepage") || strings.HasPrefix(a.path, "/dev/hugepages/")
}

// huge returns the address of each huge page in the window that starts at the given address. Huge pages
// migrate as a whole.
func (a area) huge(at uintptr) []uintptr {
	var pages []uintptr
	for end := min(at+window, a.end); at < end; at += hugeStride {
		pages = append(pages, at)
	}
	return pages
}
