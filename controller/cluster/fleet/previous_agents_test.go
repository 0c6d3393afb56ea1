package fleet

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// previousAgent is a connection to an agent of v0.9.0, which has only History and Diagnose.
type previousAgent struct {
	grpc.ClientConnInterface
	history   *agentpb.HistoryRequest
	diagnosis *agentpb.DiagnoseRequest
	reply     proto.Message
}

func (a *previousAgent) Invoke(_ context.Context, _ string, request, reply any, _ ...grpc.CallOption) error {
	switch r := request.(type) {
	case *agentpb.HistoryRequest:
		if r.GetSince() == nil || !r.GetUntil().AsTime().After(r.GetSince().AsTime()) {
			return status.Error(codes.InvalidArgument, "invalid time range")
		}
		a.history = r
	case *agentpb.DiagnoseRequest:
		a.diagnosis = r
	default:
		return status.Error(codes.Unimplemented, "unknown method")
	}

	proto.Merge(reply.(proto.Message), a.reply)
	return nil
}

func TestAPreviousAgentIsAskedThroughHistory(t *testing.T) {
	agent := &previousAgent{reply: &agentpb.HistoryReply{
		Stores: &agentpb.Stores{Error: "stores"}, Persistence: &agentpb.Persistence{Doubt: "persistence"},
		CrashLoss: &agentpb.CrashLoss{Loss: "loss"}, Backup: "backup", Baseline: []byte("baseline"),
	}}
	s := &services{AgentClient: agentpb.NewAgentClient(agent)}
	instance := &agentpb.InstanceRequest{Instance: "db"}

	stores, err := s.ReadStores(t.Context(), instance)
	require.NoError(t, err)
	require.True(t, agent.history.GetStores())
	require.Equal(t, "stores", stores.GetError())

	persistence, err := s.CheckPersistence(t.Context(), instance)
	require.NoError(t, err)
	require.True(t, agent.history.GetPersistence())
	require.Equal(t, "persistence", persistence.GetDoubt())

	loss, err := s.CheckCrashLoss(t.Context(), &agentpb.CrashLossRequest{Instance: "db", Node: true})
	require.NoError(t, err)
	require.True(t, agent.history.GetCrashLoss().GetNode())
	require.Equal(t, "db", agent.history.GetInstance())
	require.Equal(t, "loss", loss.GetLoss())

	backup, err := s.FindBackup(t.Context(), instance)
	require.NoError(t, err)
	require.True(t, agent.history.GetBackup())
	require.Equal(t, "backup", backup.GetBackup())

	until := timestamppb.New(time.Unix(1.7e9, 0))
	usual, err := s.Baseline(t.Context(), &agentpb.BaselineRequest{Instance: "db", Until: until})
	require.NoError(t, err)
	require.True(t, agent.history.GetBaseline())
	require.Same(t, until, agent.history.GetUntil())
	require.Equal(t, "baseline", string(usual.GetBaseline()))

	_, err = s.WatchPromotion(t.Context(), &agentpb.WatchPromotionRequest{Instance: "db", Duration: durationpb.New(time.Minute)})
	require.NoError(t, err)
	require.Equal(t, time.Minute, agent.history.GetWatchPromotion().AsDuration())

	agent.reply = &agentpb.HistoryReply{Instance: "db"}
	_, err = s.CheckPersistence(t.Context(), instance)
	require.ErrorContains(t, err, "has lost the server", "a missing answer is not a good one")
	_, err = s.CheckCrashLoss(t.Context(), &agentpb.CrashLossRequest{Instance: "db"})
	require.ErrorContains(t, err, "has lost the server")
}

func TestAPreviousAgentIsAskedThroughDiagnose(t *testing.T) {
	agent := &previousAgent{reply: &agentpb.DiagnoseReply{
		Counters: &agentpb.CountersReply{NodeName: "now"}, CountersBefore: &agentpb.CountersReply{NodeName: "before"},
		Incidents: &agentpb.Incidents{Notes: []string{"note"}}, Timeline: &agentpb.Timeline{Engine: "mysql"},
	}}
	s := &services{AgentClient: agentpb.NewAgentClient(agent)}
	window := &agentpb.PodWindow{
		Namespace: "shop", Pod: "orders-0", Instance: "db", NoText: true,
		Since: durationpb.New(time.Hour), Until: timestamppb.Now(), NotBefore: timestamppb.New(time.Unix(1.7e9, 0)),
	}

	read, err := s.PodCounters(t.Context(), &agentpb.PodCountersRequest{Window: window, Earlier: true})
	require.NoError(t, err)
	require.True(t, agent.diagnosis.GetCounters() && agent.diagnosis.GetDetail())
	require.True(t, proto.Equal(window, agent.diagnosis.Window()))
	require.Equal(t, "now", read.GetCounters().GetNodeName())
	require.Equal(t, "before", read.GetBefore().GetNodeName())

	incidents, err := s.ListIncidents(t.Context(), &agentpb.ListIncidentsRequest{Window: window, WithoutTexts: true})
	require.NoError(t, err)
	require.True(t, agent.diagnosis.GetIncidents() && agent.diagnosis.GetDetail())
	require.Equal(t, []string{"note"}, incidents.GetNotes())

	timeline, err := s.ReadTimeline(t.Context(), &agentpb.TimelineRequest{Window: window, Parts: 3})
	require.NoError(t, err)
	require.EqualValues(t, 3, agent.diagnosis.GetTimeline().GetParts())
	require.True(t, proto.Equal(window, agent.diagnosis.Window()))
	require.Equal(t, "mysql", timeline.GetEngine())
}
