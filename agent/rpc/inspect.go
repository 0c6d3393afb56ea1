package rpc

import (
	"context"
	"fmt"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/node/reject"
)

// inspectionsServer serves inspections on the node's socket and to controllers.
type inspectionsServer struct {
	agentpb.UnimplementedInspectionsServer
	*Server
}

// Inspect implements agentpb.InspectionsServer.
func (s inspectionsServer) Inspect(ctx context.Context, r *agentpb.InspectRequest) (*agentpb.InspectReply, error) {
	snap, err := s.snapshot()
	if err != nil {
		return nil, err
	}

	for i := range snap.Instances {
		if in := &snap.Instances[i].Instance; in.ID == r.GetInstance() && in.Namespace != "" && in.Namespace == r.GetNamespace() {
			reply := s.Agent.Inspections.Request(ctx, in, r)
			s.Agent.withdrawLateDrops(ctx, in.ID, reply)
			return reply, nil
		}
	}
	return nil, StatusOf(reject.Refused(fmt.Errorf("no server %q is running in namespace %q", r.GetInstance(), r.GetNamespace())))
}

// withdrawLateDrops measures again before a reply drops an index, because a script can ask right after its own DDL.
func (a *Components) withdrawLateDrops(ctx context.Context, id string, reply *agentpb.InspectReply) {
	if len(reply.GetIndexes().GetSuspects()) == 0 {
		return
	}

	a.Snapshots.Refresh(ctx)
	in, err := a.Snapshots.Complete().Find(id)
	if err == nil { // otherwise the server has just ended
		a.Inspections.Reconsider(in, reply)
	}
}
