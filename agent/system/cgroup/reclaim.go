package cgroup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// ErrNoReclaim means that proactive memory reclaim is not available for the cgroup.
var ErrNoReclaim = errors.New("the kernel reclaims memory from this cgroup only at its limit")

// ErrByHigh wraps ErrNoReclaim on cgroup v2 before Linux 5.19. The caller can instead reclaim memory by
// lowering memory.high below the usage, and must restore it afterwards.
var ErrByHigh = fmt.Errorf("%w: it has no memory.reclaim", ErrNoReclaim)

// Reclaim asks the kernel to reclaim about the given number of bytes from the cgroup's caches, without
// swapping. limit is the timeout. The kernel may reclaim less, so check the result with Stat. The error
// wraps ErrNoReclaim if reclaim is not available.
func (g *Group) Reclaim(bytes int64, limit time.Duration) error {
	if err := g.check(); err != nil {
		return err
	}
	if g.fs.version == 1 {
		return g.reclaim1(bytes, limit)
	}

	fd, err := unix.Open(filepath.Join(g.main().dir, "memory.reclaim"), unix.O_WRONLY|unix.O_CLOEXEC, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return cmp.Or(g.checkNoSwap(), ErrByHigh)
	}
	if err != nil {
		return fmt.Errorf("open memory.reclaim: %w", gone(err))
	}
	defer unix.Close(fd)
	amount := strconv.FormatInt(bytes, 10)
	// swappiness=0 requires Linux 6.8. Older kernels would also swap, so reclaim there only if the
	// cgroup cannot use swap.
	err = g.writeReclaim(fd, amount+" swappiness=0", limit)
	if errors.Is(err, unix.EINVAL) {
		if err := g.checkNoSwap(); err != nil {
			return err
		}
		err = g.writeReclaim(fd, amount, limit)
	}

	// EAGAIN means that less memory was reclaimed than requested. EINTR means that the timeout expired.
	if err != nil && !errors.Is(err, unix.EAGAIN) && !errors.Is(err, unix.EINTR) {
		return fmt.Errorf("write memory.reclaim: %w", gone(err))
	}
	return nil
}

// checkNoSwap returns ErrNoReclaim if unrestricted reclaim could swap out the server's memory.
func (g *Group) checkNoSwap() error {
	swaps, err := g.MaySwap()
	var node unix.Sysinfo_t
	if err = errors.Join(err, unix.Sysinfo(&node)); err != nil {
		return fmt.Errorf("ask for swap: %w", err)
	}
	if swaps && node.Totalswap > 0 {
		return fmt.Errorf("%w: reclaiming earlier would swap the server out", ErrNoReclaim)
	}
	return nil
}

// reclaim1 starts a full reclaim on cgroup v1 and interrupts it when enough is freed. The kernel checks
// for signals every few dozen pages (mem_cgroup_force_empty in mm/memcontrol.c). The reclaim therefore
// also stops if this process dies, and no limit has to change.
func (g *Group) reclaim1(bytes int64, limit time.Duration) error {
	at, err := g.changeable("memory")
	if err != nil {
		return err
	}

	fd, err := unix.Open(filepath.Join(at.dir, "memory.force_empty"), unix.O_WRONLY|unix.O_CLOEXEC, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return ErrNoReclaim
	}
	if err != nil {
		return fmt.Errorf("open memory.force_empty: %w", gone(err))
	}
	defer unix.Close(fd)
	if err := g.checkNoSwap(); err != nil || bytes <= 0 {
		return err
	}

	usage := filepath.Join(at.dir, "memory.usage_in_bytes")
	before, err := readBytes(usage)
	if err != nil {
		return gone(err)
	}

	end := time.Now().Add(limit)
	_, err = interruptWhen(0, time.Millisecond, func() bool {
		now, err := readBytes(usage)
		return err != nil || now <= before-bytes || time.Now().After(end)
	}, func() (int, error) { return unix.Write(fd, []byte("0")) })
	if err != nil && !errors.Is(err, unix.EINTR) {
		return fmt.Errorf("write memory.force_empty: %w", gone(err))
	}
	return nil
}

// writeReclaim writes to memory.reclaim. The write blocks until the amount is reclaimed, nothing reclaimable is
// left, or a signal arrives (user_proactive_reclaim in mm/vmscan.c).
func (g *Group) writeReclaim(fd int, text string, limit time.Duration) error {
	_, err := interruptAfter(limit, func() (int, error) { return unix.Write(fd, []byte(text)) })
	return err
}

// MaySwap reports whether the cgroup's settings allow swapping. It does not check whether the node has
// swap.
func (g *Group) MaySwap() (bool, error) {
	at := g.main()
	if g.fs.version == 1 {
		swappiness, err := readInt(filepath.Join(at.dir, "memory.swappiness"))
		return swappiness != 0, g.goneOr(err)
	}

	above, err := g.ancestors("", at)
	if err != nil {
		return false, err
	}

	for _, p := range append([]location{at}, above...) {
		swapMax, err := readValue(filepath.Join(p.dir, "memory.swap.max"))
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // the root cgroup has no such file
			return false, fmt.Errorf("read memory.swap.max: %w", gone(err))
		}
		if swapMax == "0" {
			return false, nil
		}
	}
	return true, nil
}

// MemoryStalled returns the total time during which at least one process in the cgroup waited for
// memory. It returns 0 on cgroup v1 or without PSI.
func (g *Group) MemoryStalled() (time.Duration, error) {
	if g.fs.version != 2 {
		return 0, nil
	}

	b, err := os.ReadFile(filepath.Join(g.main().dir, "memory.pressure"))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.EOPNOTSUPP) {
		return 0, g.check()
	}
	if err != nil {
		return 0, fmt.Errorf("read memory.pressure: %w", gone(err))
	}

	some, _, _ := strings.Cut(string(b), "\n")
	_, total, ok := strings.Cut(some, "total=")
	us, err := strconv.ParseInt(total, 10, 64)
	if !ok || err != nil {
		return 0, fmt.Errorf("memory.pressure contains %q, without a total", some)
	}
	return time.Duration(us) * time.Microsecond, nil
}

// Refaulted returns the total bytes that the cgroup read again soon after their eviction from the page
// cache. It returns 0 on cgroup v1.
func (g *Group) Refaulted() (int64, error) {
	if g.fs.version != 2 {
		return 0, nil
	}

	keys, err := readKeys(filepath.Join(g.main().dir, "memory.stat"))
	if err != nil {
		return 0, fmt.Errorf("read memory.stat: %w", gone(err))
	}

	pages, ok := keys["workingset_refault_file"]
	if !ok { // before Linux 5.9
		pages = keys["workingset_refault"]
	}
	return pages * int64(os.Getpagesize()), nil
}
