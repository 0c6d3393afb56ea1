package fit

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	schedulinghelper "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/klog/v2"

	"github.com/mooring-dev/mooring/controller/api/query"
)

const anyAddress = "0.0.0.0"

// checkNode follows the scheduler's plugins NodeUnschedulable, TaintToleration and NodeAffinity.
func (s *Search) checkNode(n *Node) query.FitAnswer {
	switch {
	case s.plan.lost[n] || n.notReady:
		return doesNotFit("the node is not ready")
	case n.cordoned && s.Pod.untolerated(noSchedule(corev1.TaintNodeUnschedulable)) != nil:
		return doesNotFit("the node is cordoned")
	case !s.Pod.selects(n):
		return doesNotFit("the pod's node selector or node affinity excludes the node")
	}

	taint := s.Pod.untolerated(n.taints)
	if taint != nil {
		return doesNotFit("the pod does not tolerate the taint " + taint.ToString())
	}
	return fits()
}

func noSchedule(key string) []corev1.Taint {
	return []corev1.Taint{{
		Key:    key,
		Effect: corev1.TaintEffectNoSchedule,
	}}
}

func (p *Pod) selects(n *Node) bool {
	matches, _ := p.nodeAffinity.Match(n.object) // an invalid term matches nothing
	return matches
}

// untolerated returns a taint that keeps the pod off a node, or nil.
func (p *Pod) untolerated(taints []corev1.Taint) *corev1.Taint {
	if len(taints) == 0 {
		return nil
	}

	excludes := func(t *corev1.Taint) bool { return t.Effect != corev1.TaintEffectPreferNoSchedule }
	taint, found := schedulinghelper.FindMatchingUntoleratedTaint(klog.Logger{}, taints, p.tolerations, excludes, true)
	if !found {
		return nil
	}
	return &taint
}

// checkResources follows the plugin NodeResourcesFit.
func (s *Search) checkResources(n *Node) query.FitAnswer {
	if n.Allocatable.Memory == 0 {
		return unknown("the node does not report its capacity")
	}

	change := s.plan.changes[n]
	requested := n.Requested
	requested.add(change.requested, 1)
	pods := len(n.Pods) + change.pods
	lack := s.Pod.lacks(n, requested, pods)
	if lack == "" {
		return fits()
	}
	if !s.Pod.preempts || s.Purpose == Move || s.Pod.Priority <= s.plan.cluster.lowestPriority {
		return doesNotFit(lack)
	}

	for other := range s.plan.podsOn(n) {
		if other.Priority < s.Pod.Priority {
			requested.add(other.Requests, -1)
			pods--
		}
	}
	if s.Pod.lacks(n, requested, pods) == "" {
		return unknown(lack + ", unless the scheduler evicts pods with a lower priority")
	}
	return doesNotFit(lack)
}

// lacks names what a node with these requests and this number of pods lacks for the pod, or returns "".
func (p *Pod) lacks(n *Node, requested Amounts, pods int) string {
	exceeds := func(name corev1.ResourceName) bool {
		wanted := p.wanted.Of(name)
		return wanted > 0 && wanted > n.Allocatable.Of(name)-requested.Of(name)
	}
	switch {
	case exceeds(corev1.ResourceMemory):
		return "not enough unrequested memory"
	case exceeds(corev1.ResourceCPU):
		return "not enough unrequested CPU"
	case int64(pods) >= n.Allocatable.Of(corev1.ResourcePods):
		return "the node has its maximum number of pods"
	case len(p.wanted.Other) == 0:
		return ""
	}

	for _, name := range slices.Sorted(maps.Keys(p.wanted.Other)) {
		if exceeds(name) {
			return "not enough unrequested " + string(name)
		}
	}
	return ""
}

// checkPorts follows the plugin NodePorts.
func (s *Search) checkPorts(n *Node) query.FitAnswer {
	for _, port := range s.Pod.hostPorts {
		conflicts := func(used corev1.ContainerPort) bool {
			sameAddress := used.HostIP == port.HostIP || used.HostIP == anyAddress || port.HostIP == anyAddress
			return sameAddress && used.HostPort == port.HostPort && used.Protocol == port.Protocol
		}
		for other := range s.plan.podsOn(n) {
			if slices.ContainsFunc(other.hostPorts, conflicts) {
				return doesNotFit(fmt.Sprintf("the host port %d is in use", port.HostPort))
			}
		}
	}
	return fits()
}
