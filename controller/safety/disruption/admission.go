package disruption

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/semaphore"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// An admission is one request to start work.
type admission struct {
	// namespace is metav1.NamespaceAll for a node fault, which can affect any of them.
	namespace string
	// limited reports whether MooringConfig counts such work in all namespaces together. It can be nil.
	limited func(*v1alpha1.MooringConfigSpec) bool
	// check reports whether the work may start. It runs without the lock, and can be repeated.
	check func(ctx context.Context, reader client.Reader) (bool, error)
	// record makes the work visible to later checks. It runs under the lock, and must not list anything.
	record func(context.Context) error
}

// admissions has the same outcome as if it checked and recorded one admission at a time. It records work only if nothing
// that could matter to its check was recorded since that check started.
type admissions struct {
	kube *kube.Client
	// recorded counts the calls of record that have returned.
	recorded atomic.Uint64
	// lines has a *semaphore.Weighted by namespace. Overtaken admissions take turns, or each would overtake all others.
	lines sync.Map

	// lock guards last, which has the value of recorded after the last admission, by its namespace.
	lock *semaphore.Weighted
	last map[string]uint64
}

func newAdmissions(c *kube.Client) *admissions {
	return &admissions{kube: c, lock: semaphore.NewWeighted(1), last: map[string]uint64{}}
}

func (all *admissions) admit(ctx context.Context, a admission) error {
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()

	line, err := all.attempt(ctx, a)
	if line == nil || err != nil {
		return err
	}

	err = line.Acquire(ctx, 1)
	if err != nil {
		return fmt.Errorf("wait for competing admissions: %w", err)
	}
	defer line.Release(1)

	for {
		overtaken, err := all.attempt(ctx, a)
		if overtaken == nil || err != nil {
			return err
		}
	}
}

// attempt checks and records an admission once. If another one has overtaken it, it returns the line to wait in.
func (all *admissions) attempt(ctx context.Context, a admission) (*semaphore.Weighted, error) {
	seen := all.recorded.Load()
	allowed, err := a.check(ctx, all.kube.Current())
	if !allowed || err != nil {
		return nil, err
	}

	err = all.lock.Acquire(ctx, 1)
	if err != nil {
		return nil, fmt.Errorf("wait for the admission lock: %w", err)
	}
	defer all.lock.Release(1)

	line, err := all.overtaken(ctx, a, seen)
	if line != nil || err != nil {
		return line, err
	}

	// A write that has failed may still have taken effect.
	defer func() { all.last[a.namespace] = all.recorded.Add(1) }()
	return nil, a.record(ctx)
}

// overtaken returns the line of an admission whose check may have missed another one, or nil. The caller holds the lock.
func (all *admissions) overtaken(ctx context.Context, a admission, seen uint64) (*semaphore.Weighted, error) {
	switch {
	case all.recorded.Load() == seen:
		return nil, nil
	case a.namespace == metav1.NamespaceAll, all.last[a.namespace] > seen, all.last[metav1.NamespaceAll] > seen:
		return all.lineOf(a.namespace), nil
	case a.limited == nil:
		return nil, nil
	}

	config, err := kube.Config(ctx, all.kube.Live)
	if err != nil || !a.limited(&config) {
		return nil, err
	}
	return all.lineOf(metav1.NamespaceAll), nil
}

func (all *admissions) lineOf(namespace string) *semaphore.Weighted {
	line, _ := all.lines.LoadOrStore(namespace, semaphore.NewWeighted(1))
	return line.(*semaphore.Weighted)
}
