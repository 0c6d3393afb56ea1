package kube

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	// UserPrefix starts the annotations that contain user names; see package requester.
	UserPrefix = "users.mooring.dev/"
	// UIDAnnotation has the UID of an experiment, workflow or resize. A restore keeps it, unlike the UID and the status.
	UIDAnnotation = "mooring.dev/uid"
	// veleroLabel is on each object that Velero restores, also from a backup that is older than UIDAnnotation.
	veleroLabel = "velero.io/restore-name"
)

// IsUserKey reports whether an annotation contains a user name.
func IsUserKey(key string) bool { return strings.HasPrefix(key, UserPrefix) }

// CheckOriginal rejects a copy of an object that may have run before.
func CheckOriginal(o client.Object) *Rejection {
	uid := o.GetAnnotations()[UIDAnnotation]
	if uid == string(o.GetUID()) || uid == "" && o.GetLabels()[veleroLabel] == "" {
		return nil
	}
	return Reject("Restored", "%q was restored or copied from an object that may have run, so it does not run: "+
		"to repeat it, create a new object with only its spec", o.GetName())
}

// MarkOriginal sets UIDAnnotation unless the object has it or is a copy, and updates o.
func (c *Client) MarkOriginal(ctx context.Context, o client.Object) error {
	if o.GetAnnotations()[UIDAnnotation] == string(o.GetUID()) || CheckOriginal(o) != nil {
		return nil
	}
	return c.Annotate(ctx, o, UIDAnnotation, string(o.GetUID()))
}

// Annotate sets an annotation, and updates o. It fails with a conflict if the object has changed since it was read.
func (c *Client) Annotate(ctx context.Context, o client.Object, key, value string) error {
	patch := client.MergeFromWithOptions(o.DeepCopyObject().(client.Object), client.MergeFromWithOptimisticLock{})

	annotations := map[string]string{}
	maps.Copy(annotations, o.GetAnnotations())
	annotations[key] = value
	o.SetAnnotations(annotations)

	err := c.Patch(ctx, o, patch)
	if err != nil {
		return fmt.Errorf("set the annotation %s of %q: %w", key, o.GetName(), err)
	}
	return nil
}
