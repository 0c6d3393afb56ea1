package chaos

import (
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func portOccupied() Kind {
	return Kind{
		Name: "port-occupied",
		Help: "Binds the server's port as soon as the server exits, so that the restarted server cannot listen. " +
			"A running server keeps its port; use container-kill to stop it.",
		Family:      Connections,
		Symptom:     FailedLogins,
		Needs:       "load",
		Ending:      LifetimeBound,
		MaxDuration: MaxDuration,
		plan:        planPortOccupied,
	}
}

func planPortOccupied(*params) build {
	return func(t Target, deadline time.Duration) ([]change.Change, error) {
		in := t.Instance
		if !t.Address.IsValid() {
			return nil, fmt.Errorf("the listen port of instance %q is unknown: retry after the next discovery scan", in.ID)
		}
		if in.PodUID == "" || t.PodProcess == 0 || in.HostNetwork {
			return nil, fmt.Errorf(
				"instance %q is not in a pod with its own network namespace, which this fault requires: choose another instance", in.ID)
		}
		if slices.Contains(in.PIDs, t.PodProcess) || t.PodProcess == in.MainPID {
			return nil, fmt.Errorf("the pod of instance %q has no sandbox process that outlives the server, so the fault cannot keep the port: use start-denied", in.ID)
		}

		return []change.Change{{Class: change.Load, Load: &change.LoadRule{
			Resource: change.Port,
			PID:      in.MainPID, Life: t.PodProcess,
			Address:  t.Address,
			Deadline: deadline,
		}}}, nil
	}
}
