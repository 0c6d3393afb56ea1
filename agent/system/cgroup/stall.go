package cgroup

import (
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// stallPoll is the interval at which Stall checks for cancellation.
const stallPoll = 5 * time.Millisecond

// Stall applies the freeze c, blocks for the given duration or until the callback returns true, and then
// thaws the cgroup. It reports whether the kernel confirmed that all processes were frozen. A process
// that is blocked in the kernel, for example on disk I/O, freezes only when that call finishes.
func Stall(c change.FileChange, duration time.Duration, canceled func() bool) (frozen bool, err error) {
	t, err := Files{}.target(change.Change{Class: change.Freeze, File: &c})
	if err != nil {
		return false, err
	}

	fd, err := t.open()
	if err != nil {
		return false, fmt.Errorf("stall by %s: %w", t.path, err)
	}
	defer unix.Close(fd)
	write := func(value string) error {
		_, err := unix.Pwrite(fd, []byte(value+"\n"), 0)
		return gone(err)
	}
	end := time.Now().Add(duration)
	err = write(c.New)
	for left := duration; err == nil && left > 0 && !canceled(); left = time.Until(end) {
		if !frozen {
			_, frozen, _ = freezerState(t.dir, t.file, c.New) // at worst, the cgroup was removed
		}
		// time.Sleep can wake up a millisecond late. A Go runtime signal may end this sleep early, which
		// is harmless.
		nap := unix.NsecToTimespec(int64(min(stallPoll, time.Until(end))))
		_ = unix.Nanosleep(&nap, nil)
	}

	if err = errors.Join(err, write(c.Old)); err != nil {
		return frozen, fmt.Errorf("stall by %s: %w", t.path, err)
	}
	return frozen, nil
}
