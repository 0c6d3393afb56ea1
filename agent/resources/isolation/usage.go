package isolation

import (
	"cmp"
	"math"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/resources/neighbor"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

// Usage implements neighbor.Node.
func (n *node) Usage(r state.SharedResource) map[string]neighbor.Usage {
	all := make(map[string]neighbor.Usage, len(n.pods))
	for _, p := range n.pods {
		var usage neighbor.Usage
		dir := n.cgroups[p.UID]
		in := n.instances[p.UID]
		switch {
		case dir == "":
		case r != state.SharedNetwork || !p.HostNetwork:
			usage = n.usageOf(r, dir)
		case in != nil && in.Statements != nil:
			// The host's interfaces count all pods together, but the statement probe knows a database's share.
			usage = neighbor.Usage{{}: float64(in.Statements.Traffic.ResponseBytes + in.Statements.Traffic.StreamOutBytes)}
		}

		if usage != nil {
			all[p.UID] = usage
		}
	}
	return all
}

// Memory implements neighbor.Node.
func (n *node) Memory() neighbor.Memory {
	vmstat := readFile(n.host.ProcRoot(), "vmstat")
	page := float64(syscall.Getpagesize())
	m := neighbor.Memory{
		Used: map[string]float64{}, Cached: map[string]float64{}, HasReclaimed: strings.Contains(vmstat, "pgsteal_file "),
		Refaulted: map[string]float64{}, Reclaimed: evictedPages(vmstat) * page,
	}
	heap := "anon"
	files := "file"
	shared := "shmem"
	refaults := "workingset_refault_file"
	if n.host.Cgroups().Version() == 1 {
		heap = "total_rss"
		files = "total_cache"
		shared = "total_shmem"
		refaults = "total_" + refaults
	}

	for uid, dir := range n.cgroups {
		if text := readFile(n.host.Cgroups().Dir("memory", dir), "memory.stat"); text != "" {
			m.Used[uid] = keyed(text, heap) + keyed(text, files)
			m.Cached[uid] = keyed(text, files) - keyed(text, shared)
			if strings.Contains(text, refaults) {
				m.Refaulted[uid] = keyed(text, refaults) * page
			}
		}
	}
	return m
}

// evictedPages omits proactive reclaim, which a program requests without a shortage. Only recent kernels count it.
func evictedPages(vmstat string) float64 {
	return keyed(vmstat, "pgsteal_file") - keyed(vmstat, "pgsteal_proactive")
}

// Disks implements neighbor.Node. See Documentation/admin-guide/iostats.rst.
func (n *node) Disks() map[string]neighbor.DiskCounters {
	const sectorBytes = 512
	transfers := func(f []string) neighbor.Transfers {
		return neighbor.Transfers{Requests: number(f[0]), Bytes: sectorBytes * number(f[2]), Seconds: number(f[3]) / 1e3}
	}
	all := map[string]neighbor.DiskCounters{}
	for line := range strings.Lines(readFile(n.host.ProcRoot(), "diskstats")) {
		f := strings.Fields(line)
		if len(f) < 14 {
			continue
		}
		device := f[0] + ":" + f[1]
		if stack := n.Stack(device); len(stack) == 1 && stack[0] == device {
			all[device] = neighbor.DiskCounters{
				Reads: transfers(f[3:]), Writes: transfers(f[7:]), Busy: time.Duration(number(f[12])) * time.Millisecond,
				AnonymousWriteback: n.host.Cgroups().Version() == 1,
			}
		}
	}
	return all
}

// usageOf reads one resource of a cgroup. It returns nil if that is unknown.
func (n *node) usageOf(r state.SharedResource, dir string) neighbor.Usage {
	tree := n.host.Cgroups()
	var text string
	var value float64
	switch v1 := tree.Version() == 1; {
	case r == state.SharedDisk:
		return n.disk(dir)
	case r == state.SharedNetwork:
		return n.sent(cmp.Or(n.processes(dir)...))
	case v1:
		text = readFile(tree.Dir("cpuacct", dir), "cpuacct.usage")
		value = number(text) / 1e6
	default:
		text = readFile(tree.Dir("cpu", dir), "cpu.stat")
		value = keyed(text, "usage_usec") / 1e3
	}

	if text == "" {
		return nil
	}
	return neighbor.Usage{{}: value}
}

// diskCounters maps the keys in each statistics file to their meters, by cgroup version.
var diskCounters = map[int]map[string]map[string]state.Limit{
	1: {
		"blkio.throttle.io_serviced_recursive":      {"Read": state.ReadIOPS, "Write": state.WriteIOPS},
		"blkio.throttle.io_service_bytes_recursive": {"Read": state.ReadBandwidth, "Write": state.WriteBandwidth},
	},
	2: {"io.stat": {
		"rios": state.ReadIOPS, "wios": state.WriteIOPS, "rbytes": state.ReadBandwidth, "wbytes": state.WriteBandwidth,
	}},
}

// disk parses lines such as "8:0 rbytes=1 wbytes=2" and "8:0 Read 1". Some kernels omit the line break after a device
// without counters.
func (n *node) disk(dir string) neighbor.Usage {
	usage := neighbor.Usage{}
	tree := n.host.Cgroups()
	for file, meters := range diskCounters[tree.Version()] {
		var device, key string
		for word := range strings.FieldsSeq(strings.ReplaceAll(readFile(tree.Dir("blkio", dir), file), "=", " ")) {
			if strings.Contains(word, ":") || word == "(unknown)" {
				device = word
			} else if limit, ok := meters[key]; ok && word != "0" {
				usage[neighbor.Meter{Device: device, Limit: limit}] = number(word)
			}
			key = word
		}
	}
	return usage
}

// processes returns the PIDs in the cgroup of a pod, which is "" if unknown.
func (n *node) processes(dir string) (pids []string) {
	if dir == "" {
		return nil
	}
	for _, leaf := range n.leaves(dir) {
		pids = append(pids, strings.Fields(readFile(n.host.Cgroups().Dir("cpu", leaf), "cgroup.procs"))...)
	}
	return pids
}

// sent reads the bytes that the network namespace of a process has sent, except through loopback and the queues of
// faults.
func (n *node) sent(pid string) neighbor.Usage {
	if pid == "" {
		return nil
	}
	var usage neighbor.Usage
	for line := range strings.Lines(readFile(n.host.ProcRoot(), pid+"/net/dev")) {
		name, counters, _ := strings.Cut(strings.TrimSpace(line), ":")
		if f := strings.Fields(counters); len(f) > 8 && name != "lo" && !strings.HasPrefix(name, "mooring") {
			usage = neighbor.Usage{{}: usage[neighbor.Meter{}] + number(f[8])}
		}
	}
	return usage
}

// readFile returns "" for a file that cannot be read, which is normal while pods start and stop.
func readFile(dir, name string) string {
	text, _ := safefile.ReadKernelFile(dir + "/" + name)
	return string(text)
}

// number returns 0 for a text that is neither a number nor "max".
func number(text string) float64 {
	text = strings.TrimSpace(text)
	if text == "max" {
		return math.MaxInt64
	}

	n, _ := strconv.ParseFloat(text, 64)
	return n
}

// keyed returns the value in the line "key value".
func keyed(text, key string) float64 {
	for line := range strings.Lines(text) {
		if name, value, _ := strings.Cut(line, " "); name == key {
			return number(value)
		}
	}
	return 0
}
