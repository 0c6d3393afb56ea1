package exporter

import (
	"slices"
	"strings"
	"time"

	dto "github.com/prometheus/client_model/go"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// families lists all metric families, in the order of docs/reference/metrics.md. Register a new family
// here.
func families(classicBounds []time.Duration, protocol int) []family {
	return []family{
		statements(classicBounds),
		traffic(),
		connections(),
		transactions(),
		sessions(),
		digests(),
		instances(),
		gateways(),
		resources(),
		usage(),
		ioLatency(classicBounds),
		network(),
		space(),
		machine(),
		placement(),
		nodes(),
		pool(),
		advice(),
		isolation(),
		diagnosis(),
		alerting(),
		resizes(),
		faults(),
		capabilities(),
		probe(),
		records(),
		active(),
		engineCounters(),
		sources(),
		agent(protocol),
		waits(), // last, because it uses the remainder of maxSamples
	}
}

// family is a group of metrics that are filled together.
type family struct {
	name    string
	metrics []*metric
	// collect adds the family's series to the scrape. It must not modify s.snap.
	collect func(s *scrape)
}

// metric is the definition from which a metric is served and documented.
type metric struct {
	name   string
	typ    string // as docs/reference/metrics.md prints it
	help   string
	labels []string
	kind   dto.MetricType
	// sorted contains the indices of labels, ordered by name as Prometheus expects.
	sorted []int
	// omitted and sparse apply to the compact set.
	omitted, sparse bool
}

func gauge(name, help string, labels ...string) *metric {
	return declare("gauge", dto.MetricType_GAUGE, name, help, labels)
}

func counter(name, help string, labels ...string) *metric {
	return declare("counter", dto.MetricType_COUNTER, name, help, labels)
}

func declare(typ string, kind dto.MetricType, name, help string, labels []string) *metric {
	m := &metric{name: name, typ: typ, help: help, labels: labels, kind: kind}
	m.omitted = matchesAny(compactOmitted, name)
	m.sparse = matchesAny(compactSparse, name)
	for i := range labels {
		m.sorted = append(m.sorted, i)
	}
	slices.SortFunc(m.sorted, func(a, b int) int { return strings.Compare(labels[a], labels[b]) })
	return m
}

// instanceLabels returns the names of the labels that identify an instance, followed by more.
func instanceLabels(more ...string) []string {
	return append([]string{"namespace", "pod", "container", "instance"}, more...)
}

// labelValues returns the values of instanceLabels. Namespace, pod and
// container are empty for an instance outside Kubernetes.
func labelValues(in *state.Instance, more ...string) []string {
	return append([]string{in.Namespace, in.Pod, in.Container, in.ID}, more...)
}

// labelsByID returns a function that looks up an instance's label values by ID. For an instance that no
// longer exists, only the ID is set.
func labelsByID(snap *state.Snapshot) func(id string, more ...string) []string {
	byID := make(map[string]*state.Instance, len(snap.Instances))
	for i := range snap.Instances {
		byID[snap.Instances[i].ID] = &snap.Instances[i].Instance
	}
	return func(id string, more ...string) []string {
		if in := byID[id]; in != nil {
			return labelValues(in, more...)
		}
		return labelValues(&state.Instance{ID: id}, more...)
	}
}

func boolean(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// seconds returns t as Unix time in seconds.
func seconds(t time.Time) float64 { return float64(t.UnixMicro()) / 1e6 }
