package inspect

import (
	"context"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// refreshInterval bounds the work that scrapes can cause.
const refreshInterval, collectTimeout = time.Minute, 5 * time.Second

var scoreDesc = prometheus.NewDesc("mooring_controller_inspection_score",
	"Score of a database cluster in kubectl mooring inspect, from 0 to 100. Reported by the leader, and up to a minute old.",
	[]string{"namespace", "policy", "db_cluster"}, nil)

type collector struct {
	inspector *Inspector
	leading   func() bool

	mu      sync.Mutex
	expires time.Time
	scores  []prometheus.Metric
}

// Collector exports the scores while leading returns true. A standby has no measurements.
func (x *Inspector) Collector(leading func() bool) prometheus.Collector {
	return &collector{inspector: x, leading: leading}
}

func (c *collector) Describe(out chan<- *prometheus.Desc) { out <- scoreDesc }

func (c *collector) Collect(out chan<- prometheus.Metric) {
	if !c.leading() {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := c.inspector.Now(); now.After(c.expires) {
		c.scores, c.expires = c.inspect(), now.Add(refreshInterval)
	}
	for _, m := range c.scores {
		out <- m
	}
}

func (c *collector) inspect() (scores []prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), collectTimeout)
	defer cancel()
	all, err := c.inspector.inspect(ctx, "", "")
	if err != nil {
		return nil // an error would fail the whole scrape
	}
	for _, x := range all.Clusters {
		scores = append(scores,
			prometheus.MustNewConstMetric(scoreDesc, prometheus.GaugeValue, float64(x.Score), x.Namespace, x.Policy, x.Name))
	}
	return scores
}
