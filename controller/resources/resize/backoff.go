package resize

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
)

// The delay before a failed write is repeated doubles from firstRetry to lastRetry.
const (
	firstRetry = time.Second
	lastRetry  = 30 * time.Second
)

// backingOff answers a write that an agent has just failed with the same error, without sending it. The requeue
// interval is no bound, because an error with a new text changes the status, which triggers the next reconciliation.
type backingOff struct {
	Agents
	now func() time.Time

	mu sync.Mutex
	// failures is keyed by the node and the encoded request.
	failures map[string]failedWrite
}

type failedWrite struct {
	err   error
	delay time.Duration
	retry time.Time
}

// Apply implements Agents.
func (b *backingOff) Apply(ctx context.Context, node string, session uint64, r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error) {
	encoded, err := proto.MarshalOptions{Deterministic: true}.Marshal(r)
	if err != nil || r.GetDryRun() {
		return b.Agents.Apply(ctx, node, session, r)
	}
	key := node + "/" + string(encoded)
	b.mu.Lock()
	last := b.failures[key]
	b.mu.Unlock()
	if b.now().Before(last.retry) {
		return nil, last.err
	}
	reply, err := b.Agents.Apply(ctx, node, session, r)

	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.failures, func(k string, f failedWrite) bool { return k == key || b.now().Sub(f.retry) > lastRetry })
	if delay := retryDelay(err, last.delay); delay > 0 {
		b.failures[key] = failedWrite{err, delay, b.now().Add(delay)}
	}
	return reply, err
}

// retryDelay returns 0 for a request that has succeeded or was not sent. A rejection changes nothing on the node, and
// may clear at any moment, so its delay does not grow.
func retryDelay(err error, previous time.Duration) time.Duration {
	var unsent *fleet.Error
	switch code := status.Code(err); {
	case err == nil || errors.As(err, &unsent):
		return 0
	case code == codes.Unknown || code == codes.Internal:
		return min(max(2*previous, firstRetry), lastRetry)
	}
	return firstRetry
}
