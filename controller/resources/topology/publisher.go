package topology

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

const (
	// syncInterval and maxWrites limit the writes to five per second in the whole cluster.
	syncInterval = 5 * time.Second
	maxWrites    = 25
	// tolerance is the fraction of a zone's capacity that must change to trigger a write. Smaller
	// changes are written after maxAge.
	tolerance = 0.01
	maxAge    = 10 * time.Minute
	// maxSilence is how long a node may go unreported before its object is deleted.
	maxSilence = 10 * time.Minute
	// listInterval is how often all objects are listed, in pages of pageSize.
	listInterval = 10 * time.Minute
	pageSize     = 500
	// retryInterval applies after a failed write, and while the CRD is missing.
	retryInterval = time.Minute
)

// Agents reads the status of the node agents.
type Agents interface {
	Status(node string) (fleet.Status, error)
}

// Publisher maintains one NodeResourceTopology for each node. It is not safe for concurrent use.
type Publisher struct {
	kube      *kube.Client
	agents    Agents
	inventory *inventory.Inventory
	states    *prometheus.GaugeVec
	errors    *prometheus.CounterVec
	log       *slog.Logger
	now       func() time.Time

	// listed is when all objects were last listed. Zero forces a new list.
	listed time.Time
	known  map[string]*knownTopology
	// missing is true if the CRD was not installed at the last list.
	missing bool
}

// NewPublisher returns a Publisher and registers its metric. It counts failed writes in reconcileErrors.
func NewPublisher(
	c *kube.Client, agents Agents, inv *inventory.Inventory, reconcileErrors *prometheus.CounterVec,
	reg prometheus.Registerer, log *slog.Logger, now func() time.Time,
) *Publisher {
	states := promauto.With(reg).NewGaugeVec(prometheus.GaugeOpts{
		Name: "mooring_controller_node_topologies",
		Help: "Nodes with an agent, by the state of their NodeResourceTopology: published, foreign (written by another program), waiting (not written yet) or not_served (the CRD is not installed). Absent without --node-topologies.",
	}, []string{"state"})
	return &Publisher{kube: c, agents: agents, inventory: inv, states: states, errors: reconcileErrors, log: log, now: now}
}

// ResetTerm forgets the known objects, which another leader may change, and clears the metric.
func (pub *Publisher) ResetTerm() {
	pub.listed = time.Time{}
	pub.known = nil
	pub.states.Reset()
}

func (pub *Publisher) countTopologies(states map[string]int) {
	for _, s := range []string{"published", "foreign", "waiting", "not_served"} {
		pub.states.WithLabelValues(s).Set(float64(states[s]))
	}
}

// knownTopology is one existing object.
type knownTopology struct {
	version string // its resource version
	ours    bool
	content *nodeTopology
	// written is when the object was written or first seen, and heard is when its agent last reported.
	written, heard time.Time
}

// topologyWrite is a pending change to one node's object. A nil content deletes the object.
type topologyWrite struct {
	node    string
	content *nodeTopology
	old     *knownTopology // nil for a new one
}

// Reconcile writes the objects that are due, for all nodes. It ignores the name.
func (pub *Publisher) Reconcile(ctx context.Context, _ types.NamespacedName) (time.Duration, error) {
	nodes, err := pub.inventory.AgentNodes(ctx, func(agent *corev1.Pod) bool { return !kube.PodTerminated(agent) })
	if err != nil {
		return 0, err
	}
	if pub.now().Sub(pub.listed) >= listInterval {
		if err := pub.listTopologies(ctx); err != nil {
			return 0, err
		}
	}

	states := map[string]int{}
	if pub.missing {
		states["not_served"] = len(nodes)
		pub.countTopologies(states)
		return retryInterval, nil
	}

	due := pub.dueTopologies(nodes)
	var failed []error
	for _, w := range due[:min(len(due), maxWrites)] {
		if err := pub.writeTopology(ctx, w); err != nil {
			failed = append(failed, err)
		}
	}

	for _, node := range nodes {
		switch k := pub.known[node]; {
		case k == nil:
			states["waiting"]++
		case k.ours:
			states["published"]++
		default:
			states["foreign"]++
		}
	}

	pub.countTopologies(states)
	if len(failed) > 0 && ctx.Err() == nil {
		// Returning the error would repeat the reconciliation and all its writes immediately.
		pub.errors.WithLabelValues("topology").Inc()
		pub.log.Error("failed to write NodeResourceTopologies, will retry in a minute",
			"component", "topology", "nodes", len(failed), "err", failed[0])
		return retryInterval, nil
	}
	return syncInterval, nil
}

