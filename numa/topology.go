package numa

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Topology is the memory layout of one machine at one moment. It is immutable.
type Topology struct {
	// Nodes are the NUMA nodes, sorted by ID; there is at least one.
	Nodes []Node
	// Disks contains the block devices, including partitions and volumes, by device number such as
	// "259:1".
	Disks map[string]Device
	// Interfaces lists the active network devices whose NUMA node is known, sorted by name.
	Interfaces []Device
}

// Node is one NUMA node.
type Node struct {
	ID int
	// CPUs are the online CPUs of the node that the scheduler may use freely:
	// isolated ones (isolcpus=) are left out. Empty on a memory-only node.
	CPUs CPUSet
	// Cores groups CPUs by physical core: each element holds the threads of
	// one core in ascending order.
	Cores [][]int
	// Caches groups CPUs by last-level cache. If the machine does not report caches, there is one group
	// per node.
	Caches []CPUSet
	// Sockets lists the physical packages of the CPUs. There is one, unless the firmware hides NUMA
	// nodes. It is empty if the machine does not report them.
	Sockets []int
	// MemTotalBytes and MemFreeBytes are the node's total and free memory.
	MemTotalBytes, MemFreeBytes int64
	// MemReclaimableBytes is the page cache that the kernel can reclaim. It is the size of the file LRU
	// lists, which exclude shared memory and locked pages.
	MemReclaimableBytes int64
	// HugePages are the reserved huge pages by page size in bytes.
	HugePages map[int64]HugePages
	// Distances are the access costs to the other nodes, by index in
	// Topology.Nodes; 10 is local (ACPI SLIT).
	Distances []int
}

// HugePages counts the reserved huge pages of one size on one node.
type HugePages struct {
	Total, Free int64
}

// NodeIDs returns the numbers of all nodes.
func (t *Topology) NodeIDs() CPUSet {
	ids := make([]int, len(t.Nodes))
	for i := range t.Nodes {
		ids[i] = t.Nodes[i].ID
	}
	return NewCPUSet(ids...)
}

// Node returns the node with the given number, or nil.
func (t *Topology) Node(id int) *Node {
	for i := range t.Nodes {
		if t.Nodes[i].ID == id {
			return &t.Nodes[i]
		}
	}
	return nil
}

// Only returns a copy of the topology that is restricted to the given CPUs. Memory is unchanged.
func (t *Topology) Only(cpus CPUSet) *Topology {
	out := &Topology{Nodes: slices.Clone(t.Nodes), Disks: t.Disks, Interfaces: t.Interfaces}
	for i := range out.Nodes {
		n := &out.Nodes[i]
		n.CPUs = n.CPUs.Intersect(cpus)
		var cores [][]int
		for _, c := range n.Cores {
			if left := NewCPUSet(c...).Intersect(cpus); left.Len() > 0 {
				cores = append(cores, left.List())
			}
		}

		var caches []CPUSet
		for _, c := range n.Caches {
			if left := c.Intersect(cpus); left.Len() > 0 {
				caches = append(caches, left)
			}
		}

		n.Cores = cores
		n.Caches = caches
	}
	return out
}

// reader reads one sysfs tree. cpus are the CPUs a workload may use.
type reader struct {
	sys, proc string
	cpus      CPUSet
	// attached caches the NUMA nodes of devices by sysfs directory.
	attached map[string]CPUSet
}

// Read reads the topology from sysfs at sysRoot (normally "/sys"). procRoot
// (normally "/proc") is read only on a kernel without NUMA, which is shown as
// one node 0 with all CPUs and all memory. It opens a few files per CPU and
// does not block.
func Read(sysRoot, procRoot string) (*Topology, error) {
	r := &reader{sys: sysRoot, proc: procRoot}
	if err := r.readCPUs(); err != nil {
		return nil, fmt.Errorf("read CPU topology: %w", err)
	}

	ids, err := r.nodeIDs()
	if errors.Is(err, fs.ErrNotExist) {
		node, err := r.onlyNode()
		if err != nil {
			return nil, fmt.Errorf("read memory of a kernel without NUMA: %w", err)
		}
		return &Topology{Nodes: []Node{node}}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list NUMA nodes: %w", err)
	}

	t := &Topology{Nodes: make([]Node, 0, len(ids))}
	for _, id := range ids {
		node, err := r.node(id, ids)
		if err != nil {
			return nil, fmt.Errorf("read NUMA node %d: %w", id, err)
		}
		t.Nodes = append(t.Nodes, node)
	}

	r.devices(t)
	return t, nil
}

