package plugin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/rand"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// dryRunLabel has a random value that identifies the dry run of one command.
const dryRunLabel = "mooring.dev/dry-run"

// interruptGrace is how long a command continues after an interrupt to delete its dry run.
const interruptGrace = 10 * time.Second

// Submit creates o and then calls await. If o is a dry run, Submit deletes it before it returns, also after an
// error or an interrupt. The API server's own dry run is no alternative, because the controller would not see it.
func (c *Client) Submit(ctx context.Context, s *Session, resource string, o client.Object, dryRun bool, await func() error) error {
	if !dryRun {
		if err := c.Create(ctx, s, resource, o); err != nil {
			return err
		}
		return await()
	}
	// By default, a write to a closed pipe, such as `| head`, ends the process.
	brokenPipe := make(chan os.Signal, 1)
	signal.Notify(brokenPipe, syscall.SIGPIPE)
	defer signal.Stop(brokenPipe)
	// This also covers the create request: if it were canceled, the API server could store o after the cleanup.
	graceful, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(interruptGrace, cancel) })()

	id := labels.Set{dryRunLabel: rand.String(10)}
	o.SetLabels(labels.Merge(o.GetLabels(), id))
	if err := c.Create(graceful, s, resource, o); err != nil {
		c.deleteUnconfirmed(graceful, s, resource, o, id)
		return err
	}
	defer c.deleteDryRun(graceful, s, resource, o.DeepCopyObject().(client.Object))
	return await()
}

// deleteUnconfirmed deletes a dry run that was stored although the request failed. It searches by label, because
// the name may be unknown or belong to another object.
func (c *Client) deleteUnconfirmed(ctx context.Context, s *Session, resource string, o client.Object, id labels.Set) {
	kind, err := s.GroupVersionKindFor(o)
	if err != nil {
		return
	}

	var stored metav1.PartialObjectMetadataList
	stored.SetGroupVersionKind(kind.GroupVersion().WithKind(kind.Kind + "List"))
	requestCtx, cancel := c.WithTimeout(ctx)
	defer cancel()
	_ = s.List(requestCtx, &stored, client.InNamespace(o.GetNamespace()), client.MatchingLabels(id)) // the caller reports the first error
	for i := range stored.Items {
		stored.Items[i].SetGroupVersionKind(kind)
		c.deleteDryRun(ctx, s, resource, &stored.Items[i])
	}
}

// deleteDryRun deletes o, but not an object that has replaced it under the same name.
func (c *Client) deleteDryRun(ctx context.Context, s *Session, resource string, o client.Object) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	err := s.Delete(ctx, o, client.Preconditions{UID: new(o.GetUID())})
	if client.IgnoreNotFound(err) != nil && !apierrors.IsConflict(err) {
		fmt.Fprintf(c.ErrOut, "could not delete dry run %s, which has no effect on databases: %v; run `kubectl delete %s %[1]s -n %[4]s`\n",
			o.GetName(), err, resource, o.GetNamespace())
	}
}

// DryRunError replaces the error of a watch that ctx ended, because a dry run does not continue afterwards.
func (c *Client) DryRunError(ctx context.Context, err error) error {
	switch {
	case err == nil || ctx.Err() == nil:
		return err
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return Timeoutf("the dry run had no result within --timeout: run `%s status` to check the controller", c.Name)
	}
	return Failf("the dry run was interrupted")
}
