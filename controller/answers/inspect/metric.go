package inspect

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/mooring-dev/mooring/controller/api/query"
)

// startDelay lets a new leader connect to the agents. Without their measurements, every score would drop.
const (
	startDelay      = 20 * time.Second
	refreshInterval = time.Minute
)

var scoreDesc = prometheus.NewDesc("mooring_controller_inspection_score",
	"Score of a database cluster in kubectl mooring inspect, from 0 to 100. Reported by the leader, and up to a minute old.",
	[]string{"namespace", "policy", "db_cluster"}, nil)

// Export keeps the metric current until ctx ends. Scrapes never wait for an inspection.
func (x *Inspector) Export(ctx context.Context) {
	defer x.scores.Store(nil)
	for pause := startDelay; ; pause = refreshInterval {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
			x.refresh(ctx)
		}
	}
}

func (x *Inspector) refresh(ctx context.Context) {
	var scores []prometheus.Metric
	if all, err := x.Inspect(ctx, "", query.PolicyRequest{}); err == nil { // the cache fails only during a shutdown
		for _, c := range all.Clusters {
			scores = append(scores,
				prometheus.MustNewConstMetric(scoreDesc, prometheus.GaugeValue, float64(c.Score), c.Namespace, c.Policy, c.Name))
		}
	}
	x.scores.Store(&scores)
}

// Describe implements prometheus.Collector.
func (x *Inspector) Describe(out chan<- *prometheus.Desc) { out <- scoreDesc }

// Collect implements prometheus.Collector.
func (x *Inspector) Collect(out chan<- prometheus.Metric) {
	if scores := x.scores.Load(); scores != nil {
		for _, m := range *scores {
			out <- m
		}
	}
}