// listTopologies lists the existing objects. A missing CRD is logged once and is not an error.
func (pub *Publisher) listTopologies(ctx context.Context) error {
	now := pub.now()
	found := map[string]*knownTopology{}
	for more := ""; ; {
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(topologyKind().GroupVersion().WithKind(topologyKind().Kind + "List"))
		err := pub.kube.Live.List(ctx, list, client.Limit(pageSize), client.Continue(more))
		if meta.IsNoMatchError(err) || apierrors.IsNotFound(err) {
			if !pub.missing {
				pub.log.Warn("NodeResourceTopologies are not published: install their CRD from scheduler-plugins, or remove --node-topologies",
					"component", "topology", "err", err)
			}
			pub.missing = true
			pub.known = nil
			return nil
		}
		if err != nil {
			return fmt.Errorf("list node topologies: %w", err)
		}
		for i := range list.Items {
			o := &list.Items[i]
			found[o.GetName()] = pub.seen(o, now)
		}

		more = list.GetContinue()
		if more == "" {
			break
		}
	}
	pub.missing = false
	pub.known = found
	pub.listed = now
	return nil
}

func (pub *Publisher) seen(o *unstructured.Unstructured, now time.Time) *knownTopology {
	k := &knownTopology{version: o.GetResourceVersion(), ours: isOurs(o), written: now, heard: now}
	if !k.ours {
		return k
	}
	if old := pub.known[o.GetName()]; old != nil && old.ours {
		k.written = old.written
		k.heard = old.heard
	}

	k.content = &nodeTopology{}
	if runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, k.content) != nil {
		k.content = &nodeTopology{} // forces a rewrite
	}
	return k
}

// dueTopologies returns the pending writes: new objects first, then the oldest.
func (pub *Publisher) dueTopologies(nodes []string) []topologyWrite {
	now := pub.now()
	var due []topologyWrite
	for _, node := range nodes {
		s, err := inventory.Connected(pub.agents.Status(node))
		if err != nil {
			continue // its object expires below
		}

		is := fromStatus(s.Reply)
		old := pub.known[node]
		if is == nil || old != nil && !old.ours {
			continue
		}
		if old != nil {
			old.heard = now
		}
		if !hasFault(s.Reply) && old.stale(is, now) {
			due = append(due, topologyWrite{node, is, old})
		}
	}

	for node, k := range pub.known {
		if k.ours && now.Sub(k.heard) >= maxSilence {
			due = append(due, topologyWrite{node: node, old: k})
		}
	}

	slices.SortFunc(due, func(a, b topologyWrite) int {
		return cmp.Or(a.old.since().Compare(b.old.since()), cmp.Compare(a.node, b.node))
	})
	return due
}

// hasFault reports whether a fault is active on a node. A fault can change limits temporarily, which
// would distort the published free capacity.
func hasFault(s *agentpb.StatusReply) bool {
	return slices.ContainsFunc(s.GetFaults(), func(f *agentpb.Fault) bool { return f.GetPhase() != "ended" })
}

// stale reports whether an object must be written. k is nil if the object does not exist yet.
func (k *knownTopology) stale(is *nodeTopology, now time.Time) bool {
	return k == nil || !is.alike(k.content, tolerance) || now.Sub(k.written) >= maxAge && !is.alike(k.content, 0)
}

func (k *knownTopology) since() time.Time {
	if k == nil {
		return time.Time{}
	}
	return k.written
}

// writeTopology writes one object. After a conflict, all objects are listed again.
func (pub *Publisher) writeTopology(ctx context.Context, w topologyWrite) error {
	o, err := w.content.object(w.node)
	if err != nil {
		return err
	}
	switch {
	case w.content == nil:
		err = pub.kube.Delete(ctx, o, client.Preconditions{ResourceVersion: &w.old.version})
	case w.old == nil:
		err = pub.kube.Create(ctx, o, client.FieldOwner(writer))
	default:
		var patch []byte

		patch, err = w.patch()
		if err == nil {
			err = pub.kube.Patch(ctx, o, client.RawPatch(types.MergePatchType, patch), client.FieldOwner(writer))
		}
	}
	now := pub.now()
	switch {
	case apierrors.IsConflict(err), apierrors.IsAlreadyExists(err), apierrors.IsNotFound(err):
		pub.listed = time.Time{}
	case err != nil:
		return fmt.Errorf("write topology of node %q: %w", w.node, err)
	case w.content == nil:
		delete(pub.known, w.node)
	default:
		pub.known[w.node] = &knownTopology{version: o.GetResourceVersion(), ours: true, content: w.content, written: now, heard: now}
	}
	return nil
}

// patch returns a merge patch that replaces an object's content. The patch fails if the resource version
// has changed.
func (w *topologyWrite) patch() ([]byte, error) {
	type metadata struct {
		ResourceVersion string `json:"resourceVersion"`
	}
	return json.Marshal(struct {
		Metadata metadata `json:"metadata"`
		*nodeTopology
	}{metadata{w.old.version}, w.content})
}
