package celrules

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// Reconcile writes the admission result to the stored object: it records an admitted spec, reverts an
// unreviewed change, or reports an invalid spec. It then calls next, the reconciler of the object's
// kind.
func (e *Enforcer) Reconcile(
	ctx context.Context, kind string, name types.NamespacedName,
	next func(context.Context, types.NamespacedName) (time.Duration, error),
) (time.Duration, error) {
	empty, err := e.kube.Scheme().New(v1alpha1.GroupVersion().WithKind(kind))
	if err != nil {
		return 0, err
	}

	o := empty.(client.Object)
	if _, err := e.kube.Fetch(ctx, kind, name, o); err != nil {
		return 0, err
	}

	problem := o.GetAnnotations()[kube.InvalidAnnotation]
	if pending := o.GetAnnotations()[pendingAnnotation]; pending != "" {
		// A successful write causes a watch event, which triggers the next reconciliation.
		if err = e.write(ctx, kind, o, pending, problem); err == nil || problem != "" {
			return 0, err
		}
	}

	switch {
	case problem != "" && kind == kindConfig:
		e.kube.Events.Eventf(o, nil, corev1.EventTypeWarning, reasonInvalid, "Admit", "%s",
			kube.Clip("an invalid configuration halts all experiments until you correct it: "+problem))
	case problem != "" && kinds[kind].rejected == "":
		return 0, nil // next would overwrite the condition that reports the invalid spec
	}

	// Call next even if the write failed, so that an abort is not delayed. This is safe because
	// Transport hides unreviewed changes from the reconcilers.
	after, nextErr := next(ctx, name)
	return after, errors.Join(err, nextErr)
}

func (e *Enforcer) write(ctx context.Context, kind string, o client.Object, annotation, problem string) error {
	var pending pendingWrite
	if err := utiljson.Unmarshal([]byte(annotation), &pending); err != nil {
		return err
	}

	switch {
	case pending.Restore != nil:
		return e.restore(ctx, o, pending.Restore)
	case pending.Record != nil:
		// A merge patch would keep the previous owners if the field were omitted.
		return e.patchStatus(ctx, o, map[string]any{"admitted": map[string]any{
			"generation": pending.Record.Generation, "spec": pending.Record.Spec, "owners": pending.Record.Owners,
		}})
	}

	condition := kube.Condition(kinds[kind].condition, metav1.ConditionFalse, o.GetGeneration(), reasonInvalid, problem)
	condition.LastTransitionTime = metav1.Now()
	status := map[string]any{"conditions": []metav1.Condition{condition}}
	if phase := kinds[kind].rejected; phase != "" {
		status["phase"] = phase
		status["observedGeneration"] = o.GetGeneration()
	}
	return e.patchStatus(ctx, o, status)
}

func (e *Enforcer) patchStatus(ctx context.Context, o client.Object, status map[string]any) error {
	version := o.GetResourceVersion()
	patch := encode(map[string]any{"metadata": map[string]any{"resourceVersion": version}, "status": status})
	err := e.kube.Status().Patch(ctx, o, client.RawPatch(types.MergePatchType, []byte(patch)))
	if err == nil && o.GetResourceVersion() == version { // nothing changed, so no watch event will follow
		err = errors.New("the API server dropped the field; update the CRDs with kubectl mooring install")
	}
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("record the admission result: %w", err)
	}
	return nil
}

func (e *Enforcer) restore(ctx context.Context, o client.Object, to *restoration) error {
	if to.SpecChanged {
		// Mark the restored spec as admitted here, because the webhook may still be unreachable.
		e.remember(o.GetUID(), o.GetGeneration()+1, to.Spec)
	}

	patch := []map[string]any{
		{"op": "replace", "path": "/metadata/resourceVersion", "value": o.GetResourceVersion()},
		{"op": "add", "path": "/metadata/ownerReferences", "value": append([]metav1.OwnerReference{}, to.Owners...)},
		{"op": "add", "path": "/spec", "value": to.Spec},
	}
	if to.Annotations != nil {
		patch = append(patch, map[string]any{"op": "add", "path": "/metadata/annotations", "value": to.Annotations})
	}
	if err := e.kube.Patch(ctx, o, client.RawPatch(types.JSONPatchType, []byte(encode(patch)))); err != nil {
		return client.IgnoreNotFound(fmt.Errorf("revert a change that was not reviewed: %w", err))
	}

	e.kube.Events.Eventf(o, nil, corev1.EventTypeWarning, "ChangeReverted", "Admit", "%s",
		"changes that were made while the admission webhook was unavailable were reverted, except abort and suspend; "+
			"check both fields and apply the changes again")
	return nil
}
