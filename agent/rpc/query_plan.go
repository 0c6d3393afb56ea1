package rpc

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/mooring-dev/mooring/agent/advisor/planner"
	"github.com/mooring-dev/mooring/agent/advisor/plans"
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/storage/history"
)

// PlansServer serves execution plans on the node's socket and to controllers.
type PlansServer struct {
	agentpb.UnimplementedPlansServer
	*Server
}

// QueryPlan implements agentpb.PlansServer.
func (s PlansServer) QueryPlan(ctx context.Context, r *agentpb.QueryPlanRequest) (*agentpb.QueryPlanReply, error) {
	snap, err := s.snapshot()
	if err != nil {
		return nil, err
	}

	reply, err := s.Agent.queryPlan(ctx, snap, r)
	if err != nil {
		return nil, StatusOf(err)
	}

	reply.Text = sanitizeUTF8(reply.Text)
	// Plans from before the namespace was created belong to a namespace that was deleted.
	reply.Plans = slices.DeleteFunc(slices.Clone(reply.Plans), func(p *agentpb.ExecutionPlan) bool {
		return p.GetLastSeen().AsTime().Before(TimeOf(r.GetNotBefore()))
	})
	return reply, nil
}

func (a *Components) queryPlan(ctx context.Context, snap *state.Snapshot, r *agentpb.QueryPlanRequest) (*agentpb.QueryPlanReply, error) {
	if !agentpb.IsStatement(r.GetDigest()) { // it is not repeated, because it may be SQL
		return nil, reject.Invalid(errors.New("the digest must be the 16 hexadecimal digits that identify a statement, not SQL"))
	}

	x, err := a.plannedInstance(ctx, snap, r)
	if err != nil {
		return nil, err
	}

	in, _ := snap.Find(x.ID) // it is nil while the server is down
	reply := &agentpb.QueryPlanReply{Digest: r.GetDigest()}
	switch engine := state.Engine(x.Engine); {
	case x.NoText || r.GetNoText():
		reply.Unavailable = "plans are hidden together with the statement texts: see spec.statements of the policy"
	case !planner.Supports(engine):
		reply.Unavailable = "Mooring has no plans for " + x.Engine + ": ask an instance of PostgreSQL, MySQL, MariaDB, TiDB or MongoDB"
	case in == nil:
		reply.Unavailable = "the server is not running on this node"
		stored, _ := a.Archive.Plans(ctx, history.Query{Identity: x}) // the archive logs its errors
		for _, p := range slices.Backward(stored) {
			if p.GetDigest() == r.GetDigest() && len(reply.Plans) < plans.MaxPlans {
				reply.Plans = append(reply.Plans, p)
			}
		}
	case !a.Plans.Enabled(&in.Instance):
		reply.Unavailable = "plans are not enabled: set spec.probe.plans in the policy, or \"plans\" in the logins file, " +
			"and keep digests on (see docs/plans.md)"
	default:
		reply = a.Plans.Request(ctx, &in.Instance, r.GetDigest(), r.GetRefresh())
		if reply == nil {
			return nil, reject.Refused(fmt.Errorf("the agent has no text of digest %s on %q: take a digest from the output of diagnose",
				r.GetDigest(), x.Name))
		}
	}
	return reply, nil
}

// plannedInstance finds the instance of a request.
func (a *Components) plannedInstance(ctx context.Context, snap *state.Snapshot, r *agentpb.QueryPlanRequest) (trendbook.Identity, error) {
	name := r.GetPod()
	matches := selectedBy(ctx, r)
	if onLocalSocket(ctx) && r.GetPod() == "" {
		in, err := snap.Find(r.GetInstance())
		if err != nil {
			return trendbook.Identity{}, reject.Invalid(err)
		}
		name = in.Name
		matches = func(x trendbook.Identity) bool { return x.ID == in.ID }
	}

	x, found := a.Archive.Find(matches)
	if !found {
		return x, reject.Refused(fmt.Errorf("the agent knows no database server in %q", name))
	}
	return x, nil
}
