package numa

import (
	"os"
	"path/filepath"
	"strings"
)

// Device is a disk or a network device.
type Device struct {
	// Name is the kernel's device name, such as "nvme0n1p1".
	Name string
	// Nodes are the NUMA nodes that the device is attached to. A volume on several disks can have
	// several. The set is empty if the machine does not report it.
	Nodes CPUSet
}

// Near returns the NUMA nodes of the disk with the given "major:minor" number. For a network disk or an
// unknown location, it returns the nodes of the network interfaces.
func (t *Topology) Near(disk string) CPUSet {
	near := t.Disks[disk].Nodes
	if near.Len() > 0 {
		return near
	}
	for _, d := range t.Interfaces {
		near = near.Union(d.Nodes)
	}
	return near
}

// devices reads the NUMA nodes of disks and network interfaces. It treats read errors as an unknown
// location, because device locality is only a preference.
func (r *reader) devices(t *Topology) {
	r.attached = map[string]CPUSet{}
	for _, numbers := range names(filepath.Join(r.sys, "dev/block")) {
		if dir := target(filepath.Join(r.sys, "dev/block", numbers)); dir != "" {
			if t.Disks == nil {
				t.Disks = map[string]Device{}
			}
			t.Disks[numbers] = Device{filepath.Base(dir), r.nodesOf(dir)}
		}
	}

	virtual := filepath.Join(r.sys, "devices/virtual/net") + "/"
	for _, name := range names(filepath.Join(r.sys, "class/net")) {
		link := filepath.Join(r.sys, "class/net", name)
		dir := target(link)
		if strings.HasPrefix(dir, virtual) {
			continue // each pod has such an interface, which is attached to no node
		}

		state, err := os.ReadFile(filepath.Join(link, "operstate"))
		if err != nil || strings.TrimSpace(string(state)) == "down" {
			continue // the interface carries no traffic
		}
		if nodes := r.nodesOf(dir); nodes.Len() > 0 {
			t.Interfaces = append(t.Interfaces, Device{name, nodes})
		}
	}
}

// nodesOf returns the NUMA nodes of the device at dir, which is below /sys/devices. The numa_node file
// is in the directory of a parent bus device, and contains -1 if the firmware reports no node. A volume
// or RAID array has the nodes of its disks, and a multipath NVMe disk those of its controllers.
func (r *reader) nodesOf(dir string) CPUSet {
	if !strings.HasPrefix(dir, filepath.Join(r.sys, "devices")+"/") {
		return CPUSet{}
	}
	if nodes, known := r.attached[dir]; known {
		return nodes
	}

	r.attached[dir] = CPUSet{} // prevents infinite recursion if the links form a cycle
	nodes := CPUSet{}
	if id, err := readInt(filepath.Join(dir, "numa_node")); err == nil {
		nodes = NewCPUSet(int(id))
	} else if parts := underlyingDevices(dir); len(parts) > 0 {
		for _, part := range parts {
			nodes = nodes.Union(r.nodesOf(part))
		}
	} else {
		nodes = r.nodesOf(filepath.Dir(dir))
	}

	r.attached[dir] = nodes
	return nodes
}

// underlyingDevices returns the sysfs directories of a block device's underlying devices.
func underlyingDevices(dir string) []string {
	in := filepath.Join(dir, "slaves")
	prefix := ""
	if strings.HasPrefix(filepath.Base(dir), "nvme-subsys") {
		in = dir
		prefix = "nvme" // controllers are symbolic links; disks have the same prefix but are directories
	}

	var parts []string
	for _, name := range names(in) {
		if part := target(filepath.Join(in, name)); part != "" && strings.HasPrefix(name, prefix) {
			parts = append(parts, part)
		}
	}
	return parts
}

// names returns the sorted entries of a directory, or nil if it cannot be read.
func names(dir string) []string {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil
	}
	all := make([]string, len(entries))
	for i, e := range entries {
		all[i] = e.Name()
	}
	return all
}

// target resolves a relative symbolic link in sysfs. It returns "" if the path is not a link.
func target(link string) string {
	to, err := os.Readlink(link)
	if err != nil {
		return ""
	}
	return filepath.Join(filepath.Dir(link), to)
}
