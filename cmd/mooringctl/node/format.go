package node

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/numa"
)

// limit formats a memory limit. 0 means no limit.
func limit(b int64) string {
	if b == 0 {
		return "none"
	}
	return units.Size(b)
}

// cpu formats a CPU limit in millicores as a Kubernetes quantity. 0 means no limit.
func cpu(m int64) string {
	switch {
	case m == 0:
		return "none"
	case m%1000 == 0:
		return fmt.Sprint(m / 1000)
	}
	return fmt.Sprintf("%dm", m)
}

// pinnedNodes returns the NUMA nodes that an instance is pinned to. The set is empty if it is not pinned.
func pinnedNodes(i *agentpb.Instance) numa.CPUSet {
	if i.NumaNode != nil {
		return numa.NewCPUSet(int(i.GetNumaNode()))
	}
	nodes, err := numa.ParseCPUSet(i.GetNumaNodes())
	if err != nil {
		return numa.CPUSet{} // agents always send a valid list
	}
	return nodes
}

func numaNode(i *agentpb.Instance) string { return cmp.Or(pinnedNodes(i).String(), "any") }

func share(i *agentpb.Instance) string {
	if i.LocalShare == nil {
		return "-"
	}
	return fmt.Sprintf("%.1f%%", 100*i.GetLocalShare())
}

func params(p map[string]string) string {
	var s []string
	for _, k := range slices.Sorted(maps.Keys(p)) {
		s = append(s, k+"="+p[k])
	}
	return strings.Join(s, ",")
}
