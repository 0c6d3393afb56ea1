package cgroup

import (
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/change"
)

// notice is the interval at which Stall checks for cancellation.
const notice = 5 * time.Millisecond

// Stall applies the freeze c, blocks for the given duration or until the callback returns true, and then
// thaws the cgroup. It reports whether the kernel confirmed that all processes were frozen. A process
// that is blocked in the kernel, for example on disk I/O, freezes only when that call finishes.
func Stall(c change.FileChange, long time.Duration, over func() bool) (stood bool, err error) {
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
	end := time.Now().Add(long)
	err = write(c.New)
	for left := long; err == nil && left > 0 && !over(); left = time.Until(end) {
		if !stood {
			_, stood, _ = freezerState(t.dir, t.file, c.New) // at worst, the cgroup was removed
		}
		// time.Sleep can wake up a millisecond late. A Go runtime signal may end this sleep early, which
		// is harmless.
		nap := unix.NsecToTimespec(int64(min(notice, time.Until(end))))
		_ = unix.Nanosleep(&nap, nil)
	}
	if err = errors.Join(err, write(c.Old)); err != nil {
		return stood, fmt.Errorf("stall by %s: %w", t.path, err)
	}
	return stood, nil
}
