package host

import (
	"errors"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/numa"
)

// Declared returns the declaration of an instance, or the zero value if no policy selects it.
func Declared(in *state.InstanceStatus) state.Declared {
	if in.Declared == nil {
		return state.Declared{}
	}
	return *in.Declared
}

// ClusterOf returns the namespace and name of an instance's database cluster, or "" if it is unknown.
func ClusterOf(in *state.InstanceStatus) string {
	if in.Declared == nil || in.Declared.Cluster == "" {
		return ""
	}
	return in.Namespace + "/" + in.Declared.Cluster
}

// OutsidePodCgroup reports whether a container's cgroup is not below that of its pod. See pods.Requested.
func OutsidePodCgroup(in *state.Instance) bool {
	return discovery.Requested(in.Cgroup.Path) != in.Cgroup.Path
}

// ConfinedTo returns the NUMA nodes that an instance is confined to: it can use their memory, some CPUs of each, and
// no other CPUs. Several nodes do not count if its policy requires one.
func ConfinedTo(nodes []state.Node, in *state.InstanceStatus, r state.Resources) (numa.CPUSet, bool) {
	on, errNodes := numa.ParseCPUSet(r.MemoryNodes)
	cpus, errCPUs := numa.ParseCPUSet(r.CPUs)
	if errors.Join(errNodes, errCPUs) != nil || on.Len() == 0 || on.Len() > 1 && in.Declared.OneNode() {
		return numa.CPUSet{}, false
	}

	known := 0
	for _, n := range nodes {
		if !on.Contains(n.ID) {
			continue
		}
		own, err := numa.ParseCPUSet(n.CPUs)
		if err != nil || own.Intersect(cpus).Len() == 0 {
			return numa.CPUSet{}, false
		}
		cpus = cpus.Minus(own)
		known++
	}
	return on, known == on.Len() && cpus.Len() == 0
}

// UsableNodes counts the NUMA nodes that have both CPUs and memory.
func UsableNodes(nodes []state.Node) (n int) {
	for _, node := range nodes {
		if node.CPUs != "" && node.TotalBytes > 0 {
			n++
		}
	}
	return n
}

// CPUsOf returns the CPUs of the given NUMA nodes.
func CPUsOf(t *numa.Topology, on numa.CPUSet) (all numa.CPUSet) {
	for _, n := range t.Nodes {
		if on.Contains(n.ID) {
			all = all.Union(n.CPUs)
		}
	}
	return all
}
