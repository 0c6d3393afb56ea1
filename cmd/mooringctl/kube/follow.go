package kube

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// unseen is how long a resource may have no status before the user is advised to check the controller.
const unseen = 10 * time.Second

// progress classifies one version of a watched resource.
type progress int

const (
	// untouched means that the controller has not written a status yet.
	untouched progress = iota
	going
	over
)

// follower holds a resource to watch and the callbacks for it.
type follower struct {
	*session
	object client.Object
	// list is an empty list of the object's kind.
	list client.ObjectList
	seen func(client.Object) progress
	// tick is optional and is called every second.
	tick func()
	// hint fires when it is time to warn that no controller has processed the resource. It is nil once
	// the resource has a status.
	hint <-chan time.Time
}

// follow calls f.OnUpdate with each version of the resource until that returns Finished. It retries
// while the API server is unreachable.
func (c *command) follow(ctx context.Context, f *follower) error {
	o := f.object
	f.hint = time.After(unseen)
	quiet := false
	for {
		done, err := c.followOnce(ctx, f)
		var final *Failure
		switch {
		case done:
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.As(err, &final):
			return err
		case apierrors.IsNotFound(err):
			return failed("%s %w", o.GetName(), errDeleted)
		case apierrors.IsForbidden(err):
			return c.explain("watch "+o.GetName(), err)
		case err != nil && !quiet:
			fmt.Fprintf(c.errOut, "cannot reach the API server (%v); retrying\n", err)
		}
		// Warn once per outage. A watch that ends normally is reopened silently.
		quiet = err != nil
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(c.retry):
		}
	}
}

// followOnce runs one watch request until the resource finishes or the watch ends.
func (c *command) followOnce(ctx context.Context, f *follower) (done bool, err error) {
	o := f.object
	// Start the watch before the first Get, so that no update is missed.
	w, err := f.Watch(ctx, f.list, client.InNamespace(o.GetNamespace()), client.MatchingFields{"metadata.name": o.GetName()})
	if err != nil {
		return false, err
	}
	defer w.Stop()
	once, cancel := c.within(ctx)
	defer cancel()
	if err := f.Get(once, client.ObjectKeyFromObject(o), o); err != nil {
		return false, err
	}
	if f.look(o) {
		return true, nil
	}
	second := time.NewTicker(time.Second)
	defer second.Stop()
	for {
		select {
		case <-ctx.Done():
			return false, ctx.Err()
		case <-second.C:
			if f.tick != nil {
				f.tick()
			}
		case <-f.hint:
			fmt.Fprintf(c.errOut, "no controller has processed this resource yet; run `%s status` to check the controller\n", c.name)
		case e, open := <-w.ResultChan():
			if !open {
				return false, nil
			}
			if e.Type == watch.Error {
				return false, apierrors.FromObject(e.Object)
			}
			now, ok := e.Object.(client.Object)
			if !ok || now.GetName() != o.GetName() {
				continue
			}
			if e.Type == watch.Deleted {
				return false, failed("%s %w", o.GetName(), errDeleted)
			}
			if f.look(now) {
				return true, nil
			}
		}
	}
}

// look passes one version to the callback and reports whether the resource has finished.
func (f *follower) look(o client.Object) bool {
	p := f.seen(o)
	if p != untouched {
		f.hint = nil
	}
	return p == over
}

// stopped converts a timeout or interrupt of a watch into a Failure. Its message states that the
// operation is still running, and how to stop it.
func (c *command) stopped(err error, what, end string) error {
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return late("%s did not finish within --timeout and is still running; %s", what, end)
	case errors.Is(err, context.Canceled):
		return failed("stopped watching; %s is still running; %s", what, end)
	}
	return err
}
