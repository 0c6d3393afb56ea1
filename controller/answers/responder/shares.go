package responder

import (
	"context"
	"sync"

	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Replies pass through etcd, so their rates are limited. The bursts let an export of 100,000 records, or a team that
// looks at one incident, proceed without a pause.
const (
	namespaceReplies    = 8 // per second
	namespaceReplyBurst = 200
	namespaceBytes      = 128 << 10 // per second
	namespaceByteBurst  = 16 << 20
	// These apply to all small replies together, and separately to all large ones.
	clusterBytes     = 256 << 10 // per second
	clusterByteBurst = 32 << 20
	// maxSmallReply is the size up to which a reply never waits for large ones.
	maxSmallReply = 32 << 10
)

// shares divides the work on queries among namespaces. Only one goroutine may call its method of.
type shares struct {
	handlers    *semaphore.Weighted
	smallBytes  *rate.Limiter
	largeBytes  *rate.Limiter
	byNamespace map[string]*share
}

// share is what one namespace may use.
type share struct {
	*shares
	slots *semaphore.Weighted
	// slotsByType has a semaphore for each v1alpha1.QueryType.
	slotsByType sync.Map
	replies     *rate.Limiter
	// ownBytes limits the namespace's large replies.
	ownBytes *rate.Limiter
}

func newShares() *shares {
	return &shares{
		handlers:    semaphore.NewWeighted(maxHandlers),
		smallBytes:  rate.NewLimiter(clusterBytes, clusterByteBurst),
		largeBytes:  rate.NewLimiter(clusterBytes, clusterByteBurst),
		byNamespace: map[string]*share{},
	}
}

func (s *shares) of(namespace string) *share {
	if s.byNamespace[namespace] == nil {
		s.byNamespace[namespace] = &share{
			shares:   s,
			slots:    semaphore.NewWeighted(namespaceSlots),
			replies:  rate.NewLimiter(namespaceReplies, namespaceReplyBurst),
			ownBytes: rate.NewLimiter(namespaceBytes, namespaceByteBurst),
		}
	}

	return s.byNamespace[namespace]
}

// inSlot calls f when the namespace may have another query of a type in progress, unless ctx ends first.
func (s *share) inSlot(ctx context.Context, t v1alpha1.QueryType, f func()) {
	ofType, _ := s.slotsByType.LoadOrStore(t, semaphore.NewWeighted(typeSlots))
	holding(ctx, ofType.(*semaphore.Weighted), func() { holding(ctx, s.slots, f) })
}

// awaitWrite waits until a reply of this size may be stored.
func (s *share) awaitWrite(ctx context.Context, size int) error {
	if size <= maxSmallReply {
		return s.smallBytes.WaitN(ctx, size)
	}

	err := s.ownBytes.WaitN(ctx, size)
	if err != nil {
		return err
	}

	return s.largeBytes.WaitN(ctx, size)
}

// holding calls f when a semaphore has capacity, unless ctx ends first.
func holding(ctx context.Context, s *semaphore.Weighted, f func()) {
	err := s.Acquire(ctx, 1)
	if err != nil {
		return
	}
	defer s.Release(1)

	f()
}
