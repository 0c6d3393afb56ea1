package wiring

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// A list is decoded as a whole, so one undecodable object hides all objects of its kind. The API server
// accepts some times and quantities that Go cannot decode. Validation rules keep them out of a spec. A
// status can contain one only after a manual edit, and this file replaces such a status.

// RequiredKinds returns the kinds whose CRDs must be installed.
func RequiredKinds() []string {
	return []string{"DatabasePolicy", "InstanceResize", "ChaosExperiment", "ChaosSchedule", "ChaosWorkflow", "MooringConfig", "NodePool"}
}

// RepairAll scans Mooring's custom resources and repairs the undecodable ones.
func (r *Reconcilers) RepairAll(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	var errs []error
	for _, kind := range RequiredKinds() {
		all := &unstructured.UnstructuredList{}
		all.SetGroupVersionKind(v1alpha1.GroupVersion().WithKind(kind + "List"))
		if err := r.Kube.Live.List(ctx, all); err != nil {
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
func (r *Reconcilers) repairStatus(ctx context.Context, o *unstructured.Unstructured) error {
	decodeErr := CheckDecodable(o)
	if decodeErr == nil {
		return nil
	}

	name := fmt.Sprintf("%s %s/%s", o.GetKind(), o.GetNamespace(), o.GetName())
	bare := o.DeepCopy()
	delete(bare.Object, "status")
	if err := CheckDecodable(bare); err != nil {
		return fmt.Errorf("%s must be corrected or deleted: %w", name, err)
	}

	patch, err := json.Marshal([]map[string]any{
		{"op": "test", "path": "/metadata/resourceVersion", "value": o.GetResourceVersion()},
		{"op": "replace", "path": "/status", "value": r.replacementStatus(o, decodeErr)},
	})
	if err == nil {
		err = r.Kube.Status().Patch(ctx, bare, client.RawPatch(types.JSONPatchType, patch))
	}
	if err != nil {
		return fmt.Errorf("replace the status of %s: %w", name, err)
	}

	r.Log.Warn("replaced a status that could not be decoded", "component", "controller", "of", name, "err", decodeErr)
	return nil
}

// CheckDecodable returns an error if an object cannot be decoded.
func CheckDecodable(o *unstructured.Unstructured) error {
	typed, err := NewScheme().New(o.GroupVersionKind())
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
func (r *Reconcilers) replacementStatus(o *unstructured.Unstructured, decodeErr error) map[string]any {
	failed := func(phase any, kind string) map[string]any {
		c := kube.Condition(kind, metav1.ConditionFalse, o.GetGeneration(), lifecycle.ReasonForged,
			kube.Clip("the status was not written by a Mooring controller and cannot be decoded: "+decodeErr.Error()))
		c.LastTransitionTime = metav1.NewTime(r.Now())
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
