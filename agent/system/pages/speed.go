package pages

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// Speed is the CPU time of the kernel's work for a migration.
type Speed struct {
	// Page is for an ordinary page that one process maps, and Process is added to it for each further one. The kernel
	// visits each twice (try_to_unmap and remove_migration_ptes, called from mm/migrate.c).
	Page, Process time.Duration
	// Touch is added to Process if that process has touched the page.
	Touch time.Duration
	// Call is the elapsed time of a system call that moves nothing.
	Call time.Duration
}

// MeasureSpeed migrates 256 pages of the agent's own memory between two NUMA nodes. Its mappings stay in the CPU's caches,
// unlike those of thousands of processes, so the results are lower bounds.
func MeasureSpeed(a, b int) (s Speed, err error) {
	const (
		pages    = 256
		mappings = 32
	)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	size := os.Getpagesize()
	fd, err := unix.MemfdCreate("speed", unix.MFD_CLOEXEC)
	if err != nil {
		return s, fmt.Errorf("create test pages: %w", err)
	}
	defer unix.Close(fd)
	if err := unix.Fallocate(fd, 0, 0, int64(pages*size)); err != nil {
		return s, fmt.Errorf("allocate test pages: %w", err)
	}
	views := make([][]byte, 0, 1+mappings)
	defer func() {
		for _, mem := range views {
			err = errors.Join(err, unix.Munmap(mem))
		}
	}()
	addresses := make([]uintptr, pages)
	var times [3]time.Duration
	for phase, n := range [...]struct{ mapped, touched int }{{1, 1}, {1 + mappings, 1}, {1 + mappings, 1 + mappings}} {
		for len(views) < n.mapped {
			mem, err := unix.Mmap(fd, 0, pages*size, unix.PROT_READ, unix.MAP_SHARED)
			if err != nil {
				return s, fmt.Errorf("map test pages: %w", err)
			}
			views = append(views, mem)
		}
		for page := range addresses {
			addresses[page] = addressOf(views[0][page*size:])
			for _, mem := range views[:n.touched] {
				sink(mem[page*size])
			}
		}

		times[phase], s.Call, err = timeMoves(addresses, a, b)
		if err != nil {
			return s, err
		}
	}
	s.Page = times[0]
	s.Process = max(0, times[1]-times[0]) / mappings
	s.Touch = max(0, times[2]-times[1]) / mappings
	return s, nil
}

// timeMoves moves pages back and forth, and returns the shortest times for one page and for a call that moves none.
func timeMoves(addresses []uintptr, a, b int) (page, call time.Duration, err error) {
	move := func(to int, some []uintptr) (cpu, elapsed time.Duration) {
		began := time.Now()
		beganCPU := threadCPUTime()
		left, failed := (&Mover{To: to}).migrateBatch(0, some, nodesIn(0))
		if failed == nil && len(left) > len(addresses)/2 {
			failed = fmt.Errorf("the test pages did not move to node %d", to)
		}
		err = errors.Join(err, failed)
		return threadCPUTime() - beganCPU, time.Since(began)
	}
	move(a, addresses)
	page = time.Hour
	call = time.Hour
	for _, to := range []int{b, a, b} {
		all, _ := move(to, addresses)
		fixed, elapsed := move(to, addresses[:1])
		page = min(page, max(all-fixed, all/4)/time.Duration(len(addresses)))
		call = min(call, elapsed)
	}
	return page, call, err
}
