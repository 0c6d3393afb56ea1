package whatif

import (
	"context"
	"slices"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/pace"
	"github.com/mooring-dev/mooring/controller/resources/fit"
)

const (
	maxShuffles = 32
	// shuffledPods limits the placements of all shuffles together.
	shuffledPods = 2000
)

// place shows the best of several orders. No one can predict the real one, so a pod fits only if it does in all.
func (q *question) place(ctx context.Context, requests []fit.Request) (*query.Fit, error) {
	var best map[*fit.Pod]query.PodFit
	var fewest int
	atRisk := map[*fit.Pod]bool{}

	for _, order := range fit.Orders(requests, min(maxShuffles, shuffledPods/len(requests))) {
		err := pace.Question.Yield(ctx)
		if err != nil {
			return nil, err
		}

		placed := fit.NewPlan(q.snapshot.Cluster).PlaceAll(order)
		pending := 0
		for pod, row := range placed {
			atRisk[pod] = atRisk[pod] || row.Verdict != query.Fits
			if row.Node == "" {
				pending++
			}
		}
		if best == nil || pending < fewest {
			best = placed
			fewest = pending
		}
	}

	reply := &query.Fit{Time: q.snapshot.Time}
	for _, request := range requests {
		row := best[request.Pod]
		if fewest == 0 && row.Verdict == query.Fits && atRisk[request.Pod] {
			row.Verdict = query.FitUnknown
			row.Reason = "it fits only if it is scheduled before other pods of the file: create it first"
			row.Contested = true
		}
		reply.Pods = append(reply.Pods, row)
	}

	worst := slices.MaxFunc(reply.Pods, func(a, b query.PodFit) int { return fit.Compare(a.FitAnswer, b.FitAnswer) })
	reply.Verdict = worst.Verdict
	return reply, nil
}
