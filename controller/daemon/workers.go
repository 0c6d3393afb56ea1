package daemon

import (
	"context"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/mooring-dev/mooring/controller/cluster/pace"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
)

const (
	// workers is the number of concurrent reconciliations per queue.
	workers = 16
	// busyRetry is the wait of a key that a worker of another queue still has.
	busyRetry = 50 * time.Millisecond
)

func (c *Controller) startWorkers(ctx context.Context, wg *sync.WaitGroup, q wiring.Queue) {
	for range workers {
		wg.Go(func() {
			drain(ctx, q, func(k wiring.Key) {
				if q != c.queues.Rest || pace.Decision.Yield(ctx) == nil {
					c.process(ctx, k)
				}
				q.Done(k)
			})
		})
	}
}

// triage passes keys on to their queues until ctx ends. Each running experiment gets a goroutine instead, so that
// not even the slow agents of other faults delay it.
func (c *Controller) triage(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()

	q := c.queues.Triage
	drain(ctx, q, func(k wiring.Key) {
		next := c.queues.After(ctx, c.r.Kube, k)
		if next != nil {
			next.Add(k)
			q.Done(k)
			return
		}

		running.Go(func() {
			c.process(ctx, k)
			q.Done(k)
		})
	})
}

// drain hands out the keys of a queue until ctx ends. handle must see to it that they are marked as done.
func drain(ctx context.Context, q wiring.Queue, handle func(wiring.Key)) {
	for ctx.Err() == nil {
		k, down := q.Get()
		switch {
		case down:
			return
		case ctx.Err() == nil && k.Kind != "":
			handle(k)
		default:
			q.Forget(k)
			q.Done(k)
		}
	}
}

// process reconciles one key and requeues it if necessary.
func (c *Controller) process(ctx context.Context, k wiring.Key) {
	q := c.queues.Of(k)
	_, busy := c.reconciling.LoadOrStore(k, true)
	if busy {
		q.AddAfter(k, busyRetry)
		return
	}

	startedAt := time.Now()
	after, err := c.r.Attempt(ctx, k)
	c.reconciling.Delete(k)

	if apierrors.IsConflict(err) {
		// The object has changed since it was read. This does not count as an error.
		c.r.Metrics.Observe(k.Kind, time.Since(startedAt), nil)
		q.AddRateLimited(k)
		return
	}

	c.r.Metrics.Observe(k.Kind, time.Since(startedAt), err)
	if err != nil {
		if ctx.Err() == nil {
			c.log.Error("reconcile failed, will retry",
				"component", "controller", "kind", string(k.Kind), "name", k.Object().String(), "err", err)
		}
		q.AddRateLimited(k)
		return
	}

	q.Forget(k)
	if after > 0 {
		q.AddAfter(k, after)
	}
}
