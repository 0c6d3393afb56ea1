package controller

import (
	"fmt"

	"k8s.io/client-go/util/workqueue"
)

// queue contains the keys that wait to be reconciled.
type queue = workqueue.TypedRateLimitingInterface[key]

// workQueues separates work by urgency. Faults have their own queue, so that a lease renewal or an abort does
// not wait behind updates from a thousand nodes. The kill switch also has its own, so that it does not
// wait for agents that are slow to start faults.
type workQueues struct{ halt, faults, rest queue }

func newWorkQueues() workQueues {
	make := func() queue {
		return workqueue.NewTypedRateLimitingQueue(workqueue.NewTypedItemExponentialFailureRateLimiter[key](minBackoff, maxBackoff))
	}
	return workQueues{halt: make(), faults: make(), rest: make()}
}

func (l workQueues) all() []queue { return []queue{l.halt, l.faults, l.rest} }

// Add adds a key to the queue for its kind.
func (l workQueues) Add(k key) {
	switch k.kind {
	case kindConfig, kindUsers, kindAdmission: // the previous leader serves these webhooks only briefly
		l.halt.Add(k)
	case kindChaos, kindWorkflow:
		l.faults.Add(k)
	default:
		l.rest.Add(k)
	}
}

// Len returns the number of waiting keys.
func (l workQueues) Len() int { return l.halt.Len() + l.faults.Len() + l.rest.Len() }

// wake unblocks every worker with a key that has no kind, so that the worker checks its context.
func (l workQueues) wake() {
	for i := range workers {
		for _, q := range l.all() {
			q.Add(key{name: fmt.Sprint(i)})
		}
	}
}

func (l workQueues) shutDown() {
	for _, q := range l.all() {
		q.ShutDown()
	}
}