func (r *reader) readCPUs() error {
	online, err := readCPUSet(filepath.Join(r.sys, "devices/system/cpu/online"))
	if err != nil {
		return err
	}
	if online.Len() == 0 {
		return errors.New("no CPU is online")
	}

	// Kernels before 4.15 have no such file; without it nothing is isolated.
	isolated, err := readCPUSet(filepath.Join(r.sys, "devices/system/cpu/isolated"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	r.cpus = online.Minus(isolated)
	return nil
}

func (r *reader) nodeDir(id int) string {
	return filepath.Join(r.sys, "devices/system/node", "node"+strconv.Itoa(id))
}

// nodeIDs returns the node numbers in ascending order, fs.ErrNotExist when
// the kernel shows no nodes at all.
func (r *reader) nodeIDs() ([]int, error) {
	entries, err := os.ReadDir(filepath.Join(r.sys, "devices/system/node"))
	if err != nil {
		return nil, err
	}

	online, _ := readCPUSet(filepath.Join(r.sys, "devices/system/node/online")) // without it, every node counts
	var ids []int
	for _, e := range entries {
		number, ok := strings.CutPrefix(e.Name(), "node")
		if !ok {
			continue
		}
		if id, err := strconv.Atoi(number); err == nil && id >= 0 && (online.Len() == 0 || online.Contains(id)) {
			ids = append(ids, id)
		}
	}

	if len(ids) == 0 {
		return nil, fs.ErrNotExist
	}

	slices.Sort(ids)
	return ids, nil
}

func (r *reader) node(id int, online []int) (Node, error) {
	n := Node{ID: id}
	dir := r.nodeDir(id)
	cpus, err := readCPUSet(filepath.Join(dir, "cpulist"))
	if err != nil {
		return n, err
	}
	n.CPUs = cpus.Intersect(r.cpus)
	if err := r.describe(&n); err != nil {
		return n, err
	}
	if err := readMeminfo(filepath.Join(dir, "meminfo"), &n); err != nil {
		return n, err
	}

	n.HugePages, err = readHugePages(filepath.Join(dir, "hugepages"))
	if err != nil {
		return n, err
	}

	n.Distances, err = readDistances(filepath.Join(dir, "distance"))
	if err != nil {
		return n, err
	}

	n.Distances, err = onlineDistances(n.Distances, online)
	return n, err
}

// onlineDistances returns one distance per online node. A row that includes offline nodes is indexed by node number.
func onlineDistances(row, online []int) ([]int, error) {
	if len(row) == len(online) {
		return row, nil
	}
	if len(row) <= slices.Max(online) {
		return nil, fmt.Errorf("distance has %d values for %d nodes", len(row), len(online))
	}
	distances := make([]int, len(online))
	for i, id := range online {
		distances[i] = row[id]
	}
	return distances, nil
}

func (r *reader) onlyNode() (Node, error) {
	n := Node{CPUs: r.cpus, Distances: []int{10}}
	if err := r.describe(&n); err != nil {
		return n, err
	}
	if err := readMeminfo(filepath.Join(r.proc, "meminfo"), &n); err != nil {
		return n, err
	}
	var err error
	n.HugePages, err = readHugePages(filepath.Join(r.sys, "kernel/mm/hugepages"))
	return n, err
}

// describe reads the cores, caches and sockets of n.
func (r *reader) describe(n *Node) error {
	var err error

	n.Cores, err = r.cores(n.CPUs)
	if err != nil {
		return err
	}

	n.Caches, err = r.caches(n.CPUs)
	if err != nil {
		return err
	}

	n.Sockets, err = r.sockets(n.CPUs)
	return err
}

// cores groups cpus by core. If the machine does not report a CPU's siblings, as on some VMs, that CPU
// counts as a separate core.
func (r *reader) cores(cpus CPUSet) ([][]int, error) {
	var cores [][]int
	var seen CPUSet
	for _, cpu := range cpus.cpus {
		if seen.Contains(cpu) {
			continue
		}
		siblings, err := readCPUSet(filepath.Join(r.cpuDir(cpu), "topology/thread_siblings_list"))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		core := siblings.Union(NewCPUSet(cpu)).Intersect(cpus)
		seen = seen.Union(core)
		cores = append(cores, core.List())
	}
	return cores, nil
}
