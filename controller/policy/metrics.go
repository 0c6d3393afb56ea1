package policy

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

var (
	shardsMetric = prometheus.NewDesc("mooring_controller_shards", "Known shards of a database cluster.",
		[]string{"namespace", "policy", "db_cluster"}, nil)
	shardIncidentMetric = prometheus.NewDesc("mooring_controller_shard_incident",
		"1 while a shard has an incident. The state is no-spare-copy, no-primary, two-primaries, no-members or unreachable. Otherwise absent.",
		[]string{"namespace", "policy", "db_cluster", "shard", "state"}, nil)
)

// DescribeMetrics sends the descriptions of the metrics that CollectMetrics sends.
func DescribeMetrics(out chan<- *prometheus.Desc) {
	out <- shardsMetric
	out <- shardIncidentMetric
}

// CollectMetrics sends the metrics of a policy's shards.
func CollectMetrics(p *v1alpha1.DatabasePolicy, out chan<- prometheus.Metric) {
	shards := map[string]float64{}
	for i := range p.Status.ShardStates {
		s := &p.Status.ShardStates[i]
		cluster := p.Namespace + "/" + s.Cluster
		if s.Name != "" && s.State != "" {
			shards[cluster]++
		}

		for _, in := range []*v1alpha1.Incident{OpenShardIncident(p.Status.Incidents, s), OpenRouteIncident(p.Status.Incidents, s)} {
			if in == nil {
				continue
			}
			out <- prometheus.MustNewConstMetric(shardIncidentMetric, prometheus.GaugeValue, 1,
				p.Namespace, p.Name, cluster, s.Name, in.Kind)
		}
	}

	for cluster, n := range shards {
		out <- prometheus.MustNewConstMetric(shardsMetric, prometheus.GaugeValue, n, p.Namespace, p.Name, cluster)
	}
}
