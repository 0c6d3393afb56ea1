package retention

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// A setting is something about one pod that a resize can change.
type setting struct {
	pod  client.ObjectKey
	name string
}

// A change is a verified target of a resize.
type change struct {
	resize *v1alpha1.InstanceResize
	at     time.Time
}

// changes has the resizes that later decisions read. The last one of a setting supersedes all earlier ones, and is what
// a recreated pod gets back. The first one of a running pod has the size that the pod started with.
type changes struct{ first, last map[setting]change }

func settingsOf(z *v1alpha1.InstanceResize) (names []string) {
	if z.Spec.Resources.CPU != nil {
		names = append(names, "cpu")
	}
	if z.Spec.Resources.Memory != nil {
		names = append(names, "memory")
	}
	if z.Spec.Cache == v1alpha1.CacheFollow {
		names = append(names, "cache")
	}

	if z.Spec.NUMA != nil {
		names = append(names, "numa")
	}
	return names
}

func (c *Collector) finishedResizes(ctx context.Context) ([]candidate, error) {
	var list v1alpha1.InstanceResizeList
	err := c.Kube.List(ctx, &list, kube.NoCopy)
	if err != nil {
		return nil, fmt.Errorf("list resizes: %w", err)
	}

	var finished []*v1alpha1.InstanceResize
	found := changes{first: map[setting]change{}, last: map[setting]change{}}
	for i := range list.Items {
		z := &list.Items[i]
		if !lifecycle.ResizeFinished(z.Status.Phase) || lifecycle.Automatic(z) || lifecycle.Reapplies(z) {
			continue
		}

		finished = append(finished, z)
		err := c.addChanges(ctx, found, z)
		if err != nil {
			return nil, err
		}
	}

	needed := map[*v1alpha1.InstanceResize]bool{}
	for _, some := range []map[setting]change{found.first, found.last} {
		for _, x := range some {
			needed[x.resize] = true
		}
	}

	all := make([]candidate, len(finished))
	for i, z := range finished {
		all[i] = candidate{z, needed[z]}
	}
	return all, nil
}

// addChanges skips a target whose pod and policy are both gone.
func (c *Collector) addChanges(ctx context.Context, found changes, z *v1alpha1.InstanceResize) error {
	policy := client.ObjectKey{Namespace: z.Namespace, Name: z.Spec.Target.Policy}
	err := c.Kube.Get(ctx, policy, &v1alpha1.DatabasePolicy{}, kube.NoCopy)
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("read policy %q: %w", policy, err)
	}

	hasPolicy := err == nil
	for _, x := range z.Status.Targets {
		if x.State != crdtypes.TargetVerified {
			continue
		}

		var pod corev1.Pod
		name := client.ObjectKey{Namespace: z.Namespace, Name: x.Pod}
		hasPod, err := c.Kube.Fetch(ctx, "pod", name, &pod)
		if err != nil {
			return err
		}
		if !hasPod && !hasPolicy {
			continue
		}

		for _, what := range settingsOf(z) {
			found.add(setting{name, what}, change{z, kube.TimeOf(x.FinishedAt)}, hasPod && string(pod.UID) == x.UID)
		}
	}
	return nil
}

func (all changes) add(s setting, x change, stillRuns bool) {
	last, known := all.last[s]
	if !known || x.at.After(last.at) {
		all.last[s] = x
	}

	first, known := all.first[s]
	if stillRuns && (!known || x.at.Before(first.at)) {
		all.first[s] = x
	}
}
