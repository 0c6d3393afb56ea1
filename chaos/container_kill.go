package chaos

import (
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// FirstProcess is a container's init process. The container stops when it exits.
type FirstProcess struct {
	PID     int
	Started uint64 // in clock ticks after boot
}

func containerKill() Kind {
	return Kind{
		Name:        "container-kill",
		Help:        "Kills the instance's container and all its processes once. The kubelet or another supervisor restarts the container.",
		Family:      Process,
		Symptom:     LostConnections,
		Needs:       "process-kill",
		Ending:      OneShot,
		Ends:        EndsServer,
		MaxDuration: MaxDuration,
		Params:      []Param{riskParam()},
		plan:        planContainerKill,
	}
}

func planContainerKill(*params) build {
	return func(t Target, _ time.Duration) ([]change.Change, error) {
		// PID 1 is the node's init process.
		if t.First.PID <= 1 || t.First.Started == 0 {
			return nil, fmt.Errorf("no process of instance %q is PID 1 of a container (the instance runs on the host, or its pod shares a process namespace): use process-kill", t.Instance.ID)
		}
		return []change.Change{
			{Class: change.Signal, Signal: &change.SignalSent{PID: t.First.PID, Started: t.First.Started, Signal: "KILL"}},
		}, nil
	}
}
