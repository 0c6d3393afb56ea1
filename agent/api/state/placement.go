package state

import "slices"

// Placement contains an instance's requested placement policy and the NUMA nodes that were chosen.
type Placement struct {
	Policy string `json:"policy"`
	// Node is the NUMA node, or -1 for all of them.
	Node int `json:"node"`
	// Others lists the nodes after Node if the placement spans several.
	Others []int `json:"others,omitempty"`
}

// Nodes returns the NUMA nodes to which the instance is restricted, or nil if it may use all.
func (p *Placement) Nodes() []int {
	if p == nil || p.Node < 0 {
		return nil
	}
	return append([]int{p.Node}, p.Others...)
}

// LocalShare returns the fraction (0 to 1) of the instance's memory that is on its assigned NUMA nodes.
// It returns false if the instance is not placed or there is no measurement.
func (s *InstanceStatus) LocalShare() (float64, bool) {
	nodes := s.Placement.Nodes()
	var local, sum int64
	for node, b := range s.Resources.NodeBytes {
		sum += b
		if slices.Contains(nodes, node) {
			local += b
		}
	}
	if len(nodes) == 0 || sum == 0 {
		return 0, false
	}
	return float64(local) / float64(sum), true
}
