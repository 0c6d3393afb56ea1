package lifecycle

import (
	"strconv"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// OnNUMANode reports whether a cgroup may use only the memory of one NUMA node. nil stands for any one.
func OnNUMANode(r *agentpb.Resources, node *int32) bool {
	only, err := strconv.Atoi(r.GetMemoryNodes())
	return err == nil && (node == nil || only == int(*node))
}

// PinPostponed reports whether an agent's dry run leaves a pin for the instance's next start, because the migration
// would take too long.
func PinPostponed(reply *agentpb.ApplyReply, node *int32) bool {
	return len(reply.GetChanges()) == 0 && !OnNUMANode(reply.GetResources(), node)
}
