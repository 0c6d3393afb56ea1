package isolation

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/bpf/runqueue"
)

// deviceInterval is how long facts about block devices are cached.
const deviceInterval = 30 * time.Second

// node reads the pods and block devices of the node. It implements neighbor.Node, and is not safe for concurrent use.
type node struct {
	host *host.Host
	list func() []discovery.Running
	// sampler loads the program on its first call.
	sampler func() (*runqueue.Sampler, error)

	snap *state.Snapshot
	pods []discovery.Running
	// instances and cgroups are indexed by pod UID.
	instances map[string]*state.InstanceStatus
	cgroups   map[string]string
	// stacks is indexed by device, and mounted by PID. Both were emptied at cached.
	stacks  map[string][]string
	mounted map[int][]string
	cached  time.Time
	// sampled has the pod UIDs of the cgroups that the sampler knows.
	sampled map[uint64]string
	clients map[relation]verdict
	// tcp has the connections that were read for this snapshot, by network namespace.
	tcp map[string][]connection
	// linkRate is nil until it is read for this snapshot.
	linkRate *float64
}

func (n *node) refresh(snap *state.Snapshot) {
	n.pods = n.list()
	n.snap = snap
	n.instances = map[string]*state.InstanceStatus{}
	for i := range snap.Instances {
		if in := &snap.Instances[i]; in.PodUID != "" && !in.MonitoredOnly() &&
			(n.instances[in.PodUID] == nil || in.Declared != nil) {
			n.instances[in.PodUID] = in
		}
	}

	n.tcp = map[string][]connection{}
	n.linkRate = nil
	maps.DeleteFunc(n.clients, func(_ relation, v verdict) bool { return snap.Time.After(v.expires) })
	known := n.cgroups
	n.cgroups = make(map[string]string, len(n.pods))
	for _, p := range n.pods {
		if dir := known[p.UID]; dir != "" {
			n.cgroups[p.UID] = dir
			continue
		}
		for _, dir := range p.Cgroups() {
			if _, err := os.Stat(n.host.Cgroups().Dir("memory", dir)); err == nil {
				n.cgroups[p.UID] = dir
				break
			}
		}
	}

	if snap.Time.Sub(n.cached) >= deviceInterval {
		n.stacks = map[string][]string{"": nil}
		n.mounted = map[int][]string{}
		n.cached = snap.Time
	}
}

func (n *node) hasGuaranteed() bool {
	for _, dir := range n.cgroups {
		if cgroup.Guaranteed(dir) {
			return true
		}
	}
	return false
}

// Stack implements neighbor.Node. A partition stands for its disk, because the kernel controls only whole disks.
func (n *node) Stack(device string) []string {
	stack, ok := n.stacks[device]
	if !ok {
		link := "dev/block/" + device
		if name, named := strings.CutPrefix(device, "/dev/"); named {
			link = "class/block/" + name
		}
		stack = stackAt(filepath.Join(n.host.SysRoot(), link))
		n.stacks[device] = stack
	}
	return stack
}

func stackAt(link string) []string {
	dir, err := filepath.EvalSymlinks(link)
	if err != nil {
		return nil
	}
	if readFile(dir, "partition") != "" {
		dir = filepath.Dir(dir)
	}

	stack := []string{strings.TrimSpace(readFile(dir, "dev"))}
	// dm-multipath queues requests itself. Its paths get copies, which bypass the cgroup controllers
	// (blk_insert_cloned_request in block/blk-mq.c), so it counts as the physical disk.
	if _, err := os.Stat(dir + "/mq"); err == nil {
		return stack
	}

	lower, _ := os.ReadDir(filepath.Join(dir, "slaves")) // none below a physical disk
	for _, e := range lower {
		for _, device := range stackAt(filepath.Join(dir, "slaves", e.Name())) {
			if !slices.Contains(stack, device) {
				stack = append(stack, device)
			}
		}
	}
	return stack
}

// SharesFileSystem implements neighbor.Node. Every file system that a database has mounted counts.
func (n *node) SharesFileSystem(podUID, device string) bool {
	for i := range n.snap.Instances {
		in := &n.snap.Instances[i]
		if in.PodUID == podUID || in.MonitoredOnly() {
			continue
		}

		devices, ok := n.mounted[in.MainPID]
		if !ok {
			add := func(mounted, _, _ string) { devices = append(devices, n.Stack(mounted)...) }
			if host.EachMount(n.host.ProcRoot(), in.MainPID, add) != nil {
				return true
			}
			n.mounted[in.MainPID] = devices
		}
		// On an overlay or Btrfs, the disk below the data is unknown.
		if slices.Contains(devices, device) || in.DataDevice.Major == 0 && n.usesDevice(in, device) {
			return true
		}
	}
	return false
}

func (n *node) usesDevice(in *state.InstanceStatus, device string) bool {
	for m, count := range n.disk(in.Cgroup.Path) {
		if m.Device == device && count > 0 {
			return true
		}
	}
	return false
}

// LinkRate implements neighbor.Node. A full link slows all databases, and each pod adds an interface to the search.
func (n *node) LinkRate() float64 {
	if n.linkRate == nil {
		n.linkRate = new(n.readLinkRate())
	}
	return *n.linkRate
}

func (n *node) readLinkRate() (slowest float64) {
	physical, _ := filepath.Glob(filepath.Join(n.host.SysRoot(), "class/net/*/device")) // the pattern is valid
	for _, device := range physical {
		if rate := number(readFile(filepath.Dir(device), "speed")) * 1e6 / 8; rate > 0 && (slowest == 0 || rate < slowest) {
			slowest = rate
		}
	}
	return slowest
}

// leaves returns the cgroups without children at or below dir.
func (n *node) leaves(dir string) (all []string) {
	entries, _ := os.ReadDir(n.host.Cgroups().Dir("cpu", dir)) // none if the pod has just stopped
	for _, e := range entries {
		if e.IsDir() {
			all = append(all, n.leaves(dir+"/"+e.Name())...)
		}
	}
	if all == nil {
		return []string{dir}
	}
	return all
}
