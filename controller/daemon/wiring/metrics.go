package wiring

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/policy"
	"github.com/mooring-dev/mooring/controller/resources/autoscale"
)

// Metrics describe reconciliations and leadership.
type Metrics struct {
	reconciles *prometheus.CounterVec
	errors     *prometheus.CounterVec
	duration   *prometheus.HistogramVec
	Epoch      prometheus.Gauge
	Leader     prometheus.Gauge
}

func newMetrics(reg prometheus.Registerer) *Metrics {
	m := &Metrics{
		reconciles: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "mooring_controller_reconciles_total", Help: "Reconciliations, by kind of object.",
		}, []string{"kind"}),
		errors: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "mooring_controller_reconcile_errors_total", Help: "Reconciliations that failed and are retried, by kind of object.",
		}, []string{"kind"}),
		duration: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "mooring_controller_reconcile_seconds",
			Help:    "Duration of a reconciliation, by kind of object.",
			Buckets: []float64{.001, .01, .1, 1, 10},
		}, []string{"kind"}),
		Epoch: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "mooring_controller_epoch", Help: "Fencing epoch of this controller while it is the leader, otherwise 0.",
		}),
		Leader: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "mooring_controller_leader", Help: "1 if this controller is the leader, otherwise 0.",
		}),
	}
	reg.MustRegister(m.reconciles, m.errors, m.duration, m.Epoch, m.Leader)
	return m
}

// Observe records one reconciliation.
func (m *Metrics) Observe(k Kind, took time.Duration, err error) {
	m.reconciles.WithLabelValues(string(k)).Inc()
	m.duration.WithLabelValues(string(k)).Observe(took.Seconds())
	if err != nil {
		m.errors.WithLabelValues(string(k)).Inc()
	}
}

// gauges are the metrics that are computed at each scrape.
type gauges struct {
	// read returns the cache, or nil until it has synced.
	read func() client.Reader
	// depth is the length of the queue.
	depth func() int
	// agents counts agents by state.
	agents func() map[string]int
	// without counts how many of the given nodes have no agent.
	without func(nodes map[string]bool) int
	// expires returns when the client certificate expires, or zero if none is loaded.
	expires func() time.Time

	queue, byState, experiments, resizes, percent, lost, policies, dead, unconfirmed, certificate, killSwitch, underTest *prometheus.Desc

	targeted *prometheus.Desc
}

// NewGauges returns the collector of the metrics that are computed at each scrape.
func NewGauges(
	read func() client.Reader, depth func() int, agents func() map[string]int, without func(map[string]bool) int, expires func() time.Time,
) prometheus.Collector {
	return &gauges{
		read: read, depth: depth, agents: agents, without: without, expires: expires,
		queue: prometheus.NewDesc("mooring_controller_queue_depth", "Items waiting in the work queue.", nil, nil),
		byState: prometheus.NewDesc("mooring_controller_agents",
			"Agents by connection state, reported by the leader. Excludes disconnected agents that were connected in the last five minutes and may be restarting. AgentMissing counts nodes that run instances of a DatabasePolicy but no agent.", []string{"state"}, nil),
		experiments: prometheus.NewDesc("mooring_controller_experiments", "ChaosExperiments by phase.", []string{"phase"}, nil),
		underTest: prometheus.NewDesc("mooring_controller_cluster_under_experiment",
			"1 while an experiment has a fault in this database cluster, and for a minute after it. Otherwise absent.",
			[]string{"namespace", "db_cluster"}, nil),
		resizes: prometheus.NewDesc("mooring_controller_resizes", "InstanceResizes by phase.", []string{"phase"}, nil),
		percent: prometheus.NewDesc("mooring_controller_resize_percent", "Progress of a running InstanceResize, in percent.",
			[]string{"namespace", "resize"}, nil),
		lost: prometheus.NewDesc("mooring_controller_lost_sizes",
			"Instances that lost the size set by an InstanceResize because their pods were recreated from a template with a different size. Absent if there are none.", []string{"namespace", "policy"}, nil),
		policies: prometheus.NewDesc("mooring_controller_policies", "DatabasePolicies.", nil, nil),
		dead: prometheus.NewDesc("mooring_controller_dead_instances",
			"Instances of a DatabasePolicy that are reported dead: the server responds neither to its own node nor to two other nodes.",
			[]string{"namespace", "policy"}, nil),
		unconfirmed: prometheus.NewDesc("mooring_controller_unconfirmed_deaths",
			"1 while an instance of a DatabasePolicy appears dead and fewer than two other nodes have an agent that can confirm it.",
			[]string{"namespace", "policy"}, nil),
		killSwitch: prometheus.NewDesc("mooring_controller_kill_switch",
			"1 while the kill switch (spec.chaos.halt of MooringConfig) is on, otherwise 0. Absent if the controller cannot read it.",
			nil, nil),
		certificate: prometheus.NewDesc("mooring_controller_certificate_expiration_timestamp_seconds",
			"Expiration time of the client certificate that this controller presents to agents, in seconds since the epoch. The controller cannot connect to agents after this time. Absent if no certificate is loaded.", nil, nil),

		targeted: prometheus.NewDesc("mooring_controller_pod_under_experiment",
			"1 while an experiment has a fault in this pod, and for a minute after it. Otherwise absent.",
			[]string{"namespace", "db_cluster", "pod"}, nil),
	}
}

