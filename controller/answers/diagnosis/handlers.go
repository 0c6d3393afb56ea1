package diagnosis

import (
	"context"
	"errors"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// question is a query that asks the agent of each selected server. Its reply has an entry for each, also if the agent
// does not respond.
type question struct {
	Type v1alpha1.QueryType
	query.PeriodRequest
}

// Top returns the counters of statements.
func (s Service) Top(ctx context.Context, namespace string, request query.PeriodRequest) (*query.Reply, error) {
	return s.ask(ctx, namespace, question{v1alpha1.QueryTop, request})
}

// Sessions returns what runs now.
func (s Service) Sessions(ctx context.Context, namespace string, selection query.Selection) (*query.Reply, error) {
	return s.ask(ctx, namespace, question{Type: v1alpha1.QuerySessions, Selection: selection})
}

// Diagnose returns the findings of a period.
func (s Service) Diagnose(ctx context.Context, namespace string, request query.PeriodRequest) (*query.Reply, error) {
	return s.ask(ctx, namespace, question{v1alpha1.QueryDiagnose, request})
}

// Incidents returns the stored incidents of a period.
func (s Service) Incidents(ctx context.Context, namespace string, request query.PeriodRequest) (*query.Reply, error) {
	return s.ask(ctx, namespace, question{v1alpha1.QueryIncidents, request})
}

// Plan returns the execution plans of a statement.
func (s Service) Plan(ctx context.Context, namespace string, request query.PlanRequest) (*query.Reply, error) {
	if request.Pod == "" || !agentpb.IsStatement(request.Digest) {
		return nil, errors.New("a query of type Plan requires spec.pod, and the 16 hexadecimal digits of spec.digest")
	}

	return s.ask(ctx, namespace, question{Type: v1alpha1.QueryPlan, Pod: request.Pod, Digest: request.Digest})
}

func (s Service) ask(ctx context.Context, namespace string, spec question) (*query.Reply, error) {
	return s.query(ctx, namespace, spec, spec.Type == v1alpha1.QueryPeriod)
}
