package autoscale

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

const (
	// killBlocksDecrease covers a statement that runs once a month.
	killBlocksDecrease = 35 * 24 * time.Hour
	// exitFollows is how long a container may take to end after an OOM kill.
	exitFollows = time.Minute
	// faultRecovery is how long a fault explains a server's state after it has ended.
	faultRecovery = 30 * time.Second
)

// downContainer returns the container of a member in which no server runs, or nil.
func (r *Reconciler) downContainer(ctx context.Context, p *v1alpha1.DatabasePolicy, m *member) *corev1.Container {
	if !r.inventory.ServerAbsent(m.Pod) {
		return nil
	}
	pod := m.Pod
	if len(pod.Spec.Containers) == 0 { // the cache omits those of a ready pod
		pod = new(corev1.Pod)
		if r.kube.Live.Get(ctx, client.ObjectKeyFromObject(m.Pod), pod) != nil || pod.UID != m.Pod.UID {
			return nil
		}
	}
	return inventory.ServerContainer(p, pod)
}

// killedAtLimit reports whether a member's container was OOM-killed, not by a fault, and no resize has settled that.
// Agents report only the kills that a container survives, because its cgroup ends with it.
func (c *cluster) killedAtLimit(m *member) bool {
	s := kube.ContainerStatus(m.Pod, m.container())
	if !kube.OOMKilled(s, c.now) {
		return false
	}
	exit := kube.LastExit(s)
	limit, settled := c.limitAtExit(m)
	return !settled && !m.faultedAt(cmp.Or(exit.FinishedAt.Time, c.now)) && m.reachedLimit(exit, limit)
}

// limitAtExit returns a member's memory limit when its container last ended, and whether a later resize would settle
// a kill. A small growth does not if the agent asked for it, because that request may be older than the kill.
func (c *cluster) limitAtExit(m *member) (limit int64, settled bool) {
	s := kube.ContainerStatus(m.Pod, m.container())
	current := c.sizeOf(m, memory)

	limit = current
	if kube.LastExit(s) == nil {
		return limit, false
	}

	at := kube.LastExit(s).FinishedAt.Time
	for z, x := range c.resizes.of(memory).targets(m) {
		from := memory.of(x.From)
		to := memory.of(&z.Spec.Resources)
		grew := x.State == crdtypes.TargetVerified && to > from || x.State == crdtypes.TargetRolledBack && to < from
		if grew && (kube.Exits(s) <= x.Exits || !at.IsZero() && at.Before(kube.TimeOf(x.StartedAt).Add(-time.Second))) {
			limit = min(limit, from, to)
			settled = settled || !reasonOf(z).Grows() || reasonOf(z) == state.DemandOOMKilled || current >= from*3/2
		}
	}
	return limit, settled
}

// reachedLimit reports whether the cgroups attribute an OOM kill to the pod's own limit. A node can run out of memory
// before its kubelet reports pressure.
func (m *member) reachedLimit(exit *corev1.ContainerStateTerminated, limit int64) bool {
	evidence := m.instance.Status.Reply.GetPodMemory()[string(m.Pod.UID)]
	if evidence == nil {
		return true // nothing contradicts the exit reason
	}
	if at := evidence.GetExhausted(); at != nil && exit.FinishedAt.Sub(at.AsTime()) < exitFollows {
		return true
	}
	killed := func(id string) bool { return kube.SameContainer(id, exit.ContainerID) }
	return !slices.ContainsFunc(evidence.GetWatched(), killed) && evidence.GetPeakBytes() >= limit-limit/20
}

// faultedAt reports whether a fault affected a member's pod at a time.
func (m *member) faultedAt(at time.Time) bool {
	return slices.ContainsFunc(m.instance.Status.Reply.GetFaults(), func(f *agentpb.Fault) bool {
		affects := strings.HasPrefix(f.GetInstance(), m.Pod.Namespace+"/"+m.Pod.Name+"/")
		return affects && at.Add(lifecycle.MaxClockSkew).After(f.GetStarted().AsTime()) &&
			(f.GetEnded() == nil || at.Sub(f.GetEnded().AsTime()) < faultRecovery)
	})
}

// nodeLackedMemory reports whether a member's node has been under memory pressure since the member was killed. A higher
// limit would then make the shortage worse.
func (r *Reconciler) nodeLackedMemory(ctx context.Context, m *member) bool {
	var node corev1.Node
	if err := r.kube.Live.Get(ctx, types.NamespacedName{Name: m.Pod.Spec.NodeName}, &node); err != nil {
		return client.IgnoreNotFound(err) != nil // the next pass checks again
	}
	at := kube.LastExit(kube.ContainerStatus(m.Pod, m.container())).FinishedAt
	return slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeMemoryPressure &&
			(c.Status == corev1.ConditionTrue || !at.IsZero() && c.LastTransitionTime.After(at.Time))
	})
}

// measured returns what a member's own state calls for, and its current limit if that is known.
func (c *cluster) measured(m *member, d dimension) (need state.Demand, current int64) {
	report := m.instance.GetAutoscale()

	need = m.demand(pick(d, report.GetCpu(), report.GetMemory()))
	if need.Reason.HidesSize() && m.down == nil {
		return need, 0
	}

	current = c.sizeOf(m, d)
	if d == memory && m.killed && current > 0 {
		// A kill does not show how much was missing, unless the cluster is known to need more.
		limit, _ := c.limitAtExit(m)
		need = state.Demand{Wanted: 2 * limit, Reason: state.DemandOOMKilled,
			Evidence: fmt.Sprintf("the container was OOM-killed at its limit of %s", d.quantity(limit))}
		if desired := d.amount(c.size.Memory.Limit); d.less(current, desired) {
			need.Wanted = desired
		}
	}
	return need, current
}
