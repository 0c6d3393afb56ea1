package pages

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// The batch size adapts so that each batch takes about the target CPU time. That is short enough not
	// to stall the database, and long enough to amortize the system call. It counts private, ordinary pages.
	minBatchPages = 64
	maxBatchPages = 1280
	// The kernel visits this many processes that share a page in about the time that it takes to copy one.
	sharersPerPage = 16
	// hugePageWeight is how many bytes of a huge page take about as long as an ordinary page.
	hugePageWeight  = 16 << 10
	targetBatchTime = 20 * time.Millisecond
	// moveAll is MPOL_MF_MOVE_ALL (include/uapi/linux/mempolicy.h), which includes pages that other
	// processes also map.
	moveAll = 4
)

// ErrFull means that the target NUMA node has no free memory.
var ErrFull = errors.New("the NUMA node is full")

// abortError wraps an error that aborts the whole migration. It matches errAborted.
type abortError struct{ error }

var errAborted = errors.New("end")

func (e abortError) Unwrap() []error { return []error{errAborted, e.error} }

// Mover migrates the memory of running processes to a NUMA node in small batches. After each batch, it
// sleeps for as long as the batch took. It is not safe for concurrent use.
type Mover struct {
	// ProcRoot is where /proc is mounted.
	ProcRoot string
	// To is the target NUMA node.
	To int
	// Home lists additional nodes whose pages are not migrated.
	Home []int
	// From, unless it is nil, is the only node whose pages are moved.
	From *int
	// Before, if set, is called before each batch. It may block until ctx ends, and may change To. An
	// error aborts the migration.
	Before func(ctx context.Context) error

	batch int
	// seen is the address space, in bytes, that the current call has scanned.
	seen int64
	// pendingSleep is the work that no sleep has made up for yet.
	pendingSleep time.Duration
	moved        int64
}

// Moved returns the bytes that all calls have migrated so far. It can miss parts of transparent huge pages.
func (m *Mover) Moved() int64 { return m.moved }

// Move migrates the processes' mapped memory and all their shared memory. It returns the number of bytes
// that could not be migrated, such as pages under I/O. A second call often migrates those. Exited
// processes are ignored. If the migration is aborted, the error wraps ErrFull, the error from Before, or
// the cause of ctx.
func (m *Mover) Move(ctx context.Context, pids []int) (left int64, err error) {
	left, err = m.Shared(ctx, pids)
	if errors.Is(err, errAborted) {
		return left, err
	}
	more, perr := m.Private(ctx, pids)
	return left + more, errors.Join(err, perr)
}

// finder makes pages visible to move_pages(2), and returns each page's node or a negative errno.
type finder func(addresses []uintptr) (nodes []int32, err error)

// nodesIn returns the finder for pages that are always visible.
func nodesIn(pid int) finder {
	return func(addresses []uintptr) ([]int32, error) { return nodesOf(pid, addresses) }
}

// pageList has pages of one size in the address space of a process.
type pageList struct {
	// pid is 0 for this process.
	pid       int
	addresses []uintptr
	pageSize  int64
	find      finder
}

// migrate migrates pages that up to sharers processes map. It returns the bytes that could not be migrated.
func (m *Mover) migrate(ctx context.Context, l pageList, sharers int) (left int64, err error) {
	// Lock the thread, because batches are timed with its CPU clock.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	weight := max(1, int(l.pageSize/hugePageWeight)) + sharers/sharersPerPage
	for addresses := l.addresses; len(addresses) > 0; {
		n := min(max(1, max(m.batch, minBatchPages)/weight), len(addresses))
		some := addresses[:n]
		addresses = addresses[n:]
		if err := m.before(ctx); err != nil {
			return left, err
		}

		began := threadCPUTime()
		stray, err := m.misplaced(some, l.find)
		if err != nil {
			return left, err
		}
		if len(stray) > 0 {
			stuck, err := m.migrateBatch(l.pid, stray, l.find)
			left += int64(len(stuck)) * l.pageSize
			m.moved += int64(len(stray)-len(stuck)) * l.pageSize
			if err != nil {
				return left, err
			}
		}

		took := threadCPUTime() - began
		m.adapt((n+1)*weight-1, took, callOverhead)
		m.throttle(ctx, took)
	}
	return left, nil
}

func (m *Mover) before(ctx context.Context) error {
	if m.Before != nil {
		if err := m.Before(ctx); err != nil {
			return abortError{err}
		}
	}
	if ctx.Err() != nil {
		return abortError{context.Cause(ctx)}
	}
	return nil
}

// maxScanBytes limits the address space, in bytes, that one call scans. A process can create sparse mappings
// and files far larger than physical memory.
const maxScanBytes = 64 << 40

