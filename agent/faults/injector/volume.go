package injector

import (
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/system/safefile"
	"github.com/mooring-dev/mooring/chaos"
)

// inspectVolume adds to t the volume that holds the given directory. The agent knows only the data
// directories of other instances, so it assumes that every instance that mounts the volume uses it.
// Without containers, that is every instance. An unresponsive file system blocks the call briefly.
func (ins *Inspector) inspectVolume(t *chaos.Target, folder string) error {
	st, err := ins.host.StatFile(t.Instance.MainPID, folder)
	if err != nil {
		return err
	}
	volume := state.Device{Major: unix.Major(st.Dev), Minor: unix.Minor(st.Dev)}
	t.OtherDevice = volume
	if volume == t.Instance.DataDevice {
		return nil
	}
	if disk := &t.Controls.Disk; disk.Files != nil {
		disk.Direct = t.Instance.Cgroup.Version == 1 && writesDirectly(ins.host.ProcRoot(), t.Instance.MainPID, volume)
		data := disk.Device

		disk.Device, disk.Err = wholeDisk(ins.host.SysRoot(), volume)
		if disk.Err == nil && disk.Device == data {
			disk.Err = fmt.Errorf(
				"%q is on another partition of the data disk, and the kernel throttles only whole disks: omit directory", folder)
		}
	}

	t.Taken = ins.VolumeUsers(&t.Instance, volume)
	if t.Taken == nil || t.Taken[volume] != "" {
		return nil
	}

	if t.Instance.PodUID == "" {
		// Outside a pod, the volume might not be dedicated: it could hold all of /home or /srv.
		whole := false
		err := host.EachMount(ins.host.ProcRoot(), t.Instance.MainPID, func(_, root, at string) {
			whole = whole || root == "/" && at == path.Clean(folder)
		})
		if !whole {
			t.Taken[volume] = fmt.Sprintf("other data outside %q, which is not the mount point", folder)
			return err
		}
	}
	for _, o := range t.Others {
		err := host.EachMount(ins.host.ProcRoot(), o.MainPID, func(device, _, at string) {
			if device == volume.String() {
				t.Taken[volume] = fmt.Sprintf("possible data of instance %q in %q", o.ID, at)
			}
		})
		if err != nil {
			return fmt.Errorf("check whether instance %q also mounts the volume (retry if it has just stopped): %w", o.ID, err)
		}
	}
	return nil
}

