package wiring

import (
	"context"
	"fmt"
	"time"

	"k8s.io/client-go/util/workqueue"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

const (
	// minBackoff and maxBackoff bound the backoff after a failed reconciliation.
	minBackoff = 20 * time.Millisecond
	maxBackoff = 30 * time.Second
)

// Queue contains the keys that wait to be reconciled.
type Queue = workqueue.TypedRateLimitingInterface[Key]

// Queues separates work by urgency, so that nothing which ends a fault waits for a first pass.
type Queues struct {
	// Halt has the kill switch, and what it needs.
	Halt Queue
	// Triage has the keys whose urgency depends on the state of their objects; see After.
	Triage Queue
	// Drills has the workflows, the experiments that do not run, and the policies under a fault, whose reconciliation
	// finds lost members.
	Drills Queue
	Rest   Queue
}

// NewQueues returns empty queues.
func NewQueues() Queues {
	make := func() Queue {
		return workqueue.NewTypedRateLimitingQueue(workqueue.NewTypedItemExponentialFailureRateLimiter[Key](minBackoff, maxBackoff))
	}
	return Queues{Halt: make(), Triage: make(), Drills: make(), Rest: make()}
}

// All returns each queue.
func (l Queues) All() []Queue { return []Queue{l.Halt, l.Triage, l.Drills, l.Rest} }

// Of returns the queue in which a key starts.
func (l Queues) Of(k Key) Queue {
	switch k.Kind {
	case KindConfig, KindAgents, KindUsers, KindAdmission: // the previous leader serves these webhooks only briefly
		return l.Halt
	case KindChaos, KindPolicy:
		return l.Triage
	case KindWorkflow:
		return l.Drills
	default:
		return l.Rest
	}
}

// After returns the queue that follows Triage for a key. It is nil for a running experiment, which must not wait.
func (l Queues) After(ctx context.Context, c *kube.Client, k Key) Queue {
	if k.Kind == KindPolicy {
		faults, _ := lifecycle.RunningExperiments(ctx, c, k.Namespace, k.Name) // the reconciliation reports an error
		if len(faults) > 0 {
			return l.Drills
		}
		return l.Rest
	}

	var e v1alpha1.ChaosExperiment
	err := c.Get(ctx, k.Object(), &e, kube.NoCopy)
	if err != nil || lifecycle.Finished(e.Status.Phase) || !lifecycle.Admitted(&e) && !c.Outdated(&e) {
		return l.Drills
	}
	return nil
}

// Add adds a key to the queue for its kind.
func (l Queues) Add(k Key) { l.Of(k).Add(k) }

// Len returns the number of waiting keys.
func (l Queues) Len() (n int) {
	for _, q := range l.All() {
		n += q.Len()
	}
	return n
}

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
