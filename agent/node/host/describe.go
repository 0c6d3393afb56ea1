package host

import (
	"fmt"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/numa"
)

// DescribeSize renders CPU and memory limits. A limit of 0 means unlimited.
func DescribeSize(s cgroup.Size) string {
	var parts []string
	for _, l := range []struct {
		name string
		has  *int64
		text func(int64) string
	}{{"CPU", s.CPUMillicores, units.CPU}, {"memory", s.MemoryBytes, units.Memory}} {
		switch {
		case l.has == nil:
		case *l.has == 0:
			parts = append(parts, "no "+l.name+" limit")
		default:
			parts = append(parts, l.text(*l.has))
		}
	}
	return strings.Join(parts, ", ")
}

// DescribeNodes renders a set of NUMA nodes.
func DescribeNodes(nodes numa.CPUSet) string {
	if nodes.Len() > 1 {
		return "nodes " + nodes.String()
	}
	return "node " + nodes.String()
}

// DescribePlace names a NUMA node, or the whole machine for state.AllNodes.
func DescribePlace(node int) string {
	if node == state.AllNodes {
		return "this machine"
	}
	return fmt.Sprintf("NUMA node %d", node)
}
