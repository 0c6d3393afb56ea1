package autoscale

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// rejectionLasts is how long a rejected change is not attempted again, because dry runs load the API server.
const rejectionLasts = 30 * time.Second

// scale starts the changes that a cluster's goals call for, and sets the obstacle of each goal.
func (p *pass) scale(ctx context.Context, c *cluster, goals []*goal) error {
	off := p.checkEnabled(ctx, c.policy.Spec.Autoscale.Acts())
	disabled := cmp.Or(off, c.checkFaults(c.members...))
	var starved, growing, shrinking []*goal
	for _, g := range goals {
		blocker := disabled
		if c.restores(g) {
			blocker = off
		} else if g.grows() { // a fault on another member shifts its load to this one
			blocker = cmp.Or(off, c.checkFaults(g.member))
		}

		switch no := c.checkWriter(g.member); {
		case no != nil:
			g.obstacle = no
		case blocker != nil && (g.grows() || g.shrinks()):
			g.obstacle = blocker
		case g.starved():
			starved = append(starved, g)
		case g.grows():
			growing = append(growing, g)
		case g.shrinks():
			shrinking = append(shrinking, g)
		}
	}

	var errs []error
	for _, z := range c.resizes.active().where(lifecycle.Automatic) {
		if why := c.outdated(z, goals); why != "" && off == nil {
			errs = append(errs, p.abort(ctx, z, why))
			aborted := z.DeepCopy() // growth must wait for the rollback of its member
			aborted.Spec.Abort = true
			c.resizes[slices.Index(c.resizes, z)] = aborted
		}
	}

	for _, g := range append(starved, growing...) {
		g.obstacle = p.grow(ctx, c, g)
	}

	for _, d := range []dimension{cpu, memory} {
		p.shrink(ctx, c, slices.DeleteFunc(slices.Clone(shrinking), func(g *goal) bool { return g.dimension != d }))
	}
	return errors.Join(errs...)
}

func (p *pass) grow(ctx context.Context, c *cluster, g *goal) *kube.Rejection {
	failed := c.failedGrowth(g)
	delay := firstRetry
	if g.starved() || g.down != nil {
		delay = urgentRetry
	}
	if no := cmp.Or(c.checkIdle(g), c.backOff(failed, delay)); no != nil {
		return no
	}
	if no := p.checkGrades(ctx, c, g); no != nil {
		return no
	}

	if no := p.withdrawPending(ctx, c, g); no != nil {
		return no
	}

	size := g.Wanted
	// The kubelet may count more than the dry run does.
	if z := failed.last(); z != nil && g.starved() && z.Status.Phase == v1alpha1.ResizeRolledBack {
		size = min(size, cmp.Or(g.halfway(max(g.current, g.of(&z.Spec.Resources))), size))
	}
	return p.attempt(ctx, c, g, size, []string{g.Pod.Name})
}

// withdrawPending removes an abandoned request from a pod, because the kubelet grants nothing else while it is pending.
// Growth of CPU leaves a request for memory, which is more urgent.
func (p *pass) withdrawPending(ctx context.Context, c *cluster, g *goal) *kube.Rejection {
	_, x := c.resizes.active().lastTarget(g.member)
	if kube.PendingResize(g.Pod) == nil || x != nil && x.State == crdtypes.TargetResizing {
		return nil // a running resize withdraws its own request
	}

	names := []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceName(g.dimension)}
	if changed, err := p.validator.Withdraw(ctx, g.Pod, g.container(), names); err != nil {
		return notChecked(fmt.Errorf("withdraw the pending resize of pod %q: %w", g.Pod.Name, err))
	} else if changed {
		p.event(g.Pod, corev1.EventTypeWarning, "RequestWithdrawn",
			"a pending resize of pod %q blocked the growth of its %s", g.Pod.Name, g.dimension)
	}
	return nil
}

// shrink starts one decrease for goals of the same dimension and size.
func (p *pass) shrink(ctx context.Context, c *cluster, goals []*goal) {
	if len(goals) == 0 {
		return
	}

	var pods []string
	for _, g := range goals {
		pods = append(pods, g.Pod.Name)
	}

	smallest := slices.MinFunc(goals, func(a, b *goal) int { return cmp.Compare(a.current, b.current) })
	no := cmp.Or(c.checkIdle(smallest), c.mayShrink(smallest.dimension, smallest.Reason))
	if no == nil {
		no = p.attempt(ctx, c, smallest, c.nextDecrease(smallest), pods)
	}

	for _, g := range goals {
		g.obstacle = no
	}
}

