package fit

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

// Pool is a node's part of a NodePool.
type Pool struct {
	Object *v1alpha1.NodePool
	// Reported is false while the node's agent does not report its usage of this pool. The other fields are then empty.
	Reported bool
	// Committed includes the instances that are assigned to the node, but have not started.
	Committed Amounts
	CPU       *agentpb.PoolPlace
	Memory    *agentpb.PoolPlace
	// numaMemory has the memory of each NUMA node.
	numaMemory []*agentpb.PoolPlace
}

// NewPool reads a node's usage from the status of its agent, which may be nil.
func NewPool(object *v1alpha1.NodePool, status *agentpb.StatusReply) *Pool {
	p := &Pool{Object: object}
	for _, place := range status.GetPool().GetPlaces() {
		switch {
		case place.NumaNode != nil && place.GetResource() == "memory":
			p.numaMemory = append(p.numaMemory, place)
		case place.NumaNode != nil:
		case place.GetResource() == "cpu":
			p.CPU = place
		case place.GetResource() == "memory":
			p.Memory = place
		}
	}

	if status.GetPool().GetNodePool() != object.Name || p.CPU.GetCapacity() <= 0 || p.Memory.GetCapacity() <= 0 {
		return &Pool{Object: object}
	}
	p.Reported = true
	p.Committed.CPU = p.CPU.GetCommitted()
	p.Committed.Memory = p.Memory.GetCommitted()
	return p
}

// Commit counts an instance that the agent does not report yet.
func (p *Pool) Commit(size Amounts) { p.Committed.add(size, 1) }

// Above returns "CPU" or "memory" with its threshold, if the committed amounts exceed that. Otherwise it returns "".
func (p *Pool) Above(threshold func(*agentpb.PoolPlace) float64, committed Amounts) (resource string, share float64) {
	switch {
	case !p.Reported:
	case float64(committed.CPU)/float64(p.CPU.GetCapacity()) > threshold(p.CPU):
		return "CPU", threshold(p.CPU)
	case float64(committed.Memory)/float64(p.Memory.GetCapacity()) > threshold(p.Memory):
		return "memory", threshold(p.Memory)
	}
	return "", 0
}

// checkPool applies what the scheduler's extender enforces, and what the agent needs to pin the instance.
func (s *Search) checkPool(n *Node) query.FitAnswer {
	member := s.Pod.Member
	switch {
	case member == nil:
		return fits()
	case n.capacity.Memory > 0 && member.Size.Memory > n.capacity.Memory:
		return doesNotFit("the memory limit is larger than the node")
	case n.Pool == nil:
		return fits()
	}

	answer := s.checkAdmission(n)
	if member.Undeclared && answer.Verdict != query.Fits {
		// The extender ignores a pod without a policy.
		return answerOf(query.Fits, "only while it has no DatabasePolicy: "+answer.Reason)
	}
	return answer
}

// checkAdmission is for a member, and a node with a pool.
func (s *Search) checkAdmission(n *Node) query.FitAnswer {
	member := s.Pod.Member
	pool := n.Pool
	admits := pool.Object.Spec.Admits
	if member.Policy.Spec.Engine == "" && admits != nil && len(admits.Engines) > 0 {
		return unknown("pool " + pool.Object.Name + " admits only some engines, and no DatabasePolicy names that of the pod")
	}
	why := NotAdmitted(pool.Object, member.Policy, s.Pod.Labels)
	if why != "" {
		return doesNotFit("pool " + pool.Object.Name + " does not admit the pod (" + why + ")")
	}
	if !pool.Reported {
		return unknown("the node's agent does not report its usage of pool " + pool.Object.Name)
	}

	committed := s.plan.Committed(n)
	committed.add(member.Size, 1)
	resource, blue := pool.Above((*agentpb.PoolPlace).GetBlue, committed)
	if resource != "" {
		return doesNotFit(fmt.Sprintf("it would exceed the blue threshold of pool %s for %s (%.0f%%)", pool.Object.Name, resource,
			100*blue))
	}

	holds := func(numa *agentpb.PoolPlace) bool {
		return float64(numa.GetCommitted()+member.Size.Memory) <= numa.GetRed()*float64(numa.GetCapacity())
	}
	if member.Policy.Spec.NUMA == v1alpha1.NUMASingleNode && len(pool.numaMemory) > 1 && !slices.ContainsFunc(pool.numaMemory, holds) {
		return doesNotFit("no single NUMA node has enough memory below its red threshold")
	}
	return fits()
}

// NotAdmitted explains briefly why a pool does not admit a policy's pod, or returns "". It skips the label check if
// podLabels is nil or the selector is invalid.
func NotAdmitted(pool *v1alpha1.NodePool, policy *v1alpha1.DatabasePolicy, podLabels map[string]string) string {
	admits := pool.Spec.Admits
	if admits == nil {
		return ""
	}
	if len(admits.Engines) > 0 && !slices.Contains(admits.Engines, policy.Spec.Engine) {
		return string(policy.Spec.Engine)
	}

	if admits.PodSelector != nil && podLabels != nil {
		selector, err := metav1.LabelSelectorAsSelector(admits.PodSelector)
		if err == nil && !selector.Matches(labels.Set(podLabels)) {
			return "labels do not match"
		}
	}

	// The claimed grade keeps a core database off dense nodes, and the granted one keeps other tenants off its nodes.
	claimed, granted := inventory.Grades(pool, policy)
	switch {
	case len(admits.Grades) == 0:
	case !slices.Contains(admits.Grades, claimed):
		return "grade " + string(claimed)
	case !slices.Contains(admits.Grades, granted):
		return "its namespace may not claim grade " + string(claimed)
	}
	return ""
}

// SizeOf returns the CPU and memory of a pod's database container. It uses the limits, or the requests if there are no
// limits. If the policy names no container, it uses the largest values in the pod.
func SizeOf(pod *corev1.Pod, policy *v1alpha1.DatabasePolicy) Amounts {
	var size Amounts
	for i := range pod.Spec.Containers {
		c := &pod.Spec.Containers[i]
		if cmp.Or(policy.Spec.Container, c.Name) != c.Name {
			continue
		}
		limits := AmountsOf(c.Resources.Limits)
		requests := AmountsOf(c.Resources.Requests)
		size.CPU = max(size.CPU, limits.CPU, requests.CPU)
		size.Memory = max(size.Memory, limits.Memory, requests.Memory)
	}
	return size
}
