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

// Diagnose requests the diagnosis or the counters of an instance. It returns the same errors as History.
func (f *Fleet) Diagnose(ctx context.Context, node string, r *agentpb.DiagnoseRequest) (*agentpb.DiagnoseReply, error) {
	return send(ctx, f, node, (*services).Diagnose, r)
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
