package daemon

import (
	"context"
	"fmt"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordinationv1 "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

// leaseName is the Lease that controllers compete for.
const leaseName = "mooring-controller"

// A crashed leader must be replaced before the 15 s leases of its faults expire. The last renewal can be
// 5 s old, which leaves 10 s: 7 s for the Lease to expire, about 1 s for another controller to notice,
// and the rest to connect. After a graceful shutdown, the handover is immediate.
const (
	leaseDuration = 7 * time.Second
	renewDeadline = 5 * time.Second
	retryPeriod   = 500 * time.Millisecond
	// leaseCheckInterval is how often the leader checks whether the Lease was recreated.
	leaseCheckInterval = 2 * time.Second
)

// elect takes part in leader elections until ctx ends. The process does not exit when it loses the
// Lease. An exit would discard a valid cache, and the kubelet's restart backoff would keep the
// controller down after a short outage of the API server.
func (c *Controller) elect(ctx context.Context) error {
	if !c.opts.LeaderElect {
		// Without a Lease, each start is a takeover, and the time without a controller is unknown.
		c.r.Term.ObserveLeader(time.Now())
		c.lead(ctx, epochOf(time.Now(), 0))
		return nil
	}

	config := rest.CopyConfig(c.opts.Config)
	config.Timeout = renewDeadline / 2
	leases, err := coordinationv1.NewForConfig(config)
	if err != nil {
		return fmt.Errorf("create client for leases: %w", err)
	}

	lock := &resourcelock.LeaseLock{
		LeaseMeta:  metav1.ObjectMeta{Namespace: c.opts.Namespace, Name: leaseName},
		Client:     leases,
		LockConfig: resourcelock.ResourceLockConfig{Identity: c.opts.Identity},
	}
	for ctx.Err() == nil {
		if err := c.term(ctx, lock, leases); err != nil {
			return err
		}
	}
	return nil
}

// watchedLock reports when the Lease was last renewed. The elector reads the Lease just before it
// acquires it.
type watchedLock struct {
	resourcelock.Interface
	renewed func(time.Time)
}

// Get implements resourcelock.Interface.
func (l watchedLock) Get(ctx context.Context) (*resourcelock.LeaderElectionRecord, []byte, error) {
	record, raw, err := l.Interface.Get(ctx)
	if err == nil {
		l.renewed(record.RenewTime.Time)
	}
	return record, raw, err
}

// term waits to become the leader, and leads while it holds the Lease. It releases the Lease only after
// all work has stopped.
func (c *Controller) term(ctx context.Context, lock resourcelock.Interface, leases coordinationv1.LeasesGetter) error {
	lock = watchedLock{lock, c.r.Term.ObserveLeader}
	// held is canceled once ctx has ended and the work has stopped.
	held, release := context.WithCancel(context.WithoutCancel(ctx))
	defer release()
	var working sync.WaitGroup
	var mu sync.Mutex // prevents work from starting during shutdown
	stop := context.AfterFunc(ctx, func() {
		mu.Lock()
		defer mu.Unlock()
		working.Wait()
		release()
	})
	defer stop()
	elector, err := leaderelection.NewLeaderElector(leaderelection.LeaderElectionConfig{
		Lock: lock, LeaseDuration: leaseDuration, RenewDeadline: renewDeadline, RetryPeriod: retryPeriod,
		ReleaseOnCancel: true, Name: leaseName,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(term context.Context) {
				mu.Lock()
				if ctx.Err() != nil {
					mu.Unlock()
					return
				}

				working.Add(1)
				mu.Unlock()
				defer working.Done()
				both, cancel := context.WithCancel(term)
				defer cancel()
				defer context.AfterFunc(ctx, cancel)()
				for both.Err() == nil {
					c.leadForEpoch(both, leases)
				}
			},
			OnStoppedLeading: func() {},
			OnNewLeader: func(id string) {
				c.leader.Store(&id)
				c.log.Info("leader elected", "component", "controller", "leader", id)
			},
		},
	})
	if err != nil {
		return fmt.Errorf("run leader election: %w", err)
	}

	elector.Run(held)
	working.Wait()
	return nil
}

// leadForEpoch leads until the Lease's epoch changes. If a user deletes the Lease, the leader recreates it
// with a higher epoch and stays the leader. This regains control of agents that have seen a higher epoch
// than the current one, for example after a restore of etcd.
func (c *Controller) leadForEpoch(ctx context.Context, leases coordinationv1.LeasesGetter) {
	epoch, ok := c.readEpoch(ctx, leases)
	if !ok {
		return
	}

	same, end := context.WithCancel(ctx)
	defer end()
	go func() {
		defer end()
		for same.Err() == nil {
			select {
			case <-same.Done():
			case <-time.After(leaseCheckInterval):
			}
			// The elector handles an unreachable API server.
			if now, err := c.currentEpoch(same, leases); err == nil && now != epoch {
				return
			}
		}
	}()
	c.lead(same, epoch)
}

// currentEpoch returns the epoch of the Lease, or 0 if this controller does not hold it.
func (c *Controller) currentEpoch(ctx context.Context, leases coordinationv1.LeasesGetter) (uint64, error) {
	l, err := leases.Leases(c.opts.Namespace).Get(ctx, leaseName, metav1.GetOptions{})
	if err != nil || l.Spec.HolderIdentity == nil || *l.Spec.HolderIdentity != c.opts.Identity {
		return 0, err
	}
	transitions := int32(0)
	if t := l.Spec.LeaseTransitions; t != nil {
		transitions = *t
	}
	return epochOf(l.CreationTimestamp.Time, transitions), nil
}

// readEpoch reads the fencing epoch from the Lease that this controller holds, with retries. It returns
// false if the Lease is lost first.
func (c *Controller) readEpoch(ctx context.Context, leases coordinationv1.LeasesGetter) (uint64, bool) {
	for ctx.Err() == nil {
		epoch, err := c.currentEpoch(ctx, leases)
		if epoch != 0 {
			return epoch, true
		}
		if err != nil && ctx.Err() == nil {
			c.log.Warn("failed to read the lease", "component", "controller", "err", err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(retryPeriod):
		}
	}
	return 0, false
}

// epochOf combines the Lease's creation time and its number of transitions. The result increases with
// every takeover, even if the Lease was recreated.
func epochOf(created time.Time, transitions int32) uint64 {
	const bits = 20
	return uint64(created.Unix())<<bits | uint64(transitions)&(1<<bits-1)
}
