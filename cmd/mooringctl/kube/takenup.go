package kube

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// takenUpWithin is how long the controller has to observe a change. A leader failover takes most of that
// time.
const takenUpWithin, takenUpEvery = 10 * time.Second, 250 * time.Millisecond

// abortedWithin is the timeout for an abort. The controller first calls every agent, with a timeout of
// 10s each.
const abortedWithin = takenUpWithin + 10*time.Second

// takenUp polls until the callback reports that the controller has observed a change. Errors end with
// the given hint.
func (c *command) takenUp(ctx context.Context, within time.Duration, resources, means string, look func(context.Context) (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	for {
		done, err := look(ctx)
		if done {
			return nil
		}
		if err != nil && ctx.Err() == nil {
			return otherwise(c.explain("get "+resources, err), means)
		}
		select {
		case <-ctx.Done():
			if errors.Is(ctx.Err(), context.Canceled) {
				return late("interrupted before a controller acknowledged the request; if no controller is running, %s", means)
			}
			return late("no controller acknowledged the request within %v: %s", within, means)
		case <-time.After(takenUpEvery):
		}
	}
}

// otherwise appends a hint to a Failure, unless the resource was not found.
func otherwise(err error, means string) error {
	var f *Failure
	if !errors.As(err, &f) || errors.Is(err, errNone) {
		return err
	}
	return &Failure{err: fmt.Errorf("%w; %s", err, means), status: f.status}
}

// byHand tells the user how to stop faults without a controller.
const byHand = "each fault stays active until its deadline; to stop it sooner, run `mooringctl fault stop --all` on its node, or remotely with --agents"
