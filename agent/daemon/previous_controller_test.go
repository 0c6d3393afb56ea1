package daemon

import (
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/rpc"
)

func TestThePreviousControllerGetsEachModeOfHistory(t *testing.T) {
	s := rpc.ControllerServer{Server: twoTenants(t)}
	ask := func(r *agentpb.HistoryRequest) *agentpb.HistoryReply {
		r.Instance = "shop/orders-0/pg"
		r.Since = timestamppb.New(diagnosisStart)
		r.Until = timestamppb.New(diagnosisStart.Add(time.Hour))

		reply, err := s.History(t.Context(), r)
		require.NoError(t, err)
		return reply
	}

	require.NotEmpty(t, ask(&agentpb.HistoryRequest{}).GetSteps())
	require.NotEmpty(t, ask(&agentpb.HistoryRequest{Stores: true}).GetStores().GetError(), "PostgreSQL has no stores")
	require.NotNil(t, ask(&agentpb.HistoryRequest{Persistence: true}).GetPersistence())
	require.NotEmpty(t, ask(&agentpb.HistoryRequest{CrashLoss: &agentpb.CrashLossRequest{}}).GetCrashLoss().GetDoubt())
	require.Empty(t, ask(&agentpb.HistoryRequest{Backup: true}).GetSteps())
	require.Empty(t, ask(&agentpb.HistoryRequest{WatchPromotion: durationpb.New(time.Second)}).GetSteps())

	baseline, err := trend.DecodeBaseline(ask(&agentpb.HistoryRequest{Baseline: true}).GetBaseline())
	require.NoError(t, err)
	require.NotEmpty(t, baseline.Steps())

	_, err = s.History(t.Context(), &agentpb.HistoryRequest{Instance: "gone", Persistence: true})
	require.ErrorContains(t, err, "finds no server")
	require.NotContains(t, err.Error(), "payroll")
}

func TestThePreviousControllerGetsEachModeOfDiagnose(t *testing.T) {
	s := rpc.ControllerServer{Server: twoTenants(t)}
	ctx := peer.NewContext(t.Context(), &peer.Peer{LocalAddr: &net.TCPAddr{}})
	ask := func(r *agentpb.DiagnoseRequest) *agentpb.DiagnoseReply {
		r.Namespace = "shop"
		r.Pod = "orders-0"

		reply, err := s.Diagnose(ctx, r)
		require.NoError(t, err)
		return reply
	}

	require.NotNil(t, ask(&agentpb.DiagnoseRequest{}).GetExplain())
	require.NotNil(t, ask(&agentpb.DiagnoseRequest{Incidents: true}).GetIncidents())
	require.NotEmpty(t, ask(&agentpb.DiagnoseRequest{Timeline: &agentpb.TimelineRequest{Parts: 2}}).GetTimeline().GetSteps())
	require.Len(t, ask(&agentpb.DiagnoseRequest{Counters: true}).GetCounters().GetInstances(), 1)

	past := timestamppb.New(diagnosisStart.Add(10 * time.Minute))
	require.NotNil(t, ask(&agentpb.DiagnoseRequest{Counters: true, Until: past}).GetCountersBefore())

	_, err := s.Diagnose(ctx, &agentpb.DiagnoseRequest{Namespace: "shop", Pod: "missing", Incidents: true})
	require.ErrorContains(t, err, "no history")
}
