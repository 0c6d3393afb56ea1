package rig

import (
	"context"
	"fmt"
	"time"
)

const (
	pollInterval   = 100 * time.Millisecond
	attemptTimeout = 30 * time.Second
)

// Poll calls check until it succeeds. After the timeout, it returns the last error.
func Poll(ctx context.Context, timeout time.Duration, what string, check func(context.Context) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("not within %v", timeout))
	defer cancel()
	for {
		attempt, stop := context.WithTimeout(ctx, attemptTimeout)
		err := check(attempt)
		stop()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("wait for %s: %w: %w", what, context.Cause(ctx), err)
		case <-time.After(pollInterval):
		}
	}
}

// Await is Poll, but it fails as soon as the process exits.
func (p *Process) Await(ctx context.Context, timeout time.Duration, what string, check func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	return Poll(ctx, timeout, what, func(ctx context.Context) error {
		if err := p.Died(); err != nil {
			cancel(err)
		}
		return check(ctx)
	})
}
