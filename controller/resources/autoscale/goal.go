package autoscale

import (
	"fmt"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// Reasons for a size, in addition to those of the agents.
const (
	reasonMinimum       state.DemandReason = "Minimum"
	reasonSchedule      state.DemandReason = "Schedule"
	reasonScheduleEnded state.DemandReason = "ScheduleEnded"
	reasonFollow        state.DemandReason = "FollowsCluster"
	reasonRequested     state.DemandReason = "Requested"
	reasonNeed          state.DemandReason = "MeasuredNeed"
)

// A goal is the size that one member should have in one dimension.
type goal struct {
	*member
	dimension
	// measured is the agent's demand. Demand also reflects the bounds, the schedule and the other members.
	measured state.Demand
	state.Demand
	// current is 0 if it is unknown.
	current  int64
	obstacle *kube.Rejection
	// onlyCache is true if the member has its limit, but not the cache of its cluster.
	onlyCache bool
	warning   string
}

func (g *goal) grows() bool   { return g.less(g.current, g.Wanted) || g.onlyCache }
func (g *goal) shrinks() bool { return g.less(g.Wanted, g.current) }

// starved reports whether the member's own measurements call for the growth.
func (g *goal) starved() bool {
	return g.grows() && g.measured.Reason.Grows() && g.measured.Wanted > g.current
}

// urgent reports whether the growth interrupts a decrease.
func (g *goal) urgent() bool {
	return g.starved() || g.grows() && (g.Reason == reasonSchedule || g.down != nil)
}

// restores reports whether a goal only gives a starting member the stored size.
func (c *cluster) restores(g *goal) bool {
	stored := g.Reason == reasonFollow || g.Reason == state.DemandOOMKilled && g.Wanted <= g.amount(c.size.Memory.Limit)
	return g.grows() && stored && (g.down != nil || g.isNew(c.now))
}

// goals returns a goal for each member, or nil if the dimension is not scaled. It has no side effects.
func (c *cluster) goals(d dimension) []*goal {
	a := c.policy.Spec.Autoscale
	_, high := bounds(a, d)
	if high == 0 {
		return nil
	}
	goals, largest := c.measuredGoals(d, high)
	lead := scheduleLead + memberLead*time.Duration(len(c.members))
	least, err := minimum(a, d, c.now, lead)
	soon, _ := minimum(a, d, c.now, lead+noShrinkBefore)
	lower, blocker := c.decrease(goals, largest)
	if lower.Wanted > 0 {
		lower.Wanted = max(lower.Wanted, soon.Wanted)
	}
	// Members differ during a decrease, and need not grow just before one.
	desired := state.Demand{Wanted: min(d.amount(c.desired(d).Limit), high), Reason: reasonFollow,
		Evidence: fmt.Sprintf("the cluster's size is %s (%s)", c.desired(d).Limit, c.desired(d).Reason)}
	follows := !c.resizes.shrinking(d) &&
		(lower.Reason != state.DemandLowUsage || !d.less(lower.Wanted, largest.current) || c.mayShrink(d, lower.Reason) != nil)
	for _, g := range goals {
		if g.current == 0 {
			continue
		}
		g.warning = c.warning(g)
		if d == memory && follows && g.current <= high && c.restoreCache(g, least) {
			continue
		}
		behind := follows && d.less(g.current, desired.Wanted)
		if lower.Wanted > 0 && d.less(lower.Wanted, g.current) && !behind {
			g.Demand = lower
			g.obstacle = nil
			if g.measured.Reason == lower.Reason {
				g.Evidence = g.measured.Evidence
			}

			continue
		}
		if !c.minimumWaits(g) {
			g.raise(least)
		}
		if follows || g.down != nil {
			g.raise(desired)
		}
		switch {
		case err != nil:
			g.obstacle = kube.Reject("InvalidSchedule", "%s", err)
		case d.less(high, g.current) && g.obstacle == nil:
			g.obstacle = kube.Reject("AboveMaximum", "the limit exceeds %s.max, but only low usage or a manual resize reduces it", d)
		case g.Reason != state.DemandLowUsage:
		case !d.less(soon.Wanted, g.current):
			g.Reason = soon.Reason
			g.Evidence = soon.Evidence
		default:
			g.obstacle = blocker
		}
	}
	return goals
}

// minimumWaits reports whether growth to the minimum comes later. It may include the cache, which needs a server and
// can fail, so it must not replace growth against an OOM kill.
func (c *cluster) minimumWaits(g *goal) bool {
	if g.down != nil {
		return !g.killed
	}
	return g.dimension == memory && g.starved() && c.policy.Spec.Autoscale.Cache == v1alpha1.CacheFollow &&
		c.cacheHandling(g) == v1alpha1.CacheLeave
}

// restoreCache makes a goal restore the cache of a member that has the limit of its cluster, and reports whether it has.
// Evidence from the smaller cache does not count, but other growth comes first.
func (c *cluster) restoreCache(g *goal, least state.Demand) bool {
	cache := c.missingCache(g.member, g.current)
	fromCache := g.Reason == state.DemandCacheFull || g.Reason == state.DemandCacheTooSmall
	if cache == 0 || g.Reason.Grows() && !fromCache || g.less(g.current, least.Wanted) {
		return false
	}
	g.Wanted = max(g.current, g.amount(c.size.Memory.Limit)) // the kernel rounds limits down
	g.onlyCache = true
	g.Reason = reasonFollow
	g.Evidence = fmt.Sprintf("the cluster's cache is %dMi", cache>>20)
	return true
}

// warning says what a user should change although the member has, or will get, its size.
func (c *cluster) warning(g *goal) string {
	text := c.templateWarning(g.member, g.dimension)
	changes := c.resizes.completed().of(g.dimension).where(func(z *v1alpha1.InstanceResize) bool {
		return g.of(z.Status.Targets[0].From) != g.of(&z.Spec.Resources)
	})
	if _, x := changes.lastTarget(g.member); x != nil {
		text = strings.Trim(x.Warning+"; "+text, "; ")
	}
	return text
}

func (g *goal) raise(to state.Demand) {
	if g.less(g.Wanted, to.Wanted) {
		g.Demand = to
		g.obstacle = nil
	}
}

// measuredGoals returns goals with the growth that each member's measurements call for, and the largest member's goal.
func (c *cluster) measuredGoals(d dimension, high int64) (goals []*goal, largest *goal) {
	for _, m := range c.members {
		g := &goal{member: m, dimension: d}
		g.measured, g.current = c.measured(m, d)
		g.Demand = g.measured
		g.Wanted = g.current
		switch undone := c.resizes.because(state.DemandCacheIneffective).last(); {
		case g.Reason == state.DemandCacheFull && g.measured.Wanted == 0:
			g.obstacle = kube.Reject("CacheFixed", "raise the server's maxmemory, or set spec.autoscale.cache to Follow")
		case g.Reason == state.DemandServerLimit:
			g.obstacle = kube.Reject(string(g.Reason), "%s", g.Evidence)
		case !g.Reason.Grows() || g.measured.Wanted <= g.current:
		case !d.less(g.current, high):
			g.obstacle = kube.Reject("AtMaximum", "the instance needs more than %s.max of %s", d, d.quantity(high))
		case g.Reason == state.DemandCacheTooSmall && (undone != nil || c.ineffectiveGrowth() != nil):
			g.obstacle = kube.Reject(string(state.DemandCacheIneffective), "more memory did not reduce reads")
			if undone != nil {
				g.obstacle.Message += fmt.Sprintf("; to try again, delete InstanceResize %q", undone.Name)
			}
		default:
			g.Wanted = min(g.measured.Wanted, high)
		}

		goals = append(goals, g)
		if largest == nil || g.current > largest.current {
			largest = g
		}
	}
	return goals, largest
}

// decrease returns the size to which all members can shrink, regardless of the minimum, or names a member that cannot.
func (c *cluster) decrease(goals []*goal, largest *goal) (lower state.Demand, blocker *kube.Rejection) {
	if largest.dimension == memory {
		lower = c.revertedMemory(largest.current)
	}

	reverts := lower.Wanted > 0
	if largest.dimension == memory && c.killedRecently() && (!reverts || c.killedSinceGrowth()) {
		return state.Demand{}, kube.Reject(string(state.DemandOOMKilled),
			"memory does not shrink before %s, because a member was OOM-killed",
			c.size.OOMKilledAt.Add(killBlocksDecrease).Format(time.DateOnly))
	}

	for _, g := range goals {
		switch reason := g.measured.Reason; {
		case reverts && c.toleratesRevert(g, lower):
		case reason == state.DemandLowUsage && !reverts:
			if g.measured.Wanted > lower.Wanted {
				lower = g.measured
			}
		default:
			return state.Demand{}, kube.Reject("OtherMember",
				"all members have the same size, and pod %q cannot shrink: %s", g.Pod.Name, g.measured.Evidence)
		}
	}
	return lower, nil
}
