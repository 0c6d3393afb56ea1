package daemon

import (
	"context"
	"slices"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	handoverPoll = 250 * time.Millisecond
	// A handover ends when the API server has not called for handoverIdle, and at the latest after handoverTimeout,
	// which is within the pod's grace period.
	handoverIdle    = 5 * time.Second
	handoverTimeout = 20 * time.Second
)

// electUntil takes part in elections until shutdown ends, and then hands over. The servers and the cache use ctx.
func (c *Controller) electUntil(ctx, shutdown context.Context) error {
	h := &c.r.Handover
	candidacy, resign := context.WithCancel(ctx)
	defer resign()
	defer context.AfterFunc(shutdown, func() {
		defer resign()
		if c.opts.LeaderElect && c.opts.Users != nil && c.source.Leading.Load() && c.hasStandby(ctx) {
			h.Started.Store(true)
			c.r.FlushAdmissions(ctx)
		}
	})()
	if err := c.elect(candidacy); err != nil || !h.Started.Load() {
		return err
	}

	active := time.Now()
	_ = wait.PollUntilContextTimeout(ctx, handoverPoll, handoverTimeout, false, func(ctx context.Context) (bool, error) {
		if !h.Replaced.Load() && c.hasSuccessor(ctx) {
			h.Replaced.Store(true)
			active = time.Now()
		}
		if h.Called.Swap(false) {
			active = time.Now()
		}
		return time.Since(active) > handoverIdle, nil
	})
	return nil
}

func (c *Controller) hasStandby(ctx context.Context) bool {
	var pods corev1.PodList
	err := c.r.Kube.List(ctx, &pods, client.InNamespace(c.opts.Namespace),
		client.MatchingLabels{"app.kubernetes.io/name": "mooring-controller"})
	return err == nil && slices.ContainsFunc(pods.Items, func(p corev1.Pod) bool {
		return p.Name != c.opts.Identity && p.DeletionTimestamp == nil
	})
}

func (c *Controller) hasSuccessor(ctx context.Context) bool {
	var lease coordinationv1.Lease
	err := c.r.Kube.Live.Get(ctx, client.ObjectKey{Namespace: c.opts.Namespace, Name: leaseName}, &lease)
	holder := lease.Spec.HolderIdentity
	return err == nil && holder != nil && *holder != "" && *holder != c.opts.Identity
}
