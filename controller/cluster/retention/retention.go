// Package retention deletes finished experiments, workflows and resizes after the period in MooringConfig.
//
// It leaves alone what a tool could create again, because that would run again. It also keeps the only copy of a drill's
// report, and the resizes that a pod's size depends on. An object with an owner is deleted by or with that owner.
package retention

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

const (
	// Interval is the time between two calls of Collect.
	Interval = time.Hour
	// FinishedAnnotation has the time at which a controller first saw an object finished. The period starts then, so the
	// first controller that has one deletes nothing.
	FinishedAnnotation = "mooring.dev/finished"
	// KeepAnnotation is "true" on an object that must not expire, and "false" on one that no tool would create again.
	KeepAnnotation = "mooring.dev/keep"

	// defaultDays covers a year and the audit of that year.
	defaultDays = 400
	day         = 24 * time.Hour
)

// toolMarks are the labels and annotations by which kubectl apply, Helm, Argo CD and Flux recognize their objects.
var toolMarks = []string{
	corev1.LastAppliedConfigAnnotation, "app.kubernetes.io/managed-by", "app.kubernetes.io/instance",
	"argocd.argoproj.io/tracking-id", "argocd.argoproj.io/instance", "kustomize.toolkit.fluxcd.io/name",
}

// Collector deletes what has expired.
type Collector struct {
	Kube *kube.Client
	Log  *slog.Logger
	Now  func() time.Time
}

// A candidate is a finished object. needed is true while it must stay, whatever its age.
type candidate struct {
	client.Object
	needed bool
}

// Collect starts the period of newly finished objects, and deletes those whose period has ended.
func (c *Collector) Collect(ctx context.Context) error {
	config, err := kube.Config(ctx, c.Kube.Live)
	if err != nil {
		return err
	}

	drills, err := c.finishedDrills(ctx, config.Retention.DeleteUnarchived)
	if err != nil {
		return err
	}

	resizes, err := c.finishedResizes(ctx)
	if err != nil {
		return err
	}

	period := time.Duration(ptr.Deref(config.Retention.Days, defaultDays)) * day

	var failure error
	for _, x := range slices.Concat(drills, resizes) {
		if !mayExpire(x) {
			continue
		}

		err := c.advance(ctx, x, period)
		if client.IgnoreNotFound(err) != nil && !apierrors.IsConflict(err) { // the next call sees the change
			failure = fmt.Errorf("expire %q: %w", client.ObjectKeyFromObject(x), err)
		}
	}
	return errors.Join(failure, ctx.Err())
}

func kept(o client.Object) bool {
	value, set := o.GetAnnotations()[KeepAnnotation]
	return set && value != "false"
}

// mayExpire reports whether an object is known to stay deleted. A tool can only miss an object whose name it has chosen.
func mayExpire(o client.Object) bool {
	if kept(o) || len(o.GetOwnerReferences()) > 0 || o.GetDeletionTimestamp() != nil {
		return false
	}

	marked := func(key string) bool { return o.GetLabels()[key] != "" || o.GetAnnotations()[key] != "" }
	generated := o.GetGenerateName() != "" && kube.CheckOriginal(o) == nil
	return o.GetAnnotations()[KeepAnnotation] == "false" || generated && !slices.ContainsFunc(toolMarks, marked)
}

func (c *Collector) advance(ctx context.Context, x candidate, period time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()

	// The annotation of a copy is older than the copy.
	finished, err := time.Parse(time.RFC3339, x.GetAnnotations()[FinishedAnnotation])
	if err != nil || finished.Before(x.GetCreationTimestamp().Time) {
		return c.Kube.Annotate(ctx, x.DeepCopyObject().(client.Object), FinishedAnnotation, c.Now().UTC().Format(time.RFC3339))
	}

	if x.needed || c.Now().Sub(finished) < period {
		return nil
	}

	unchanged := client.Preconditions{UID: new(x.GetUID()), ResourceVersion: new(x.GetResourceVersion())}
	return c.Kube.Delete(ctx, x.DeepCopyObject().(client.Object), unchanged)
}

// Run is Collect for a periodic call.
func (c *Collector) Run(ctx context.Context) {
	err := c.Collect(ctx)
	if err != nil && ctx.Err() == nil {
		c.Log.Error("cannot delete the expired objects, will retry", "component", "controller", "err", err)
	}
}

func (c *Collector) finishedDrills(ctx context.Context, deleteUnarchived bool) ([]candidate, error) {
	var experiments v1alpha1.ChaosExperimentList
	var workflows v1alpha1.ChaosWorkflowList

	err := errors.Join(c.Kube.List(ctx, &experiments, kube.NoCopy), c.Kube.List(ctx, &workflows, kube.NoCopy))
	if err != nil {
		return nil, fmt.Errorf("list experiments and workflows: %w", err)
	}

	needed := func(e v1alpha1.ChaosExperiment) bool {
		onlyEvidence := lifecycle.Admitted(&e) && e.Status.ReportURL == ""
		return kept(&e) || !lifecycle.Finished(e.Status.Phase) || onlyEvidence && !deleteUnarchived
	}

	var all []candidate
	for i := range experiments.Items {
		e := &experiments.Items[i]
		if lifecycle.Finished(e.Status.Phase) {
			all = append(all, candidate{e, needed(*e)})
		}
	}

	for i := range workflows.Items {
		w := &workflows.Items[i]
		if !w.Status.Phase.Over() {
			continue
		}

		own, err := lifecycle.ExperimentsOf(ctx, c.Kube, w)
		if err != nil {
			return nil, err
		}

		onlyEvidence := len(w.Status.Steps) > 0 && w.Status.ReportURL == ""
		all = append(all, candidate{w, onlyEvidence && !deleteUnarchived || slices.ContainsFunc(own, needed)})
	}
	return all, nil
}
