package autoscale

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// toleratesRevert reports whether a member can return to an earlier memory limit without having to grow again.
func (c *cluster) toleratesRevert(g *goal, to state.Demand) bool {
	switch g.measured.Reason {
	case state.DemandSteady, state.DemandLowUsage, state.DemandCacheIneffective:
	case state.DemandCacheTooSmall:
		if to.Reason != state.DemandCacheIneffective {
			return false
		}
	default:
		return false
	}

	// With Follow, the dry run checks the usage with the smaller cache, and that no key is evicted.
	return c.policy.Spec.Autoscale.Cache == v1alpha1.CacheFollow ||
		g.instance.GetResources().GetMemoryInUseBytes() <= to.Wanted/100*85
}

// killedSinceGrowth reports whether a member was OOM-killed even with the memory that a revert would remove.
func (c *cluster) killedSinceGrowth() bool {
	z := c.resizes.completed().of(memory).where(func(z *v1alpha1.InstanceResize) bool {
		return reasonOf(z) == reasonSchedule || reasonOf(z) == state.DemandCacheTooSmall
	}).last()
	return z != nil && kube.TimeOf(c.size.OOMKilledAt).After(lastChange(z))
}

// ineffectiveGrowth returns the memory limit before the latest growth for the cache, if that growth did not help.
func (c *cluster) ineffectiveGrowth() *state.Demand {
	for _, z := range slices.Backward(c.resizes.completed().because(state.DemandCacheTooSmall)) {
		x := &z.Status.Targets[0]
		for _, m := range c.members {
			d := m.demand(m.instance.GetAutoscale().GetMemory())
			unchanged := !memory.less(memory.of(&z.Spec.Resources), c.sizeOf(m, memory))
			if string(m.Pod.UID) == x.UID && d.Reason == state.DemandCacheIneffective && unchanged {
				d.Wanted = memory.of(x.From)
				return &d
			}
		}
	}
	return nil
}

// revertedMemory returns the limit before growth that did not help or was scheduled. Usage cannot show that such
// memory is unnecessary, because caches fill any limit.
func (c *cluster) revertedMemory(size int64) (before state.Demand) {
	if d := c.ineffectiveGrowth(); d != nil {
		return *d
	}

	for _, z := range slices.Backward(c.resizes.completed().of(memory)) {
		from := memory.of(z.Status.Targets[0].From)
		to := memory.of(&z.Spec.Resources)
		switch reasonOf(z) {
		case reasonSchedule:
			// A recreated pod grows from its template's size, so the oldest resize of a period counts.
			if memory.less(from, size) && !memory.less(to, size) {
				before = state.Demand{Wanted: from, Reason: reasonScheduleEnded, Evidence: "the scheduled period has ended"}
			}
		case reasonFollow, reasonScheduleEnded:
		default:
			return before
		}
	}
	return before
}
