package fleet

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
)

// FailingStateDisks lists the nodes whose agent is connected and cannot write to its state disk.
func (f *Fleet) FailingStateDisks() (nodes []string) {
	f.mu.Lock()
	defer f.mu.Unlock()

	failing := func(c *agentpb.Capability) bool { return c.GetName() == state.CapabilityStateDisk && !c.GetOk() }
	for node, p := range f.peers {
		s, err := p.status()
		if err == nil && slices.ContainsFunc(s.Reply.GetCapabilities(), failing) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}
