package autoscale

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/safety/disruption"
)

// growthStartsWithin is how long the evidence for growth stays valid while its resize waits.
const growthStartsWithin = time.Minute

// outdated explains why an unfinished automatic decrease must be rolled back, or returns "".
func (c *cluster) outdated(z *v1alpha1.InstanceResize, goals []*goal) string {
	if !isDecrease(z) {
		return ""
	}

	d := dimensionOf(z)
	size := d.of(&z.Spec.Resources)
	if least, _ := minimum(c.policy.Spec.Autoscale, d, c.now, noShrinkBefore); d.less(size, least.Wanted) {
		return least.Evidence
	}

	manual := c.resizes.where(func(other *v1alpha1.InstanceResize) bool {
		return !lifecycle.Automatic(other) && !lifecycle.ResizeFinished(other.Status.Phase)
	}).last()
	for _, g := range goals {
		switch {
		case g.dimension != d:
		case g.urgent():
			return fmt.Sprintf("pod %q needs more %s: %s", g.Pod.Name, d, g.Evidence)
		case !waitsFor(z, g.Pod.Name):
		case manual != nil:
			return fmt.Sprintf("InstanceResize %q is waiting", manual.Name)
		case disruption.OutsideWindows(c.policy, c.now) != "" && !z.Spec.IgnoreWindows:
			return "the change window has closed"
		case reasonOf(z) == state.DemandLowUsage && (g.measured.Reason == state.DemandSteady || g.measured.Reason.Grows()):
			return fmt.Sprintf("the usage of pod %q has risen while the decrease waited", g.Pod.Name)
		}
	}
	return ""
}

// waitsFor reports whether a resize is paused, for example for an approval, and has yet to change a pod.
func waitsFor(z *v1alpha1.InstanceResize, pod string) bool {
	c := meta.FindStatusCondition(z.Status.Conditions, v1alpha1.ResizeComplete)
	return c != nil && c.Reason != "Running" && slices.ContainsFunc(z.Status.Targets, func(x v1alpha1.ResizeTargetStatus) bool {
		return x.Pod == pod && x.State == crdtypes.TargetPending
	})
}

// abortUnwanted aborts the decreases that the policy no longer allows, and growth that has waited too long.
func (p *pass) abortUnwanted(ctx context.Context) error {
	a := p.policy.Spec.Autoscale
	var errs []error
	for _, z := range p.resizes.active().where(lifecycle.Automatic) {
		_, high := bounds(a, dimensionOf(z))
		switch {
		case isDecrease(z) && (high == 0 || !shrinks(a, reasonOf(z))):
			errs = append(errs, p.abort(ctx, z, "spec.autoscale no longer allows it"))
		case !isDecrease(z) && !lifecycle.ResizeInProgress(z) && p.now().Sub(z.CreationTimestamp.Time) > growthStartsWithin:
			errs = append(errs, p.abort(ctx, z, fmt.Sprintf("it did not start within %v", growthStartsWithin)))
		}
	}
	return errors.Join(errs...)
}

// shrinks reports whether the mode allows a decrease. Growth that did not help is also undone in the mode Grow.
func shrinks(a *v1alpha1.Autoscale, reason state.DemandReason) bool {
	return a.Acts() && (a.Mode == v1alpha1.AutoscaleAuto || reason == state.DemandCacheIneffective)
}

func (p *pass) abort(ctx context.Context, z *v1alpha1.InstanceResize, why string) error {
	if lifecycle.RollingBack(z) {
		return nil
	}
	if err := p.kube.Abort(ctx, z); err != nil {
		return client.IgnoreNotFound(fmt.Errorf("abort resize %q: %w", z.Name, err))
	}
	p.event(z, corev1.EventTypeNormal, "AutoscalingAborted", "InstanceResize %q is rolled back: %s", z.Name, why)
	return nil
}
