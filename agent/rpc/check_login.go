package rpc

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/budget"
	"github.com/mooring-dev/mooring/agent/database/grants"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/deploy/probes"
)

// maxBudgetWait leaves time for the check before the controller gives up.
const maxBudgetWait = 10 * time.Second

// CheckLogin implements agentpb.AgentServer.
func (s *Server) CheckLogin(ctx context.Context, r *agentpb.CheckLoginRequest) (*agentpb.CheckLoginReply, error) {
	snap, err := s.briefSnapshot()
	if err != nil {
		return nil, err
	}

	for i := range snap.Instances {
		in := &snap.Instances[i].Instance
		if in.ID == r.GetInstance() && in.Declared != nil && in.Namespace == r.GetNamespace() {
			return s.checkLogin(ctx, in)
		}
	}
	return nil, StatusOf(reject.Refused(fmt.Errorf("the agent has no policy for server %q yet", r.GetInstance())))
}

// checkLogin fails only if the budget declines the check, which says nothing about the login.
func (s *Server) checkLogin(ctx context.Context, in *state.Instance) (*agentpb.CheckLoginReply, error) {
	previous, err := s.Agent.Probes.Prober().Verify(ctx, in.ID)
	if err != nil {
		return &agentpb.CheckLoginReply{Error: sanitizeUTF8(err.Error())}, nil
	}

	spec := in.Declared.Probe
	enabled := map[probes.Feature]bool{
		probes.Probe:     true,
		probes.Heartbeat: spec.Write == state.WriteReplicated,
		probes.Plans:     spec.Plans,
		probes.Audit:     spec.Inspect,
	}
	features, err := s.checkGrants(ctx, in, enabled)
	if _, declined := errors.AsType[*budget.Declined](err); declined {
		return nil, status.Error(codes.ResourceExhausted, err.Error())
	}
	if err != nil {
		return &agentpb.CheckLoginReply{Error: sanitizeUTF8(err.Error())}, nil
	}

	for _, f := range features {
		f.Enabled = enabled[probes.Feature(f.Name)]
	}
	return &agentpb.CheckLoginReply{PreviousPassword: previous, Features: features}, nil
}

// checkGrants asks the server. If its budget does not allow that, a recent check that passed is the answer.
func (s *Server) checkGrants(ctx context.Context, in *state.Instance, enabled map[probes.Feature]bool) ([]*agentpb.LoginFeature, error) {
	dialer := s.Agent.Dialer()

	// A check that starts with a used-up share would stop halfway. One that needs the whole share would never start
	// beside the agent's own plans.
	waiting, cancel := context.WithTimeout(ctx, maxBudgetWait)
	defer cancel()
	err := dialer.Budgets.Of(in.ID).Wait(waiting, budget.Burst/2)
	if err != nil {
		features, passed := s.passes.Recall(in.ID, enabled)
		if !passed {
			return nil, err
		}
		return features, nil
	}

	features, err := grants.Check(in.Engine, func(database string) (activeprobe.Conn, error) {
		conn, _, err := dialer.Dial(ctx, in, database)
		return conn, err
	})
	if err != nil {
		return nil, err
	}

	if in.Engine.Catalog() == state.Redis {
		s.Agent.doubtUnsavedAccount(ctx, in, features)
	}

	s.passes.Remember(in.ID, features)
	return features, nil
}