// nextDecrease goes only half as far after a rollback. Otherwise the same last step would undo all steps again.
func (c *cluster) nextDecrease(g *goal) int64 {
	z := c.resizes.of(g.dimension).where(isDecrease).failures().where(lifecycle.ResizeAbandoned).last()
	if z == nil || g.Reason != state.DemandLowUsage {
		return g.Wanted
	}
	return max(g.Wanted, g.halfway(min(g.current, g.of(&z.Spec.Resources))))
}

// halfway returns the size halfway between the current one and size, or 0 if that change is too small to matter.
func (g *goal) halfway(size int64) int64 {
	unit := pick[int64](g.dimension, 10, 1<<20)
	change := (size - g.current) / 2 / unit * unit
	if 10*max(change, -change) < g.current {
		return 0
	}
	return g.current + change
}

// attempt calls start, unless that was rejected recently.
func (p *pass) attempt(ctx context.Context, c *cluster, g *goal, size int64, pods []string) *kube.Rejection {
	key := fmt.Sprint(g.key(), g.Reason, g.down != nil, g.onlyCache)
	return p.unlessRejected(key, g.onlyCache && g.isNew(c.now), func() *kube.Rejection { return p.start(ctx, c, g, size, pods) })
}

// unlessRejected calls try, or repeats its recent rejection. If retrySoon is true, every rejection counts as transient.
func (p *pass) unlessRejected(key string, retrySoon bool, try func() *kube.Rejection) *kube.Rejection {
	last, known := p.before.rejections[key]
	if !known || !p.now().Before(last.until) {
		last = rejection{try(), p.now().Add(rejectionLasts)}
		if last.Rejection == nil || last.Reason == obstacleResizing {
			return last.Rejection
		}
		if last.Transient || retrySoon {
			last.until = p.now().Add(retryInterval)
		}
	}

	p.after.rejections[key] = last
	return last.Rejection
}

// start creates a resize if a dry run passes. It returns what the goal now waits for.
func (p *pass) start(ctx context.Context, c *cluster, g *goal, size int64, pods []string) *kube.Rejection {
	ctx, cancel := context.WithTimeout(ctx, 3*kube.RequestTimeout)
	defer cancel()
	z := c.newResize(g, size, pods)
	no := p.dryRun(ctx, c, z)
	if no != nil && g.Reason == reasonFollow && !g.onlyCache && z.Spec.Cache == v1alpha1.CacheFollow {
		z.Spec.Cache = v1alpha1.CacheLeave // the limit must not wait for a login
		no = p.dryRun(ctx, c, z)
	}

	// A measured size is an estimate, so a part of the change also helps.
	for estimate := g.starved() || g.Reason == state.DemandLowUsage; no != nil; no = p.dryRun(ctx, c, z) {
		if no.Fits > 0 {
			if size <= no.Fits || no.Fits < g.current+g.current/20 {
				return no
			}
			size = no.Fits
		} else {
			size = g.halfway(size)
			if !estimate && g.down == nil || size == 0 || no.Transient || no.Busy {
				return no
			}
		}
		z = c.newResize(g, size, pods)
	}

	if no := p.create(ctx, c, z); no != nil {
		return no
	}
	if g.down != nil {
		p.validator.Expedite(ctx, z, g.Pod, g.down.Name)
	}

	p.event(z, corev1.EventTypeNormal, "Autoscaling", "%s of %s from %s to %s (InstanceResize %q): %s",
		g.dimension, strings.Join(kube.ClipList(pods, 8), ", "), g.quantity(g.current), g.quantity(size), z.Name, g.Evidence)
	return kube.Reject(obstacleResizing, "%s", describe(z))
}

// create creates a resize that has passed its dry run.
func (p *pass) create(ctx context.Context, c *cluster, z *v1alpha1.InstanceResize) *kube.Rejection {
	if no := p.checkCacheCurrent(ctx); no != nil {
		return no
	}
	if err := p.kube.Create(ctx, z); err != nil {
		return notChecked(fmt.Errorf("create the resize: %w", err))
	}
	p.resizes = append(p.resizes, z)
	c.resizes = append(c.resizes, z)
	return nil
}

