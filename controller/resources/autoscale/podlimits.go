package autoscale

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// maxPodLimits matches the CRD.
const maxPodLimits = 1024

// reapplies reports whether recreated pods get the limits of their manual resizes. Autoscaling takes precedence.
func reapplies(p *v1alpha1.DatabasePolicy, d dimension) bool {
	_, high := bounds(p.Spec.Autoscale, d)
	readable := p.Annotations[kube.InvalidAnnotation] == ""
	return readable && p.Spec.Resize.ReappliesIncreases() && (high == 0 || !p.Spec.Autoscale.Acts())
}

// podLimits brings the stored limits of pods up to date with finished resizes. Like updateSize, it is idempotent.
func (p *pass) podLimits(stored []v1alpha1.PodLimit) (all []v1alpha1.PodLimit) {
	// A restored status must not reapply an old size.
	finished := p.resizes.where(func(z *v1alpha1.InstanceResize) bool {
		return lifecycle.ResizeFinished(z.Status.Phase) && kube.CheckOriginal(z) == nil
	})
	for _, d := range []dimension{memory, cpu} {
		if !reapplies(p.policy, d) {
			continue
		}

		byPod := map[string]v1alpha1.PodLimit{}
		for _, l := range stored {
			if l.Resource == string(d) {
				l.Message = ""
				byPod[l.Pod] = l
			}
		}

		finished.of(d).recordLimits(d, byPod)
		all = slices.AppendSeq(all, maps.Values(byPod))
	}

	slices.SortStableFunc(all, func(a, b v1alpha1.PodLimit) int {
		return cmp.Or(b.ResizedAt.Compare(a.ResizedAt.Time), cmp.Compare(a.Pod, b.Pod))
	})
	return all[:min(len(all), maxPodLimits)]
}

// recordLimits applies finished resizes to the limits of one dimension.
func (h history) recordLimits(d dimension, byPod map[string]v1alpha1.PodLimit) {
	initial := map[string]int64{} // by the UID of the pod
	for _, l := range byPod {
		initial[l.PodUID] = d.amount(l.TemplateLimit)
	}

	for _, z := range h {
		for _, x := range z.Status.Targets {
			initial[x.UID] = cmp.Or(initial[x.UID], d.of(x.From))
			old, known := byPod[x.Pod]
			switch {
			case x.State != crdtypes.TargetVerified || !kube.TimeOf(x.FinishedAt).After(old.ResizedAt.Time):
			case lifecycle.Reapplies(z):
				if known {
					old.PodUID = x.UID
					byPod[x.Pod] = old
				}
			case lifecycle.Automatic(z) || !lifecycle.ResizeApplied(z):
				delete(byPod, x.Pod)
			default:
				byPod[x.Pod] = v1alpha1.PodLimit{
					Pod: x.Pod, PodUID: x.UID, Revision: x.Revision, Resource: string(d),
					Limit: *pick(d, z.Spec.Resources.CPU, z.Spec.Resources.Memory), TemplateLimit: d.quantity(initial[x.UID]),
					ResizeUID: string(z.UID), ResizedAt: *x.FinishedAt, Settings: settingsOf(z),
					Cache: pick(d, nil, memory.quantity(lifecycle.ResizedCache(z, &x))),
				}
			}
		}
	}
}

// inherited returns the settings that a reapplied size inherits. Approvals, risks and aboveRed were granted only once.
func inherited(s *v1alpha1.InstanceResizeSpec) v1alpha1.InstanceResizeSpec {
	target := v1alpha1.ResizeTarget{Cluster: s.Target.Cluster, Role: s.Target.Role}
	return v1alpha1.InstanceResizeSpec{
		Target: target, Cache: s.Cache, Soak: s.Soak, Approval: s.Approval, Timeout: s.Timeout,
	}
}

func settingsOf(z *v1alpha1.InstanceResize) string {
	text, _ := json.Marshal(inherited(&z.Spec)) // cannot fail
	return string(text)
}
