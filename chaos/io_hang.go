package chaos

import (
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func ioHang() Kind {
	return Kind{
		Name: "io-hang",
		Help: "Blocks the instance's file opens and reads on its data volume until the fault ends, to simulate unresponsive storage. " +
			"Writes to open files continue.",
		Family:      Disk,
		Symptom:     FailedLogins,
		Needs:       "io-hang",
		Ending:      LifetimeBound,
		MaxDuration: maxFreeze,
		plan:        planIOHang,
	}
}

func planIOHang(*params) build {
	return func(t Target, deadline time.Duration) ([]change.Change, error) {
		in := t.Instance
		if err := checkOwnMount(t); err != nil {
			return nil, err
		}
		return []change.Change{{Class: change.Load, Load: &change.LoadRule{
			Resource: change.Reads,
			PID:      in.MainPID, Life: in.MainPID,
			Major: in.DataDevice.Major, Minor: in.DataDevice.Minor, Directory: separateDataDir(in),
			Deadline: deadline,
		}}}, nil
	}
}

// checkOwnMount requires that only the instance uses the mount of its data directory.
func checkOwnMount(t Target) error {
	in := t.Instance
	// Outside containers, other processes share the mount, so their reads would be intercepted too.
	if in.PodUID == "" && (t.Taken == nil || t.Taken[in.DataDevice] != "") {
		return fmt.Errorf(
			"the data of instance %q is on a file system that the node itself might use: move the data to a dedicated volume", in.ID)
	}

	for _, o := range t.Others {
		// Each container has its own mount, even of a shared volume.
		if o.ID != in.ID && in.PodUID == "" && o.DataDevice == in.DataDevice {
			return fmt.Errorf("instance %q shares its data file system (%s) with instance %q, which the fault would slow down: run the instances in containers", in.ID, in.DataDevice, o.ID)
		}
	}
	return nil
}
