package controller

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/internal/admission"
)

const (
	handoverPoll = 250 * time.Millisecond
	// A handover ends when the API server has not called for handoverIdle, and at the latest after handoverTimeout,
	// which is within the pod's grace period.
	handoverIdle, handoverTimeout = 5 * time.Second, 20 * time.Second
	// admissionFlushTimeout leaves most of the admission webhook's five seconds for the next leader.
	admissionFlushTimeout = 2 * time.Second
)

// handover is the state of a leader that shuts down. It keeps serving the webhooks until their Services lead to its
// successor, because users would be unknown in between.
type handover struct {
	// started is set before the Lease is released, and replaced once another controller holds it.
	started, replaced atomic.Bool
	// called is set by each request to the webhook that records users.
	called atomic.Bool
}

// electUntil takes part in elections until shutdown ends, and then hands over. The servers and the cache use ctx.
func (c *Controller) electUntil(ctx, shutdown context.Context) error {
	h := &c.r.handover
	candidacy, resign := context.WithCancel(ctx)
	defer resign()
	defer context.AfterFunc(shutdown, func() {
		defer resign()
		if c.opts.LeaderElect && c.opts.Users != nil && c.source.leading.Load() && c.hasStandby(ctx) {
			h.started.Store(true)
			c.r.flushAdmissions(ctx)
		}
	})()
	if err := c.elect(candidacy); err != nil || !h.started.Load() {
		return err
	}
	active := time.Now()
	_ = wait.PollUntilContextTimeout(ctx, handoverPoll, handoverTimeout, false, func(ctx context.Context) (bool, error) {
		if !h.replaced.Load() && c.hasSuccessor(ctx) {
			h.replaced.Store(true)
			active = time.Now()
		}
		if h.called.Swap(false) {
			active = time.Now()
		}
		return time.Since(active) > handoverIdle, nil
	})
	return nil
}

func (c *Controller) hasStandby(ctx context.Context) bool {
	var pods corev1.PodList
	err := c.r.kube.List(ctx, &pods, client.InNamespace(c.opts.Namespace),
		client.MatchingLabels{"app.kubernetes.io/name": "mooring-controller"})
	return err == nil && slices.ContainsFunc(pods.Items, func(p corev1.Pod) bool {
		return p.Name != c.opts.Identity && p.DeletionTimestamp == nil
	})
}

func (c *Controller) hasSuccessor(ctx context.Context) bool {
	var lease coordinationv1.Lease
	err := c.r.kube.Live.Get(ctx, client.ObjectKey{Namespace: c.opts.Namespace, Name: leaseName}, &lease)
	holder := lease.Spec.HolderIdentity
	return err == nil && holder != nil && *holder != "" && *holder != c.opts.Identity
}

// flushAdmissions waits until the status has what this controller has admitted. The next leader reverts the rest.
func (r *reconcilers) flushAdmissions(ctx context.Context) {
	if r.enforcer == nil {
		return
	}
	_ = wait.PollUntilContextTimeout(ctx, 2*handoverPoll, admissionFlushTimeout, false, func(ctx context.Context) (bool, error) {
		all, err := r.userObjects(ctx)
		return !slices.ContainsFunc(all, admission.Pending), err
	})
}
