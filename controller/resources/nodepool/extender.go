package nodepool

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	corev1 "k8s.io/api/core/v1"
	extenderv1 "k8s.io/kube-scheduler/extender/v1"
)

const (
	// ExtenderService names the Service in the manifests and the EndpointSlice that routes it to the leader.
	ExtenderService = "mooring-extender"
	// maxRequestBytes is enough for a pod and the names of all nodes.
	maxRequestBytes = 8 << 20
)

// ExtenderFilter determines which nodes cannot accept a pod, and ranks the others; see nodepool.Filter.
type ExtenderFilter interface {
	Exclude(ctx context.Context, pod *corev1.Pod, nodes []string) (reasons map[string]string, result string, err error)
	Rank(ctx context.Context, pod *corev1.Pod, nodes []string) (scores map[string]int64, err error)
}

// Extender answers kube-scheduler.
type Extender struct {
	nodes     ExtenderFilter
	scheduled *prometheus.CounterVec
	log       *slog.Logger
}

// NewExtender returns an Extender and registers its metric.
func NewExtender(nodes ExtenderFilter, reg prometheus.Registerer, log *slog.Logger) *Extender {
	scheduled := promauto.With(reg).NewCounterVec(prometheus.CounterOpts{
		Name: "mooring_controller_extender_answers_total",
		Help: "Scheduler requests to filter the nodes for a pod, by result: undeclared (not a database instance), open (some nodes accept it), stopped (no node accepts it), let_in (no node accepts it, but it is not a new instance) or unknown.",
	}, []string{"result"})
	return &Extender{nodes: nodes, scheduled: scheduled, log: log}
}

// Handler serves the scheduler's verbs. It fails requests until ready reports that the cache has synced.
func (x *Extender) Handler(ready func() bool) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("POST /filter", verb(x, ready, x.filter))
	mux.Handle("POST /preempt", verb(x, ready, x.preempt))
	mux.Handle("POST /prioritize", verb(x, ready, x.prioritize))
	return mux
}

// errNoNames rejects requests that contain whole Node objects instead of names. In a large cluster, each
// such request would be several megabytes.
var errNoNames = errors.New("the request has no pod or no node names: set nodeCacheCapable to true in the scheduler's configuration")

// verb serves one type of request.
func verb[Q, A any](x *Extender, ready func() bool, answer func(context.Context, *Q) (*A, error)) http.HandlerFunc {
	return func(out http.ResponseWriter, in *http.Request) {
		if !ready() {
			http.Error(out, "the controller is not ready", http.StatusServiceUnavailable)
			return
		}

		var q Q
		var a *A
		err := json.NewDecoder(http.MaxBytesReader(out, in.Body, maxRequestBytes)).Decode(&q)
		if err == nil {
			a, err = answer(in.Context(), &q)
		}
		if err != nil {
			// The scheduler logs the HTTP status but not the body.
			x.log.Warn("failed to answer a scheduler request; the scheduler continues without the extender", "component", "extender",
				"verb", in.URL.Path, "err", err)
			x.scheduled.WithLabelValues("unknown").Inc()
			http.Error(out, err.Error(), http.StatusInternalServerError)
			return
		}

		out.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(out).Encode(a) // fails only if the scheduler has stopped waiting
	}
}

func (x *Extender) filter(ctx context.Context, q *extenderv1.ExtenderArgs) (*extenderv1.ExtenderFilterResult, error) {
	if q.Pod == nil || q.NodeNames == nil {
		return nil, errNoNames
	}
	closed, result, err := x.nodes.Exclude(ctx, q.Pod, *q.NodeNames)
	if err != nil {
		return nil, err
	}
	x.scheduled.WithLabelValues(result).Inc()
	open := slices.DeleteFunc(*q.NodeNames, func(node string) bool { return closed[node] != "" })
	// Report the excluded nodes as unresolvable, so that the scheduler does not preempt pods on them.
	return &extenderv1.ExtenderFilterResult{NodeNames: &open, FailedAndUnresolvableNodes: closed}, nil
}

// preempt removes the preemption candidates that filter rejects, so that the scheduler does not evict
// pods from a node that it cannot use.
func (x *Extender) preempt(ctx context.Context, q *extenderv1.ExtenderPreemptionArgs) (*extenderv1.ExtenderPreemptionResult, error) {
	if q.Pod == nil || q.NodeNameToMetaVictims == nil {
		return nil, errNoNames
	}
	closed, _, err := x.nodes.Exclude(ctx, q.Pod, slices.Collect(maps.Keys(q.NodeNameToMetaVictims)))
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(q.NodeNameToMetaVictims, func(node string, _ *extenderv1.MetaVictims) bool { return closed[node] != "" })
	return &extenderv1.ExtenderPreemptionResult{NodeNameToMetaVictims: q.NodeNameToMetaVictims}, nil
}

func (x *Extender) prioritize(ctx context.Context, q *extenderv1.ExtenderArgs) (*extenderv1.HostPriorityList, error) {
	if q.Pod == nil || q.NodeNames == nil {
		return nil, errNoNames
	}
	scores, err := x.nodes.Rank(ctx, q.Pod, *q.NodeNames)
	list := make(extenderv1.HostPriorityList, len(*q.NodeNames))
	for i, node := range *q.NodeNames {
		list[i] = extenderv1.HostPriority{Host: node, Score: scores[node]}
	}
	return &list, err
}
