package injector

import (
	"errors"
	"fmt"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/system/proc"
	"github.com/mooring-dev/mooring/bpf/clockfault"
	"github.com/mooring-dev/mooring/bpf/iofault"
	"github.com/mooring-dev/mooring/bpf/kernel"
)

// clockHandler applies changes of class Clock. It saves no previous state, because removing the probes
// restores the clock.
type clockHandler struct {
	*clockfault.ClockFaults
	processes proc.Handler
}

func (h clockHandler) Prepare(c *change.Change) error { return h.Check(*c.Clock) }

func (h clockHandler) Apply(c change.Change) error { return h.Set(*c.Clock) }

func (h clockHandler) Revert(c change.Change) error { return h.Remove(*c.Clock) }

func (h clockHandler) observe(c change.Change) (string, []string, error) {
	lines, err := h.Remains(*c.Clock)
	return fmt.Sprintf("probes on the clock of process %d", c.Clock.PID), lines, err
}

func (h clockHandler) Hits(c change.Change) (uint64, error) { return h.ClockFaults.Hits(*c.Clock) }

func (clockHandler) cleanupName() string { return "clean up previous probes" }

func (h clockHandler) deactivate(c change.Change) (func() error, error) { return nil, h.Shut(*c.Clock) }

func (h clockHandler) Ended(c change.Change) string {
	_, err := h.processes.Stands(&change.ProcessStop{PID: c.Clock.PID, Started: c.Clock.Started})
	if !errors.Is(err, proc.ErrEnded) {
		err = h.Crowded(*c.Clock)
	}
	if err != nil {
		return err.Error()
	}
	return ""
}

func (h clockHandler) endedWith(c change.Change, target container) bool {
	return h.Ended(c) != "" && target.exited()
}

// tryUserWrites returns an error if a change needs bpf_probe_write_user and the kernel rejects it.
// A dry run loads nothing, because the kernel logs a warning for each such program.
func tryUserWrites(changes []change.Change, clocks clockHandler, dryRun bool) error {
	for _, c := range changes {
		var try func() error
		switch {
		case c.Class == change.Clock:
			try = clocks.Try
		case c.Class == change.IO && c.IO.Alter:
			try = iofault.TryAlteredReads
		default:
			continue
		}

		if err := kernel.CheckUserWrites(); err != nil || dryRun {
			return err
		}
		return try()
	}
	return nil
}
