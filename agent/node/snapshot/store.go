package snapshot

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/reject"
)

// Store holds the latest snapshot and signals each new one. It is safe for concurrent use.
type Store struct {
	health
	latest    atomic.Pointer[state.Snapshot]
	refreshes chan chan struct{}
	requests  chan chan *state.Snapshot
	// requested belongs to the goroutine of Run.
	requested bool

	mu   sync.Mutex
	next chan struct{}
}

// NewStore returns a Store without a snapshot.
func NewStore() *Store {
	return &Store{
		refreshes: make(chan chan struct{}), requests: make(chan chan *state.Snapshot), next: make(chan struct{}),
	}
}

// Latest returns the newest snapshot, or nil before the first. The result is read-only.
func (st *Store) Latest() *state.Snapshot { return st.latest.Load() }

// Publish replaces the latest snapshot and wakes all goroutines that wait for it.
func (st *Store) Publish(next *state.Snapshot) {
	st.latest.Store(next)
	st.published()
	st.mu.Lock()
	defer st.mu.Unlock()
	close(st.next)
	st.next = make(chan struct{})
}

// Next returns a channel that is closed when the next snapshot is published.
func (st *Store) Next() <-chan struct{} {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.next
}

// Run calls tick immediately, at each interval and for each Refresh, until ctx ends. tick must call Publish.
func (st *Store) Run(ctx context.Context, interval time.Duration, tick func(context.Context)) {
	st.start(interval)
	t := time.NewTicker(interval)
	defer t.Stop()
	for tick(ctx); ; {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
			tick(ctx)
		case done := <-st.refreshes:
			tick(ctx)
			close(done)
		case reply := <-st.requests:
			if hasDeferred(st.Latest()) {
				st.requested = true
				tick(ctx)
				st.requested = false
			}
			reply <- st.Latest()
		}
	}
}

// completeTimeout is half of the default scrape timeout of Prometheus.
const completeTimeout = 5 * time.Second

// Complete is like Latest, but first has a tick read the deferred details, if there are any. If the tick is stuck, it
// returns the latest snapshot.
func (st *Store) Complete() *state.Snapshot {
	if snap := st.Latest(); !hasDeferred(snap) || st.Stale() != nil {
		return snap
	}

	reply := make(chan *state.Snapshot, 1)
	timeout := time.After(completeTimeout)
	for requests := st.requests; ; requests = nil {
		select {
		case requests <- reply:
		case snap := <-reply:
			return snap
		case <-timeout:
			return st.Latest()
		}
	}
}

// Requested tells a tick that Complete waits for it, so that it must defer nothing.
func (st *Store) Requested() bool { return st.requested }

func hasDeferred(s *state.Snapshot) bool {
	return s != nil && slices.ContainsFunc(s.Instances, func(in state.InstanceStatus) bool { return in.Deferred })
}

// Refresh requests a new snapshot and waits up to one second for it, so that the next status shows a change.
func (st *Store) Refresh(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	done := make(chan struct{})
	select {
	case st.refreshes <- done:
	case <-ctx.Done():
		return
	}

	select {
	case <-done:
	case <-ctx.Done():
	}
}

// Watch calls handle with the latest snapshot and again after each tick, until ctx ends. A slow handler skips
// snapshots and delays no other goroutine.
func (st *Store) Watch(ctx context.Context, handle func(context.Context, *state.Snapshot)) {
	for ctx.Err() == nil {
		next := st.Next()
		if snap := st.Latest(); snap != nil {
			handle(ctx, snap)
		}
		select {
		case <-ctx.Done():
		case <-next:
		}
	}
}

// Target finds the instance that a request wants to change. It rejects an instance that shares its cgroup, or whose
// pod does not have the given UID.
func (st *Store) Target(ref, podUID string) (*state.Snapshot, *state.InstanceStatus, error) {
	s := st.Latest()
	if s == nil {
		return nil, nil, reject.Refused(errors.New("the agent has not finished its first discovery scan; retry in a few seconds"))
	}

	in, err := s.Find(ref)
	if err != nil {
		return nil, nil, reject.Invalid(err)
	}
	if podUID != "" && in.PodUID != podUID {
		return nil, nil, reject.Refused(fmt.Errorf("instance %q belongs to a pod with UID %q, not %q: the pod was recreated", in.ID,
			in.PodUID, podUID))
	}
	if in.Cgroup.Shared != "" {
		return nil, nil, reject.Refused(fmt.Errorf("cannot change %q because its cgroup is shared: %s", in.ID, in.Cgroup.Shared))
	}
	return s, in, nil
}

// ResolveID returns the ID of the instance that ref names, or ref if there is none.
func (st *Store) ResolveID(ref string) string {
	if snap := st.Latest(); snap != nil {
		if in, err := snap.Find(ref); err == nil {
			return in.ID
		}
	}
	return ref
}

// Require rejects a request if the node lacks the named capability.
func Require(name string, snap *state.Snapshot) error {
	if c := snap.Capability(name); !c.OK {
		return reject.Refused(fmt.Errorf("this node cannot %s: %s", name, c.Detail))
	}
	return nil
}
