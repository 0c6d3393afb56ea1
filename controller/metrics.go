package controller

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/fleet"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// metrics are the controller's own figures.
type metrics struct {
	reconciles *prometheus.CounterVec
	errors     *prometheus.CounterVec
	duration   *prometheus.HistogramVec
	started    prometheus.Histogram
	epoch      prometheus.Gauge
	leader     prometheus.Gauge
	topologies *prometheus.GaugeVec
	reviews    *prometheus.CounterVec
	scheduled  *prometheus.CounterVec
	unwritten  prometheus.Counter
	moves      *prometheus.CounterVec
}

func newMetrics(reg prometheus.Registerer) *metrics {
	m := &metrics{
		reconciles: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "mooring_controller_reconciles_total", Help: "Turns of the loop, by the kind of what was looked at.",
		}, []string{"kind"}),
		errors: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "mooring_controller_reconcile_errors_total", Help: "Turns that failed and are repeated, by kind.",
		}, []string{"kind"}),
		duration: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "mooring_controller_reconcile_seconds", Help: "How long a turn took, by kind.", Buckets: []float64{.001, .01, .1, 1, 10},
		}, []string{"kind"}),
		started: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "mooring_controller_fault_start_seconds", Help: "Time from the first look at an experiment until its fault was in force on every target.",
			Buckets: []float64{.01, .025, .05, .1, .25, .5, 1, 2, 5, 10},
		}),
		epoch: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "mooring_controller_epoch", Help: "Fencing epoch under which this controller leads, 0 when it does not.",
		}),
		leader: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "mooring_controller_leader", Help: "1 when this controller leads.",
		}),
		topologies: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "mooring_controller_node_topologies",
			Help: "Nodes with an agent by their NodeResourceTopology: published, foreign (somebody else's), waiting (none yet) or not_served (the API server has no such resource); absent without --node-topologies.",
		}, []string{"state"}),
		reviews: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "mooring_controller_webhook_reviews_total",
			Help: "Objects that the API server asked about, by kind and result: allowed, warned, refused or unknown.",
		}, []string{"kind", "result"}),
		scheduled: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "mooring_controller_extender_answers_total",
			Help: "Times that the scheduler asked for the nodes of a pod, by result: undeclared (no instance), open (some may have it), stopped (none may), let_in (none may, but it is not new) or unknown.",
		}, []string{"result"}),
		unwritten: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "mooring_controller_report_write_errors_total",
			Help: "Reports that could not be written to where --reports says, each time that it was tried.",
		}),
		moves: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "mooring_controller_numa_moves_total",
			Help: "Instances that were to change their NUMA node for a NodePool, by result: begun, refused (by the agent), moved or failed.",
		}, []string{"result"}),
	}
	reg.MustRegister(m.reconciles, m.errors, m.duration, m.started, m.epoch, m.leader, m.topologies, m.reviews, m.scheduled, m.unwritten, m.moves)
	return m
}

// turn notes one turn of the loop.
func (m *metrics) turn(k kind, took time.Duration, err error) {
	m.reconciles.WithLabelValues(string(k)).Inc()
	m.duration.WithLabelValues(string(k)).Observe(took.Seconds())
	if err != nil {
		m.errors.WithLabelValues(string(k)).Inc()
	}
}

// countTopologies notes how many nodes are in which state.
func (m *metrics) countTopologies(states map[string]int) {
	for _, s := range []string{"published", "foreign", "waiting", "not_served"} {
		m.topologies.WithLabelValues(s).Set(float64(states[s]))
	}
}

// gauges are the figures that are looked up when they are asked for.
type gauges struct {
	// read lists from the cache; nil before that is synced.
	read func() client.Reader
	// depth is the length of the queue.
	depth func() int
	// agents counts agents by state.
	agents func() map[string]int
	// without counts those of the nodes that have no agent.
	without func(nodes map[string]bool) int
	// expires is when the certificate for agents does, zero while there is none.
	expires func() time.Time

	queue, byState, experiments, resizes, percent, lost, policies, dead, unconfirmed, certificate *prometheus.Desc
}

