package monitor

import (
	"regexp"
	"slices"
	"sync"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/bpf/probe"
)

// maxExemplars bounds the exemplars of one latency histogram.
const maxExemplars = 8

// traceparent matches a W3C trace context: version, trace ID, parent span ID and flags.
var traceparent = regexp.MustCompile(`^[0-9a-f]{2}-([0-9a-f]{32})-([0-9a-f]{16})-[0-9a-f]{2}$`)

// exemplars keeps the latest traces of each latency histogram. It is safe for concurrent use.
type exemplars struct {
	mu     sync.Mutex
	latest map[histogramKey][]state.Exemplar
	// added has the instances with new exemplars.
	added map[string]bool
}

type histogramKey struct {
	instance, operation string
	failed              bool
}

func (x *exemplars) add(r *probe.Record) {
	ids := traceparent.FindStringSubmatch(r.Traceparent)
	if ids == nil {
		return
	}

	x.mu.Lock()
	defer x.mu.Unlock()
	if x.latest == nil {
		x.latest = map[histogramKey][]state.Exemplar{}
		x.added = map[string]bool{}
	}

	x.added[r.ID] = true
	key := histogramKey{r.ID, r.Operation, r.Error}
	kept := x.latest[key]
	kept = kept[max(0, len(kept)-maxExemplars+1):]
	x.latest[key] = append(kept, state.Exemplar{TraceID: ids[1], SpanID: ids[2], Duration: r.Duration, Time: r.Ended})
}

func (x *exemplars) of(key histogramKey) []state.Exemplar {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.Clone(x.latest[key])
}

// takeAdded reports whether an instance has got an exemplar since the last call.
func (x *exemplars) takeAdded(id string) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	defer delete(x.added, id)
	return x.added[id]
}

// retain forgets the exemplars of instances that are gone.
func (x *exemplars) retain(instances []state.Instance) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for key := range x.latest {
		if !slices.ContainsFunc(instances, func(in state.Instance) bool { return in.ID == key.instance }) {
			delete(x.latest, key)
			delete(x.added, key.instance)
		}
	}
}
