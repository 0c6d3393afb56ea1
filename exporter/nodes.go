package exporter

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/numa"
)

// nodes exports the memory and CPU time of each NUMA node.
func nodes() family {
	var (
		total = gauge("mooring_node_numa_memory_total_bytes",
			"Memory of a NUMA node (MemTotal of /sys/devices/system/node/node*/meminfo).", "numa_node")
		free = gauge("mooring_node_numa_memory_free_bytes",
			"Free memory of a NUMA node (MemFree of /sys/devices/system/node/node*/meminfo).", "numa_node")
		cpu = counter("mooring_node_numa_cpu_seconds_total",
			"Time that the online CPUs of a NUMA node spent in each mode (/proc/stat).", "numa_node", "mode")
	)
	return family{
		name:    "nodes",
		metrics: []*metric{total, free, cpu},
		collect: func(s *scrape) {
			for i := range s.snap.Nodes {
				n := &s.snap.Nodes[i]
				s.set(total, float64(n.TotalBytes), numaNode(n.ID))
				s.set(free, float64(n.FreeBytes), numaNode(n.ID))
				for mode, d := range modesOf(n, s.snap.Machine) {
					s.set(cpu, d.Seconds(), numaNode(n.ID), mode)
				}
			}
		},
	}
}

// modesOf sums the CPU time of a NUMA node by mode. It returns nil if the CPUs or their times are
// unknown.
func modesOf(n *state.Node, m *state.Machine) map[string]time.Duration {
	cpus, err := numa.ParseCPUSet(n.CPUs)
	if err != nil || m == nil {
		return nil
	}

	sums := map[string]time.Duration{}
	for _, c := range m.CPUs {
		if !cpus.Contains(c.CPU) {
			continue
		}
		for mode, d := range c.Modes {
			sums[mode] += d
		}
	}
	return sums
}
