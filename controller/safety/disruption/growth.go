package disruption

import (
	"context"
	"fmt"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// Growth disrupts nothing, and a member needs it most while something happens to its peers. It therefore takes no
// turn for its database cluster, and waits only for work that acts on the same pod.

// BusyTargets describes the work that each pending target of growth must wait for, by the UID of its pod.
func (ch *Checker) BusyTargets(ctx context.Context, reader client.Reader, z *v1alpha1.InstanceResize) (map[string]string, error) {
	busy, err := ch.resizedTargets(ctx, reader, z)
	if err != nil {
		return nil, err
	}

	experiments, err := ch.active.liveExperiments(ctx, reader, &v1alpha1.ChaosExperiment{ObjectMeta: z.ObjectMeta})
	if err != nil {
		return nil, err
	}

	for i := range experiments {
		e := &experiments[i]
		for _, t := range e.Status.Targets {
			if lifecycle.TargetEnded(&t) && !lifecycle.MayResume(e, &t, ch.now()) {
				continue
			}
			for _, x := range z.Status.Targets {
				// A restored size relies on no measurement, and its pod may replace one that the fault has removed.
				if x.UID == t.UID || lifecycle.NodeFault(&e.Spec.Fault) && x.Node == t.Node && !lifecycle.Restores(z) {
					busy[x.UID] = fmt.Sprintf("waiting for experiment %q: it affects pod %q", e.Namespace+"/"+e.Name, x.Pod)
				}
			}
		}
	}
	return busy, nil
}

// resizedTargets is BusyTargets for other resizes only.
func (ch *Checker) resizedTargets(ctx context.Context, reader client.Reader, z *v1alpha1.InstanceResize) (map[string]string, error) {
	pods := map[string]bool{}
	for _, x := range z.Status.Targets {
		pods[x.UID] = true
	}

	shared := func(x v1alpha1.ResizeTargetStatus) bool { return pods[x.UID] }
	others, err := resizesInProgress(ctx, reader, z.Namespace, func(other *v1alpha1.InstanceResize) bool {
		related := other.Spec.Target.Policy == z.Spec.Target.Policy || slices.ContainsFunc(other.Status.Targets, shared)
		return related && other.Name != z.Name
	})
	if err != nil {
		return nil, err
	}

	busy := map[string]string{}
	for _, other := range others {
		for _, x := range z.Status.Targets {
			if lifecycle.Occupies(other, z, x.UID) {
				busy[x.UID] = fmt.Sprintf("resize %q is in progress on pod %q", other.Name, x.Pod)
			}
		}
	}
	return busy, nil
}

// workBlocker names the other work that the i-th target of a resize must wait for, or returns "". If i is negative,
// growth waits only if none of its targets can start.
func (ch *Checker) workBlocker(ctx context.Context, reader client.Reader, z *v1alpha1.InstanceResize, i int) (string, error) {
	var busy map[string]string
	var err error
	switch {
	case i >= 0 && !lifecycle.ResizeInProgress(z) && !lifecycle.AutomaticGrowth(z) && triesOwner(z, &z.Status.Targets[i]):
		return ch.competingWork(ctx, reader, z) // the operator might restart the pod
	case lifecycle.IsGrowth(z) && !lifecycle.RollingBack(z):
		busy, err = ch.BusyTargets(ctx, reader, z)
	case lifecycle.ResizeInProgress(z): // it has its clusters, but growth may have started since
		busy, err = ch.resizedTargets(ctx, reader, z)
	default:
		return ch.competingWork(ctx, reader, z)
	}
	if err != nil {
		return "", err
	}
	if i < 0 {
		pending := func(x v1alpha1.ResizeTargetStatus) bool { return x.State == crdtypes.TargetPending }
		free := func(x v1alpha1.ResizeTargetStatus) bool { return pending(x) && busy[x.UID] == "" }

		i = slices.IndexFunc(z.Status.Targets, pending)
		if i < 0 || slices.ContainsFunc(z.Status.Targets, free) {
			return "", nil
		}
	}
	return busy[z.Status.Targets[i].UID], nil
}
