package wiring

import (
	"fmt"
	"time"

	"k8s.io/client-go/util/workqueue"
)

const (
	// minBackoff and maxBackoff bound the backoff after a failed reconciliation.
	minBackoff = 20 * time.Millisecond
	maxBackoff = 30 * time.Second
)

// Queue contains the keys that wait to be reconciled.
type Queue = workqueue.TypedRateLimitingInterface[Key]

// Queues separates work by urgency. Faults have their own queue, so that a lease renewal or an abort does
// not wait behind updates from a thousand nodes. The kill switch also has its own, so that it does not
// wait for agents that are slow to start faults.
type Queues struct{ halt, faults, rest Queue }

// NewQueues returns empty queues.
func NewQueues() Queues {
	make := func() Queue {
		return workqueue.NewTypedRateLimitingQueue(workqueue.NewTypedItemExponentialFailureRateLimiter[Key](minBackoff, maxBackoff))
	}
	return Queues{halt: make(), faults: make(), rest: make()}
}

// All returns each queue.
func (l Queues) All() []Queue { return []Queue{l.halt, l.faults, l.rest} }

// Add adds a key to the queue for its kind.
func (l Queues) Add(k Key) {
	switch k.Kind {
	case KindConfig, KindUsers, KindAdmission: // the previous leader serves these webhooks only briefly
		l.halt.Add(k)
	case KindChaos, KindWorkflow:
		l.faults.Add(k)
	default:
		l.rest.Add(k)
	}
}

// Len returns the number of waiting keys.
func (l Queues) Len() int { return l.halt.Len() + l.faults.Len() + l.rest.Len() }

// Wake unblocks every worker with a key that has no kind, so that the worker checks its context.
func (l Queues) Wake(workers int) {
	for i := range workers {
		for _, q := range l.All() {
			q.Add(Key{Name: fmt.Sprint(i)})
		}
	}
}

// ShutDown stops all queues.
func (l Queues) ShutDown() {
	for _, q := range l.All() {
		q.ShutDown()
	}
}
