package rpc

import (
	"context"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// A controller of v0.9.0 selects other methods with fields of HistoryRequest and DiagnoseRequest. Delete this file, and
// reserve those fields, when the upgrade from v0.9.0 is no longer supported.

// History implements agentpb.AgentServer.
func (s ControllerServer) History(ctx context.Context, r *agentpb.HistoryRequest) (*agentpb.HistoryReply, error) {
	instance := &agentpb.InstanceRequest{Instance: r.GetInstance()}

	switch {
	case r.GetStores():
		stores, err := s.ReadStores(ctx, instance)
		return &agentpb.HistoryReply{Stores: stores}, err
	case r.GetPersistence():
		persistence, err := s.CheckPersistence(ctx, instance)
		return &agentpb.HistoryReply{Persistence: persistence}, err
	case r.GetCrashLoss() != nil:
		r.CrashLoss.Instance = r.GetInstance()
		loss, err := s.CheckCrashLoss(ctx, r.GetCrashLoss())
		return &agentpb.HistoryReply{CrashLoss: loss}, err
	case r.GetBackup():
		found, err := s.FindBackup(ctx, instance)
		return &agentpb.HistoryReply{Backup: found.GetBackup()}, err
	case r.GetBaseline():
		usual, err := s.Baseline(ctx, &agentpb.BaselineRequest{Instance: r.GetInstance(), Until: r.GetUntil()})
		return &agentpb.HistoryReply{Baseline: usual.GetBaseline()}, err
	case r.GetWatchPromotion() != nil:
		_, err := s.WatchPromotion(ctx, &agentpb.WatchPromotionRequest{Instance: r.GetInstance(), Duration: r.GetWatchPromotion()})
		return &agentpb.HistoryReply{}, err
	}
	return s.Server.History(ctx, r)
}

// Diagnose implements agentpb.AgentServer.
func (s ControllerServer) Diagnose(ctx context.Context, r *agentpb.DiagnoseRequest) (*agentpb.DiagnoseReply, error) {
	switch {
	case r.GetIncidents():
		incidents, err := s.ListIncidents(ctx, &agentpb.ListIncidentsRequest{Window: r.Window(), WithoutTexts: r.GetDetail()})
		return &agentpb.DiagnoseReply{Incidents: incidents}, err
	case r.GetTimeline() != nil:
		r.Timeline.Window = r.Window()
		timeline, err := s.ReadTimeline(ctx, r.GetTimeline())
		return &agentpb.DiagnoseReply{Timeline: timeline}, err
	case r.GetCounters():
		read, err := s.PodCounters(ctx, &agentpb.PodCountersRequest{Window: r.Window(), Earlier: r.GetDetail()})
		return &agentpb.DiagnoseReply{Counters: read.GetCounters(), CountersBefore: read.GetBefore()}, err
	}
	return s.Server.Diagnose(ctx, r)
}
