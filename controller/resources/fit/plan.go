package fit

import (
	"iter"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Plan is a cluster after some imagined changes. It is not safe for concurrent use.
type Plan struct {
	cluster *Cluster
	lost    map[*Node]bool
	removed map[*Pod]bool
	added   *podIndex
	// assigned has the pods in added, by name.
	assigned map[types.NamespacedName]*Pod
	changes  map[*Node]nodeChange
	// taken has the volumes that new claims have bound, and provisioned the bytes that new volumes use.
	taken       map[string]*corev1.PersistentVolume
	provisioned map[*storagev1.CSIStorageCapacity]int64
}

// nodeChange is the difference between a node in a Plan and in its Cluster.
type nodeChange struct {
	requested Amounts
	committed Amounts
	pods      int
	added     []*Pod
	attached  map[string]int
}

// NewPlan returns a plan without changes.
func NewPlan(c *Cluster) *Plan {
	return &Plan{
		cluster:     c,
		lost:        map[*Node]bool{},
		removed:     map[*Pod]bool{},
		added:       newPodIndex(),
		assigned:    map[types.NamespacedName]*Pod{},
		changes:     map[*Node]nodeChange{},
		taken:       map[string]*corev1.PersistentVolume{},
		provisioned: map[*storagev1.CSIStorageCapacity]int64{},
	}
}

// Lose makes a node unreachable, and removes its pods. Its Node object stays, as after a power failure, so it still
// counts as a domain of topology spread constraints.
func (p *Plan) Lose(n *Node) {
	p.lost[n] = true
	for _, pod := range n.Pods {
		p.Remove(pod.Namespace, pod.Name)
	}
}

// Remove takes a pod off its node, if it has one.
func (p *Plan) Remove(namespace, name string) {
	pod := p.pod(keyOf(namespace, name))
	if pod != nil {
		p.removed[pod] = true
		p.count(pod, -1)
	}
}

// Committed returns what is committed to the instances on a node of a pool.
func (p *Plan) Committed(n *Node) Amounts {
	committed := n.Pool.Committed
	committed.add(p.changes[n].committed, 1)
	return committed
}

// pod returns the pod with a name if it has a node, or else nil.
func (p *Plan) pod(key types.NamespacedName) *Pod {
	pod := p.assigned[key]
	if pod == nil {
		pod = p.cluster.pods[key]
	}
	if pod == nil || p.removed[pod] || p.cluster.nodes[pod.Node] == nil {
		return nil
	}
	return pod
}

func (p *Plan) add(pod *Pod, n *Node, drivers []string) {
	placed := *pod
	placed.Node = n.Name
	placed.Requests = pod.wanted
	placed.terminating = false
	p.assigned[pod.key()] = &placed
	p.added.add(&placed)
	p.count(&placed, 1)

	change := p.changes[n]
	change.added = append(change.added, &placed)
	if change.attached == nil {
		change.attached = map[string]int{}
	}
	for _, driver := range drivers {
		change.attached[driver]++
	}
	p.changes[n] = change
}

func (p *Plan) count(pod *Pod, sign int64) {
	n := p.cluster.nodes[pod.Node]
	change := p.changes[n]
	change.pods += int(sign)
	change.requested.add(pod.Requests, sign)
	if pod.Member != nil {
		change.committed.add(pod.Member.Size, sign)
	}
	p.changes[n] = change
}

// find looks up pods in both indexes, and yields those that are still present, with their nodes.
func (p *Plan) find(lookup func(*podIndex) []*Pod) iter.Seq2[*Pod, *Node] {
	return func(yield func(*Pod, *Node) bool) {
		for _, index := range []*podIndex{p.cluster.placed, p.added} {
			for _, pod := range lookup(index) {
				if !p.removed[pod] && !yield(pod, p.cluster.nodes[pod.Node]) {
					return
				}
			}
		}
	}
}

// podsOn yields the pods that a node has now.
func (p *Plan) podsOn(n *Node) iter.Seq[*Pod] {
	return func(yield func(*Pod) bool) {
		for _, pods := range [][]*Pod{n.Pods, p.changes[n].added} {
			for _, pod := range pods {
				if !p.removed[pod] && !yield(pod) {
					return
				}
			}
		}
	}
}
