package inventory

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// nodeReadTimeout keeps a slow API server from delaying the renewal of leases.
const nodeReadTimeout = 2 * time.Second

// drainTaints are set by node autoscalers, which evict pods without cordoning the node.
var drainTaints = []string{"ToBeDeletedByClusterAutoscaler", "karpenter.sh/disrupted", "karpenter.sh/disruption"}

// nodeReader reads the state of nodes. The cache has only their metadata, so it reads a node from the API
// server whenever the cached resource version has changed.
type nodeReader struct {
	kube *kube.Client
	// known maps the name of a node to its NodeState.
	known sync.Map
}

// NodeState is what Kubernetes says about a node.
type NodeState struct {
	NotReady bool
	// Since is when the readiness last changed.
	Since time.Time
	// Draining is true for any cordoned node, because a drain leaves no other mark.
	Draining bool

	version string
}

// NodesOf returns the states of the members' nodes. After an error, the result still covers the nodes that could be
// read.
func (inv *Inventory) NodesOf(ctx context.Context, members []Member) (map[string]NodeState, error) {
	ctx, cancel := context.WithTimeout(ctx, nodeReadTimeout)
	defer cancel()
	var names []string
	for _, m := range members {
		if name := m.Pod.Spec.NodeName; name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	states := make([]NodeState, len(names))
	errs := make([]error, len(names))
	kube.Parallelize(len(names), func(i int) {
		var err error

		states[i], err = inv.nodes.read(ctx, names[i])
		if client.IgnoreNotFound(err) != nil { // Kubernetes deletes the pods of a deleted node
			errs[i] = fmt.Errorf("read node %q: %w", names[i], err)
		}
	})
	byName := map[string]NodeState{}
	for i, s := range states {
		byName[names[i]] = s
	}
	return byName, errors.Join(errs...)
}

func (nr *nodeReader) read(ctx context.Context, name string) (NodeState, error) {
	key := types.NamespacedName{Name: name}
	cached := kube.NodeMetadata()
	if err := nr.kube.Get(ctx, key, cached); err != nil {
		return NodeState{}, err
	}
	if s, ok := nr.known.Load(name); ok && s.(NodeState).version == cached.ResourceVersion {
		return s.(NodeState), nil
	}

	var node corev1.Node
	if err := nr.kube.Live.Get(ctx, key, &node); err != nil {
		return NodeState{}, err
	}

	s := NodeState{version: node.ResourceVersion}
	s.Draining = node.Spec.Unschedulable ||
		slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool { return slices.Contains(drainTaints, t.Key) })
	for _, c := range node.Status.Conditions {
		if c.Type == corev1.NodeReady {
			s.NotReady = c.Status != corev1.ConditionTrue
			s.Since = c.LastTransitionTime.Time
		}
	}

	nr.known.Store(name, s)
	return s, nil
}
