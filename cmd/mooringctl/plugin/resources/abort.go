package resources

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// abortable is a pointer to a ChaosExperiment or a ChaosWorkflow.
type abortable[T any] interface {
	*T
	client.Object
}

// RequestAbort sets spec.abort, verifies that it was stored, and updates o.
func RequestAbort[T any, P abortable[T]](ctx context.Context, c *plugin.Client, s *plugin.Session, n Type, o P) error {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()

	patch := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"abort":true}}`))
	err := s.Patch(ctx, o, patch, plugin.Strict())
	if err != nil {
		return plugin.WithHint(c.APIError("patch "+n.Names[0], err), plugin.ManualStopHint)
	}

	now := P(new(T))
	err = c.VerifyChange(ctx, s, n.Names[0], o, now, func() bool {
		requested, _ := abortState(now)
		return requested
	})
	if err != nil {
		return plugin.WithHint(err, plugin.ManualStopHint)
	}

	*o = *now
	fmt.Fprintf(c.Out, "abort requested for %s %s\n", n.Title(), o.GetName())
	return nil
}

// AwaitAbort waits until the controller has observed an abort or the resource is deleted, and updates o.
func AwaitAbort[T any, P abortable[T]](ctx context.Context, c *plugin.Client, s *plugin.Session, n Type, o P) error {
	return c.AwaitController(ctx, plugin.AbortTimeout, n.Names[0], plugin.ManualStopHint, func(ctx context.Context) (bool, error) {
		now := P(new(T))
		err := s.Get(ctx, client.ObjectKeyFromObject(o), now)
		if err != nil {
			return apierrors.IsNotFound(err), err
		}

		*o = *now
		_, observed := abortState(o)
		return observed, nil
	})
}

// abortState returns spec.abort, and whether the controller has observed the spec.
func abortState(o client.Object) (requested, observed bool) {
	switch x := o.(type) {
	case *v1alpha1.ChaosExperiment:
		return x.Spec.Abort, x.Status.ObservedGeneration >= x.Generation
	case *v1alpha1.ChaosWorkflow:
		return x.Spec.Abort, x.Status.ObservedGeneration >= x.Generation
	}
	return false, false
}
