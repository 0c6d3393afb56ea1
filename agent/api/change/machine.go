package change

import (
	"errors"
	"time"
)

// MachineStop syncs the file systems and takes the machine down without a shutdown. It comes up
// again by itself.
type MachineStop struct {
	// NoSync skips the sync, so that unflushed writes are lost.
	NoSync bool `json:"noSync,omitempty"`
	// Off keeps the node powered off until Deadline, when an RTC alarm powers it on. If false, the node
	// restarts.
	Off bool `json:"off,omitempty"`
	// Deadline is CLOCK_BOOTTIME.
	Deadline time.Duration `json:"deadline"`
	// Clock is the path of the RTC wake alarm, and Alarm is the RTC wake time in seconds. Prepare sets
	// both.
	Clock string `json:"clock,omitempty"`
	Alarm int64  `json:"alarm,omitempty"`
}

func (m *MachineStop) describe(until string) string {
	first := "sync file systems, then "
	if m.NoSync {
		first = "discard the unflushed writes of all pods and "
	}
	if !m.Off {
		return first + "restart the node"
	}
	return first + "power off the node" + until + "; its real-time clock alarm powers it on"
}

func (m *MachineStop) check() error {
	if !m.Off && m.Clock != "" {
		return errors.New("a node restart must not set a wake alarm")
	}
	return nil
}
