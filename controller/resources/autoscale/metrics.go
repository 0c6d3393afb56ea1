package autoscale

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

var (
	wantedDesc = prometheus.NewDesc("mooring_controller_autoscale_wanted",
		"Size that autoscaling wants for an instance: cores for the resource cpu, and bytes for memory and volume.",
		[]string{"namespace", "policy", "pod", "resource"}, nil)
	obstacleDesc = prometheus.NewDesc("mooring_controller_autoscale_obstacle",
		"1 while something prevents or delays an automatic change. suffering is true if the instance's own measurements "+
			"call for growth, and its policy applies growth.",
		[]string{"namespace", "policy", "pod", "resource", "reason", "obstacle", "suffering"}, nil)
)

// suffers reports whether an instance lacks a resource. s may be nil.
func suffers(s *v1alpha1.ScalingStatus) bool { return s != nil && state.DemandReason(s.Reason).Grows() }

// DescribeMetrics sends the descriptions of the metrics of CollectMetrics.
func DescribeMetrics(out chan<- *prometheus.Desc) {
	out <- wantedDesc
	out <- obstacleDesc
}

// CollectMetrics exports status.autoscale of a policy.
func CollectMetrics(p *v1alpha1.DatabasePolicy, out chan<- prometheus.Metric) {
	for _, row := range p.Status.Autoscale {
		resources := map[string]*v1alpha1.ScalingStatus{
			"cpu":        row.CPU,
			"memory":     row.Memory,
			"volume":     row.Volume,
			"log-volume": row.LogVolume,
		}
		for name, s := range resources {
			labels := []string{p.Namespace, p.Name, row.Pod, name}
			if s != nil && s.Wanted != nil {
				out <- prometheus.MustNewConstMetric(wantedDesc, prometheus.GaugeValue, s.Wanted.AsApproximateFloat64(),
					labels...)
			}
			if s != nil && s.Obstacle != "" {
				suffering := strconv.FormatBool(suffers(s) && p.Spec.Autoscale.Acts())
				out <- prometheus.MustNewConstMetric(obstacleDesc, prometheus.GaugeValue, 1,
					append(labels, s.Reason, s.Obstacle, suffering)...)
			}
		}
	}
}
