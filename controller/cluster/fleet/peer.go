package fleet

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/outline"
	"github.com/mooring-dev/mooring/agent/system/sleep"
)

const (
	// connectTimeout bounds one attempt to connect.
	connectTimeout = 10 * time.Second
	// buffer is the size of a connection's read and write buffer. gRPC's own
	// default would cost 64 KiB for each agent.
	buffer = 4 << 10
	// requestTimeout is the timeout of a request whose context has no deadline.
	requestTimeout = time.Minute
	// maxReply is larger than any node's brief status.
	maxReply = 16 << 20
)

// errSilent ends a session in which no status arrived in time.
var errSilent = errors.New("timed out waiting for its status")

// peer is the connection to one agent.
type peer struct {
	fleet   *Fleet
	node    string
	address string
	cancel  context.CancelFunc
	done    chan struct{}

	mu sync.Mutex
	// client is nil until the session's first status has confirmed the agent's identity.
	client  *services
	last    Status
	outline outline.Outline
	fail    *Error
}

// status returns the last status of the session, or why there is none.
func (p *peer) status() (Status, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.client != nil:
		return p.last, nil
	case p.fail != nil:
		return Status{}, p.fail
	}
	return Status{}, &Error{Node: p.node, Reason: Connecting}
}

// clientFor returns the agent's client. If session is not 0, it must be the current session.
func (p *peer) clientFor(session uint64) (*services, error) {
	if _, err := p.status(); err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.client == nil || session != 0 && session != p.last.Session {
		return nil, &Error{Node: p.node, Reason: Replaced}
	}
	return p.client, nil
}

// run receives statuses and reconnects after failures, until ctx ends.
func (p *peer) run(ctx context.Context, wait time.Duration) {
	defer close(p.done)
	pause := p.fleet.pause
	for sleep.For(ctx, wait) && p.fleet.awaitTurn(ctx, p.node) {
		startedAt := time.Now()
		h := &handshaker{files: p.fleet.files}
		err := p.session(ctx, h)
		if ctx.Err() != nil {
			break
		}

		p.failed(err, h.failure())
		if time.Since(startedAt) > maxBackoff {
			pause = p.fleet.pause
		}

		wait = pause/2 + time.Duration(rand.Int64N(int64(pause)))
		pause = min(2*pause, maxBackoff)
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.client = nil
}

// session opens one connection and receives statuses. It returns the error that ended the connection.
func (p *peer) session(ctx context.Context, h *handshaker) error {
	conn, err := grpc.NewClient("passthrough:///"+p.address,
		grpc.WithTransportCredentials(h),
		grpc.WithConnectParams(grpc.ConnectParams{
			MinConnectTimeout: connectTimeout,
			Backoff:           backoff.Config{BaseDelay: time.Hour, MaxDelay: time.Hour},
		}),
		grpc.WithReadBufferSize(buffer), grpc.WithWriteBufferSize(buffer),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxReply)),
		grpc.WithDisableServiceConfig(),
		grpc.WithNoProxy(),
		grpc.WithChainUnaryInterceptor(withDefaultTimeout, limitQueries(), p.convertTimes),
	)
	if err != nil {
		return fmt.Errorf("connect: %w", err)
	}
	defer conn.Close()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silent := time.AfterFunc(p.fleet.stale, func() { cancel(errSilent) })
	defer silent.Stop()
	overdue := time.AfterFunc(p.fleet.overdue, func() { p.checkOverdue(ctx) })
	defer overdue.Stop()
	client := &services{
		agentpb.NewAgentClient(conn), agentpb.NewShardsClient(conn), agentpb.NewPlansClient(conn), agentpb.NewInspectionsClient(conn),
		agentpb.NewStoredRecordsClient(conn)}
	stream, err := client.Watch(ctx, &agentpb.WatchRequest{Interval: durationpb.New(watchInterval), Brief: true})
	if err != nil {
		return p.ended(ctx, err)
	}

	id := p.fleet.sessions.Add(1)
	for {
		reply, err := stream.Recv()
		if err != nil {
			return p.ended(ctx, err)
		}
		if err := p.check(reply); err != nil {
			return err
		}
		silent.Reset(p.fleet.stale)
		p.recordStatus(client, id, reply)
		overdue.Reset(p.fleet.overdue)
	}
}

// withDefaultTimeout is a gRPC interceptor that adds a timeout to requests without a deadline.
func withDefaultTimeout(
	ctx context.Context, method string, r, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption,
) error {
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, requestTimeout)
		defer cancel()
	}
	return invoke(ctx, method, r, reply, conn, opts...)
}

// ended distinguishes a status timeout from other connection errors.
func (p *peer) ended(ctx context.Context, err error) error {
	if !errors.Is(context.Cause(ctx), errSilent) {
		return err
	}
	if _, e := p.status(); e != nil {
		return &Error{Node: p.node, Reason: Unreachable, Err: errSilent}
	}
	return &Error{Node: p.node, Reason: Stale, Err: errSilent}
}

// check verifies the protocol version and the node name in a status.
func (p *peer) check(r *agentpb.StatusReply) error {
	if v := r.GetProtocolVersion(); v < minVersion {
		return &Error{
			Node:   p.node,
			Reason: TooOld,
			Err: fmt.Errorf("it uses protocol version %d (release %q), but version %d is required: upgrade the agent", v, r.GetVersion(),
				minVersion),
		}
	}
	if r.GetNodeName() != p.node {
		return &Error{
			Node:   p.node,
			Reason: WrongNode,
			Err:    fmt.Errorf("it reports node %q: check its --node flag and which process listens at %s", r.GetNodeName(), p.address),
		}
	}
	return nil
}

func (p *peer) recordStatus(client *services, session uint64, r *agentpb.StatusReply) {
	was, _ := p.status()
	s := Status{Reply: r, At: time.Now(), Session: session}
	s.Ahead = clockOffset(r, s.At, was.Ahead)
	shift(r, -s.Ahead)
	is := outline.Of(r)
	p.mu.Lock()
	first := p.client == nil
	changed := first || is.Node != p.outline.Node || s.Ahead != was.Ahead || p.last.NodeSilent
	faultsChanged := is.Faults != p.outline.Faults
	p.client = client
	p.last = s
	p.outline = is
	p.fail = nil
	p.mu.Unlock()
	p.fleet.markSeen(p.node, s.At)
	p.fleet.updateRoster(p.node, s, changed)
	if s.Ahead != was.Ahead && s.Ahead != 0 {
		p.fleet.log.Warn("the clocks of the agent and the controller differ", "component", "fleet", "node", p.node, "ahead",
			s.Ahead.String())
	}

	if first {
		p.fleet.log.Info("agent connected", "component", "fleet", "node", p.node, "address", p.address, "version", r.GetVersion())
	}
	if changed {
		p.fleet.onChange(p.node)
	} else if faultsChanged {
		p.fleet.onFaults(p.node)
	}
}

func (p *peer) failed(err, handshake error) {
	reason := reasonOf(err, handshake)
	fail := &Error{Node: p.node, Reason: reason, Err: err}
	var own *Error
	if errors.As(err, &own) {
		fail = own
	}

	p.mu.Lock()
	changed := p.fail == nil || p.fail.Reason != reason
	p.client = nil
	p.fail = fail
	p.last = Status{}
	p.mu.Unlock()
	if changed {
		p.fleet.log.Warn("agent not connected", "component", "fleet", "node", p.node, "address", p.address, "reason", string(reason), "err",
			Text(err))
		p.fleet.onChange(p.node)
	}
}
