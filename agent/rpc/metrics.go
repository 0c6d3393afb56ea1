package rpc

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// Metrics implements agentpb.AgentServer.
func (s *Server) Metrics(_ context.Context, r *agentpb.MetricsRequest) (*agentpb.MetricsReply, error) {
	if s.PublicMetrics == nil {
		return nil, status.Error(codes.Unimplemented, "this agent exports no metrics")
	}

	text, err := s.PublicMetrics(r.GetPrefixes())
	if err != nil {
		return nil, StatusOf(err)
	}
	return &agentpb.MetricsReply{Text: text}, nil
}
