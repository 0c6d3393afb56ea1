package wiring

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/mooring-dev/mooring/controller/admission/celrules"
)

const (
	admissionFlushPoll = 500 * time.Millisecond
	// admissionFlushTimeout leaves most of the admission webhook's five seconds for the next leader.
	admissionFlushTimeout = 2 * time.Second
)

// Handover is the state of a leader that shuts down. It keeps serving the webhooks until their Services lead to its
// successor, because users would be unknown in between.
type Handover struct {
	// Started is set before the Lease is released, and Replaced once another controller holds it.
	Started, Replaced atomic.Bool
	// Called is set by each request to the webhook that records users.
	Called atomic.Bool
}

// FlushAdmissions waits until the status has what this controller has admitted. The next leader reverts the rest.
func (r *Reconcilers) FlushAdmissions(ctx context.Context) {
	if r.Enforcer == nil {
		return
	}
	_ = wait.PollUntilContextTimeout(ctx, admissionFlushPoll, admissionFlushTimeout, false, func(ctx context.Context) (bool, error) {
		all, err := r.userObjects(ctx)
		return !slices.ContainsFunc(all, celrules.Pending), err
	})
}