// VolumeUsers describes, by device, the data that the node keeps on its file systems and that other pods keep on the
// given volume. It returns nil if that cannot be determined.
func (ins *Inspector) VolumeUsers(in *state.Instance, volume state.Device) map[state.Device]string {
	host, err := unix.Open(filepath.Join(ins.host.ProcRoot(), "1/root"), unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	defer unix.Close(host)
	own, err := deviceIn(unix.AT_FDCWD, ins.host.StateDir(), 0)
	if err != nil {
		return nil
	}

	all := map[state.Device]string{own: "the agent's journal"}
	for _, p := range []struct{ path, what string }{
		{"var/log", "the node's logs"},
		{"var/lib/docker", "Docker's images"},
		{"var/lib/containers", "container images"},
		{"var/lib/containerd", "containerd's images"},
		{"var/lib/etcd", "etcd"},
		{"var/lib/rancher", "the files of k3s or RKE2"},
		{"var/lib/k0s", "the files of k0s"},
		{"var/snap/microk8s", "the files of MicroK8s"},
		{"var/lib/kubelet", "the kubelet's directory"},
		{".", "the node's root directory"},
	} {
		// Resolve symbolic links within the host's root.
		switch d, err := deviceIn(host, p.path, unix.RESOLVE_IN_ROOT); {
		case err == nil:
			all[d] = p.what
		case !errors.Is(err, unix.ENOENT):
			return nil
		}
	}

	if in.PodUID == "" || volume == (state.Device{}) || all[volume] != "" {
		return all
	}

	what, err := ins.otherData(in, volume)
	if err != nil {
		return nil
	}
	if what != "" {
		all[volume] = what
	}
	return all
}

// otherData describes other data that might share a file system with a pod's volume, or returns "". A
// volume can be one directory of a shared disk, as with local-path-provisioner. It counts as the whole
// file system if the container or the kubelet has mounted the root for this pod. The kubelet's mount
// matters because the container might use a subPath.
func (ins *Inspector) otherData(in *state.Instance, volume state.Device) (string, error) {
	whole := false
	part := ""
	other := ""
	err := host.EachMount(ins.host.ProcRoot(), in.MainPID, func(device, root, _ string) {
		if device == volume.String() {
			whole = whole || root == "/"
			part = root
		}
	})
	if err != nil {
		return "", err
	}

	err = host.EachMount(ins.host.ProcRoot(), 1, func(device, root, at string) {
		pod := volumeOf.FindStringSubmatch(at)
		switch {
		case device != volume.String() || pod == nil:
		case pod[1] == in.PodUID:
			whole = whole || root == "/"
		default:
			other = pod[1]
		}
	})
	switch {
	case err != nil:
		return "", err
	case other != "":
		return "a volume of the pod with UID " + other, nil
	case !whole:
		return fmt.Sprintf("other data outside the volume directory %q", part), nil
	}
	return "", nil
}

// volumeOf extracts the pod UID from the kubelet's mount point of a volume or subPath.
var volumeOf = regexp.MustCompile(`/pods/([^/]+)/volume(?:s|-subpaths)/`)

// deviceIn returns the device of the file system that holds a directory.
func deviceIn(root int, path string, resolve uint64) (state.Device, error) {
	fd, err := safefile.OpenAt(root, path, &unix.OpenHow{Flags: unix.O_PATH | unix.O_DIRECTORY | unix.O_CLOEXEC, Resolve: resolve})
	if err != nil {
		return state.Device{}, err
	}
	defer unix.Close(fd)
	var st unix.Stat_t
	err = unix.Fstat(fd, &st)
	return state.Device{Major: unix.Major(st.Dev), Minor: unix.Minor(st.Dev)}, err
}

// wholeDisk returns the disk that contains a partition, or d if it is not a partition. The kernel
// throttles only whole disks.
func wholeDisk(sysRoot string, d state.Device) (state.Device, error) {
	if d.Major == 0 {
		return d, fmt.Errorf("it is on device %s, which is not a block device (for example, a network file system or an overlay)", d)
	}
	dir, err := filepath.EvalSymlinks(filepath.Join(sysRoot, "dev/block", d.String()))
	if err != nil {
		return d, fmt.Errorf("find the disk of device %s: %w", d, err)
	}
	if _, err := os.Stat(filepath.Join(dir, "partition")); errors.Is(err, os.ErrNotExist) {
		return d, nil
	}
	return readDevice(filepath.Dir(dir))
}

// checkBlkioLeaf rejects a v1 blkio cgroup with children, which its limits do not cover (throtl_pd_init in
// block/blk-throttle.c).
func checkBlkioLeaf(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("list the blkio cgroup: %w", err)
	}
	if i := slices.IndexFunc(entries, os.DirEntry.IsDir); i >= 0 {
		return fmt.Errorf("on cgroup v1, the limit would not apply to its child cgroup %q: use disk-delay", entries[i].Name())
	}
	return nil
}

// readDevice reads a block device's number from its sysfs directory.
func readDevice(dir string) (state.Device, error) {
	b, err := os.ReadFile(filepath.Join(dir, "dev"))
	if err != nil {
		return state.Device{}, fmt.Errorf("read the disk's device number: %w", err)
	}
	var d state.Device
	if _, err := fmt.Sscanf(string(b), "%d:%d", &d.Major, &d.Minor); err != nil {
		return d, fmt.Errorf("parse device number %q of disk %q: %w", b, filepath.Base(dir), err)
	}
	return d, nil
}
