package celrules

import (
	"context"
	"fmt"
	"net/http"

	admissionv1 "k8s.io/api/admission/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/api/crds"
)

// Review admits a request only if all checks ran and passed.
func (e *Enforcer) Review(ctx context.Context, q *admissionv1.AdmissionRequest) *admissionv1.AdmissionResponse {
	err := e.review(ctx, q)
	if err == nil {
		return &admissionv1.AdmissionResponse{Allowed: true}
	}
	// Do not unwrap the error. A wrapped StatusError comes from a failed access review and is not a
	// denial.
	denied, ok := err.(*apierrors.StatusError)
	if !ok {
		denied = apierrors.NewInternalError(fmt.Errorf("%w; try again", err))
	}
	return &admissionv1.AdmissionResponse{Result: &denied.ErrStatus}
}

func (e *Enforcer) review(ctx context.Context, q *admissionv1.AdmissionRequest) error {
	if _, known := kinds[q.Kind.Kind]; !known {
		return fmt.Errorf("this controller does not know the kind %s", q.Kind.Kind)
	}
	r, err := decode(q.Object.Raw)
	if err != nil {
		return fmt.Errorf("read the object: %w", err)
	}
	var old *resource
	validate := true
	trusted := true
	if q.Operation == admissionv1.Update {
		stored, err := decode(q.OldObject.Raw)
		if err != nil {
			return fmt.Errorf("read the stored object: %w", err)
		}
		// Compare with the last admitted spec, not the stored one. Otherwise a harmless update would
		// approve an earlier, unreviewed change.
		old, err = e.admitted(stored)
		if err != nil {
			return err
		}

		validate = !sameSpec(r.Spec, old.Spec)
		if validate && r.onlyStops(stored.Spec) {
			// Always allow an abort, a suspension or the removal of finalizers. Such an update does not
			// approve earlier, unreviewed changes.
			validate = false
			trusted = sameSpec(stored.Spec, old.Spec)
			old.Spec = stored.Spec
		}
	}
	if validate {
		if err := checkRules(r, old); err != nil {
			return err
		}
	}
	message, err := e.denial(ctx, q, r, old)
	if err != nil {
		return fmt.Errorf("check permissions: %w", err)
	}
	if message != "" {
		return &apierrors.StatusError{ErrStatus: metav1.Status{
			Status: metav1.StatusFailure, Code: http.StatusForbidden, Reason: metav1.StatusReasonForbidden, Message: message,
		}}
	}
	if q.DryRun != nil && *q.DryRun {
		return nil
	}
	if trusted {
		e.remember(r.UID, r.Generation, r.Spec)
	}
	e.rememberNames(r, old)
	for _, owner := range r.OwnerReferences {
		if r.reserved(owner) {
			e.remember(r.UID, ownerKey(owner))
		}
	}
	return nil
}

// checkRules returns the error that an API server with CEL support would return.
func checkRules(r, old *resource) error {
	definition, err := crds.Load(r.Kind)
	if err != nil {
		return err
	}

	var previous map[string]any
	if old != nil {
		previous = old.content()
	}
	if errs := definition.Validate(r.content(), previous); len(errs) > 0 {
		return apierrors.NewInvalid(r.GroupVersionKind().GroupKind(), r.Name, errs)
	}
	return nil
}
