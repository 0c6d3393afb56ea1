package rpc

import (
	"context"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// Plan implements agentpb.AgentServer.
func (s *Server) Plan(context.Context, *agentpb.PlanRequest) (*agentpb.PlanReply, error) {
	snap, err := s.snapshot()
	if err != nil {
		return nil, err
	}

	moves, err := s.Agent.Placement.Plan(snap)
	if err != nil {
		return nil, StatusOf(err)
	}

	for _, m := range moves {
		m.Instance = sanitizeUTF8(m.Instance)
		m.Gain = sanitizeUTF8(m.Gain)
		m.NotNow = sanitizeUTF8(m.NotNow)
	}
	return &agentpb.PlanReply{Moves: moves}, nil
}
