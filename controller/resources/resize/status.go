package resize

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/guard"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/safety/requester"
)

const (
	// metricsInterval is how often measurements are written if nothing else changes.
	metricsInterval = 5 * time.Second
	// changeTakes is about how long a kubelet takes to apply a size.
	changeTakes = 2 * time.Second
)

// statusWriter writes the status of a resize, with its progress, and emits the events for its transitions.
type statusWriter struct {
	kube       *kube.Client
	agents     Agents
	requesters *requester.Registry
	log        *slog.Logger
	now        func() time.Time
}

// update writes the status if it has changed, and copies the result to z.
func (sw *statusWriter) update(ctx context.Context, z, after *v1alpha1.InstanceResize) error {
	after.Status.ObservedGeneration = z.Generation
	if z.Status.Phase == "" {
		after.Status.RequestedBy = cmp.Or(sw.requesters.Creator(z), after.Status.RequestedBy)
	}

	sw.measure(z, after)
	if equality.Semantic.DeepEqual(z.Status, after.Status) {
		return nil
	}
	if err := sw.kube.WriteStatus(ctx, z, after); err != nil {
		if apierrors.IsInvalid(err) && slices.ContainsFunc(after.Status.Targets, isSkipped) {
			return errors.Join(err, sw.failUnskippable(ctx, z))
		}
		return err
	}

	if was, is := z.Status.Phase, after.Status.Phase; was != is && is != v1alpha1.ResizePending {
		c := meta.FindStatusCondition(after.Status.Conditions, v1alpha1.ResizeComplete)
		if is == v1alpha1.ResizeRefused {
			c = meta.FindStatusCondition(after.Status.Conditions, v1alpha1.ResizeAccepted)
		}
		kind := corev1.EventTypeNormal
		if is == v1alpha1.ResizeFailed || is == v1alpha1.ResizeRolledBack || is == v1alpha1.ResizeRefused {
			kind = corev1.EventTypeWarning
		}
		sw.kube.Events.Eventf(after, nil, kind, c.Reason, "Resize", "%s", kube.Clip(c.Message))
		sw.log.Info("resize "+string(is), "component", "resize", "resize", z.Namespace+"/"+z.Name, "reason", c.Reason, "message", c.Message)
	}

	if c := meta.FindStatusCondition(after.Status.Conditions, v1alpha1.ResizeOperatorConflict); c != nil &&
		meta.FindStatusCondition(z.Status.Conditions, c.Type) == nil {
		sw.kube.Events.Eventf(after, nil, corev1.EventTypeWarning, c.Reason, "Resize", "%s", kube.Clip(c.Message))
	}

	sw.announceSteps(z, after)
	after.DeepCopyInto(z)
	return nil
}

func setCondition(z *v1alpha1.InstanceResize, kind string, s metav1.ConditionStatus, reason, message string) {
	meta.SetStatusCondition(&z.Status.Conditions, kube.Condition(kind, s, z.Generation, reason, message))
}

func progress(targets []v1alpha1.ResizeTargetStatus) string {
	done := 0
	for _, t := range targets {
		if t.State == crdtypes.TargetVerified {
			done++
		}
	}
	return fmt.Sprintf("%d/%d", done, len(targets))
}

// measure refreshes the progress percentages and the current target's measurements. It does nothing
// unless the status has changed or metricsInterval has passed.
func (sw *statusWriter) measure(before, after *v1alpha1.InstanceResize) {
	now := sw.now()
	st := &after.Status
	due := !equality.Semantic.DeepEqual(before.Status, *st)
	for i := range st.Targets {
		x := &st.Targets[i]
		due = due || inProgress(x.State) && (x.Now == nil || now.Sub(x.Now.At.Time) >= metricsInterval)
	}
	if !due || len(st.Targets) == 0 {
		return
	}
	sum := 0
	for i := range st.Targets {
		x := &st.Targets[i]
		x.Percent = percentOf(after, x, now)
		sum += int(x.Percent)
		figures := sw.metricsOf(x)
		if figures != nil && x.Now != nil {
			at := figures.At

			figures.At = x.Now.At
			if !equality.Semantic.DeepEqual(figures, x.Now) {
				figures.At = at
			}
		}
		x.Now = figures
	}
	st.Percent = int32(sum / len(st.Targets))
}

