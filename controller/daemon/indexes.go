package daemon

import (
	"context"

	"github.com/mooring-dev/mooring/controller/answers/inspect"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// registerIndexPlans also makes the advice for single statements a part of their database's plan. It needs the
// handlers of the diagnosis.
func (c *Controller) registerIndexPlans(auditor *inspect.Auditor) {
	auditor.Workloads = c.fleet
	c.r.Queries[v1alpha1.QueryIndexes] = auditor.AnswerIndexes

	for _, t := range []v1alpha1.QueryType{v1alpha1.QueryPlan, v1alpha1.QueryPeriod} {
		answer := c.r.Queries[t]
		c.r.Queries[t] = func(ctx context.Context, namespace string, spec v1alpha1.DiagnosticQuerySpec) (any, error) {
			reply, err := answer(ctx, namespace, spec)
			if err != nil {
				return nil, err
			}

			switch r := reply.(type) {
			case *query.Reply:
				auditor.AlignAdvice(ctx, namespace, spec.Pod, r)
			case *page.Period:
				auditor.AlignAdvice(ctx, namespace, spec.Pod, &r.Reply)
			}
			return reply, nil
		}
	}
}
