package chaos

import (
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/change"
)

func ioHang() Kind {
	return Kind{
		Name: "io-hang",
		Help: "Whoever in the instance opens or reads a file on the volume of its data waits until the fault is over, as on storage that does not answer. " +
			"Writes to files that are open go on.",
		Family:      Disk,
		Needs:       "io-hang",
		Ending:      LifetimeBound,
		MaxDuration: maxFreeze,
		plan:        planIOHang,
	}
}

func planIOHang(*params) build {
	return func(t Target, deadline time.Duration) ([]change.Change, error) {
		in := t.Instance
		// Outside of containers others see the data by the same mount, and would be asked too.
		if in.PodUID == "" && (t.Taken == nil || t.Taken[in.DataDevice] != "") {
			return nil, fmt.Errorf("the data of instance %q is on a file system that the node itself may use: give it a volume of its own", in.ID)
		}
		for _, o := range t.Others {
			// Containers have a mount of their own each, of whatever volume.
			if o.ID != in.ID && in.PodUID == "" && o.DataDevice == in.DataDevice {
				return nil, fmt.Errorf("instance %q has its data on the same file system (%s) as instance %q, which would be slower: run them in containers", in.ID, in.DataDevice, o.ID)
			}
		}
		return []change.Change{{Class: change.Load, Load: &change.LoadRule{
			Resource: change.Reads,
			PID:      in.MainPID, Life: in.MainPID,
			Major: in.DataDevice.Major, Minor: in.DataDevice.Minor, Directory: dataElsewhere(in),
			Deadline: deadline,
		}}}, nil
	}
}