// dryRun checks that a resize would be accepted and could start now.
func (p *pass) dryRun(ctx context.Context, c *cluster, z *v1alpha1.InstanceResize) *kube.Rejection {
	z = z.DeepCopy()
	for _, m := range c.members {
		if slices.Contains(z.Spec.Target.Pods, m.Pod.Name) {
			z.Status.Targets = append(z.Status.Targets, v1alpha1.ResizeTargetStatus{
				Pod: m.Pod.Name, UID: string(m.Pod.UID), Node: m.Pod.Spec.NodeName, State: crdtypes.TargetPending,
			})
		}
	}
	if blocker, err := p.gate.ResizeBlocker(ctx, p.kube, z, -1); err != nil {
		return notChecked(err)
	} else if blocker != "" {
		return kube.RejectBusy("Waiting", "%s", blocker)
	}

	no, err := p.validator.Validate(ctx, z)
	if err != nil {
		return notChecked(err)
	}
	if no != nil {
		no.Message = strings.ReplaceAll(no.Message, "; set aboveRed to resize anyway", "")
	}
	return no
}

// checkCacheCurrent prevents a duplicate of a resize that the cache does not show yet.
func (p *pass) checkCacheCurrent(ctx context.Context) *kube.Rejection {
	live, err := resizesOf(ctx, p.kube.Current(), p.policy)
	if err != nil {
		return notChecked(err)
	}
	for _, z := range live {
		if !slices.ContainsFunc(p.resizes, func(cached *v1alpha1.InstanceResize) bool { return cached.Name == z.Name }) {
			return kube.RejectTransient(obstacleResizing, "%s", describe(z))
		}
	}
	return nil
}

func (c *cluster) newResize(g *goal, size int64, pods []string) *v1alpha1.InstanceResize {
	p := c.policy
	direction := lifecycle.Shrink
	if g.grows() {
		direction = lifecycle.Grow
	}

	z := &v1alpha1.InstanceResize{ObjectMeta: metav1.ObjectMeta{
		Namespace:       p.Namespace,
		GenerateName:    strings.TrimRight(state.Truncate(p.Name, 48, ""), ".-") + "-" + direction + "-",
		Labels:          map[string]string{lifecycle.AutoscaleLabel: direction},
		Annotations:     map[string]string{reasonAnnotation: string(g.Reason), evidenceAnnotation: kube.Clip(g.Evidence)},
		OwnerReferences: ownedBy(p),
	}}
	if c.restores(g) {
		z.Annotations[lifecycle.RestoreAnnotation] = "true"
	}

	z.Spec.Target = v1alpha1.ResizeTarget{Policy: p.Name, Cluster: c.name, Pods: pods}
	if !g.grows() {
		z.Spec.AcceptRisks = p.Spec.Autoscale.AcceptRisks
	}
	if g.dimension == cpu {
		z.Spec.Resources.CPU = cpu.quantity(size)
	} else {
		z.Spec.Resources.Memory = memory.quantity(size)
		z.Spec.Cache = c.cacheHandling(g)
		if g.Reason == reasonFollow && c.missingCache(g.member, size) > 0 {
			z.Annotations[lifecycle.CacheAnnotation] = fmt.Sprint(c.size.Cache.Value())
			z.Spec.Cache = v1alpha1.CacheFollow
		}
	}
	return z
}

func ownedBy(p *v1alpha1.DatabasePolicy) []metav1.OwnerReference {
	return []metav1.OwnerReference{{
		APIVersion: v1alpha1.GroupVersion().String(), Kind: "DatabasePolicy", Name: p.Name, UID: p.UID, Controller: new(true),
	}}
}

// cacheHandling keeps the cache's size in changes that unreclaimable memory causes. The cache is unreclaimable too, so
// it would use up the new headroom and cause further growth.
func (c *cluster) cacheHandling(g *goal) v1alpha1.CacheHandling {
	keeps := []state.DemandReason{state.DemandNearLimit, state.DemandOOMKilled, state.DemandLowUsage, reasonFollow}
	if g.down != nil || slices.Contains(keeps, g.Reason) {
		return v1alpha1.CacheLeave
	}
	return c.policy.Spec.Autoscale.Cache
}
