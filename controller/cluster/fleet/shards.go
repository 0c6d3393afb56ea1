package fleet

import (
	"context"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// services are the clients of one connection.
type services struct {
	agentpb.AgentClient
	agentpb.ShardsClient
	agentpb.PlansClient
	agentpb.InspectionsClient
	agentpb.StoredRecordsClient
}

// SetComparisons tells an agent which of its instances differ from the other shards. It returns the same errors as
// History.
func (f *Fleet) SetComparisons(ctx context.Context, node string, byInstance map[string]*agentpb.ShardComparison) error {
	c, err := f.client(node)
	if err != nil {
		return err
	}
	_, err = c.SetComparisons(ctx, &agentpb.SetComparisonsRequest{Epoch: f.Epoch(), ByInstance: byInstance})
	return err
}
