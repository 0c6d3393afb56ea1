package rpc

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

func TestRequestsWaitForMemoryButLeasesAndGuardsDoNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const sent = 40
		slots := newRequestSlots()
		for _, c := range []struct {
			request any
			started int
		}{
			{&agentpb.SearchRecordsRequest{}, maxSearches},
			{&agentpb.DiagnoseRequest{}, maxPeriods},
			{&agentpb.ExplainRequest{}, 0},
			{&agentpb.HistoryRequest{Workload: true}, 0},
			{&agentpb.ListIncidentsRequest{}, 0},
			{&agentpb.TimelineRequest{}, 0},
			{&agentpb.InstanceRequest{}, sent},
			{&agentpb.CrashLossRequest{}, sent},
			{&agentpb.SessionsRequest{}, maxCopies},
			{&agentpb.CountersRequest{}, 0},
			{&agentpb.ApplyRequest{}, sent},
			{&agentpb.StatusRequest{}, sent},
			{&agentpb.HistoryRequest{}, sent},
		} {
			var started atomic.Int64
			hang := func(ctx context.Context, _ any) (any, error) {
				started.Add(1)
				<-ctx.Done()
				return nil, nil
			}
			for range sent {
				go func() { _, _ = slots.await(t.Context(), c.request, nil, hang) }()
			}
			synctest.Wait()
			require.EqualValues(t, c.started, started.Load(), "%T", c.request)
		}

		follow := func(any, grpc.ServerStream) error {
			<-t.Context().Done()
			return nil
		}
		for range maxSubscriptions {
			go func() { _ = slots.subscribe(nil, nil, nil, follow) }()
		}
		synctest.Wait()
		require.Equal(t, codes.ResourceExhausted, status.Code(slots.subscribe(nil, nil, nil, follow)))
	})
}
