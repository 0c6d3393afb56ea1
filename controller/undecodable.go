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

// rescanInterval is the minimum time between two scans for undecodable objects.
const rescanInterval = 10 * time.Second

// onWatchError handles a watch error. It triggers a scan unless the error came from the API server or the
// network.
func (c *Controller) onWatchError(ctx context.Context, r *toolscache.Reflector, err error) {
	toolscache.DefaultWatchErrorHandler(ctx, r, err)
	var answer apierrors.APIStatus
	var networkErr *url.Error
	if errors.As(err, &answer) || errors.As(err, &networkErr) {
		return
	}
	select {
	case c.unreadable <- struct{}{}:
	default:
	}
}

// repairLoop repairs undecodable objects whenever a list fails to decode, until ctx ends.
func (c *Controller) repairLoop(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.unreadable:
		}
		if err := c.r.repairAll(ctx); err != nil && ctx.Err() == nil {
			c.log.Error("some objects cannot be decoded, which blocks all objects of their kind", "component", "controller", "err", err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(rescanInterval):
		}
	}
}

// repairAll scans Mooring's custom resources and repairs the undecodable ones.
func (r *reconcilers) repairAll(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	var errs []error
	for _, kind := range requiredKinds() {
		all := &unstructured.UnstructuredList{}
		all.SetGroupVersionKind(v1alpha1.GroupVersion().WithKind(kind + "List"))
		if err := r.kube.Live.List(ctx, all); err != nil {
			errs = append(errs, fmt.Errorf("list %s: %w", kind, err))
			continue
		}
		for i := range all.Items {
			errs = append(errs, r.repairStatus(ctx, &all.Items[i]))
		}
	}
	return errors.Join(errs...)
}

// repairStatus replaces an object's status if it cannot be decoded.
func (r *reconcilers) repairStatus(ctx context.Context, o *unstructured.Unstructured) error {
	decodeErr := checkDecodable(o)
	if decodeErr == nil {
		return nil
	}
	name := fmt.Sprintf("%s %s/%s", o.GetKind(), o.GetNamespace(), o.GetName())
	bare := o.DeepCopy()
	delete(bare.Object, "status")
	if err := checkDecodable(bare); err != nil {
		return fmt.Errorf("%s must be corrected or deleted: %w", name, err)
	}
	patch, err := json.Marshal([]map[string]any{
		{"op": "test", "path": "/metadata/resourceVersion", "value": o.GetResourceVersion()},
		{"op": "replace", "path": "/status", "value": r.replacementStatus(o, decodeErr)},
	})
	if err == nil {
		err = r.kube.Status().Patch(ctx, bare, client.RawPatch(types.JSONPatchType, patch))
	}
	if err != nil {
		return fmt.Errorf("replace the status of %s: %w", name, err)
	}
	r.log.Warn("replaced a status that could not be decoded", "component", "controller", "of", name, "err", decodeErr)
	return nil
}

// checkDecodable returns an error if an object cannot be decoded.
func checkDecodable(o *unstructured.Unstructured) error {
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

// replacementStatus returns the replacement for an undecodable status. An experiment, workflow or resize fails,
// because its progress is unknown. Other kinds get an empty status, which their reconciler rebuilds.
func (r *reconcilers) replacementStatus(o *unstructured.Unstructured, decodeErr error) map[string]any {
	failed := func(phase any, kind string) map[string]any {
		c := kube.Condition(kind, metav1.ConditionFalse, o.GetGeneration(), lifecycle.ReasonForged, kube.Clip("the status was not written by a Mooring controller and cannot be decoded: "+decodeErr.Error()))
		c.LastTransitionTime = metav1.NewTime(r.now())
		return map[string]any{"phase": phase, "conditions": []metav1.Condition{c}}
	}
	switch o.GetKind() {
	case "ChaosExperiment":
		return failed(v1alpha1.ExperimentFailed, v1alpha1.TargetsResolved)
	case "ChaosWorkflow":
		return failed(v1alpha1.WorkflowFailed, v1alpha1.WorkflowComplete)
	case "InstanceResize":
		return failed(v1alpha1.ResizeFailed, v1alpha1.ResizeComplete)
	}
	return map[string]any{}
}
