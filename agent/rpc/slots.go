package rpc

import (
	"context"

	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// Each handler bounds its own memory. These limit how many run at a time, on both listeners together.
const (
	// maxSearches and maxPeriods are for the requests that read records or history, which take megabytes.
	maxSearches = 4
	maxPeriods  = 4
	// maxCopies is for those that convert what the agent has in memory.
	maxCopies = 8
	// maxSubscriptions is for the streams on the node's socket, which each have a buffer.
	maxSubscriptions = 32
)

// requestSlots makes a request wait for memory before its work starts.
type requestSlots struct {
	searches, periods, copies, subscriptions *semaphore.Weighted
}

func newRequestSlots() *requestSlots {
	return &requestSlots{
		searches:      semaphore.NewWeighted(maxSearches),
		periods:       semaphore.NewWeighted(maxPeriods),
		copies:        semaphore.NewWeighted(maxCopies),
		subscriptions: semaphore.NewWeighted(maxSubscriptions),
	}
}

// of returns the slots that a request needs one of. It returns nil for one that only maxStreams limits.
func (s *requestSlots) of(request any) *semaphore.Weighted {
	switch r := request.(type) {
	case *agentpb.ApplyRequest, *agentpb.StatusRequest, *agentpb.ReachRequest, *agentpb.SetComparisonsRequest:
		return nil // leases, emergency stops and failure detection must not wait for users
	case *agentpb.InstanceRequest, *agentpb.CrashLossRequest, *agentpb.BaselineRequest, *agentpb.WatchPromotionRequest:
		return nil // the controller's decisions wait for them
	case *agentpb.InspectRequest, *agentpb.IndexWorkloadRequest, *agentpb.QueryPlanRequest:
		return nil // they wait for work that has its own limits, and copy its result
	case *agentpb.HistoryRequest:
		if !r.GetWorkload() {
			return nil // it is a guard's, and reads only memory
		}
		return s.periods
	case *agentpb.PodCountersRequest:
		if r.GetWindow().GetUntil() == nil {
			return s.copies
		}
		return s.periods
	case *agentpb.ExplainRequest, *agentpb.DiagnoseRequest, *agentpb.ListIncidentsRequest, *agentpb.TimelineRequest:
		return s.periods
	case *agentpb.SearchRecordsRequest:
		return s.searches
	}
	return s.copies
}

// await is a unary interceptor.
func (s *requestSlots) await(ctx context.Context, request any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
	slots := s.of(request)
	if slots == nil {
		return next(ctx, request)
	}

	if err := slots.Acquire(ctx, 1); err != nil {
		return nil, StatusOf(err)
	}
	defer slots.Release(1)
	return next(ctx, request)
}

// subscribe is a stream interceptor. A stream has no end to wait for.
func (s *requestSlots) subscribe(srv any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, next grpc.StreamHandler) error {
	if !s.subscriptions.TryAcquire(1) {
		return status.Errorf(codes.ResourceExhausted, "%d commands are already following this agent: end one of them", maxSubscriptions)
	}
	defer s.subscriptions.Release(1)
	return next(srv, stream)
}
