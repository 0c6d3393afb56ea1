package fleet

import (
	"context"

	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// maxQueries limits the users' requests on one connection. An agent accepts 32 streams and makes queries wait for
// memory, so this leaves streams for the leases of faults, and for the pages that read History as a guard does.
const maxQueries = 12

// limitQueries returns the interceptor for one connection.
func limitQueries() grpc.UnaryClientInterceptor {
	slots := semaphore.NewWeighted(maxQueries)
	return func(ctx context.Context, method string, r, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker,
		opts ...grpc.CallOption) error {
		if isQuery(r) {
			if err := slots.Acquire(ctx, 1); err != nil {
				return status.FromContextError(err).Err()
			}
			defer slots.Release(1)
		}
		return invoke(ctx, method, r, reply, conn, opts...)
	}
}

func isQuery(request any) bool {
	switch r := request.(type) {
	case *agentpb.DiagnoseRequest, *agentpb.SessionsRequest, *agentpb.SearchRecordsRequest, *agentpb.QueryPlanRequest,
		*agentpb.InspectRequest:
		return true
	case *agentpb.IndexWorkloadRequest, *agentpb.CheckLoginRequest, *agentpb.MetricsRequest:
		return true
	case *agentpb.PodCountersRequest, *agentpb.ListIncidentsRequest, *agentpb.TimelineRequest:
		return true
	case *agentpb.HistoryRequest:
		return r.GetWorkload()
	}
	return false
}
