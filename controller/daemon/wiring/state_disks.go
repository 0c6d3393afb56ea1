package wiring

import "github.com/prometheus/client_golang/prometheus"

var stateDiskFailing = prometheus.NewDesc("mooring_controller_state_disk_failing",
	"1 while the state disk of this node's agent is full, read-only or stalled, so that no change can start there. "+
		"Otherwise absent. Reported by the leader.",
	[]string{"node"}, nil)

// StateDisks is the collector of the nodes that its function lists as having a failing state disk.
type StateDisks func() []string

// Describe implements prometheus.Collector.
func (StateDisks) Describe(out chan<- *prometheus.Desc) { out <- stateDiskFailing }

// Collect implements prometheus.Collector.
func (failing StateDisks) Collect(out chan<- prometheus.Metric) {
	for _, node := range failing() {
		out <- prometheus.MustNewConstMetric(stateDiskFailing, prometheus.GaugeValue, 1, node)
	}
}
