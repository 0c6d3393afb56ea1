// Package progress watches a resource until it finishes, and prints the changes in its status.
package progress

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
)

// noStatusWarningDelay is how long a resource may have no status before the user is advised to check the controller.
const noStatusWarningDelay = 10 * time.Second

// State classifies one version of a watched resource.
type State int

const (
	// Unprocessed means that the controller has not written a status yet.
	Unprocessed State = iota
	Running
	Finished
)

// Watcher holds a resource to watch and the callbacks for it.
type Watcher[T client.Object] struct {
	*plugin.Session
	Object T
	// List is an empty list of the object's kind.
	List     client.ObjectList
	OnUpdate func(T) State
	// OnTick is optional and is called every second with the latest version.
	OnTick func(T)
	// latest is the version that OnUpdate has received last.
	latest T
	// hint fires when it is time to warn that no controller has processed the resource. It is nil once
	// the resource has a status.
	hint <-chan time.Time
}

// Watch calls f.OnUpdate with each version of the resource until that returns Finished. It retries
// while the API server is unreachable. It returns the latest version, also with an error.
func Watch[T client.Object](ctx context.Context, c *plugin.Client, f *Watcher[T]) (T, error) {
	f.latest = f.Object.DeepCopyObject().(T)
	f.hint = time.After(noStatusWarningDelay)

	err := f.run(ctx, c)
	return f.latest, err
}

// run repeats the watch request until the resource finishes or an error is final.
func (f *Watcher[T]) run(ctx context.Context, c *plugin.Client) error {
	o := f.Object
	quiet := false
	for {
		done, err := f.watchOnce(ctx, c)
		var final *plugin.Failure
		switch {
		case done:
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.As(err, &final):
			return err
		case apierrors.IsNotFound(err):
			return plugin.Failf("%s %w", o.GetName(), plugin.ErrDeleted)
		case apierrors.IsForbidden(err):
			return c.APIError("watch "+o.GetName(), err)
		case err != nil && !quiet:
			fmt.Fprintf(c.ErrOut, "cannot reach the API server (%v); retrying\n", err)
		}

		// Warn once per outage. A watch that ends normally is reopened silently.
		quiet = err != nil
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(c.RetryInterval):
		}
	}
}

// watchOnce runs one watch request until the resource finishes or the watch ends.
func (f *Watcher[T]) watchOnce(ctx context.Context, c *plugin.Client) (done bool, err error) {
	o := f.Object

	// Start the watch before the first Get, so that no update is missed. Without a resource version, Kubernetes 1.34 waits for
	// progress notifications that an older etcd never sends.
	fromCache := &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: "0"}}
	w, err := f.Watch(ctx, f.List, fromCache, client.InNamespace(o.GetNamespace()), client.MatchingFields{"metadata.name": o.GetName()})
	if err != nil {
		return false, err
	}
	defer w.Stop()
	requestCtx, cancel := c.WithTimeout(ctx)
	defer cancel()
	if err := f.Get(requestCtx, client.ObjectKeyFromObject(o), o); err != nil {
		return false, err
	}
	if f.handle(o) {
		return true, nil
	}
	second := time.NewTicker(time.Second)
	defer second.Stop()
	for {
		select {
		case <-ctx.Done():
			return false, ctx.Err()
		case <-second.C:
			if f.OnTick != nil {
				f.OnTick(f.latest)
			}
		case <-f.hint:
			fmt.Fprintf(c.ErrOut, "no controller has processed this resource yet; run `%s status` to check the controller\n", c.Name)
		case e, open := <-w.ResultChan():
			if !open {
				return false, nil
			}
			if e.Type == watch.Error {
				return false, apierrors.FromObject(e.Object)
			}
			now, ok := e.Object.(T)
			if !ok || now.GetName() != o.GetName() || isOlder(now, o) {
				continue
			}
			if e.Type == watch.Deleted {
				return false, plugin.Failf("%s %w", o.GetName(), plugin.ErrDeleted)
			}
			if f.handle(now) {
				return true, nil
			}
		}
	}
}

// isOlder recognizes the versions that the API server's cache had before the first Get.
func isOlder(event, read client.Object) bool {
	order, err := resourceversion.CompareResourceVersion(event.GetResourceVersion(), read.GetResourceVersion())
	return err == nil && order < 0
}

// handle passes one version to the callback and reports whether the resource has finished.
func (f *Watcher[T]) handle(o T) bool {
	f.latest = o.DeepCopyObject().(T)
	p := f.OnUpdate(f.latest)
	if p != Unprocessed {
		f.hint = nil
	}
	return p == Finished
}

// StoppedError converts a timeout or interrupt of a watch into a Failure. Its message states that the
// operation is still running, and how to stop it.
func StoppedError(c *plugin.Client, err error, what, end string) error {
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return plugin.Timeoutf("%s did not finish within --timeout and is still running; %s", what, end)
	case errors.Is(err, context.Canceled):
		return plugin.Failf("stopped watching; %s is still running; %s", what, end)
	}
	return err
}
