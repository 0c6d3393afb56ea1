package rpc

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/reject"
)

// Reach implements agentpb.AgentServer.
func (s *Server) Reach(ctx context.Context, r *agentpb.ReachRequest) (*agentpb.ReachReply, error) {
	to, err := netip.ParseAddrPort(r.GetAddress())
	if err != nil {
		return nil, StatusOf(reject.Invalid(fmt.Errorf("address %q must include a port, such as 10.1.2.3:5432", r.GetAddress())))
	}
	// These are never pod addresses, and would reach the node's own services.
	if ip := to.Addr().Unmap(); ip.IsLoopback() || ip.IsLinkLocalUnicast() || ip.IsMulticast() || ip.IsUnspecified() || to.Port() == 0 {
		return nil, StatusOf(reject.Invalid(fmt.Errorf("address %v is not a pod address", to)))
	}

	outcome, err := s.witness.Test(ctx, to, state.Wire(r.GetProtocol()), r.GetServer())
	if err != nil {
		return &agentpb.ReachReply{Outcome: outcome, Error: err.Error()}, nil
	}
	return &agentpb.ReachReply{Outcome: outcome, Reached: true}, nil
}
