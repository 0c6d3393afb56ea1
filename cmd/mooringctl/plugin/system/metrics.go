package system

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/mooring-dev/mooring/cmd/internal/metricsauth"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// MaxConcurrentQueries limits how many agents are queried concurrently.
const MaxConcurrentQueries = 16

// ReadMetrics reads the metrics of an agent or a controller through the API server. The result has at least those whose
// names have one of the prefixes.
func ReadMetrics(ctx context.Context, c *plugin.Client, s *plugin.Session, agent *corev1.Pod, prefixes ...string) (Metrics, error) {
	return ReadMetricsAt(ctx, c, s, agent, "metrics", prefixes...)
}

// ReadMetricsAt is ReadMetrics for metrics that an agent also serves at a path of their own.
func ReadMetricsAt(
	ctx context.Context, c *plugin.Client, s *plugin.Session, agent *corev1.Pod, path string, prefixes ...string,
) (Metrics, error) {
	program := "agent"
	port := metricsPort
	if agent.Labels[NameLabel] == ControllerName {
		program = "controller"
		port = controllerPort
	}

	data, err := read(ctx, c, s, agent, port, path, prefixes)
	switch {
	case apierrors.IsServiceUnavailable(err), apierrors.IsInternalError(err):
		return nil, plugin.Failf("%s %s on node %q is not responding on port %s: %w; see `kubectl -n %s logs %s`", program, agent.Name,
			agent.Spec.NodeName, port, err, c.SystemNamespace, agent.Name)
	case err != nil:
		return nil, c.APIError("read metrics of "+agent.Name, err)
	}

	parser := expfmt.NewTextParser(model.UTF8Validation)
	m, err := parser.TextToMetricFamilies(bytes.NewReader(data))
	if err != nil {
		return nil, plugin.Failf("read metrics of %s: %w", agent.Name, err)
	}
	return m, nil
}

// read prefers pods/proxy, which needs no controller. Only administrators have that permission, because it reaches
// every port of a node.
func read(ctx context.Context, c *plugin.Client, s *plugin.Session, pod *corev1.Pod, port, path string, prefixes []string) ([]byte, error) {
	if !s.ProxyForbidden.Load() {
		data, err := readerFor(s, pod).Read(ctx, c.SystemNamespace, pod.Name, port, path)
		if !apierrors.IsForbidden(err) {
			return data, err
		}
		s.ProxyForbidden.Store(true)
	}

	node := pod.Spec.NodeName
	switch {
	case port == controllerPort:
		node = ""
	case node == "":
		return nil, errors.New("the pod is not scheduled")
	}

	data, err := s.Relay.Read(ctx, s, c.SystemNamespace, node, prefixes)
	if errors.Is(err, query.ErrForbidden) { // the hint of a query names another role
		return nil, apierrors.NewForbidden(corev1.Resource("pods"), pod.Name,
			fmt.Errorf(`cannot create resource "diagnosticqueries" in namespace %s`, c.SystemNamespace))
	}
	return data, err
}

// readerFor decides for each pod, because agents differ during a rollout.
func readerFor(s *plugin.Session, pod *corev1.Pod) plugin.PodReader {
	for _, container := range pod.Spec.Containers {
		for _, arg := range container.Args {
			if strings.HasPrefix(arg, "--"+metricsauth.Flag) {
				return s.SecurePods
			}
		}
	}
	return s.Pods
}

// Metrics are the metrics of one agent, by name.
type Metrics map[string]*dto.MetricFamily

// Label returns the value of a label, or "" if it is missing.
func Label(m *dto.Metric, name string) string {
	for _, l := range m.GetLabel() {
		if l.GetName() == name {
			return l.GetValue()
		}
	}
	return ""
}

// FirstLabel returns a label value from the first series of a metric family.
func (f Metrics) FirstLabel(family, name string) string {
	if m := f[family].GetMetric(); len(m) > 0 {
		return Label(m[0], name)
	}
	return ""
}

// Value returns the value of the first series of a metric family, and whether that series exists.
func (f Metrics) Value(family string) (float64, bool) {
	m := f[family].GetMetric()
	if len(m) == 0 {
		return 0, false
	}
	return cmp.Or(m[0].GetGauge().GetValue(), m[0].GetCounter().GetValue(), m[0].GetUntyped().GetValue()), true
}

// Capabilities returns the results of an agent's capability checks.
func (m Metrics) Capabilities() []screen.Capability {
	details := map[string]string{}
	for _, series := range m["mooring_capability_info"].GetMetric() {
		details[Label(series, "name")] = Label(series, "detail")
	}

	var all []screen.Capability
	for _, series := range m["mooring_capability"].GetMetric() {
		name := Label(series, "name")
		all = append(all, screen.Capability{Name: name, OK: series.GetGauge().GetValue() == 1, Detail: details[name]})
	}
	return all
}
