package agent

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/mooring-dev/mooring/agent/agentpb"
	"github.com/mooring-dev/mooring/agent/internal/reject"
)

// reachTimeout is the connection timeout of Reach.
const reachTimeout = 2 * time.Second

// Reach implements agentpb.AgentServer.
func (s *Server) Reach(ctx context.Context, r *agentpb.ReachRequest) (*agentpb.ReachReply, error) {
	to, err := netip.ParseAddrPort(r.GetAddress())
	if err != nil {
		return nil, statusOf(reject.Invalid(fmt.Errorf("address %q must include a port, such as 10.1.2.3:5432", r.GetAddress())))
	}
	// These are never pod addresses, and would reach the node's own services.
	if ip := to.Addr().Unmap(); ip.IsLoopback() || ip.IsLinkLocalUnicast() || ip.IsMulticast() || ip.IsUnspecified() || to.Port() == 0 {
		return nil, statusOf(reject.Invalid(fmt.Errorf("address %v is not a pod address", to)))
	}
	c, err := (&net.Dialer{Timeout: reachTimeout}).DialContext(ctx, "tcp", to.String())
	if err != nil {
		var op *net.OpError
		if errors.As(err, &op) {
			err = op.Err
		}
		return &agentpb.ReachReply{Error: err.Error()}, nil
	}
	_ = c.Close() // only the successful connect matters
	return &agentpb.ReachReply{Reached: true}, nil
}
