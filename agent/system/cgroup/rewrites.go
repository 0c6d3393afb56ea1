package cgroup

import (
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// markLifetime is how long the marks on the files of removed cgroups stay. They cannot be removed by path.
const markLifetime = 10 * time.Minute

// Rewrites tells Pollers whether any of their settings has been written, so that they need not read them. Unlike
// Writers, it takes the kernel's events only in Check, which therefore misses no earlier write. A nil Rewrites knows
// nothing. It is not safe for concurrent use.
type Rewrites struct {
	fd int
	// version increases after writes, and flushed is when all marks were last removed.
	version uint64
	flushed time.Time
}

// OpenRewrites requires CAP_SYS_ADMIN. The caller closes the result.
func OpenRewrites() (*Rewrites, error) {
	fd, err := unix.FanotifyInit(unix.FAN_CLASS_NOTIF|unix.FAN_CLOEXEC|unix.FAN_NONBLOCK, unix.O_RDONLY|unix.O_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("watch for writes to control files: %w", err)
	}
	return &Rewrites{fd: fd, flushed: time.Now()}, nil
}

// Check takes the writes since the last call. Call it before each round of polls.
func (r *Rewrites) Check(now time.Time) {
	if r == nil {
		return
	}

	if now.Sub(r.flushed) >= markLifetime {
		_ = unix.FanotifyMark(r.fd, unix.FAN_MARK_FLUSH, 0, unix.AT_FDCWD, "") // at worst, the marks stay
		r.flushed = now
		r.version++
	}

	// Events that do not fit are taken by the next call, which therefore reports a write too.
	var buffer [4096]byte
	n, err := unix.Read(r.fd, buffer[:])
	if errors.Is(err, unix.EAGAIN) {
		return
	}

	r.version++ // also after an error, which drops an event
	for e := range fanotifyEvents(buffer[:max(0, n)]) {
		_ = unix.Close(int(e.Fd)) // it is -1 after an overflow
	}
}

// watch marks those of the files that exist, and reports whether Check will notice all writes to them.
func (r *Rewrites) watch(paths []string) bool {
	for _, path := range paths {
		err := unix.FanotifyMark(r.fd, unix.FAN_MARK_ADD, unix.FAN_MODIFY, unix.AT_FDCWD, path)
		if err != nil && !errors.Is(err, unix.ENOENT) {
			return false
		}
	}
	return true
}

// Close removes all marks.
func (r *Rewrites) Close() error {
	if r == nil {
		return nil
	}
	return unix.Close(r.fd)
}
