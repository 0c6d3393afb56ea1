package fit

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
)

// Cluster is the state of a cluster at one time. It must not be modified, and is safe for concurrent use.
type Cluster struct {
	// Nodes is sorted by name.
	Nodes   []*Node
	Storage *Storage

	// emptiest has the nodes in the order in which a search tries them.
	emptiest     []*Node
	nodes        map[string]*Node
	nodesByLabel map[label][]*Node
	pods         map[types.NamespacedName]*Pod
	placed       *podIndex
	// lowestPriority is that of the pods that are evicted first.
	lowestPriority int32
	// namespaces has their labels. It is nil if they are unknown.
	namespaces map[string]labels.Set
}

// Objects are the parts of a Cluster.
type Objects struct {
	// Nodes have no pods yet.
	Nodes []*Node
	// Pods has all pods that have not terminated.
	Pods []*Pod
	// Namespaces is nil if they could not be read.
	Namespaces []corev1.Namespace
	Storage    StorageObjects
}

// NewCluster takes ownership of the objects.
func NewCluster(o Objects) *Cluster {
	c := &Cluster{
		Nodes:        o.Nodes,
		nodes:        map[string]*Node{},
		nodesByLabel: map[label][]*Node{},
		pods:         make(map[types.NamespacedName]*Pod, len(o.Pods)),
		placed:       newPodIndex(),
	}

	slices.SortFunc(c.Nodes, func(a, b *Node) int { return cmp.Compare(a.Name, b.Name) })
	for _, n := range c.Nodes {
		c.nodes[n.Name] = n
		for key, value := range n.Labels {
			l := label{key, value}
			c.nodesByLabel[l] = append(c.nodesByLabel[l], n)
		}
	}

	var placed []*Pod
	for _, pod := range o.Pods {
		c.pods[pod.key()] = pod
		n := c.nodes[pod.Node]
		if n != nil {
			n.Add(pod)
			c.lowestPriority = min(c.lowestPriority, pod.Priority)
			placed = append(placed, pod)
		}
	}
	c.placed.add(placed...)

	if o.Namespaces != nil {
		c.namespaces = map[string]labels.Set{}
	}
	for i := range o.Namespaces {
		c.namespaces[o.Namespaces[i].Name] = o.Namespaces[i].Labels
	}

	c.Storage = newStorage(c, o.Storage)
	c.emptiest = slices.Clone(c.Nodes)
	slices.SortStableFunc(c.emptiest, func(a, b *Node) int { return cmp.Compare(b.freeShare(b.Requested), a.freeShare(a.Requested)) })
	return c
}

// Node returns nil if there is no such node.
func (c *Cluster) Node(name string) *Node { return c.nodes[name] }

// Pod returns nil if there is no such pod, or if it has terminated.
func (c *Cluster) Pod(namespace, name string) *Pod { return c.pods[keyOf(namespace, name)] }

// Pods yields all pods in no particular order, including those without a node.
func (c *Cluster) Pods() iter.Seq[*Pod] { return maps.Values(c.pods) }

// reach returns the nodes from which a volume can be used.
func (c *Cluster) reach(volume *corev1.PersistentVolume) []*Node {
	affinity := volume.Spec.NodeAffinity
	if affinity == nil || affinity.Required == nil {
		return c.Nodes
	}

	selector := nodeaffinity.NewLazyErrorNodeSelector(affinity.Required)
	var nodes []*Node
	for _, n := range c.candidates(affinity.Required.NodeSelectorTerms) {
		// The scheduler passes only the labels; see CheckNodeAffinity.
		var labeled corev1.Node
		labeled.Labels = n.Labels
		matches, _ := selector.Match(&labeled) // an invalid term matches nothing
		if matches {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// candidates returns at least the nodes that match the terms. It avoids a scan for a term that names one label.
func (c *Cluster) candidates(terms []corev1.NodeSelectorTerm) []*Node {
	nodes := c.Nodes
	if len(terms) != 1 {
		return nodes
	}

	for _, e := range terms[0].MatchExpressions {
		if e.Operator != corev1.NodeSelectorOpIn || len(e.Values) != 1 {
			continue
		}
		labeled := c.nodesByLabel[label{e.Key, e.Values[0]}]
		if len(labeled) < len(nodes) {
			nodes = labeled
		}
	}
	return nodes
}
