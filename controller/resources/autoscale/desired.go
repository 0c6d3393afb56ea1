package autoscale

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// These match the CRD.
const (
	maxSizes     = 512
	maxTemplates = 8
)

func (c *cluster) desired(d dimension) *v1alpha1.DesiredLimit {
	return pick(d, &c.size.CPU, &c.size.Memory)
}

// updateSize brings the stored size up to date with finished resizes, new pods and measurements. It is idempotent, so a
// lost status write is repeated. Without a stored size, as after an upgrade, it adopts that of the existing resizes.
func (c *cluster) updateSize() {
	c.size.Cluster = c.name
	for i := range c.policy.Status.Sizes {
		if stored := &c.policy.Status.Sizes[i]; stored.Cluster == c.name {
			stored.DeepCopyInto(&c.size)
		}
	}

	for _, m := range c.members {
		c.size.Container = cmp.Or(kube.Clip(m.instance.GetContainer()), c.size.Container)
		c.size.DataDirectory = cmp.Or(kube.Clip(m.instance.GetDataDir()), c.size.DataDirectory)
		c.size.LogDirectory = cmp.Or(kube.Clip(m.separateLog().GetPath()), c.size.LogDirectory)
	}

	for _, d := range []dimension{cpu, memory} {
		if _, high := bounds(c.policy.Spec.Autoscale, d); high == 0 {
			*c.desired(d) = v1alpha1.DesiredLimit{}
			continue
		}
		for _, z := range c.resizes.completed().of(d) {
			c.recordResize(d, z)
		}
		c.recordTemplates(d)
	}

	if _, high := bounds(c.policy.Spec.Autoscale, memory); high > 0 {
		c.recordNeed()
	}
}

// recordResize raises the desired size to that of a complete resize. One of the whole cluster replaces it.
func (c *cluster) recordResize(d dimension, z *v1alpha1.InstanceResize) {
	want := c.desired(d)
	size := d.of(&z.Spec.Resources)
	covered := 0
	for _, m := range c.members {
		for range (history{z}).targets(m) {
			covered++
		}
	}

	manual := !lifecycle.Automatic(z)
	if !lastChange(z).After(kube.TimeOf(want.ResetAt)) || reasonOf(z) == reasonFollow || manual && covered == 0 {
		return
	}

	t := &z.Spec.Target
	replaces := isDecrease(z) || manual && (covered == len(c.members) || len(t.Pods) == 0 && t.Role == "")
	if replaces {
		want.ResetAt = kube.MicroTime(lastChange(z))
	}
	if reasonOf(z) == state.DemandOOMKilled && size > d.amount(want.Limit) {
		c.size.OOMKilledAt = kube.MicroTime(lastChange(z)) // the growth can finish before the kill is stored
	}
	if replaces || size > d.amount(want.Limit) {
		want.Limit = d.quantity(size)
		want.Reason = kube.Truncate(string(cmp.Or(reasonOf(z), reasonRequested)), 64)
	}

	if cache := lifecycle.ResizedCache(z, firstVerified(z)); d == memory && cache > 0 &&
		(replaces || cache > d.amount(c.size.Cache)) {
		c.size.Cache = d.quantity(cache)
	}
}

// owner identifies a member's pod template. The members of one cluster can have several, such as one for the primary.
func (m *member) owner() string {
	if ref := metav1.GetControllerOfNoCopy(m.Pod); ref != nil {
		return kube.Truncate(strings.TrimSuffix(ref.Name, "-"+m.Pod.Labels["pod-template-hash"]), 253)
	}
	return ""
}

func (c *cluster) templateOf(m *member, d dimension) *v1alpha1.TemplateLimit {
	all := c.desired(d).Templates
	if i := slices.IndexFunc(all, func(t v1alpha1.TemplateLimit) bool { return t.Owner == m.owner() }); i >= 0 {
		return &all[i]
	}
	return nil
}

// recordTemplates compares the newest pod of each owner with the previous one. The controller cannot read owners, and
// admission webhooks can change what they create.
func (c *cluster) recordTemplates(d dimension) {
	want := c.desired(d)
	seen := map[string]bool{}
	newestFirst := func(a, b *member) int { return b.Pod.CreationTimestamp.Compare(a.Pod.CreationTimestamp.Time) }
	for _, m := range slices.SortedStableFunc(slices.Values(c.members), newestFirst) {
		limit := c.initialSize(m, d)
		old := c.templateOf(m, d)
		// A pod from a backup has the spec of its resized original.
		if limit == 0 || seen[m.owner()] || kube.CheckOriginal(m.Pod) != nil {
			continue
		}

		seen[m.owner()] = true
		t := v1alpha1.TemplateLimit{
			Owner: m.owner(), Revision: operators.Revision(m.Pod), Limit: d.quantity(limit),
			PodUID: string(m.Pod.UID), CreatedAt: m.Pod.CreationTimestamp,
		}
		switch {
		case old == nil:
			if _, x := c.resizes.of(d).lastTarget(m); x != nil && len(c.resizes) >= keptResizes {
				t.Limit = nil // the pod's first resize may have been deleted
			}
			want.Templates = append(want.Templates, t)
		// A pod of the same age may have been resized, by resizes that were deleted with an earlier policy.
		case old.PodUID != t.PodUID && old.CreatedAt.Before(&t.CreatedAt):
			was := d.amount(old.Limit)
			if was > 0 && !d.same(was, limit) && (t.Revision == "" || t.Revision != old.Revision) {
				c.followTemplate(d, was, limit)
			}
			*old = t
		}
	}

	if len(want.Templates) > maxTemplates {
		want.Templates = slices.DeleteFunc(want.Templates, func(t v1alpha1.TemplateLimit) bool { return !seen[t.Owner] })
		want.Templates = want.Templates[:min(len(want.Templates), maxTemplates)]
	}
}

