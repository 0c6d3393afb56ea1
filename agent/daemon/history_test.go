package daemon

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestHistoryTellsWhatAnInstanceDid(t *testing.T) {
	a := bareAgent(t)
	s := NewServer(a, nil)
	begin := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	ask := func(instance string, from, to int) (*agentpb.HistoryReply, error) {
		at := func(i int) *timestamppb.Timestamp { return timestamppb.New(begin.Add(time.Duration(i) * time.Second)) }
		return s.History(t.Context(), &agentpb.HistoryRequest{Instance: instance, Since: at(from), Until: at(to)})
	}
	_, err := ask("orders", 0, 60)
	require.Equal(t, codes.FailedPrecondition, status.Code(err), err)
	for i := range 61 {
		snap := busy(begin.Add(time.Duration(i)*time.Second), i)
		a.trends.Add(snap)
		a.snapshots.Publish(snap)
	}
	whole, err := ask("orders", 0, 60)
	require.NoError(t, err)
	require.Len(t, whole.Steps, 6)
	require.Equal(t, begin, whole.Remembered.AsTime())
	require.NotEmpty(t, whole.Findings)
	step := whole.Steps[0]
	require.True(t, step.Statements)
	require.EqualValues(t, 1000, step.Calls)
	require.EqualValues(t, 100, step.ErrorCodes["40001"])
	require.Equal(t, 5*time.Second, step.CpuUsed.AsDuration())
	now, err := s.Status(t.Context(), &agentpb.StatusRequest{})
	require.NoError(t, err)
	load := now.Instances[0].Load
	require.InDelta(t, 100, load.GetStatementsPerSecond(), 0.01)
	require.InDelta(t, 0.5, load.GetCpuCores(), 0.001)
	require.Positive(t, load.GetP99().AsDuration())
	require.EqualValues(t, 4, step.GetMemoryInUseBytes())
	require.Positive(t, step.P50.AsDuration())
	require.GreaterOrEqual(t, step.P99.AsDuration(), step.P50.AsDuration())
	require.Equal(t, 10*time.Second, step.Waits["throttled"].AsDuration())
	require.Nil(t, step.Replication)
	_, err = proto.Marshal(whole)
	require.NoError(t, err)

	// Steps that reach into the time are whole, and nothing beyond it is told.
	some, err := ask("orders", 15, 30)
	require.NoError(t, err)
	require.Len(t, some.Steps, 2)
	require.Equal(t, begin.Add(10*time.Second), some.Steps[0].Start.AsTime())

	// An instance that is gone is known by its ID.
	a.snapshots.Publish(&state.Snapshot{Time: begin.Add(time.Minute)})
	gone, err := ask("shop/orders-0/pg", 0, 60)
	require.NoError(t, err)
	require.Len(t, gone.Steps, 6)
	_, err = ask("orders", 0, 60)
	require.Equal(t, codes.FailedPrecondition, status.Code(err), err)

	for _, wrong := range [][2]int{{0, 0}, {5, 4}, {0, 7 * 3600}} {
		_, err = ask("orders", wrong[0], wrong[1])
		require.Equal(t, codes.InvalidArgument, status.Code(err), err)
	}
	_, err = s.History(t.Context(), &agentpb.HistoryRequest{Instance: "orders"})
	require.Equal(t, codes.InvalidArgument, status.Code(err), err)
}
