package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

// asked is everything that people asked for and did not delete.
type asked struct {
	experiments v1alpha1.ChaosExperimentList
	resizes     v1alpha1.InstanceResizeList
	workflows   v1alpha1.ChaosWorkflowList
}

func (t *turmoil) everything(ctx context.Context) (*asked, error) {
	a := &asked{}
	return a, errors.Join(t.kube.List(ctx, &a.experiments), t.kube.List(ctx, &a.resizes), t.kube.List(ctx, &a.workflows))
}

// begun says that something happened to an instance.
func begun(e *v1alpha1.ChaosExperiment) bool { return e.Status.StartedAt != nil }

// ranAllFaults reports whether each fault of a workflow ran as specified, whatever its verdict.
func ranAllFaults(w *v1alpha1.ChaosWorkflow) bool {
	for _, step := range w.Status.Steps {
		for _, e := range step.Experiments {
			if e.Phase != v1alpha1.ExperimentRecovered || e.CutShort {
				return false
			}
		}
	}
	return len(w.Status.Steps) == len(w.Spec.Steps)
}

// stallAfter is how long nothing may finish before the test fails. The total time has no limit: every workflow
// step waits for a verdict, and the workflows of one cluster queue.
const stallAfter = 6 * time.Minute

// drain waits until everything that people asked for is over.
func (t *turmoil) drain(ctx context.Context) error {
	var before []string
	for progressed := time.Now(); ; {
		open, err := t.unfinished(ctx)
		if err := errors.Join(err, t.api.Died()); err != nil || len(open) == 0 {
			return err
		}
		if slices.ContainsFunc(before, func(name string) bool { return !slices.Contains(open, name) }) {
			progressed = time.Now()
		}

		before = open
		if time.Since(progressed) > stallAfter {
			return fmt.Errorf("nothing has finished for %v: %d are not over, %s among them", stallAfter, len(open), open[0])
		}

		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(time.Second):
		}
	}
}

// unfinished names the experiments, reports, resizes and workflows that are not over.
func (t *turmoil) unfinished(ctx context.Context) ([]string, error) {
	a, err := t.everything(ctx)
	if err != nil {
		return nil, err
	}

	var open []string
	for i := range a.experiments.Items {
		switch e := &a.experiments.Items[i]; e.Status.Phase {
		case v1alpha1.ExperimentRecovered, v1alpha1.ExperimentAborted, v1alpha1.ExperimentFailed, v1alpha1.ExperimentRefused:
			if begun(e) && e.Status.Report == "" {
				open = append(open, "the report of "+e.Name)
			}
		default:
			open = append(open, "experiment "+e.Name)
		}
	}

	for i := range a.resizes.Items {
		switch z := &a.resizes.Items[i]; z.Status.Phase {
		case v1alpha1.ResizeDone, v1alpha1.ResizeRolledBack, v1alpha1.ResizeFailed, v1alpha1.ResizeRefused:
		default:
			open = append(open, "resize "+z.Name)
		}
	}

	for i := range a.workflows.Items {
		if w := &a.workflows.Items[i]; !w.Status.Phase.Over() {
			open = append(open, "workflow "+w.Name)
		}
	}
	return open, nil
}

// judge compares what happened on the nodes with what the API server says of it.
func (t *turmoil) judge(ctx context.Context) error {
	a, err := t.everything(ctx)
	if err != nil {
		return err
	}

	faults := map[string]*agentpb.Fault{}
	inForce := 0
	for _, n := range t.nodes {
		reply, _ := n.status()
		for _, f := range reply.GetFaults() {
			faults[f.GetUid()] = f
			if f.GetPhase() == "active" {
				inForce++
			}
		}
	}

	v := verdict{}
	for i := range a.experiments.Items {
		v.experiment(&a.experiments.Items[i], faults)
		v.report(ctx, t.kube, &a.experiments.Items[i])
	}

	for i := range a.workflows.Items {
		if !ranAllFaults(&a.workflows.Items[i]) {
			v.refusedDrills++
		}
	}

	t.sizes(&v, a.resizes.Items)
	for _, bad := range v.bad {
		t.say("%s", bad)
	}

	t.sayRejections(a.resizes.Items)
	f := t.figures
	f.AtLeast("experiments that began", float64(v.began), "", 1)
	f.Equal("faults still in force", float64(inForce), "", 0)
	f.Equal("faults that lasted longer than asked for, or are unknown to their agent", float64(v.long), "", 0)
	f.Equal("experiments that went wrong", float64(v.failed), "", 0)
	f.AtLeast("pods deleted", float64(v.deletions), "", 1)
	f.Equal("of them deleted twice, or by nobody", float64(t.kubelets.deleted-v.deletions), "", 0)
	f.Equal("reports that are missing or lack something", float64(v.reports), "", 0)
	f.AtLeast("resizes that were carried out", float64(v.resized), "", 1)
	f.AtLeast("resizes that had to be taken back, and were", float64(v.back), "", 1)
	f.Equal("pods asked for a size that they were not to have, or twice", float64(v.sizes), "", 0)
	f.AtLeast("drills that ran all their faults", float64(len(a.workflows.Items)-v.refusedDrills), "", 1)
	return nil
}

