package fleet

import (
	"context"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// Diagnose requests the diagnosis or the counters of an instance. It returns the same errors as History.
func (f *Fleet) Diagnose(ctx context.Context, node string, r *agentpb.DiagnoseRequest) (*agentpb.DiagnoseReply, error) {
	c, err := f.client(node)
	if err != nil {
		return nil, err
	}
	return c.Diagnose(ctx, r)
}

// Sessions requests the sessions of an instance. It returns the same errors as History.
func (f *Fleet) Sessions(ctx context.Context, node string, r *agentpb.SessionsRequest) (*agentpb.SessionsReply, error) {
	c, err := f.client(node)
	if err != nil {
		return nil, err
	}
	return c.Sessions(ctx, r)
}

// Metrics requests some of an agent's metrics. It returns the same errors as History.
func (f *Fleet) Metrics(ctx context.Context, node string, r *agentpb.MetricsRequest) (*agentpb.MetricsReply, error) {
	c, err := f.client(node)
	if err != nil {
		return nil, err
	}
	return c.Metrics(ctx, r)
}

func (f *Fleet) client(node string) (*services, error) {
	p, _, err := f.find(node)
	if err != nil {
		return nil, err
	}
	return p.clientFor(0)
}

// Inspect requests the results of the rules for one instance. It returns the same errors as History.
func (f *Fleet) Inspect(ctx context.Context, node string, r *agentpb.InspectRequest) (*agentpb.InspectReply, error) {
	c, err := f.client(node)
	if err != nil {
		return nil, err
	}
	return c.Inspect(ctx, r)
}

// QueryPlan requests the plans of a statement. It returns the same errors as History.
func (f *Fleet) QueryPlan(ctx context.Context, node string, r *agentpb.QueryPlanRequest) (*agentpb.QueryPlanReply, error) {
	c, err := f.client(node)
	if err != nil {
		return nil, err
	}
	return c.QueryPlan(ctx, r)
}

// SearchRecords searches the records of one instance. It returns the same errors as History.
func (f *Fleet) SearchRecords(ctx context.Context, node string, r *agentpb.SearchRecordsRequest) (*agentpb.SearchRecordsReply, error) {
	c, err := f.client(node)
	if err != nil {
		return nil, err
	}
	return c.SearchRecords(ctx, r)
}

// IndexWorkload requests the index advice for all statements of an instance. It returns the same errors as History.
func (f *Fleet) IndexWorkload(ctx context.Context, node string, r *agentpb.IndexWorkloadRequest) (*agentpb.IndexWorkloadReply, error) {
	c, err := f.client(node)
	if err != nil {
		return nil, err
	}
	return c.IndexWorkload(ctx, r)
}
