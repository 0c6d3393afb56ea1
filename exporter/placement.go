package exporter

import (
	"strconv"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// maxListBytes limits the length of a CPU or NUMA node list in a label. On a large machine, a list such
// as "0,2,4,..." can exceed common label length limits.
const maxListBytes = 256

// placement exports each instance's assigned NUMA nodes and the actual location of its memory.
func placement() family {
	var (
		memory = gauge("mooring_instance_numa_memory_bytes",
			"Anonymous and shared memory of the instance on each NUMA node (memory.numa_stat). Includes page cache on cgroup v1.",
			instanceLabels("numa_node")...)
		local = gauge("mooring_instance_numa_local_ratio",
			"Fraction of the instance's memory on its assigned NUMA nodes. Absent if the instance is not placed.",
			instanceLabels()...)
		placed = gauge("mooring_instance_placement_info",
			"Always 1. The placement policy and the assigned NUMA nodes, as a kernel list or \"all\". Absent if the instance is not placed.",
			instanceLabels("policy", "numa_node")...)
		cpuset = gauge("mooring_instance_cpuset_info",
			"Always 1. The CPUs and memory nodes that the instance may use (cpuset.cpus.effective and cpuset.mems.effective), as kernel lists truncated to 256 bytes.",
			instanceLabels("cpus", "mems")...)
		misplaced = gauge("mooring_instance_placement_error",
			"1 if the instance is not placed as its DatabasePolicy specifies, or shares cores that should be dedicated, otherwise 0. Absent if no placement is requested. See mooringctl instances --long for the reason.",
			instanceLabels()...)
	)
	return family{
		name:    "placement",
		metrics: []*metric{memory, local, placed, cpuset, misplaced},
		collect: func(s *scrape) {
			for i := range s.snap.Instances {
				in := &s.snap.Instances[i]
				if p := in.Placement; p != nil {
					node := numaNode(p.Node)
					if len(p.Others) > 0 {
						node = truncateList(in.Resources.MemoryNodes) // the placement was derived from this list
					}
					s.set(placed, 1, labelValues(&in.Instance, p.Policy, node)...)
				}

				wrong := in.PlacementErr != "" || in.CoresErr != ""
				if in.Declared.Placed() || wrong { // otherwise no policy places the instance
					s.set(misplaced, boolean(wrong), labelValues(&in.Instance)...)
				}
				if !wasRead(in) {
					continue
				}

				for node, bytes := range in.Resources.NodeBytes {
					s.set(memory, float64(bytes), labelValues(&in.Instance, numaNode(node))...)
				}
				if share, ok := in.LocalShare(); ok {
					s.set(local, share, labelValues(&in.Instance)...)
				}
				if r := &in.Resources; r.CPUs != "" || r.MemoryNodes != "" {
					s.set(cpuset, 1, labelValues(&in.Instance, truncateList(r.CPUs), truncateList(r.MemoryNodes))...)
				}
			}
		},
	}
}

func numaNode(n int) string {
	if n < 0 {
		return "all"
	}
	return strconv.Itoa(n)
}

func truncateList(list string) string { return state.Truncate(list, maxListBytes, "...") }