// percentOf estimates a target's progress from the durations of its steps. It does not change during a rollback.
func percentOf(z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, now time.Time) int32 {
	switch x.State {
	case crdtypes.TargetVerified:
		return 100
	case crdtypes.TargetPending, crdtypes.TargetRefused, crdtypes.TargetRolledBack, crdtypes.TargetSkipped:
		return 0
	case crdtypes.TargetRollingBack, crdtypes.TargetFailed:
		return x.Percent
	}
	if z.Spec.NUMA != nil {
		return x.Percent // the agent reports it
	}

	want := &z.Spec.Resources
	var behind, all time.Duration
	for _, size := range stepsTo(x.From, want, x.MemoryStepPercent) {
		watch := time.Duration(0)
		if lessCPU(x.From, want) {
			watch = guard.StepEstimate
		}
		if x.MemoryStepPercent > 0 {
			watch = guard.MemoryStepEstimate
		}
		if equalSize(size, want) {
			watch = max(watch, soakFor(z, x))
		}

		if equalSize(size, x.Asked) {
			behind = all
			if x.State == crdtypes.TargetSoaking {
				behind += changeTakes + min(watch, now.Sub(kube.TimeOf(x.StartedAt)))
			}
		}
		all += changeTakes + watch
	}
	return max(x.Percent, min(99, int32(100*behind/all)))
}

// metricsOf returns the limits and the load of a target in progress.
func (sw *statusWriter) metricsOf(x *v1alpha1.ResizeTargetStatus) *v1alpha1.ResizeFigures {
	if !inProgress(x.State) {
		return nil
	}

	f := &v1alpha1.ResizeFigures{At: metav1.NewTime(sw.now())}
	s, err := inventory.Connected(sw.agents.Status(x.Node))
	if err != nil {
		return f
	}

	in := instanceIn(s.Reply, x)
	if in == nil || in.GetError() != "" {
		return f
	}
	if n := in.GetResources().GetCpuMillicores(); n > 0 {
		f.CPU = resource.NewMilliQuantity(n, resource.DecimalSI)
	}
	if n := in.GetResources().GetMemoryLimitBytes(); n > 0 {
		f.Memory = resource.NewQuantity(n, resource.BinarySI)
	}

	if n := in.GetResources().GetMemoryInUseBytes(); n > 0 {
		f.MemoryUsed = resource.NewQuantity(n>>20<<20, resource.BinarySI)
	}
	if l := in.GetLoad(); l != nil && l.CpuCores != nil {
		f.CPUUsed = resource.NewMilliQuantity(int64(l.GetCpuCores()*1000), resource.DecimalSI)
	}
	if l := in.GetLoad(); l.GetP99() != nil {
		f.P99 = crdtypes.DurationOf(l.GetP99().AsDuration().Round(time.Microsecond))
	}
	return f
}

// announceSteps emits an event for each target whose state has changed.
func (sw *statusWriter) announceSteps(before, after *v1alpha1.InstanceResize) {
	was := map[string]crdtypes.ResizeState{}
	for i := range before.Status.Targets {
		was[before.Status.Targets[i].UID] = before.Status.Targets[i].State
	}

	for i := range after.Status.Targets {
		x := &after.Status.Targets[i]
		if x.State == crdtypes.TargetPending || x.State == crdtypes.TargetRefused || was[x.UID] == x.State {
			continue
		}
		kind := corev1.EventTypeNormal
		if x.State == crdtypes.TargetRollingBack || x.State == crdtypes.TargetRolledBack || x.State == crdtypes.TargetFailed ||
			x.State == crdtypes.TargetSkipped {
			kind = corev1.EventTypeWarning
		}
		sw.kube.Events.Eventf(after, nil, kind, string(x.State), "Resize", "%s",
			kube.Clip(fmt.Sprintf("%s, %d %%: %s", x.Pod, x.Percent, x.Message)))
	}
}
