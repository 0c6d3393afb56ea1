package fleet

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// An agent of v0.9.0 has the following methods only as modes of History and Diagnose. They hide those of the embedded client.
// Delete this file when the upgrade from v0.9.0 is no longer supported.

func (s *services) Baseline(
	ctx context.Context, r *agentpb.BaselineRequest, opts ...grpc.CallOption,
) (*agentpb.BaselineReply, error) {
	reply, err := s.AgentClient.Baseline(ctx, r, opts...)
	if status.Code(err) != codes.Unimplemented {
		return reply, err
	}

	old, err := s.History(ctx, &agentpb.HistoryRequest{
		Instance: r.GetInstance(), Baseline: true, Since: timestamppb.New(r.GetUntil().AsTime().Add(-time.Minute)), Until: r.GetUntil(),
	}, opts...)
	return present(&agentpb.BaselineReply{Baseline: old.GetBaseline()}, err)
}

func (s *services) WatchPromotion(
	ctx context.Context, r *agentpb.WatchPromotionRequest, opts ...grpc.CallOption,
) (*agentpb.WatchPromotionReply, error) {
	reply, err := s.AgentClient.WatchPromotion(ctx, r, opts...)
	if status.Code(err) != codes.Unimplemented {
		return reply, err
	}

	_, err = s.askNow(ctx, &agentpb.HistoryRequest{Instance: r.GetInstance(), WatchPromotion: r.GetDuration()}, opts)
	return present(&agentpb.WatchPromotionReply{}, err)
}

func (s *services) ReadStores(
	ctx context.Context, r *agentpb.InstanceRequest, opts ...grpc.CallOption,
) (*agentpb.Stores, error) {
	reply, err := s.AgentClient.ReadStores(ctx, r, opts...)
	if status.Code(err) != codes.Unimplemented {
		return reply, err
	}

	old, err := s.askNow(ctx, &agentpb.HistoryRequest{Instance: r.GetInstance(), Stores: true}, opts)
	return present(old.GetStores(), err)
}

func (s *services) CheckPersistence(
	ctx context.Context, r *agentpb.InstanceRequest, opts ...grpc.CallOption,
) (*agentpb.Persistence, error) {
	reply, err := s.AgentClient.CheckPersistence(ctx, r, opts...)
	if status.Code(err) != codes.Unimplemented {
		return reply, err
	}

	old, err := s.askNow(ctx, &agentpb.HistoryRequest{Instance: r.GetInstance(), Persistence: true}, opts)
	return present(old.GetPersistence(), err)
}

func (s *services) CheckCrashLoss(
	ctx context.Context, r *agentpb.CrashLossRequest, opts ...grpc.CallOption,
) (*agentpb.CrashLoss, error) {
	reply, err := s.AgentClient.CheckCrashLoss(ctx, r, opts...)
	if status.Code(err) != codes.Unimplemented {
		return reply, err
	}

	old, err := s.askNow(ctx, &agentpb.HistoryRequest{Instance: r.GetInstance(), CrashLoss: r}, opts)
	return present(old.GetCrashLoss(), err)
}

func (s *services) FindBackup(
	ctx context.Context, r *agentpb.InstanceRequest, opts ...grpc.CallOption,
) (*agentpb.FindBackupReply, error) {
	reply, err := s.AgentClient.FindBackup(ctx, r, opts...)
	if status.Code(err) != codes.Unimplemented {
		return reply, err
	}

	old, err := s.askNow(ctx, &agentpb.HistoryRequest{Instance: r.GetInstance(), Backup: true}, opts)
	return present(&agentpb.FindBackupReply{Backup: old.GetBackup()}, err)
}

func (s *services) PodCounters(
	ctx context.Context, r *agentpb.PodCountersRequest, opts ...grpc.CallOption,
) (*agentpb.PodCountersReply, error) {
	reply, err := s.AgentClient.PodCounters(ctx, r, opts...)
	if status.Code(err) != codes.Unimplemented {
		return reply, err
	}

	mode := r.GetWindow().DiagnoseRequest()
	mode.Counters = true
	mode.Detail = r.GetEarlier()

	old, err := s.Diagnose(ctx, mode, opts...)
	return present(&agentpb.PodCountersReply{Counters: old.GetCounters(), Before: old.GetCountersBefore()}, err)
}

func (s *services) ListIncidents(
	ctx context.Context, r *agentpb.ListIncidentsRequest, opts ...grpc.CallOption,
) (*agentpb.Incidents, error) {
	reply, err := s.AgentClient.ListIncidents(ctx, r, opts...)
	if status.Code(err) != codes.Unimplemented {
		return reply, err
	}

	mode := r.GetWindow().DiagnoseRequest()
	mode.Incidents = true
	mode.Detail = r.GetWithoutTexts()

	old, err := s.Diagnose(ctx, mode, opts...)
	return present(old.GetIncidents(), err)
}

func (s *services) ReadTimeline(
	ctx context.Context, r *agentpb.TimelineRequest, opts ...grpc.CallOption,
) (*agentpb.Timeline, error) {
	reply, err := s.AgentClient.ReadTimeline(ctx, r, opts...)
	if status.Code(err) != codes.Unimplemented {
		return reply, err
	}

	mode := r.GetWindow().DiagnoseRequest()
	mode.Timeline = r

	old, err := s.Diagnose(ctx, mode, opts...)
	return present(old.GetTimeline(), err)
}

// askNow sends a request that is about the present, although History needs a period.
func (s *services) askNow(ctx context.Context, r *agentpb.HistoryRequest, opts []grpc.CallOption) (*agentpb.HistoryReply, error) {
	now := time.Now()
	r.Since = timestamppb.New(now.Add(-time.Second))
	r.Until = timestamppb.New(now)
	return s.History(ctx, r, opts...)
}

// present turns a missing answer into an error. The agent sends a plain history instead if it has lost the server.
func present[Reply any](reply *Reply, err error) (*Reply, error) {
	switch {
	case err != nil:
		return nil, err
	case reply == nil:
		return nil, status.Error(codes.FailedPrecondition, "the agent has lost the server, or cannot answer for it")
	}
	return reply, nil
}