// initialSize returns the limit with which a member's pod was created, or 0 if that is unknown.
func (c *cluster) initialSize(m *member, d dimension) int64 {
	for _, x := range c.resizes.of(d).targets(m) {
		if from := d.of(x.From); from > 0 {
			return from
		}
	}
	_, current := c.measured(m, d)
	return current
}

// followTemplate lets a changed template replace the desired size, unless the database needs more.
func (c *cluster) followTemplate(d dimension, was, is int64) {
	want := c.desired(d)
	limit := d.amount(want.Limit)
	need := c.need(d)
	if d == memory {
		need = max(need, d.amount(c.size.MemoryNeed))
		if c.killedRecently() && is <= c.killedLimit() {
			need = max(need, limit)
		}
	}

	need = min(need, max(limit, was))
	switch {
	case !d.less(is, need):
		want.Limit = nil
		want.Reason = ""
		want.ResetAt = kube.MicroTime(c.now)
		if d == memory {
			c.size.Cache = nil
		}
	case limit < need:
		want.Limit = d.quantity(need)
		want.Reason = string(reasonNeed)
	}
}

// need returns the smallest limit that the usage of all measured members tolerates.
func (c *cluster) need(d dimension) (need int64) {
	for _, m := range c.members {
		measured, _ := c.measured(m, d)
		// Without a measured need, the memory in use decides.
		need = max(need, cmp.Or(measured.Need, pick(d, 0, m.instance.GetResources().GetMemoryInUseBytes()/85*100>>20<<20)))
	}
	return need
}

// recordNeed keeps the evidence that would otherwise end with a pod. It ignores small changes, to save status writes.
func (c *cluster) recordNeed() {
	complete := true
	for _, m := range c.members {
		measured, current := c.measured(m, memory)
		complete = complete && !measured.Reason.HidesSize() && !m.Unavailable()
		if measured.Reason == state.DemandOOMKilled && !memory.less(current, memory.amount(c.size.Memory.Limit)) &&
			c.now.Sub(kube.TimeOf(c.size.OOMKilledAt)) > time.Hour {
			c.size.OOMKilledAt = kube.MicroTime(c.now)
		}
	}

	if need, stored := c.need(memory), memory.amount(c.size.MemoryNeed); need > stored+stored/20 ||
		complete && need < stored/4*3 {
		c.size.MemoryNeed = memory.quantity(need)
	}
}

func (c *cluster) killedRecently() bool {
	return c.now.Sub(kube.TimeOf(c.size.OOMKilledAt)) < killBlocksDecrease
}

// killedLimit estimates the limit at the last kill. Growth doubles it, unless the maximum or the node allows less.
func (c *cluster) killedLimit() int64 {
	limit := memory.amount(c.size.Memory.Limit) / 2
	if z := c.resizes.completed().because(state.DemandOOMKilled).last(); z != nil {
		limit = max(limit, memory.of(z.Status.Targets[0].From))
	}
	return limit
}

// missingCache returns the desired cache size if a member with a memory limit can have it, and has not received it.
func (c *cluster) missingCache(m *member, limit int64) int64 {
	cache := memory.amount(c.size.Cache)
	desired := memory.amount(c.size.Memory.Limit)
	if c.policy.Spec.Autoscale.Cache != v1alpha1.CacheFollow || m.down != nil || cache >= desired ||
		memory.less(limit, desired) {
		return 0
	}
	if z, x := c.resizes.completed().withCache().lastTarget(m); x != nil && !memory.less(lifecycle.ResizedCache(z, x), cache) {
		return 0
	}
	return cache
}

// templateWarning says how to raise a template that is smaller than the lasting size of its cluster, or returns "".
func (c *cluster) templateWarning(m *member, d dimension) string {
	want := c.desired(d)
	t := c.templateOf(m, d)
	if t == nil || want.Reason == string(reasonSchedule) || !d.less(d.amount(t.Limit), d.amount(want.Limit)) {
		return ""
	}
	size := want.Limit.String()
	if d == memory && c.size.Cache != nil {
		size += fmt.Sprintf(", and the server's configured cache to %dMi", c.size.Cache.Value()>>20)
	}
	return fmt.Sprintf("a recreated pod starts with less: raise %s in the pod template to %s", d, size)
}

// sizesOf returns the sizes to store. A cluster keeps its size while it has no pods, for as long as there is space.
func sizesOf(p *v1alpha1.DatabasePolicy, clusters []*cluster) (sizes []v1alpha1.ClusterSize) {
	present := map[string]bool{}
	for _, c := range clusters {
		present[c.name] = true
		if c.name != "" {
			sizes = append(sizes, c.size)
		}
	}

	for _, stored := range p.Status.Sizes {
		if !present[stored.Cluster] {
			sizes = append(sizes, stored)
		}
	}

	sizes = sizes[:min(len(sizes), maxSizes)]
	slices.SortFunc(sizes, func(a, b v1alpha1.ClusterSize) int { return cmp.Compare(a.Cluster, b.Cluster) })
	return sizes
}
