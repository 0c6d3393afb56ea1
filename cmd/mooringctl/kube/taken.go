package kube

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// strict makes the API server reject unknown fields. Otherwise an older CRD would silently drop them,
// such as guards or the abort of a resize.
func strict() client.FieldValidation { return metav1.FieldValidationStrict }

// readBack reads the changed object o into the empty object now. It fails if the callback reports that
// the change was not stored.
func (c *command) readBack(ctx context.Context, s *session, resource string, o, now client.Object, taken func() bool) error {
	if err := s.Get(ctx, client.ObjectKeyFromObject(o), now); err != nil {
		return c.explain("get "+resource, err)
	}
	if !taken() {
		return failed("%s was not changed: the cluster's CRDs are older than this CLI; upgrade them with `kubectl mooring install`", o.GetName())
	}
	return nil
}
