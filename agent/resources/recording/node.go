package recording

import (
	"errors"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/resources/neighbor"
)

// Node is a neighbor.Node that answers from a recording.
type Node struct {
	// Waits has only the databases that the original run sampled.
	Waits        map[string]map[string]float64
	WaitsError   string
	PodUsage     map[state.SharedResource]map[string]neighbor.Usage
	PodMemory    neighbor.Memory
	DiskCounters map[string]neighbor.DiskCounters
	// These have the latest answers of any step, by their arguments.
	Stacks          map[string][]string
	Shared, Clients map[[2]string]bool
	Link            float64
}

// CPUWaits implements neighbor.Node.
func (n *Node) CPUWaits([]string) (map[string]map[string]float64, error) {
	if n.WaitsError != "" {
		return n.Waits, errors.New(n.WaitsError)
	}
	return n.Waits, nil
}

// Usage implements neighbor.Node.
func (n *Node) Usage(r state.SharedResource) map[string]neighbor.Usage { return n.PodUsage[r] }

// Disks implements neighbor.Node.
func (n *Node) Disks() map[string]neighbor.DiskCounters { return n.DiskCounters }

// Memory implements neighbor.Node.
func (n *Node) Memory() neighbor.Memory { return n.PodMemory }

// Stack implements neighbor.Node.
func (n *Node) Stack(device string) []string { return n.Stacks[device] }

// SharesFileSystem implements neighbor.Node.
func (n *Node) SharesFileSystem(pod, device string) bool { return n.Shared[[2]string{pod, device}] }

// IsClient implements neighbor.Node.
func (n *Node) IsClient(pod, database string) bool { return n.Clients[[2]string{pod, database}] }

// LinkRate implements neighbor.Node.
func (n *Node) LinkRate() float64 { return n.Link }
