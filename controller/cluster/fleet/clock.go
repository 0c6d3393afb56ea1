package fleet

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

const (
	// aheadTolerance is how far ahead a correct clock may appear to be.
	aheadTolerance = 2 * time.Second
	// behindTolerance is how far behind a correct clock may appear to be. It is larger because a status can be
	// delayed by several seconds under load.
	behindTolerance = 10 * time.Second
)

// clockOffset returns how far an agent's clock is ahead of the controller's, or 0 if they agree. It keeps the
// previous offset while that is plausible, so that converted timestamps stay stable.
func clockOffset(s *agentpb.StatusReply, received time.Time, was time.Duration) time.Duration {
	if s.GetTime() == nil {
		return 0
	}
	is := s.GetTime().AsTime().Sub(received)
	for _, known := range []time.Duration{0, was} {
		if is <= known+aheadTolerance && is >= known-behindTolerance {
			return known
		}
	}
	return is
}

// convertTimes is a gRPC interceptor that converts timestamps to and from the agent's clock.
func (p *peer) convertTimes(
	ctx context.Context, method string, r, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption,
) error {
	s, _ := p.status()
	request := r.(proto.Message)
	answer := reply.(proto.Message)
	if s.Ahead != 0 {
		request = proto.Clone(request)
		shift(request, s.Ahead)
	}
	err := invoke(ctx, method, request, answer, conn, opts...)
	shift(answer, -s.Ahead)
	return err
}

// shift adds an offset to every timestamp in m.
func shift(m proto.Message, by time.Duration) {
	if by == 0 {
		return
	}

	// Range fails only if the callback fails.
	_ = protorange.Range(m.ProtoReflect(), func(v protopath.Values) error {
		if inner, ok := v.Index(-1).Value.Interface().(protoreflect.Message); ok {
			if t, ok := inner.Interface().(*timestamppb.Timestamp); ok {
				moved := timestamppb.New(t.AsTime().Add(by))
				t.Seconds = moved.GetSeconds()
				t.Nanos = moved.GetNanos()
			}
		}
		return nil
	})
}
