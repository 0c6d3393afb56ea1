package exhaust

import (
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// ProbeReads tests whether fanotify can block and release a read, using the agent's own executable.
func ProbeReads() (detail string, err error) {
	file, err := os.Open("/proc/self/exe")
	if err != nil {
		return "", fmt.Errorf("open the program: %w", err)
	}
	defer file.Close()
	group, err := openGroup()
	if err != nil {
		return "", err
	}

	if err := unix.FanotifyMark(int(group.Fd()), unix.FAN_MARK_ADD, unix.FAN_ACCESS_PERM, int(file.Fd()), ""); err != nil {
		return "", errors.Join(fmt.Errorf("block reads (requires CONFIG_FANOTIFY_ACCESS_PERMISSIONS): %w", err), group.Close())
	}

	done := make(chan struct{})
	begun := time.Now()
	go func() {
		defer close(done)
		_, _ = file.ReadAt(make([]byte, 1), 0) // only the timing matters
	}()
	select {
	case <-done:
		return "", errors.Join(errors.New("a test read was not blocked"), group.Close())
	case <-time.After(probedWait):
	}

	err = group.Close()
	<-done
	return fmt.Sprintf("a test read was blocked for %v until it was released", time.Since(begun).Round(time.Millisecond)), err
}

// probedWait is how long ProbeReads blocks the read.
const probedWait = 20 * time.Millisecond

// Probe starts a small CPU load outside any instance, stops it and verifies that it has exited.
func (h *Handler) Probe() (detail string, err error) {
	c := change.Change{Class: change.Load, Load: &change.LoadRule{
		Resource: change.Processor, PID: os.Getpid(), Life: os.Getpid(), Millicores: 100, Deadline: bootTime() + readyTimeout,
	}}
	begun := time.Now()
	if err := h.Apply(c); err != nil {
		_ = h.Revert(c) // report the first error
		return "", err
	}

	took := time.Since(begun)
	if err := h.Revert(c); err != nil {
		return "", err
	}

	left, err := h.Remains(c)
	if err != nil {
		return "", err
	}
	if len(left) > 0 {
		return "", fmt.Errorf("a load was stopped but still exists: %s", left[0])
	}
	return fmt.Sprintf("a test load started after %v and stopped on request", took.Round(time.Millisecond)), nil
}
