package chaos

import (
	"syscall"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// Start faults prevent programs from starting in an instance's pod.
const Start Family = "start"

func startDenied() Kind {
	return Kind{
		Name:        "start-denied",
		Help:        "Fails attempts to start programs in the instance's pod with EACCES. A server that exits during the fault stays down, and exec probes fail.",
		Family:      Start,
		Symptom:     FailedLogins,
		Needs:       "start-denied",
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		plan: func(*params) build {
			return func(t Target, deadline time.Duration) ([]change.Change, error) {
				if err := checkPodCgroup(t); err != nil {
					return nil, err
				}
				return []change.Change{{Class: change.IO, IO: &change.IORule{
					CgroupID: t.Pod.ID, Start: true, Errno: int(syscall.EACCES), PPM: 1_000_000, Deadline: deadline,
				}}}, nil
			}
		},
	}
}