// verdict counts what was found, and says of each thing that is wrong what it is.
type verdict struct {
	began, long, failed, deletions, reports, resized, back, sizes, refusedDrills int

	bad []string
}

func (v *verdict) wrong(count *int, format string, a ...any) {
	*count++
	v.bad = append(v.bad, fmt.Sprintf(format, a...))
}

func (v *verdict) experiment(e *v1alpha1.ChaosExperiment, faults map[string]*agentpb.Fault) {
	// late is how much later than asked for a fault may be over: clocks are read one after another.
	const late = 500 * time.Millisecond
	if begun(e) {
		v.began++
	}
	if e.Status.Phase == v1alpha1.ExperimentFailed {
		v.wrong(&v.failed, "%s failed: %v", e.Name, e.Status.Conditions)
	}

	for i := range e.Status.Targets {
		x := &e.Status.Targets[i]
		switch f := faults[x.FaultUID]; {
		case x.StartedAt == nil:
		case e.Spec.Fault.PodKill != nil:
			v.deletions += int(x.Hits)
		case f == nil:
			v.wrong(&v.long, "%s: its fault on %s is not known there", e.Name, x.Pod)
		case f.GetEnded().AsTime().Sub(f.GetStarted().AsTime()) > e.Spec.Duration.Duration+late:
			v.wrong(&v.long, "%s: it was to last %v on %s and ended %v after its begin", e.Name, e.Spec.Duration.Duration, x.Pod,
				f.GetEnded().AsTime().Sub(f.GetStarted().AsTime()))
		}
	}
}

func (v *verdict) report(ctx context.Context, kube client.Reader, e *v1alpha1.ChaosExperiment) {
	if !begun(e) {
		return
	}

	var m corev1.ConfigMap
	if err := kube.Get(ctx, types.NamespacedName{Namespace: e.Namespace, Name: e.Status.Report}, &m); err != nil {
		v.wrong(&v.reports, "report of %s: %v", e.Name, err)
		return
	}

	r, err := report.Read(m.BinaryData)
	if err != nil || len(r.Missing) > 0 || len(r.Targets) != len(e.Status.Targets) {
		v.wrong(&v.reports, "report of %s: %v", e.Name, errors.Join(err, fmt.Errorf("%d targets, missing: %v", len(r.Targets), r.Missing)))
	}
}

// sizes compares the sizes that pods were asked to have with what resizes say of them: the
// new one once, and the old one once where it was taken back.
func (t *turmoil) sizes(v *verdict, all []v1alpha1.InstanceResize) {
	want := map[types.UID][]int64{}
	for i := range all {
		z := &all[i]
		switch z.Status.Phase {
		case v1alpha1.ResizeDone:
			v.resized++
		case v1alpha1.ResizeRolledBack:
			v.back++
		default:
			if z.Status.Phase != v1alpha1.ResizeRefused {
				v.wrong(&v.sizes, "%s is %s: %v", z.Name, z.Status.Phase, z.Status.Conditions)
			}
		}

		for _, x := range z.Status.Targets {
			uid := types.UID(x.UID)
			switch x.State {
			case crdtypes.TargetVerified:
				want[uid] = append(want[uid], z.Spec.Resources.CPU.MilliValue())
			case crdtypes.TargetRolledBack:
				want[uid] = append(want[uid], z.Spec.Resources.CPU.MilliValue(), x.From.CPU.MilliValue())
			}
		}
	}

	for uid, sizes := range want {
		got := t.kubelets.asked(uid)
		slices.Sort(got)
		slices.Sort(sizes)
		if !slices.Equal(got, sizes) {
			v.wrong(&v.sizes, "the pod of uid %s was asked to have %v and not %v", uid, got, sizes)
		}
	}
}

// sayRejections prints one rejected resize for each reason, to explain a run in which none completes.
func (t *turmoil) sayRejections(all []v1alpha1.InstanceResize) {
	counts := map[string]int{}
	examples := map[string]string{}
	for i := range all {
		z := &all[i]
		c := meta.FindStatusCondition(z.Status.Conditions, v1alpha1.ResizeAccepted)
		if z.Status.Phase == v1alpha1.ResizeRefused && c != nil {
			counts[c.Reason]++
			examples[c.Reason] = c.Message
		}
	}

	for _, reason := range slices.Sorted(maps.Keys(counts)) {
		t.say("%d of %d resizes were rejected with %s, for example: %s", counts[reason], len(all), reason, examples[reason])
	}
}
