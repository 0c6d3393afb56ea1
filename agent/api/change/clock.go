package change

import (
	"fmt"
	"time"
)

// ClockRule skews the wall clock of one server.
type ClockRule struct {
	// PID and Started identify the server's main process, as in SignalSent. The rule also applies to its
	// children.
	PID     int    `json:"pid"`
	Started uint64 `json:"started"`
	// Offset is added to the time, in whole microseconds.
	Offset time.Duration `json:"offset"`
	// Deadline is CLOCK_BOOTTIME at which the kernel stops applying the rule.
	Deadline time.Duration `json:"deadline"`
}

func (r *ClockRule) describe() string {
	way := "ahead"
	if r.Offset < 0 {
		way = "back"
	}
	return fmt.Sprintf("set the clock of process %d and its children %v %s", r.PID, r.Offset.Abs(), way)
}

func (r *ClockRule) target() string {
	return fmt.Sprintf("clock of process %d (start tick %d)", r.PID, r.Started)
}

func (r *ClockRule) check() error {
	// PID 1 is the node's init process. PIDs of 0 and below have special meanings for a uprobe.
	if r.PID <= 1 || r.Started == 0 {
		return fmt.Errorf("cannot change the %s", r.target())
	}
	return nil
}
