package fleet

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

func TestQueriesLeaveStreamsForLeases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var streams atomic.Int64
		hang := func(ctx context.Context, _ string, _, _ any, _ *grpc.ClientConn, _ ...grpc.CallOption) error {
			streams.Add(1)
			<-ctx.Done()
			return ctx.Err()
		}
		intercept := limitQueries()
		send := func(request any) { _ = intercept(t.Context(), "", request, nil, nil, hang) }

		for range 100 {
			go send(&agentpb.SearchRecordsRequest{})
		}
		synctest.Wait()
		require.EqualValues(t, maxQueries, streams.Load())

		go send(&agentpb.ApplyRequest{})
		go send(&agentpb.HistoryRequest{})
		synctest.Wait()
		require.EqualValues(t, maxQueries+2, streams.Load())
	})
}
