package integration

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
)

// fact answers a question about a node's server. A nil answer means that its agent has lost the server.
func fact[Reply any](a *fakeAgents, node string, answer func() *Reply) (*Reply, error) {
	a.mu.Lock()
	defer a.mu.Unlock()

	a.calls = append(a.calls, "history "+node)
	n := a.nodes[node]
	if n == nil || n.err != nil {
		return nil, &fleet.Error{Node: node, Reason: fleet.Unreachable}
	}

	reply := answer()
	if reply == nil {
		return nil, status.Error(codes.FailedPrecondition, "the agent has lost the server")
	}
	return reply, nil
}

func (a *fakeAgents) ReadStores(_ context.Context, node string, _ *agentpb.InstanceRequest) (*agentpb.Stores, error) {
	return fact(a, node, func() *agentpb.Stores {
		if a.stores == nil {
			return nil
		}
		return a.stores()
	})
}

func (a *fakeAgents) CheckPersistence(_ context.Context, node string, _ *agentpb.InstanceRequest) (*agentpb.Persistence, error) {
	return fact(a, node, func() *agentpb.Persistence {
		if a.persistence == nil {
			return nil
		}
		return a.persistence(node)
	})
}

func (a *fakeAgents) CheckCrashLoss(_ context.Context, node string, r *agentpb.CrashLossRequest) (*agentpb.CrashLoss, error) {
	return fact(a, node, func() *agentpb.CrashLoss {
		a.crashRequest = r
		return a.crashLoss
	})
}

func (a *fakeAgents) WatchPromotion(
	_ context.Context, node string, _ *agentpb.WatchPromotionRequest,
) (*agentpb.WatchPromotionReply, error) {
	return fact(a, node, func() *agentpb.WatchPromotionReply { return &agentpb.WatchPromotionReply{} })
}

func (a *fakeAgents) FindBackup(_ context.Context, node string, _ *agentpb.InstanceRequest) (*agentpb.FindBackupReply, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return &agentpb.FindBackupReply{Backup: a.backups[node]}, nil
}
