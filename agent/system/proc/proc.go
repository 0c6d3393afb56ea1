// Package proc lists the open files and TCP sockets of processes. It is also the fault back end that pauses a
// process with SIGSTOP and resumes it with SIGCONT. It does not trace a process or read its memory.
//
// A process is identified by its PID and start time, and signaled through a pidfd that is opened before
// that check. This protects against reused PIDs; see OpenPidfd.
//
// The kernel sends SIGCHLD to the parent unless the parent has opted out, as PostgreSQL does.
package proc

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// signalTimeout is how long to wait for all threads to stop or resume. A thread finishes its disk I/O first.
const signalTimeout = 2 * time.Second

// ErrEnded means that the process has exited.
var ErrEnded = errors.New("the process has ended")

// Handler applies and reverts changes of class Process.
type Handler struct {
	// Proc is the mount point of the host's proc file system.
	Proc string
}

var _ change.Handler = Handler{}

// Prepare checks that the process exists, is not stopped and may be signaled.
func (h Handler) Prepare(c *change.Change) error {
	stopped, _, err := h.threads(c.Process)
	if err != nil {
		return fmt.Errorf("look at process %d: %w", c.Process.PID, err)
	}
	if stopped > 0 {
		return fmt.Errorf("process %d is already stopped by another program", c.Process.PID)
	}
	return h.signal(c.Process, 0)
}

// Apply sends SIGSTOP and waits until all threads have stopped.
func (h Handler) Apply(c change.Change) error {
	if err := h.signal(c.Process, unix.SIGSTOP); err != nil {
		return err
	}
	return h.await(c.Process, func(stopped, all int) bool { return stopped == all })
}

// Revert resumes the process. A process that has exited counts as reverted.
func (h Handler) Revert(c change.Change) error {
	err := h.signal(c.Process, unix.SIGCONT)
	if err == nil {
		err = h.await(c.Process, func(stopped, _ int) bool { return stopped == 0 })
	}
	if errors.Is(err, ErrEnded) {
		return nil
	}
	return err
}

// Stands reports whether the process is stopped, by Mooring or another program. The error wraps ErrEnded
// if it has exited.
func (h Handler) Stands(p *change.ProcessStop) (bool, error) {
	stopped, _, err := h.threads(p)
	return stopped > 0, err
}

func (h Handler) await(p *change.ProcessStop, done func(stopped, all int) bool) error {
	for end := time.Now().Add(signalTimeout); ; time.Sleep(time.Millisecond) {
		stopped, all, err := h.threads(p)
		if err != nil || done(stopped, all) {
			return err
		}
		if time.Now().After(end) {
			return fmt.Errorf("after %v, only %d of %d threads of process %d have stopped: the others may be waiting for a disk",
				signalTimeout, stopped, all, p.PID)
		}
	}
}

// signal sends a signal to the process. Signal 0 only checks the permission.
func (h Handler) signal(p *change.ProcessStop, sig unix.Signal) error {
	fd, err := OpenPidfd(p.PID)
	if errors.Is(err, unix.ESRCH) {
		return ErrEnded
	}
	if err != nil {
		return fmt.Errorf("open process %d: %w", p.PID, err)
	}
	defer unix.Close(fd)
	if _, err := h.dir(p); err != nil {
		return err
	}

	err = SignalPidfd(fd, p.PID, sig)
	if errors.Is(err, unix.ESRCH) {
		return ErrEnded
	}
	if err != nil {
		return fmt.Errorf("signal process %d: %w", p.PID, err)
	}
	return nil
}

// dir returns the process's /proc directory, or ErrEnded if it has exited or its PID was reused.
func (h Handler) dir(p *change.ProcessStop) (string, error) {
	dir := filepath.Join(h.Proc, strconv.Itoa(p.PID))
	state, started, err := stat(dir)
	if err == nil && (started != p.Started || state == "Z") {
		err = ErrEnded
	}
	return dir, err
}

// threads returns the number of stopped threads and the total.
func (h Handler) threads(p *change.ProcessStop) (stopped, all int, err error) {
	dir, err := h.dir(p)
	if err != nil {
		return 0, 0, err
	}
	tasks, err := os.ReadDir(filepath.Join(dir, "task"))
	if err != nil {
		return 0, 0, ended(err)
	}
	for _, t := range tasks {
		state, _, err := stat(filepath.Join(dir, "task", t.Name()))
		if errors.Is(err, ErrEnded) {
			continue // this thread has exited
		}
		if err != nil {
			return 0, 0, err
		}

		all++
		if state == "T" {
			stopped++
		}
	}
	return stopped, all, nil
}

// Started returns when a process started, in clock ticks after boot.
func Started(procRoot string, pid int) (uint64, error) {
	_, started, err := stat(filepath.Join(procRoot, strconv.Itoa(pid)))
	return started, err
}

// stat returns the state and start time (clock ticks since boot) of a process or thread: fields 3 and 22
// of its stat file. The name in field 2 may contain any character, so parsing starts after the last
// parenthesis.
func stat(dir string) (state string, started uint64, err error) {
	b, err := os.ReadFile(filepath.Join(dir, "stat"))
	if err != nil {
		return "", 0, ended(err)
	}
	f := strings.Fields(string(b[strings.LastIndexByte(string(b), ')')+1:]))
	if len(f) < 20 {
		return "", 0, fmt.Errorf("stat line %q is too short", b)
	}
	started, err = strconv.ParseUint(f[19], 10, 64)
	return f[0], started, err
}

// ended converts ENOENT and ESRCH to ErrEnded.
func ended(err error) error {
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ESRCH) {
		return ErrEnded
	}
	return err
}
