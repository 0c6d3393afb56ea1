package daemon

import (
	"context"
	"errors"
	"net/url"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	toolscache "k8s.io/client-go/tools/cache"
)

// rescanInterval is the minimum time between two scans for undecodable objects.
const rescanInterval = 10 * time.Second

// onWatchError handles a watch error. It triggers a scan unless the error came from the API server or the
// network.
func (c *Controller) onWatchError(ctx context.Context, r *toolscache.Reflector, err error) {
	toolscache.DefaultWatchErrorHandler(ctx, r, err)
	var answer apierrors.APIStatus
	var networkErr *url.Error
	if errors.As(err, &answer) || errors.As(err, &networkErr) {
		return
	}
	select {
	case c.unreadable <- struct{}{}:
	default:
	}
}

// repairLoop repairs undecodable objects whenever a list fails to decode, until ctx ends.
func (c *Controller) repairLoop(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.unreadable:
		}
		if err := c.r.RepairAll(ctx); err != nil && ctx.Err() == nil {
			c.log.Error("some objects cannot be decoded, which blocks all objects of their kind", "component", "controller", "err", err)
		}

		select {
		case <-ctx.Done():
		case <-time.After(rescanInterval):
		}
	}
}