func newGauges(read func() client.Reader, depth func() int, agents func() map[string]int, without func(map[string]bool) int, expires func() time.Time) *gauges {
	return &gauges{
		read: read, depth: depth, agents: agents, without: without, expires: expires,
		queue:       prometheus.NewDesc("mooring_controller_queue_depth", "Keys waiting for a turn.", nil, nil),
		byState:     prometheus.NewDesc("mooring_controller_agents", "Agents by state, on the controller that leads, without those that were connected within the last five minutes and may be starting again. AgentMissing counts nodes that have instances of a DatabasePolicy and no agent.", []string{"state"}, nil),
		experiments: prometheus.NewDesc("mooring_controller_experiments", "ChaosExperiments by phase.", []string{"phase"}, nil),
		resizes:     prometheus.NewDesc("mooring_controller_resizes", "InstanceResizes by phase.", []string{"phase"}, nil),
		percent:     prometheus.NewDesc("mooring_controller_resize_percent", "How much of the way of an InstanceResize that is under way is behind it.", []string{"namespace", "resize"}, nil),
		lost:        prometheus.NewDesc("mooring_controller_lost_sizes", "Sizes that an InstanceResize gave instances and that are lost, because their pods were made anew from a template with another one; absent where there are none.", []string{"namespace", "policy"}, nil),
		policies:    prometheus.NewDesc("mooring_controller_policies", "DatabasePolicies.", nil, nil),
		dead:        prometheus.NewDesc("mooring_controller_dead_instances", "Instances of a DatabasePolicy that are reported dead: their servers answer neither their own node nor two others.", []string{"namespace", "policy"}, nil),
		unconfirmed: prometheus.NewDesc("mooring_controller_unconfirmed_deaths", "1 while an instance of a DatabasePolicy looks dead and fewer than two other nodes have an agent that can say whether it is.", []string{"namespace", "policy"}, nil),
		certificate: prometheus.NewDesc("mooring_controller_certificate_expiration_timestamp_seconds", "When the certificate expires that this controller shows agents, in seconds since the epoch; absent while there is none. It can ask none of them after that.", nil, nil),
	}
}

// Describe implements prometheus.Collector.
func (g *gauges) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{g.queue, g.byState, g.experiments, g.resizes, g.percent, g.lost, g.policies, g.dead, g.unconfirmed, g.certificate} {
		out <- d
	}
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
	var experiments v1alpha1.ChaosExperimentList
	if reader.List(ctx, &experiments) == nil {
		counts := map[v1alpha1.ExperimentPhase]int{}
		for i := range experiments.Items {
			counts[experiments.Items[i].Status.Phase]++
		}
		for phase, n := range counts {
			gauge(g.experiments, n, orNew(string(phase)))
		}
	}
	var resizes v1alpha1.InstanceResizeList
	if reader.List(ctx, &resizes) == nil {
		counts := map[v1alpha1.ResizePhase]int{v1alpha1.ResizeFailed: 0} // an alert sees the first one by that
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
	if reader.List(ctx, &policies) == nil {
		gauge(g.policies, len(policies.Items))
		nodes := map[string]bool{}
		for i := range policies.Items {
			p := &policies.Items[i]
			gauge(g.dead, reportedDead(p), p.Namespace, p.Name)
			gauge(g.unconfirmed, reportedUnconfirmed(p), p.Namespace, p.Name)
			for _, in := range p.Status.Instances {
				nodes[in.Node] = true
			}
		}
		delete(nodes, "") // of pods that are not scheduled yet
		if n := g.without(nodes); n > 0 {
			gauge(g.byState, n, string(fleet.Missing))
		}
	}
}

func orNew(phase string) string {
	if phase == "" {
		return "New"
	}
	return phase
}
