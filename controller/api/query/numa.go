package query

import (
	"fmt"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// NUMA answers a query of type NUMA. It has only the instances of the query's namespace.
type NUMA struct {
	Machines []Machine `json:"machines"`
}

// Machine is a Kubernetes node with its NUMA nodes.
type Machine struct {
	Name string `json:"name"`
	// Error is why its placement is unknown.
	Error     string           `json:"error,omitempty"`
	Nodes     []NUMANode       `json:"numaNodes"`
	Instances []PlacedInstance `json:"instances"`
}

// NUMANode is a group of CPUs with local memory.
type NUMANode struct {
	ID         int32  `json:"id"`
	CPUs       string `json:"cpus"`
	TotalBytes int64  `json:"totalBytes"`
	// RoomMillicores and RoomBytes are the capacity that another instance could use.
	RoomMillicores int64 `json:"roomMillicores"`
	RoomBytes      int64 `json:"roomBytes"`
}

// PlacedInstance is the placement of one instance.
type PlacedInstance struct {
	Namespace string `json:"namespace"`
	Pod       string `json:"pod"`
	Policy    string `json:"policy,omitempty"`
	Role      string `json:"role,omitempty"`
	// PinnedTo lists the NUMA nodes to which it is confined, such as "1" or "0-1". It is empty without a pin.
	PinnedTo string `json:"pinnedTo,omitempty"`
	// Bytes has its memory on each NUMA node.
	Bytes map[int32]int64 `json:"bytes,omitempty"`
	// RemoteBytes is its memory outside PinnedTo. It is absent without a pin or a measurement.
	RemoteBytes *int64 `json:"remoteBytes,omitempty"`
	// Message has the progress of a migration, or why the instance is not placed as requested.
	Message string `json:"message,omitempty"`
	// Migrations is set if the query names the pod.
	Migrations []Migration `json:"migrations,omitempty"`
}

// Migration is the agent's dry run of a pin to one NUMA node.
type Migration struct {
	To int32 `json:"to"`
	// Cost describes the memory and the duration, unless Error says why the pin is impossible.
	Cost  string `json:"cost,omitempty"`
	Error string `json:"error,omitempty"`
	// NeedsForce is true if the migration takes so long that a user must insist on it.
	NeedsForce bool `json:"needsForce,omitempty"`
}

// Command returns the command that starts the migration.
func (m Migration) Command(in PlacedInstance) string {
	command := fmt.Sprintf("kubectl mooring pin %s -n %s --node %d", in.Pod, in.Namespace, m.To)
	if m.NeedsForce {
		command += " --force"
	}
	return command
}

// DescribePin says what a resize with spec.numa does.
func DescribePin(pin *v1alpha1.NUMAPin) string {
	text := "pin to the NUMA node that fits best"
	switch {
	case pin.Unpin:
		return "unpin"
	case pin.Node != nil:
		text = fmt.Sprintf("pin to NUMA node %d", *pin.Node)
	}

	if pin.Force {
		text += ", however long it takes"
	}
	return text
}

// MemoryOn formats the instance's memory on a NUMA node.
func (in PlacedInstance) MemoryOn(node int32) string {
	if len(in.Bytes) == 0 {
		return "unknown"
	}
	return units.Bytes(in.Bytes[node])
}

// Remote formats RemoteBytes. It is empty without a pin, because no memory is local or remote then.
func (in PlacedInstance) Remote() string {
	switch {
	case in.PinnedTo == "":
		return ""
	case in.RemoteBytes == nil:
		return "unknown"
	}
	return units.Bytes(*in.RemoteBytes)
}
