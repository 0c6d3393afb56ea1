package autoscale

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

const (
	// These annotations record why an automatic resize was created.
	reasonAnnotation   = "mooring.dev/autoscale-reason"
	evidenceAnnotation = "mooring.dev/autoscale-evidence"
	// keptResizes is how many recent automatic resizes of a database cluster are kept for users.
	keptResizes = 10
)

// history is a list of resizes, oldest first. They belong to the cache and must not be modified.
type history []*v1alpha1.InstanceResize

// resizesOf lists the resizes of a policy, except dry runs and NUMA pins.
func resizesOf(ctx context.Context, reader client.Reader, p *v1alpha1.DatabasePolicy) (history, error) {
	all, err := lifecycle.ResizesOfPolicy(ctx, reader, p.Namespace, p.Name)
	if err != nil {
		return nil, err
	}

	var h history
	for i := range all {
		z := &all[i]
		if !z.Spec.DryRun && z.Spec.NUMA == nil {
			h = append(h, z)
		}
	}
	slices.SortFunc(h, func(a, b *v1alpha1.InstanceResize) int {
		return cmp.Or(lastChange(a).Compare(lastChange(b)), cmp.Compare(a.Name, b.Name))
	})
	return h, nil
}

func (h history) where(match func(*v1alpha1.InstanceResize) bool) (some history) {
	for _, z := range h {
		if match(z) {
			some = append(some, z)
		}
	}
	return some
}

func (h history) of(d dimension) history {
	return h.where(func(z *v1alpha1.InstanceResize) bool { return d.of(&z.Spec.Resources) > 0 })
}

// named returns the resize with a name, or nil.
func (h history) named(name string) *v1alpha1.InstanceResize {
	return h.where(func(z *v1alpha1.InstanceResize) bool { return z.Name == name }).last()
}

func (h history) because(reason state.DemandReason) history {
	return h.where(func(z *v1alpha1.InstanceResize) bool { return reasonOf(z) == reason })
}

func (h history) withCache() history {
	return h.where(func(z *v1alpha1.InstanceResize) bool { return z.Spec.Cache == v1alpha1.CacheFollow })
}

func (h history) completed() history {
	return h.where(func(z *v1alpha1.InstanceResize) bool {
		return lifecycle.ResizeApplied(z) && firstVerified(z) != nil
	})
}

// firstVerified returns a target that has the size of a resize, or nil.
func firstVerified(z *v1alpha1.InstanceResize) *v1alpha1.ResizeTargetStatus {
	for i := range z.Status.Targets {
		if x := &z.Status.Targets[i]; x.State == crdtypes.TargetVerified {
			return x
		}
	}
	return nil
}

// active returns the resizes in progress, and the automatic ones that are about to start.
func (h history) active() history {
	return h.where(func(z *v1alpha1.InstanceResize) bool {
		return lifecycle.ResizeInProgress(z) || lifecycle.Automatic(z) && !lifecycle.ResizeFinished(z.Status.Phase)
	})
}

// shrinking reports whether a decrease is the reason why members differ.
func (h history) shrinking(d dimension) bool {
	return slices.ContainsFunc(h.active().of(d), isDecrease)
}

// targets yields the resizes of a member's pod, each with its target.
func (h history) targets(m *member) iter.Seq2[*v1alpha1.InstanceResize, *v1alpha1.ResizeTargetStatus] {
	return func(yield func(*v1alpha1.InstanceResize, *v1alpha1.ResizeTargetStatus) bool) {
		for _, z := range h {
			for i := range z.Status.Targets {
				x := &z.Status.Targets[i]
				if x.UID == string(m.Pod.UID) && x.State != crdtypes.TargetSkipped && !yield(z, x) {
					return
				}
			}
		}
	}
}

// lastTarget returns the last result of targets, or nils.
func (h history) lastTarget(m *member) (last *v1alpha1.InstanceResize, target *v1alpha1.ResizeTargetStatus) {
	for z, x := range h.targets(m) {
		last = z
		target = x
	}
	return last, target
}

func (h history) last() *v1alpha1.InstanceResize {
	if len(h) == 0 {
		return nil
	}
	return h[len(h)-1]
}

// failures returns the resizes since the last successful one.
func (h history) failures() history {
	return h[slices.Index(h, h.completed().last())+1:].where(func(z *v1alpha1.InstanceResize) bool {
		return lifecycle.ResizeFinished(z.Status.Phase)
	})
}

func isDecrease(z *v1alpha1.InstanceResize) bool {
	return lifecycle.Automatic(z) && !lifecycle.AutomaticGrowth(z)
}

func reasonOf(z *v1alpha1.InstanceResize) state.DemandReason {
	return state.DemandReason(z.Annotations[reasonAnnotation])
}

func dimensionOf(z *v1alpha1.InstanceResize) dimension {
	if z.Spec.Resources.CPU != nil {
		return cpu
	}
	return memory
}

// lastChange returns when a resize last finished a target, or else when it was created.
func lastChange(z *v1alpha1.InstanceResize) time.Time {
	at := z.CreationTimestamp.Time
	for i := range z.Status.Targets {
		if t := kube.TimeOf(z.Status.Targets[i].FinishedAt); t.After(at) {
			at = t
		}
	}
	return at
}

// describe names a resize and its state.
func describe(z *v1alpha1.InstanceResize) string {
	text := fmt.Sprintf("InstanceResize %q", z.Name)
	kind := v1alpha1.ResizeComplete
	if z.Status.Phase == v1alpha1.ResizeRefused {
		kind = v1alpha1.ResizeAccepted
	}
	if c := meta.FindStatusCondition(z.Status.Conditions, kind); c != nil {
		text += ": " + c.Message
	}
	return text
}

// obsolete returns the finished automatic resizes that neither users nor later decisions need. Decisions need the
// latest one for each reason and outcome, each distinct scheduled change of memory, and those that gave a member its
// limits and its cache.
func (h history) obsolete(members []*member) (old history) {
	current := map[*v1alpha1.InstanceResize]bool{}
	done := h.completed()
	for _, some := range []history{done.of(cpu), done.of(memory), done.withCache()} {
		for _, m := range members {
			z, _ := some.lastTarget(m)
			current[z] = true
		}
	}

	seen := map[string]bool{}
	own := h.where(lifecycle.Automatic)
	for i, z := range slices.Backward(own) {
		kind := fmt.Sprint(dimensionOf(z), reasonOf(z), z.Status.Phase, lifecycle.ResizeAbandoned(z))
		if reasonOf(z) == reasonSchedule && len(z.Status.Targets) > 0 {
			kind += fmt.Sprint(memory.of(z.Status.Targets[0].From), memory.of(&z.Spec.Resources))
		}
		if seen[kind] && !current[z] && i < len(own)-keptResizes && lifecycle.ResizeFinished(z.Status.Phase) {
			old = append(old, z)
		}
		seen[kind] = true
	}
	return old
}
