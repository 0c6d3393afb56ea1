package rpc

import (
	"context"
	"fmt"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/node/reject"
)

// IndexWorkload implements agentpb.AgentServer.
func (s *Server) IndexWorkload(ctx context.Context, r *agentpb.IndexWorkloadRequest) (*agentpb.IndexWorkloadReply, error) {
	snap, err := s.snapshot()
	if err != nil {
		return nil, err
	}

	for i := range snap.Instances {
		in := &snap.Instances[i]
		if in.ID != r.GetInstance() || in.Namespace == "" || in.Namespace != r.GetNamespace() {
			continue
		}

		if !s.Agent.Plans.Enabled(&in.Instance) {
			const reason = "the agent has not received spec.probe.plans yet, or has no digests with texts"
			return &agentpb.IndexWorkloadReply{Unavailable: reason}, nil
		}
		return s.Agent.Plans.Workload(ctx, in, r), nil
	}
	return nil, StatusOf(reject.Refused(fmt.Errorf("no server %q is running in namespace %q", r.GetInstance(), r.GetNamespace())))
}
