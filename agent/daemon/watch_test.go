package daemon

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// reader is one end of a Watch that the test empties.
type reader struct {
	grpc.ServerStream
	ctx  context.Context
	sent chan *agentpb.StatusReply
}

func (r *reader) Context() context.Context { return r.ctx }

func (r *reader) Send(s *agentpb.StatusReply) error {
	select {
	case r.sent <- s:
		return nil
	case <-r.ctx.Done():
		return r.ctx.Err()
	}
}

func TestASlowReaderGetsTheNewestAndNothingIsKeptForIt(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	a := f.agent(t)
	s := NewServer(a, slog.New(slog.DiscardHandler))
	ctx, cancel := context.WithCancel(t.Context())
	r := &reader{ctx: ctx, sent: make(chan *agentpb.StatusReply)}
	ended := make(chan error)
	go func() { ended <- s.Watch(&agentpb.WatchRequest{Brief: true}, r) }()
	first := <-r.sent
	require.Len(t, first.GetInstances(), 1)
	require.Len(t, first.GetNodes(), 2, "the controller publishes what is free there")
	require.Empty(t, first.GetCollectors())
	for range 100 {
		a.tick(ctx)
	}

	newest := a.Snapshot().Time
	// One reply may have been made before the newest snapshot.
	require.Eventually(t, func() bool { return (<-r.sent).GetTime().AsTime().Equal(newest) }, fakenode.WaitTimeout, time.Millisecond)
	cancel()
	require.NoError(t, ignoreCanceled(<-ended))
}

// ignoreCanceled drops the error of a reply that was under way.
func ignoreCanceled(err error) error {
	if err == context.Canceled {
		return nil
	}
	return err
}

func TestAWatchIntervalOutOfBoundsIsRefused(t *testing.T) {
	s := NewServer(newFixture(t).agent(t), slog.New(slog.DiscardHandler))
	for _, d := range []time.Duration{-time.Second, 0, 199 * time.Millisecond, time.Hour + 1} {
		err := s.Watch(&agentpb.WatchRequest{Interval: durationpb.New(d)}, nil)
		require.Equal(t, codes.InvalidArgument, status.Code(err), d)
		require.ErrorContains(t, err, "200ms and 1h0m0s")
	}
}
