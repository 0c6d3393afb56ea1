package chaos

import (
	"fmt"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// volumeParam returns the parameter that selects the target volume.
func volumeParam() Param {
	return Param{
		Name:    "directory",
		Help:    "directory whose volume is affected: data, or a directory named in the instance's policy, such as log",
		Default: dataDirectory,
		Example: "log",
	}
}

// OtherVolume returns the directory that a disk fault targets instead of the data directory, as a path
// in the instance's mount namespace. It returns "" if the fault names no other directory, or an unknown
// one. The caller must store the directory's device in Target.OtherDevice.
func OtherVolume(spec Spec, in state.Instance) string {
	name := spec.Params["directory"]
	if k, _ := Find(spec.Kind); k.Family != Disk || name == dataDirectory {
		return ""
	}
	folder, _ := folderOf(in, name) // Plan reports the error
	return folder
}

// volume is the file system that a Disk fault targets.
type volume struct {
	state.Device
	// holds describes the volume's content in error messages.
	holds string
	// folder is a directory on the volume, or "" for the server's working directory.
	folder string
}

// slowDiskAlternatives names the faults that work where a volume cannot be slowed down. Only a container has a mount of
// its own, which io-hang needs.
func slowDiskAlternatives(t Target) string {
	if t.Instance.PodUID == "" {
		return ", or use io-error, which affects only the target"
	}
	return ", or use io-hang or io-error, which affect only the target"
}

// dedicatedVolume returns the volume of a directory, which must be a block device that only the target uses.
// In error messages, others describes the effect, such as "slow", and instead suggests an alternative.
func dedicatedVolume(t Target, directory, others, instead string) (volume, error) {
	in := t.Instance
	v := volume{in.DataDevice, "the data", separateDataDir(in)}
	if directory != dataDirectory {
		folder, err := folderOf(in, directory)
		if err != nil {
			return v, err
		}
		v = volume{t.OtherDevice, fmt.Sprintf("the directory %q", directory), folder}
		if v.Device == in.DataDevice {
			return v, fmt.Errorf("%s of instance %q is on the data volume, so the whole data volume would be %s: if that is intended, omit directory", v.holds, in.ID, others)
		}
	}

	if v.Device == (state.Device{}) {
		return v, fmt.Errorf("the device that contains %s of instance %q is unknown: check why discovery did not find the %s directory",
			v.holds, in.ID, directory)
	}
	if v.Major == 0 {
		// Reject the volume before opening it: an unresponsive file server would block the agent.
		return v, fmt.Errorf("%s of instance %q is on device %s, which is not a block device (for example, a network file system or an overlay): use an ext4 or XFS volume%s", v.holds, in.ID, v.Device, instead)
	}

	for _, o := range t.Others {
		if o.ID != in.ID && o.DataDevice == v.Device {
			return v, fmt.Errorf("%s of instance %q is on the same file system (%s) as the data of instance %q, which would also be %s: give each instance a dedicated volume%s", v.holds, in.ID, v.Device, o.ID, others, instead)
		}
	}
	if t.Taken == nil {
		return v, fmt.Errorf("cannot determine whether the file system of instance %q is shared: the agent needs the host PID namespace and CAP_SYS_PTRACE", in.ID)
	}
	if what := t.Taken[v.Device]; what != "" {
		return v, fmt.Errorf("%s of instance %q is on a file system (%s) that also contains %s: use a dedicated volume%s", v.holds, in.ID,
			v.Device, what, instead)
	}
	return v, nil
}
