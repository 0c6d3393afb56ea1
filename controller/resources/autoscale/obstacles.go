package autoscale

import (
	"cmp"
	"context"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/safety/disruption"
)

const (
	obstacleResizing = "Resizing"
	obstacleBackOff  = "BackOff"

	// These are the delays after a resize that did not complete. They double with each further one.
	firstRetry          = time.Minute
	abortRetry          = 15 * time.Minute
	cpuDecreaseRetry    = time.Hour
	memoryDecreaseRetry = 24 * time.Hour
	urgentRetry         = 10 * time.Second
	maxDoublings        = 4
)

// checkEnabled rejects changes that the policy's mode or MooringConfig forbids.
func (r *Reconciler) checkEnabled(ctx context.Context, acts bool) *kube.Rejection {
	switch config, err := kube.Config(ctx, r.kube); {
	case !acts:
		return kube.Reject("RecommendOnly", "to apply this size, set spec.autoscale.mode to Grow or Auto")
	case err != nil:
		return notChecked(err)
	case config.Resize.Suspend:
		return kube.Reject(lifecycle.ReasonSuspended, "%s", disruption.ResizesSuspended)
	}
	return nil
}

func notChecked(err error) *kube.Rejection { return kube.RejectTransient("NotChecked", "%s", err) }

// checkWriter reports a pod that no automatic resize could change, even before one is needed.
func (c *cluster) checkWriter(m *member) *kube.Rejection {
	if m.missing != nil && m.down == nil {
		return nil
	}
	return inventory.WriterOf(c.policy, m.Pod, m.instance.Status.Reply).Check()
}

// checkFaults rejects a change during a fault on one of the members.
func (c *cluster) checkFaults(members ...*member) *kube.Rejection {
	for _, m := range members {
		if m.instance.GetAutoscale().GetCpu().GetReason() == string(state.DemandExperiment) ||
			m.missing != nil && m.faultedAt(c.now) {
			return kube.Reject(string(state.DemandExperiment), "a fault affects pod %q or has just ended", m.Pod.Name)
		}
	}
	return nil
}

// mayShrink checks the mode, the change windows and earlier decreases.
func (c *cluster) mayShrink(d dimension, reason state.DemandReason) *kube.Rejection {
	if !shrinks(c.policy.Spec.Autoscale, reason) {
		return kube.Reject("GrowOnly", "to apply decreases, set spec.autoscale.mode to Auto")
	}
	if closed := disruption.OutsideWindows(c.policy, c.now); closed != "" {
		return kube.Reject("OutsideWindow", "%s", closed)
	}
	failures := c.resizes.of(d).where(isDecrease).failures()
	return cmp.Or(
		c.backOff(failures.where(lifecycle.ResizeAbandoned), pick(d, cpuDecreaseRetry, memoryDecreaseRetry)),
		c.backOff(failures.where(func(z *v1alpha1.InstanceResize) bool { return z.Spec.Abort }), abortRetry),
		c.backOff(failures, firstRetry))
}

// failedGrowth returns the unsuccessful attempts of the last hour to grow a member.
func (c *cluster) failedGrowth(g *goal) history {
	return c.resizes.of(g.dimension).where(func(z *v1alpha1.InstanceResize) bool {
		return lifecycle.AutomaticGrowth(z) && g.wasTargetOf(z) && c.now.Sub(lastChange(z)) < time.Hour
	}).failures()
}

// wasTargetOf tells the growth of this pod from that of an earlier pod with its name. A rejected one records no UID.
func (m *member) wasTargetOf(z *v1alpha1.InstanceResize) bool {
	if len(z.Status.Targets) > 0 {
		return z.Status.Targets[0].UID == string(m.Pod.UID)
	}
	accepted := meta.FindStatusCondition(z.Status.Conditions, v1alpha1.ResizeAccepted)
	return z.Spec.Target.Pods[0] == m.Pod.Name && !z.CreationTimestamp.Before(&m.Pod.CreationTimestamp) &&
		(accepted == nil || accepted.Reason != inventory.ReasonPodMissing)
}

func (c *cluster) backOff(failures history, delay time.Duration) *kube.Rejection {
	if z := failures.last(); z != nil {
		if retry := lastChange(z).Add(delay << min(len(failures)-1, maxDoublings)); c.now.Before(retry) {
			return kube.Reject(obstacleBackOff, "the next attempt is at %s, because of %s",
				retry.UTC().Format(time.RFC3339), describe(z))
		}
	}
	return nil
}

// checkIdle rejects a change that must wait for a resize of the cluster. A decrease waits for any. Growth waits for
// one that acts on its member now, and growth that is not urgent also lets others go first.
func (c *cluster) checkIdle(g *goal) *kube.Rejection {
	next := c.newResize(g, g.Wanted, []string{g.Pod.Name})
	for _, z := range c.resizes.active() {
		overlap := lifecycle.Overlap(z, next)
		perPod := lifecycle.AutomaticGrowth(z)
		failed := func(m *member) bool { return m != g.member && m.Unavailable() && m.wasTargetOf(z) }
		duplicate := perPod && overlap && z.Spec.Target.Pods[0] == g.Pod.Name // it may not have its target yet
		comesFirst := perPod && !g.starved() && g.down == nil && !slices.ContainsFunc(c.members, failed) ||
			!perPod && overlap && !g.urgent()
		if !g.grows() || duplicate || comesFirst || lifecycle.Occupies(z, next, string(g.Pod.UID)) {
			return kube.Reject(obstacleResizing, "%s", describe(z))
		}
	}
	return nil
}
