package isolation

import (
	"slices"
	"strings"
	"syscall"

	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/numa"
)

// CPUWaits implements neighbor.Node.
func (n *node) CPUWaits(waiting []string) (map[string]map[string]float64, error) {
	if len(waiting) == 0 && len(n.sampled) == 0 {
		return nil, nil
	}

	sampler, err := n.sampler()
	if err != nil {
		return nil, err
	}

	pairs, err := sampler.Take()
	if err != nil {
		return nil, err
	}

	waits := map[string]map[string]float64{}
	for pair, wait := range pairs {
		victim := n.sampled[pair.Waiting]
		if waits[victim] == nil {
			waits[victim] = map[string]float64{}
		}
		waits[victim][n.sampled[pair.Running]] += wait.Seconds()
	}
	return waits, sampler.Watch(n.selectGroups(waiting))
}

// selectGroups returns the arguments of Watch. Only the server's container is watched, but its sidecars count as the
// database when they run.
func (n *node) selectGroups(waiting []string) (groups map[uint64]bool, cpus []int) {
	n.sampled = map[uint64]string{}
	groups = map[uint64]bool{}
	if len(waiting) == 0 {
		return nil, nil
	}

	add := func(uid, dir string, watched bool) {
		var stat syscall.Stat_t
		if syscall.Stat(n.host.Cgroups().Dir("cpu", dir), &stat) == nil {
			n.sampled[stat.Ino] = uid
			groups[stat.Ino] = watched
		}
	}
	for uid, dir := range n.cgroups {
		add(uid, dir, false)
	}

	var all numa.CPUSet
	for uid, in := range n.instances {
		if !slices.Contains(waiting, uid) {
			continue
		}
		add(uid, cgroup.ContainerPath(in.Cgroup.Path), true)
		list := in.Resources.CPUs
		if list == "" {
			list = strings.TrimSpace(readFile(n.host.SysRoot(), "devices/system/cpu/online"))
		}
		own, _ := numa.ParseCPUSet(list) // the kernel's format
		all = all.Union(own)
	}
	return groups, all.List()
}