// step accounts for the next bytes to scan. It aborts if ctx has ended or the scan limit is exceeded.
func (m *Mover) step(ctx context.Context, bytes int64) error {
	if ctx.Err() != nil {
		return abortError{context.Cause(ctx)}
	}

	m.seen += bytes
	if m.seen > maxScanBytes {
		return abortError{errors.New("the processes have more than 64Ti mapped, mostly without resident memory")}
	}

	return nil
}

// throttle sleeps for as long as some work took, once that adds up to a few milliseconds. Shorter timers are imprecise.
func (m *Mover) throttle(ctx context.Context, took time.Duration) {
	const minSleep = 5 * time.Millisecond

	m.pendingSleep += took
	if m.pendingSleep < minSleep {
		return
	}

	select {
	case <-ctx.Done():
	case <-time.After(m.pendingSleep):
	}
	m.pendingSleep = 0
}

// threadCPUTime returns this thread's CPU time.
func threadCPUTime() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t) // every kernel has that clock
	return time.Duration(t.Nano())
}

// adapt chooses the next batch size from the duration of the last batch. Each call has a fixed cost for
// draining the per-CPU page lists (lru_cache_disable in mm/swap.c), which can dominate on busy or
// virtual CPUs. That cost is measured and subtracted before the batch size is reduced.
func (m *Mover) adapt(pages int, took time.Duration, overhead func() time.Duration) {
	switch {
	case took > targetBatchTime:
		took -= overhead()
		if took > targetBatchTime {
			m.batch = max(minBatchPages, int(int64(pages)*int64(targetBatchTime)/int64(took)))
			return
		}
	case took > targetBatchTime/2:
		return
	}

	if pages >= m.batch {
		m.batch = min(maxBatchPages, max(2*m.batch, minBatchPages))
	}
}

// callOverhead measures the fixed CPU cost of move_pages(2), by moving one of this process's pages to its
// current node.
func callOverhead() time.Duration {
	own := make([]byte, 1)
	page := []uintptr{addressOf(own)}
	nodes, err := nodesOf(0, page)
	if err != nil || nodes[0] < 0 {
		return 0
	}

	began := threadCPUTime()
	_, err = (&Mover{To: int(nodes[0])}).migrateBatch(0, page, nodesIn(0))
	if err != nil {
		return 0
	}
	return threadCPUTime() - began
}

// misplaced returns the pages that still need to migrate.
func (m *Mover) misplaced(addresses []uintptr, find finder) ([]uintptr, error) {
	nodes, err := find(addresses)
	if err != nil {
		return nil, err
	}
	var stray []uintptr
	for i, n := range nodes {
		if n >= 0 && int(n) != m.To && !slices.Contains(m.Home, int(n)) && (m.From == nil || int(n) == *m.From) {
			stray = append(stray, addresses[i])
		}
	}
	return stray, nil
}

// migrateBatch migrates one batch with move_pages(2) and returns the pages that did not migrate. It checks
// again every page whose status is not the target node, because such statuses are unreliable. The kernel
// leaves them unset after a failure, and reports EBUSY for the second address of a huge page that it
// does migrate (do_pages_move in mm/migrate.c).
func (m *Mover) migrateBatch(pid int, addresses []uintptr, find finder) (left []uintptr, err error) {
	nodes := make([]int32, len(addresses))
	status := make([]int32, len(addresses))
	for i := range nodes {
		nodes[i] = int32(m.To)
		status[i] = -1
	}

	_, _, errno := unix.Syscall6(unix.SYS_MOVE_PAGES, uintptr(pid), uintptr(len(addresses)), uintptr(unsafe.Pointer(&addresses[0])),
		uintptr(unsafe.Pointer(&nodes[0])), uintptr(unsafe.Pointer(&status[0])), moveAll)
	var doubtful []uintptr
	for i, s := range status {
		if int(s) != m.To {
			doubtful = append(doubtful, addresses[i])
		}
	}

	switch {
	case errno == unix.ENOMEM:
		return doubtful, abortError{fmt.Errorf("move pages to node %d: %w", m.To, ErrFull)}
	case errno != 0:
		return doubtful, fmt.Errorf("move pages to node %d: %w", m.To, errno)
	case len(doubtful) == 0:
		return nil, nil
	}
	return m.misplaced(doubtful, find)
}

// nodesOf returns each page's NUMA node or a negative errno: ENOENT for an absent page, and EFAULT for
// the zero page or an unmovable page. Pages hidden by NUMA balancing can return either.
func nodesOf(pid int, addresses []uintptr) ([]int32, error) {
	nodes := make([]int32, len(addresses))
	_, _, errno := unix.Syscall6(unix.SYS_MOVE_PAGES, uintptr(pid), uintptr(len(addresses)), uintptr(unsafe.Pointer(&addresses[0])),
		0, uintptr(unsafe.Pointer(&nodes[0])), 0)
	if errno != 0 {
		return nil, fmt.Errorf("look where pages are: %w", errno)
	}
	return nodes, nil
}
