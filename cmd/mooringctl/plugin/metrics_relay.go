package plugin

import (
	"context"
	"errors"
	"slices"
	"sync"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// maxRelayedNodes is the limit of one query.
const maxRelayedNodes = 64

// MetricsRelay reads metrics through the controller. That answers only a few queries per second, so the requests that
// arrive during one query share the next. The zero value is ready to use.
type MetricsRelay struct {
	// sending is held during a query.
	sending sync.Mutex

	mu sync.Mutex
	// next is the query that has not been sent yet, or nil.
	next *relayedQuery
}

type relayedQuery struct {
	selection v1alpha1.MetricsSelection
	result    func() (query.Metrics, error)
}

// Read returns the metrics of a node's agent, or of the controller if node is empty.
func (r *MetricsRelay) Read(ctx context.Context, c client.Client, namespace, node string, prefixes []string) ([]byte, error) {
	reply, err := r.join(ctx, c, namespace, node, prefixes).result()
	if err != nil {
		return nil, err
	}

	if problem := reply[node].Error; problem != "" {
		return nil, errors.New(problem)
	}
	return []byte(reply[node].Text), nil
}

// join adds a node to the next query. The context of its first request applies to all.
func (r *MetricsRelay) join(ctx context.Context, c client.Client, namespace, node string, prefixes []string) *relayedQuery {
	r.mu.Lock()
	defer r.mu.Unlock()

	q := r.next
	if q == nil || node == "" || len(q.selection.Nodes) == maxRelayedNodes || !slices.Equal(q.selection.Prefixes, prefixes) {
		q = &relayedQuery{selection: v1alpha1.MetricsSelection{Prefixes: prefixes}}
		q.result = sync.OnceValues(func() (query.Metrics, error) { return r.send(ctx, c, namespace, q) })
	}

	if node != "" {
		q.selection.Nodes = append(q.selection.Nodes, node)
		r.next = q
	}
	return q
}

func (r *MetricsRelay) send(ctx context.Context, c client.Client, namespace string, q *relayedQuery) (query.Metrics, error) {
	r.sending.Lock()
	defer r.sending.Unlock()

	r.mu.Lock()
	if r.next == q {
		r.next = nil
	}
	r.mu.Unlock()

	return query.KindMetrics.Ask(ctx, query.Remote{Kube: c}, namespace, query.MetricsRequest{Metrics: &q.selection})
}
