package answers

import (
	"context"

	"github.com/mooring-dev/mooring/controller/answers/diagnosis"
	"github.com/mooring-dev/mooring/controller/answers/inspect"
	"github.com/mooring-dev/mooring/controller/answers/overview"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// indexAdvice makes the advice for a single statement a part of its database's index plan.
type indexAdvice struct {
	diagnoses diagnosis.Service
	states    overview.Reader
	auditor   *inspect.Auditor
}

func (a indexAdvice) plan(ctx context.Context, namespace string, request query.PlanRequest) (*query.Reply, error) {
	reply, err := a.diagnoses.Plan(ctx, namespace, request)
	if err != nil {
		return nil, err
	}

	a.auditor.AlignAdvice(ctx, namespace, request.Pod, reply)

	return reply, nil
}

func (a indexAdvice) period(ctx context.Context, namespace string, request query.PeriodRequest) (*query.PodPeriod, error) {
	period, err := a.states.Period(ctx, namespace, request)
	if err != nil {
		return nil, err
	}

	a.auditor.AlignAdvice(ctx, namespace, request.Pod, &period.Reply)

	return period, nil
}
