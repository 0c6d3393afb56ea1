package canary

import (
	"context"
	"errors"
	"time"

	"github.com/mooring-dev/mooring/agent/system/sleep"
)

// background starts f. The returned function cancels f and waits for it, and can be called several times.
func background(ctx context.Context, f func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		f(ctx)
	}()
	return func() {
		cancel()
		<-done
	}
}

// lingering returns a context that ends some time after its parent.
func lingering(parent context.Context, grace time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(parent))
	stop := context.AfterFunc(parent, func() { time.AfterFunc(grace, cancel) })
	return ctx, func() {
		stop()
		cancel()
	}
}

// retry calls f until it succeeds, is denied, or the timeout has passed.
func retry(ctx context.Context, timeout time.Duration, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var previous error
	for {
		attempt, cancel := context.WithTimeout(ctx, writeTimeout)
		err := f(attempt)
		cancel()
		switch {
		case err == nil, errors.Is(err, errDenied):
			return err
		case ctx.Err() != nil && previous != nil:
			return previous // more informative than the timeout
		case !sleep.For(ctx, 500*time.Millisecond):
			return err
		}
		previous = err
	}
}
