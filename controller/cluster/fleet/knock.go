package fleet

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"
)

const (
	// overdueAfter is the age of a status at which its node is tested. A status can be one tick late.
	overdueAfter = watchInterval + 1500*time.Millisecond
	// Several short attempts tolerate both a lost packet and a pause of the controller.
	knockAttempts = 2
	knockTimeout  = time.Second
)

// Address returns the address of a node's agent, or "" if the node has no agent pod.
func (f *Fleet) Address(node string) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.endpoints[node].Address
}

// Knock reports whether a kernel responds at an agent's address, which it does even if the agent is slow or gone.
func (f *Fleet) Knock(ctx context.Context, address string) bool { return f.knock(ctx, address) }

func knock(ctx context.Context, address string) bool {
	for range knockAttempts {
		conn, err := (&net.Dialer{Timeout: knockTimeout}).DialContext(ctx, "tcp", address)
		if err == nil {
			_ = conn.Close() // nothing was written
		}
		if err == nil || errors.Is(err, syscall.ECONNREFUSED) {
			return true
		}
	}
	return false
}

// checkOverdue sets NodeSilent if the node does not respond. The session continues, because the node may return
// before the status expires.
func (p *peer) checkOverdue(ctx context.Context) {
	was, err := p.status()
	if err != nil || p.fleet.knock(ctx, p.address) || ctx.Err() != nil {
		return
	}
	p.mu.Lock()
	silent := p.last.Reply == was.Reply
	p.last.NodeSilent = silent
	p.mu.Unlock()
	if silent {
		p.fleet.onChange(p.node)
	}
}
