package inventory

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// PersistenceDoubt explains why a server might not load its data again after a restart, or returns "".
func (inv *Inventory) PersistenceDoubt(ctx context.Context, node, instance string) string {
	ctx, cancel := context.WithTimeout(ctx, historyTimeout)
	defer cancel()
	now := time.Now()
	h, err := inv.agents.History(ctx, node, &agentpb.HistoryRequest{
		Instance: instance, Persistence: true, Since: timestamppb.New(now.Add(-time.Second)), Until: timestamppb.New(now),
	})
	switch {
	case err != nil:
		return "its agent has not reported its persistence (" + fleet.Text(err) + ")"
	case h.GetPersistence() == nil:
		return "its agent is too old to report its persistence, or has lost the server"
	}
	return kube.Clip(h.GetPersistence().GetDoubt())
}
