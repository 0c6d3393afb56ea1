package policy

import (
	"context"
	"fmt"
	"hash/crc32"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// findingKey identifies a finding on one node.
type findingKey struct {
	podUID, resource, neighbor string
	since                      int64
}

// Reasons of the events about noisy neighbors.
const (
	reasonNeighbor  = "NoisyNeighbor"
	reasonSuspected = "NeighborSuspected"
	reasonCapped    = "NeighborCapped"
	reasonReleased  = "NeighborReleased"
	reasonResolved  = "NeighborResolved"
)

// announceNeighbors emits events for the findings of a node that have changed. A new leader repeats current ones.
func (sy *Syncer) announceNeighbors(ctx context.Context, node string, s *agentpb.StatusReply) {
	stored, _ := sy.announced.LoadAndDelete(node)
	before, _ := stored.(map[findingKey]*agentpb.NoisyNeighbor)
	now := map[findingKey]*agentpb.NoisyNeighbor{}
	for _, in := range s.GetInstances() {
		for _, n := range in.GetIsolation().GetNeighbors() {
			key := findingKey{in.GetPodUid(), n.GetResource(), n.GetPod(), n.GetSince().GetSeconds()}
			now[key] = n
			for _, reason := range transitions(before[key], n) {
				sy.announce(ctx, node, in, n, reason)
			}
		}
	}

	if len(now) > 0 {
		sy.announced.Store(node, now)
	}
}

// transitions returns the reasons of the events between two states of a finding. was is nil for a new one.
func transitions(was, is *agentpb.NoisyNeighbor) (reasons []string) {
	switch {
	case was == nil && is.GetSuspected():
		reasons = append(reasons, reasonSuspected)
	case was == nil || was.GetSuspected() && !is.GetSuspected():
		reasons = append(reasons, reasonNeighbor)
	}

	switch {
	case is.GetUntil() != nil && was.GetUntil() == nil:
		return append(reasons, reasonResolved)
	case is.GetCapped() && !was.GetCapped():
		return append(reasons, reasonCapped)
	case !is.GetCapped() && was.GetCapped():
		return append(reasons, reasonReleased)
	}
	return reasons
}

// announce emits one event in the victim's namespace, and one for the pool or node, which alone describes the neighbor.
// The recorder merges events that differ only in their text, so the action and the related pod distinguish findings.
// Events are best effort, so it skips an object that it cannot read.
func (sy *Syncer) announce(ctx context.Context, node string, in *agentpb.Instance, n *agentpb.NoisyNeighbor, reason string) {
	victim := &corev1.Pod{}
	if sy.kube.Get(ctx, types.NamespacedName{Namespace: in.GetNamespace(), Name: in.GetPod()}, victim) != nil {
		return
	}

	kind := corev1.EventTypeNormal
	action := fmt.Sprint(n.GetResource(), "-", n.GetSince().GetSeconds())
	if reason == reasonNeighbor {
		kind = corev1.EventTypeWarning
	}

	verb := "competes"
	if reason == reasonResolved {
		verb = "is no longer found to compete"
	} else if n.GetSuspected() {
		verb = "may compete"
	}

	what := fmt.Sprintf("%s with %s/%s for the %s on node %s",
		verb, victim.Namespace, victim.Name, state.SharedResource(n.GetResource()).Label(), node)
	policies, _ := sy.inventory.Policies(ctx, victim.Namespace, kube.NoCopy)
	if p := inventory.PolicyOf(policies, victim); p != nil {
		sy.kube.Events.Eventf(p, victim, kind, reason, action, "another pod %s", what)
	} else {
		sy.kube.Events.Eventf(victim, nil, kind, reason, action, "another pod %s", what)
	}

	// Like the kubelet's events, this reference has the node's name as its UID.
	var owner runtime.Object = &corev1.ObjectReference{APIVersion: "v1", Kind: "Node", Name: node, UID: types.UID(node)}
	if pool, _ := sy.inventory.PoolOf(ctx, node); pool != nil {
		owner = pool
	}

	action += fmt.Sprintf("-%x", crc32.ChecksumIEEE([]byte(n.GetPod())))
	sy.kube.Events.Eventf(owner, victim, kind, reason, action, "%s",
		kube.Clip(fmt.Sprintf("pod %s %s: %s; %s", n.GetPod(), what, n.GetEvidence(), n.GetAction())))
}
