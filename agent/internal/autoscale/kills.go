package autoscale

import "github.com/mooring-dev/mooring/agent/state"

// nodeFullPercent is the available share of its memory below which a node may have caused an OOM kill.
const nodeFullPercent = 3

// kills finds the OOM kills that a container's own limit caused, and that the container survived. The controller learns
// of the others from the pod's status.
type kills struct {
	// These are from the previous reading of the cgroup, which happens every few ticks.
	group    *state.GroupUsage
	limit    int64
	nodeFull bool
}

// add returns the limit that has caused a kill since the previous call, or 0.
func (k *kills) add(in *state.InstanceStatus, node *state.Machine) (limit int64) {
	if in.Usage == nil || in.Usage.Group == nil || in.Usage.Group == k.group {
		return 0
	}
	before := *k
	*k = kills{group: in.Usage.Group, limit: in.Resources.MemoryLimitBytes}
	k.nodeFull = node != nil && 100*node.Memory["MemAvailable"] < nodeFullPercent*node.Memory["MemTotal"]
	rose := func(event string) bool {
		return before.group != nil && k.group.MemoryEvents[event] > before.group.MemoryEvents[event]
	}
	ownLimit := rose("oom")
	if _, counted := k.group.MemoryEvents["oom"]; !counted {
		// cgroup v1 shows only that usage has reached the limit, which page cache also does.
		ownLimit = rose("max") && !before.nodeFull && !k.nodeFull
	}
	if ownLimit && rose("oom_kill") {
		return before.limit
	}
	return 0
}
