package recording

import (
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/resources/neighbor"
)

// Tap is a neighbor.Node that captures the answers of another.
type Tap struct {
	Node
	source  neighbor.Node
	capture *Capture[Step]
}

// NewTap starts a capture in the agent's state directory.
func NewTap(stateDir string, source neighbor.Node) *Tap {
	return &Tap{
		Node:   Node{Stacks: map[string][]string{}, Shared: map[[2]string]bool{}, Clients: map[[2]string]bool{}},
		source: source, capture: NewCapture[Step](stateDir),
	}
}

// Begin reads all counters before a step, because a changed detector may ask for them at other times.
func (t *Tap) Begin() {
	t.DiskCounters = t.source.Disks()
	t.PodUsage = map[state.SharedResource]map[string]neighbor.Usage{}
	for _, r := range []state.SharedResource{state.SharedDisk, state.SharedCPU, state.SharedNetwork} {
		t.PodUsage[r] = t.source.Usage(r)
	}
	t.PodMemory = t.source.Memory()
	t.Link = t.source.LinkRate()
}

// End saves a step with the answers that it got.
func (t *Tap) End(s Step) {
	s.Node = t.Node
	t.capture.Add(s)
}

// CPUWaits implements neighbor.Node.
func (t *Tap) CPUWaits(waiting []string) (map[string]map[string]float64, error) {
	waits, err := t.source.CPUWaits(waiting)
	t.Waits = waits
	t.WaitsError = ""
	if err != nil {
		t.WaitsError = err.Error()
	}
	return waits, err
}

// Stack implements neighbor.Node.
func (t *Tap) Stack(device string) []string {
	t.Stacks[device] = t.source.Stack(device)
	return t.Node.Stack(device)
}

// SharesFileSystem implements neighbor.Node.
func (t *Tap) SharesFileSystem(pod, device string) bool {
	t.Shared[[2]string{pod, device}] = t.source.SharesFileSystem(pod, device)
	return t.Node.SharesFileSystem(pod, device)
}

// IsClient implements neighbor.Node.
func (t *Tap) IsClient(pod, database string) bool {
	t.Clients[[2]string{pod, database}] = t.source.IsClient(pod, database)
	return t.Node.IsClient(pod, database)
}
