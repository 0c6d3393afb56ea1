package rpc

import (
	"context"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/system/pages"
)

// Where implements agentpb.AgentServer.
func (s *Server) Where(ctx context.Context, r *agentpb.WhereRequest) (*agentpb.WhereReply, error) {
	snap, err := s.snapshot()
	if err != nil {
		return nil, err
	}

	in, err := snap.Find(r.GetInstance())
	if err != nil {
		return nil, StatusOf(reject.Invalid(err))
	}

	shares, err := pages.Where(ctx, s.Agent.Config.ProcRoot, in.PIDs)
	if err != nil {
		return nil, StatusOf(reject.Refused(err))
	}

	reply := &agentpb.WhereReply{Instance: sanitizeUTF8(in.ID), Name: sanitizeUTF8(in.Name), Shares: map[int32]float64{}}
	for node, share := range shares {
		reply.Shares[int32(node)] = share
	}
	if home := in.Placement.Nodes(); len(home) > 0 && len(shares) > 0 {
		reply.LocalShare = new(float64)
		for _, node := range home {
			*reply.LocalShare += shares[node]
		}
	}
	return reply, nil
}
