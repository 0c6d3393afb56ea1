package injector

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/system/proc"
)

// signalHandler applies changes of class Signal. It holds a pidfd from the identity check until the
// signal is sent, so a reused PID cannot receive the signal.
type signalHandler struct{ proc string }

// Prepare checks that the process exists, that the agent may signal it, and that it would not ignore the
// signal.
func (h signalHandler) Prepare(c *change.Change) error {
	fd, err := h.open(c.Signal)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	// With signal 0, the kernel runs its checks but sends nothing.
	if err := proc.SignalPidfd(fd, c.Signal.PID, 0); err != nil {
		return explainSignal(c.Signal, err)
	}
	return h.checkNotIgnored(c.Signal)
}

func (h signalHandler) Apply(c change.Change) error {
	fd, err := h.open(c.Signal)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	return explainSignal(c.Signal, proc.SignalPidfd(fd, c.Signal.PID, unix.SignalNum("SIG"+c.Signal.Signal)))
}

// Hits returns 1, because the signal is sent once.
func (signalHandler) Hits(change.Change) (uint64, error) { return 1, nil }

// Revert does nothing, because a signal cannot be undone.
func (h signalHandler) Revert(change.Change) error { return nil }

// open returns a pidfd of the process, which the caller closes.
func (h signalHandler) open(s *change.SignalSent) (int, error) {
	if unix.SignalNum("SIG"+s.Signal) == 0 {
		return -1, fmt.Errorf("unknown signal %q", s.Signal)
	}

	fd, err := proc.OpenPidfd(s.PID)
	if errors.Is(err, unix.ESRCH) {
		return -1, fmt.Errorf("process %d has exited", s.PID)
	}
	if err != nil {
		return -1, fmt.Errorf("open process %d: %w", s.PID, err)
	}

	started, err := proc.Started(h.proc, s.PID)
	if err != nil || started != s.Started {
		return -1, errors.Join(fmt.Errorf("process %d is no longer the server: retry after the next discovery scan", s.PID), err,
			unix.Close(fd))
	}
	return fd, nil
}

// checkNotIgnored rejects a signal that the process ignores. If the process is PID 1 of its namespace, the kernel
// also discards every signal without a handler, except KILL (sig_task_ignored in kernel/signal.c).
func (h signalHandler) checkNotIgnored(s *change.SignalSent) error {
	if s.Signal == "KILL" {
		return nil
	}

	b, err := os.ReadFile(filepath.Join(h.proc, strconv.Itoa(s.PID), "status"))
	if err != nil {
		return fmt.Errorf("read the signal handlers of process %d: %w", s.PID, err)
	}

	words := map[string][]string{}
	for line := range strings.Lines(string(b)) {
		name, rest, _ := strings.Cut(line, ":")
		words[name] = strings.Fields(rest)
	}

	has := func(set string) bool {
		if len(words[set]) != 1 {
			return false
		}
		mask, err := strconv.ParseUint(words[set][0], 16, 64)
		return err == nil && mask&(1<<(unix.SignalNum("SIG"+s.Signal)-1)) != 0
	}
	if has("SigIgn") {
		return fmt.Errorf("the server ignores SIG%s: choose another signal", s.Signal)
	}

	if ids := words["NSpid"]; len(ids) > 1 && ids[len(ids)-1] == "1" && !has("SigCgt") {
		return fmt.Errorf("the server is PID 1 of its container and has no handler for SIG%s, so the kernel would discard the signal: choose another signal", s.Signal)
	}
	return nil
}

func explainSignal(s *change.SignalSent, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, unix.EPERM):
		return fmt.Errorf("signal process %d: %w (the agent needs the capability KILL)", s.PID, err)
	}
	return fmt.Errorf("signal process %d: %w", s.PID, err)
}
