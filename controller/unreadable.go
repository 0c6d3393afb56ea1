package controller

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/internal/kube"
	"github.com/mooring-dev/mooring/controller/internal/lifecycle"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// A list is decoded as a whole, so one undecodable object hides all objects of its kind. The API server
// accepts some times and quantities that Go cannot decode. Validation rules keep them out of a spec. A
// status can contain one only after a manual edit, and this file replaces such a status.

// lookThroughAgain is the minimum time between two scans for undecodable objects.
const lookThroughAgain = 10 * time.Second

// unread handles a watch error. It triggers a scan unless the error came from the API server or the
// network.
func (c *Controller) unread(ctx context.Context, r *toolscache.Reflector, err error) {
	toolscache.DefaultWatchErrorHandler(ctx, r, err)
	var answer apierrors.APIStatus
	var away *url.Error
	if errors.As(err, &answer) || errors.As(err, &away) {
		return
	}
	select {
	case c.unreadable <- struct{}{}:
	default:
	}
}

// mendAll repairs undecodable objects whenever a list fails to decode, until ctx ends.
func (c *Controller) mendAll(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.unreadable:
		}
		if err := c.r.lookThrough(ctx); err != nil && ctx.Err() == nil {
			c.log.Error("some objects cannot be decoded, which blocks all objects of their kind", "component", "controller", "err", err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(lookThroughAgain):
		}
	}
}

// lookThrough scans Mooring's custom resources and repairs the undecodable ones.
func (r *reconcilers) lookThrough(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	var errs []error
	for _, kind := range needed() {
		all := &unstructured.UnstructuredList{}
		all.SetGroupVersionKind(v1alpha1.GroupVersion().WithKind(kind + "List"))
		if err := r.kube.Live.List(ctx, all); err != nil {
			errs = append(errs, fmt.Errorf("list %s: %w", kind, err))
			continue
		}
		for i := range all.Items {
			errs = append(errs, r.mend(ctx, &all.Items[i]))
		}
	}
	return errors.Join(errs...)
}

// mend replaces an object's status if it cannot be decoded.
func (r *reconcilers) mend(ctx context.Context, o *unstructured.Unstructured) error {
	wrong := readable(o)
	if wrong == nil {
		return nil
	}
	name := fmt.Sprintf("%s %s/%s", o.GetKind(), o.GetNamespace(), o.GetName())
	bare := o.DeepCopy()
	delete(bare.Object, "status")
	if err := readable(bare); err != nil {
		return fmt.Errorf("%s must be corrected or deleted: %w", name, err)
	}
	patch, err := json.Marshal([]map[string]any{
		{"op": "test", "path": "/metadata/resourceVersion", "value": o.GetResourceVersion()},
		{"op": "replace", "path": "/status", "value": r.instead(o, wrong)},
	})
	if err == nil {
		err = r.kube.Status().Patch(ctx, bare, client.RawPatch(types.JSONPatchType, patch))
	}
	if err != nil {
		return fmt.Errorf("replace the status of %s: %w", name, err)
	}
	r.log.Warn("replaced a status that could not be decoded", "component", "controller", "of", name, "err", wrong)
	return nil
}

// readable returns an error if an object cannot be decoded.
func readable(o *unstructured.Unstructured) error {
	typed, err := newScheme().New(o.GroupVersionKind())
	if err != nil {
		return err
	}
	text, err := o.MarshalJSON()
	if err != nil {
		return err
	}
	return json.Unmarshal(text, typed)
}

// instead returns the replacement for an undecodable status. An experiment, workflow or resize fails,
// because its progress is unknown. Other kinds get an empty status, which their reconciler rebuilds.
func (r *reconcilers) instead(o *unstructured.Unstructured, wrong error) map[string]any {
	over := func(phase any, kind string) map[string]any {
		c := kube.Condition(kind, metav1.ConditionFalse, o.GetGeneration(), lifecycle.ReasonForged, kube.Clip("the status was not written by a Mooring controller and cannot be decoded: "+wrong.Error()))
		c.LastTransitionTime = metav1.NewTime(r.now())
		return map[string]any{"phase": phase, "conditions": []metav1.Condition{c}}
	}
	switch o.GetKind() {
	case "ChaosExperiment":
		return over(v1alpha1.ExperimentFailed, v1alpha1.TargetsResolved)
	case "ChaosWorkflow":
		return over(v1alpha1.WorkflowFailed, v1alpha1.WorkflowComplete)
	case "InstanceResize":
		return over(v1alpha1.ResizeFailed, v1alpha1.ResizeComplete)
	}
	return map[string]any{}
}