// Describe implements prometheus.Collector.
func (g *gauges) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		g.queue, g.byState, g.experiments, g.resizes, g.percent, g.lost, g.policies, g.dead, g.unconfirmed, g.certificate, g.killSwitch,
		g.underTest, g.targeted,
	} {
		out <- d
	}
	autoscale.DescribeMetrics(out)
	policy.DescribeMetrics(out)
}

// Collect implements prometheus.Collector.
func (g *gauges) Collect(out chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v int, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(v), labels...)
	}
	gauge(g.queue, g.depth())
	for state, n := range g.agents() {
		gauge(g.byState, n, state)
	}
	if t := g.expires(); !t.IsZero() {
		gauge(g.certificate, int(t.Unix()))
	}

	reader := g.read()
	if reader == nil {
		return
	}

	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if c, err := kube.ChaosConfig(ctx, reader); err == nil {
		on := 0
		if c.Halt {
			on = 1
		}
		gauge(g.killSwitch, on)
	}

	var experiments v1alpha1.ChaosExperimentList
	if reader.List(ctx, &experiments, kube.NoCopy) == nil {
		for cluster, pods := range clustersUnderExperiment(experiments.Items, time.Now()) {
			gauge(g.underTest, 1, cluster.Namespace, cluster.String())
			for _, pod := range pods {
				gauge(g.targeted, 1, cluster.Namespace, cluster.String(), pod)
			}
		}

		counts := map[v1alpha1.ExperimentPhase]int{}
		for i := range experiments.Items {
			counts[experiments.Items[i].Status.Phase]++
		}

		for phase, n := range counts {
			gauge(g.experiments, n, orNew(string(phase)))
		}
	}

	var resizes v1alpha1.InstanceResizeList
	if reader.List(ctx, &resizes, kube.NoCopy) == nil {
		counts := map[v1alpha1.ResizePhase]int{v1alpha1.ResizeFailed: 0} // start at 0, so that an alert detects the first failure
		lost := map[[2]string]int{}
		for i := range resizes.Items {
			z := &resizes.Items[i]
			counts[z.Status.Phase]++
			if z.Status.Phase == v1alpha1.ResizeRunning {
				gauge(g.percent, int(z.Status.Percent), z.Namespace, z.Name)
			}
			for j := range z.Status.Targets {
				if z.Status.Targets[j].TemplateSize != nil {
					lost[[2]string{z.Namespace, z.Spec.Target.Policy}]++
				}
			}
		}

		for of, n := range lost {
			gauge(g.lost, n, of[0], of[1])
		}

		for phase, n := range counts {
			gauge(g.resizes, n, orNew(string(phase)))
		}
	}

	var policies v1alpha1.DatabasePolicyList
	if reader.List(ctx, &policies, kube.NoCopy) == nil {
		gauge(g.policies, len(policies.Items))
		nodes := map[string]bool{}
		for i := range policies.Items {
			p := &policies.Items[i]
			autoscale.CollectMetrics(p, out)
			policy.CollectMetrics(p, out)
			gauge(g.dead, policy.ReportedDead(p), p.Namespace, p.Name)
			gauge(g.unconfirmed, policy.ReportedUnconfirmed(p), p.Namespace, p.Name)
			for _, in := range p.Status.Instances {
				nodes[in.Node] = true
			}
		}

		delete(nodes, "") // unscheduled pods have no node
		if n := g.without(nodes); n > 0 {
			gauge(g.byState, n, string(fleet.Missing))
		}
	}
}

// clustersUnderExperiment returns the targeted pods of each cluster. It includes faults that ended in the last minute, so
// that a scrape sees even a short one. The deadline keeps an experiment that never finishes from muting alerts.
func clustersUnderExperiment(all []v1alpha1.ChaosExperiment, now time.Time) map[client.ObjectKey][]string {
	clusters := map[client.ObjectKey][]string{}
	for i := range all {
		for _, t := range all[i].Status.Targets {
			end := kube.TimeOf(cmp.Or(t.EndedAt, t.Deadline))
			key := client.ObjectKey{Namespace: all[i].Namespace, Name: t.Cluster}
			if t.StartedAt != nil && t.Cluster != "" && now.Before(end.Add(time.Minute)) && !slices.Contains(clusters[key], t.Pod) {
				clusters[key] = append(clusters[key], t.Pod)
			}
		}
	}
	return clusters
}

func orNew(phase string) string {
	if phase == "" {
		return "New"
	}
	return phase
}
