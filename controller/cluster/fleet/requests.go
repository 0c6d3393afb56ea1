package fleet

import (
	"context"

	"google.golang.org/grpc"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// History requests an instance's past measurements from a node's agent. An *Error means that nothing was
// sent.
func (f *Fleet) History(ctx context.Context, node string, r *agentpb.HistoryRequest) (*agentpb.HistoryReply, error) {
	return send(ctx, f, node, (*services).History, r)
}

// Reach makes a node's agent try to connect to an address. It returns the same errors as History.
func (f *Fleet) Reach(ctx context.Context, node string, r *agentpb.ReachRequest) (*agentpb.ReachReply, error) {
	return send(ctx, f, node, (*services).Reach, r)
}

// Diagnose requests the diagnosis of an instance. It returns the same errors as History.
func (f *Fleet) Diagnose(ctx context.Context, node string, r *agentpb.DiagnoseRequest) (*agentpb.DiagnoseReply, error) {
	return send(ctx, f, node, (*services).Diagnose, r)
}

// Baseline requests what was usual for an instance. It returns the same errors as History.
func (f *Fleet) Baseline(ctx context.Context, node string, r *agentpb.BaselineRequest) (*agentpb.BaselineReply, error) {
	return send(ctx, f, node, (*services).Baseline, r)
}

// WatchPromotion makes an agent time the promotion of a replica. It returns the same errors as History.
func (f *Fleet) WatchPromotion(ctx context.Context, node string, r *agentpb.WatchPromotionRequest) (*agentpb.WatchPromotionReply, error) {
	return send(ctx, f, node, (*services).WatchPromotion, r)
}

// ReadStores requests the stores that PD or TiDB knows. It returns the same errors as History.
func (f *Fleet) ReadStores(ctx context.Context, node string, r *agentpb.InstanceRequest) (*agentpb.Stores, error) {
	return send(ctx, f, node, (*services).ReadStores, r)
}

// CheckPersistence asks whether a server would load its data after a restart. It returns the same errors as History.
func (f *Fleet) CheckPersistence(ctx context.Context, node string, r *agentpb.InstanceRequest) (*agentpb.Persistence, error) {
	return send(ctx, f, node, (*services).CheckPersistence, r)
}

// CheckCrashLoss asks what a server would lose in a crash. It returns the same errors as History.
func (f *Fleet) CheckCrashLoss(ctx context.Context, node string, r *agentpb.CrashLossRequest) (*agentpb.CrashLoss, error) {
	return send(ctx, f, node, (*services).CheckCrashLoss, r)
}

// FindBackup looks for a backup in progress. It returns the same errors as History.
func (f *Fleet) FindBackup(ctx context.Context, node string, r *agentpb.InstanceRequest) (*agentpb.FindBackupReply, error) {
	return send(ctx, f, node, (*services).FindBackup, r)
}

// PodCounters requests the counters of a pod's instance. It returns the same errors as History.
func (f *Fleet) PodCounters(ctx context.Context, node string, r *agentpb.PodCountersRequest) (*agentpb.PodCountersReply, error) {
	return send(ctx, f, node, (*services).PodCounters, r)
}

// ListIncidents requests the incidents of a pod's instance. It returns the same errors as History.
func (f *Fleet) ListIncidents(ctx context.Context, node string, r *agentpb.ListIncidentsRequest) (*agentpb.Incidents, error) {
	return send(ctx, f, node, (*services).ListIncidents, r)
}

// ReadTimeline requests the steps of a pod's instance. It returns the same errors as History.
func (f *Fleet) ReadTimeline(ctx context.Context, node string, r *agentpb.TimelineRequest) (*agentpb.Timeline, error) {
	return send(ctx, f, node, (*services).ReadTimeline, r)
}

// Sessions requests the sessions of an instance. It returns the same errors as History.
func (f *Fleet) Sessions(ctx context.Context, node string, r *agentpb.SessionsRequest) (*agentpb.SessionsReply, error) {
	return send(ctx, f, node, (*services).Sessions, r)
}

// Metrics requests some of an agent's metrics. It returns the same errors as History.
func (f *Fleet) Metrics(ctx context.Context, node string, r *agentpb.MetricsRequest) (*agentpb.MetricsReply, error) {
	return send(ctx, f, node, (*services).Metrics, r)
}

// Inspect requests the results of the rules for one instance. It returns the same errors as History.
func (f *Fleet) Inspect(ctx context.Context, node string, r *agentpb.InspectRequest) (*agentpb.InspectReply, error) {
	return send(ctx, f, node, (*services).Inspect, r)
}

// QueryPlan requests the plans of a statement. It returns the same errors as History.
func (f *Fleet) QueryPlan(ctx context.Context, node string, r *agentpb.QueryPlanRequest) (*agentpb.QueryPlanReply, error) {
	return send(ctx, f, node, (*services).QueryPlan, r)
}

// SearchRecords searches the records of one instance. It returns the same errors as History.
func (f *Fleet) SearchRecords(ctx context.Context, node string, r *agentpb.SearchRecordsRequest) (*agentpb.SearchRecordsReply, error) {
	return send(ctx, f, node, (*services).SearchRecords, r)
}

// IndexWorkload requests the index advice for all statements of an instance. It returns the same errors as History.
func (f *Fleet) IndexWorkload(ctx context.Context, node string, r *agentpb.IndexWorkloadRequest) (*agentpb.IndexWorkloadReply, error) {
	return send(ctx, f, node, (*services).IndexWorkload, r)
}

// CheckLogin requests the grants that the account of an instance's active probe lacks. It returns the same errors as History.
func (f *Fleet) CheckLogin(ctx context.Context, node string, r *agentpb.CheckLoginRequest) (*agentpb.CheckLoginReply, error) {
	return send(ctx, f, node, (*services).CheckLogin, r)
}

// method is an RPC of an agent, such as (*services).History.
type method[Request, Reply any] = func(*services, context.Context, *Request, ...grpc.CallOption) (*Reply, error)

// send calls a method of a node's agent.
func send[Request, Reply any](ctx context.Context, f *Fleet, node string, call method[Request, Reply], r *Request) (*Reply, error) {
	c, err := f.client(node)
	if err != nil {
		return nil, err
	}
	return call(c, ctx, r)
}

func (f *Fleet) client(node string) (*services, error) {
	p, _, err := f.find(node)
	if err != nil {
		return nil, err
	}
	return p.clientFor(0)
}
