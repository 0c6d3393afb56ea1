package wiring

import (
	"context"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// MarkInterval is the time between two calls of MarkOriginals.
const MarkInterval = 30 * time.Second

// MarkOriginals marks the work that has run but has no mark, so that a restore does not
// run it again. Reconcilers mark only new objects, because a long history must not delay active faults.
func (r *Reconcilers) MarkOriginals(ctx context.Context) {
	all, failure := r.userObjects(ctx)
	for _, o := range all {
		if !mayHaveRun(o) || o.GetAnnotations()[kube.UIDAnnotation] != "" {
			continue
		}
		err := r.Kube.MarkOriginal(ctx, o.DeepCopyObject().(client.Object))
		if client.IgnoreNotFound(err) != nil && !apierrors.IsConflict(err) {
			failure = err
		}
	}

	if failure != nil && ctx.Err() == nil {
		r.Log.Error("cannot protect earlier work from running again after a restore", "component", "controller", "err", failure)
	}
}

func mayHaveRun(o client.Object) bool {
	switch o := o.(type) {
	case *v1alpha1.ChaosExperiment:
		return o.Status.Phase != "" && !o.Spec.DryRun
	case *v1alpha1.InstanceResize:
		return o.Status.Phase != "" && !o.Spec.DryRun
	case *v1alpha1.ChaosWorkflow:
		return o.Status.Phase != ""
	}
	return false
}
