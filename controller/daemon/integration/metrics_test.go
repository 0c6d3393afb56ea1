package integration

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
)

// gauge is what a scrape finds of a metric that is looked up then, a value for each series.
func (w *world) gauge(name string) (values []float64) {
	w.Helper()
	for _, m := range w.scrape(name) {
		values = append(values, m.GetGauge().GetValue())
	}
	return values
}

// gaugeLabels returns the value of one label in each series.
func (w *world) gaugeLabels(name, label string) (values []string) {
	w.Helper()
	for _, m := range w.scrape(name) {
		for _, pair := range m.GetLabel() {
			if pair.GetName() == label {
				values = append(values, pair.GetValue())
			}
		}
	}
	return values
}

func (w *world) scrape(name string) []*dto.Metric {
	w.Helper()
	without := func(nodes map[string]bool) (n int) {
		for node := range nodes {
			if _, there := w.agents.nodes[node]; !there {
				n++
			}
		}
		return n
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(wiring.NewGauges(func() client.Reader { return w.kube }, func() int { return 0 },
		func() map[string]int { return nil }, without, func() time.Time { return w.expires }))
	all, err := registry.Gather()
	require.NoError(w, err)
	for _, f := range all {
		if f.GetName() == name {
			return f.GetMetric()
		}
	}
	return nil
}

func TestTheMetricCountsInstancesThatAreReportedDead(t *testing.T) {
	const dead = "mooring_controller_dead_instances"
	w := fallen(t)
	w.looks()
	require.Equal(t, []float64{0}, w.gauge(dead), "one that is suspected pages nobody")
	w.after(lookTwice)
	w.looks()
	require.Equal(t, []float64{1}, w.gauge(dead))
	w.fresh()
	require.Equal(t, []float64{1}, w.gauge(dead), "the next controller says so before it has looked")
	w.setReady(corev1.ConditionTrue)
	w.found().Active = nil
	w.looks()
	require.Equal(t, []float64{0}, w.gauge(dead))
}

func TestMetricReportsUnconfirmedFailures(t *testing.T) {
	const name = "mooring_controller_unconfirmed_deaths"
	w := fallen(t)
	w.looks()
	require.Equal(t, []float64{0}, w.gauge(name), "two others can")
	w = fallen(t)
	w.agents.nodes["n0"].err = errors.New("gone")
	for range 3 {
		w.looks()
		require.Equal(t, []float64{1}, w.gauge(name))
		require.Equal(t, []float64{0}, w.gauge("mooring_controller_dead_instances"))
		w.after(lookTwice)
	}

	w.agents.reach = func(string, string) (bool, error) { return true, nil }
	w.looks()
	require.Equal(t, []float64{0}, w.gauge(name), "it lives")
}

func TestTheMetricSaysWhenTheCertificateExpires(t *testing.T) {
	const name = "mooring_controller_certificate_expiration_timestamp_seconds"
	w := newWorld(t)
	require.Empty(t, w.gauge(name), "none is not one that expired long ago")
	w.expires = w.clock
	require.Equal(t, []float64{float64(w.clock.Unix())}, w.gauge(name))
}

func TestANodeWithInstancesAndNoAgentIsCounted(t *testing.T) {
	w := fallen(t)
	w.looks()
	require.Empty(t, w.gauge("mooring_controller_agents"))
	delete(w.agents.nodes, "n1")
	require.Equal(t, []float64{1}, w.gauge("mooring_controller_agents"))
}

func TestTheKillSwitchIsAMetric(t *testing.T) {
	const name = "mooring_controller_kill_switch"
	w := newWorld(t)
	require.Equal(t, []float64{0}, w.gauge(name), "without a MooringConfig")
	w.halt()
	require.Equal(t, []float64{1}, w.gauge(name))
	w.hooks.Get = func(context.Context, client.WithWatch, client.ObjectKey, client.Object, ...client.GetOption) error {
		return errors.New("not synced")
	}
	require.Empty(t, w.gauge(name), "unknown is not off")
}

func TestAClusterIsUnderAnExperimentOnlyAroundItsFault(t *testing.T) {
	now := time.Now()
	past := kube.MicroTime(now.Add(-time.Hour))
	recent := kube.MicroTime(now.Add(-time.Second))
	future := kube.MicroTime(now.Add(time.Hour))
	var e v1alpha1.ChaosExperiment
	e.Namespace = "db"
	e.Status.Targets = []v1alpha1.ChaosTargetStatus{
		{Cluster: "active", Pod: "a", StartedAt: past, Deadline: future},
		{Cluster: "active", Pod: "next"},
		{Cluster: "short", Pod: "b", StartedAt: recent, EndedAt: recent},
		{Cluster: "planned", Deadline: future},
		{Cluster: "aborted", StartedAt: past, Deadline: future, EndedAt: past},
		{Cluster: "stuck", StartedAt: past, Deadline: past},
	}
	w := newWorld(t)
	for _, name := range []string{"first", "second"} {
		e.Name = name
		require.NoError(t, w.kube.Create(t.Context(), e.DeepCopy()))
	}

	require.Equal(t, []string{"db/active", "db/short"}, w.gaugeLabels("mooring_controller_cluster_under_experiment", "db_cluster"))
	require.Equal(t, []string{"db/active", "db/short"}, w.gaugeLabels("mooring_controller_pod_under_experiment", "db_cluster"))
	require.Equal(t, []string{"a", "b"}, w.gaugeLabels("mooring_controller_pod_under_experiment", "pod"))
}
