package chaos

import (
	"fmt"

	"github.com/mooring-dev/mooring/agent/state"
)

// volumeParam chooses the volume that a fault is for.
func volumeParam() Param {
	return Param{Name: "directory", Help: "whose volume it is for: data, or a directory that the instance's policy names, such as log", Default: dataDirectory, Example: "log"}
}

// OtherVolume returns the directory, as the instance sees it, for whose volume a fault is in place
// of that of the data; "" where it names none, or none that the instance has. A plan wants its
// device in Target.OtherDevice.
func OtherVolume(spec Spec, in state.Instance) string {
	name := spec.Params["directory"]
	if k, _ := Find(spec.Kind); k.Family != Disk || name == dataDirectory {
		return ""
	}
	folder, _ := folderOf(in, name) // the plan says what is wrong
	return folder
}

// volume is the file system that a fault of family Disk is for.
type volume struct {
	state.Device
	// holds is what the instance has there, for errors.
	holds string
	// folder is a directory on it, "" for the one in which the server works.
	folder string
}

// ownVolume finds the volume of a directory, and wants it to be a disk that nobody else needs;
// others is what it would be for them, and instead another way out, if there is one.
func ownVolume(t Target, directory, others, instead string) (volume, error) {
	in := t.Instance
	v := volume{in.DataDevice, "the data", dataElsewhere(in)}
	if directory != dataDirectory {
		folder, err := folderOf(in, directory)
		if err != nil {
			return v, err
		}
		v = volume{t.OtherDevice, fmt.Sprintf("the directory %q", directory), folder}
		if v.Device == in.DataDevice {
			return v, fmt.Errorf("%s of instance %q is on the volume of its data, all of which would be %s: if that is meant, leave out directory", v.holds, in.ID, others)
		}
	}
	if v.Device == (state.Device{}) {
		return v, fmt.Errorf("the device that holds %s of instance %q is not known: see why its %s directory could not be found", v.holds, in.ID, directory)
	}
	if v.Major == 0 {
		// Not even to be opened: a server of files that does not answer would hold up the agent.
		return v, fmt.Errorf("%s of instance %q is on device %s, which is no disk (a network file system, an overlay or the like): give it a volume with ext4 or XFS", v.holds, in.ID, v.Device)
	}
	for _, o := range t.Others {
		if o.ID != in.ID && o.DataDevice == v.Device {
			return v, fmt.Errorf("%s of instance %q is on the same file system (%s) as the data of instance %q, which would be %s as well: give each a volume of its own%s", v.holds, in.ID, v.Device, o.ID, others, instead)
		}
	}
	if t.Taken == nil {
		return v, fmt.Errorf("it cannot be seen what else the node keeps on the file system of instance %q: the agent needs the host's pid namespace, CAP_SYS_PTRACE and Linux 5.6", in.ID)
	}
	if what := t.Taken[v.Device]; what != "" {
		return v, fmt.Errorf("%s of instance %q is on the file system (%s) that also holds %s: give it a volume of its own%s", v.holds, in.ID, v.Device, what, instead)
	}
	return v, nil
}
