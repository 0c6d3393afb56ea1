package diagnosis

import (
	"cmp"
	"context"
	"sync"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// historySeconds is how long agents keep their history.
const historySeconds = 14 * 24 * 3600

// Period answers a query of that type. It also returns the incidents of the pod's whole history, without their
// evidence, so that a page can lead to them from any period.
func (s Service) Period(
	ctx context.Context, namespace string, request query.PeriodRequest,
) (reply query.Reply, incidents []query.Instance, _ error) {
	var wg sync.WaitGroup
	whole := question{Pod: request.Pod, WindowSeconds: historySeconds}
	wg.Go(func() { incidents = s.incidentList(ctx, namespace, whole) })
	r, err := s.ask(ctx, namespace, question{v1alpha1.QueryPeriod, request})

	wg.Wait()
	if err != nil {
		return reply, nil, err
	}

	return *r, incidents, nil
}

func (s Service) incidentList(ctx context.Context, namespace string, spec question) []query.Instance {
	spec.Type = v1alpha1.QueryIncidents
	r, err := s.query(ctx, namespace, spec, true)
	if err != nil {
		return []query.Instance{{Name: cmp.Or(spec.Pod, spec.Database), Error: err.Error()}}
	}

	for _, server := range r.Instances {
		for _, in := range server.Diagnosis.Value.GetIncidents().GetItems() {
			in.Finding.Evidence = nil
			in.Finding.Next = ""
			in.Finding.Advice = nil
			in.Blocking = nil
		}
	}
	return r.Instances
}
