package daemon

import (
	"context"
	"fmt"

	"github.com/mooring-dev/mooring/agent/advisor/inspection"
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/node/reject"
)

// newInspections returns the tracker of inspections. It needs a.plans.
func (a *Agent) newInspections() *inspection.Tracker {
	t := inspection.New(inspection.Config{
		StateDir: a.cfg.StateDir, Dial: a.dialer().Dial, Plan: a.plans.Current, Log: a.log,
		Budgets: a.dialer().Budgets,
	})
	a.records.OnLogin = t.Login
	return t
}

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
			return s.agent.inspections.Request(ctx, in, r), nil
		}
	}
	return nil, statusOf(reject.Refused(fmt.Errorf("no server %q is running in namespace %q", r.GetInstance(), r.GetNamespace())))
}
