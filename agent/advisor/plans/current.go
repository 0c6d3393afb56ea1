package plans

import "github.com/mooring-dev/mooring/agent/api/agentpb"

// Current returns the latest plan of a statement, or nil. It plans nothing, and the result is read-only.
func (t *Tracker) Current(id, digest string) *agentpb.ExecutionPlan {
	x := t.instance(id)
	if x == nil {
		return nil
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if e := x.entries[digest]; e != nil && len(e.plans) > 0 {
		return e.plans[0]
	}
	return nil
}
