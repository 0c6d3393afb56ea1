// Package responder answers and deletes DiagnosticQueries; see package query for the protocol.
//
// It has its own watch and client. The rest of the controller therefore works without the CRD, and queries cannot
// delay the renewal of fault leases.
package responder

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/system/sleep"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

const (
	// lifetime is when a query is deleted if its client has not done so.
	lifetime      = time.Minute
	retryInterval = 2 * time.Second
	// maxHandlers limits the memory for the work on replies.
	maxHandlers = 8
	// namespaceSlots keeps one namespace from occupying all handlers, and typeSlots one type of query, such as long
	// searches, from occupying all of those.
	namespaceSlots = 6
	typeSlots      = 4
)

// Responder answers queries.
type Responder struct {
	Client  client.WithWatch
	Answers query.Client
	// Namespace is the controller's own.
	Namespace string
	Log       *slog.Logger
}

// Run answers queries until ctx ends.
func (r *Responder) Run(ctx context.Context) {
	for failing := false; ctx.Err() == nil; sleep.For(ctx, retryInterval) {
		err := r.watch(ctx)
		if err != nil && !failing && ctx.Err() == nil {
			r.Log.Warn("cannot watch DiagnosticQueries, will retry; check that the CRDs and roles are from this release",
				"component", "query", "err", err)
		}
		failing = err != nil
	}
}

// watch serves the queries of one watch, which starts with those that exist. It reads only metadata, so that a
// query that cannot be decoded affects no other.
func (r *Responder) watch(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	list := &metav1.PartialObjectMetadataList{}
	list.SetGroupVersionKind(v1alpha1.GroupVersion().WithKind("DiagnosticQueryList"))
	// Without a resource version, Kubernetes 1.34 waits for progress notifications that an older etcd never sends.
	w, err := r.Client.Watch(ctx, list, &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: "0"}})
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, w.Stop)

	shares := newShares()
	serving := map[types.NamespacedName]context.CancelFunc{}
	for event := range w.ResultChan() {
		o, ok := event.Object.(client.Object)
		if !ok {
			return apierrors.FromObject(event.Object)
		}
		name := client.ObjectKeyFromObject(o)
		switch stop := serving[name]; {
		case event.Type == watch.Deleted && stop != nil:
			stop()
			delete(serving, name)
		case event.Type == watch.Added:
			share := shares.of(name.Namespace)
			exists, stop := context.WithCancel(ctx)
			serving[name] = stop
			wg.Go(func() { r.expire(exists, name) })
			wg.Go(func() { r.answer(exists, name, share) })
		}
	}
	return nil
}

// expire deletes a query after its lifetime.
func (r *Responder) expire(ctx context.Context, name types.NamespacedName) {
	q := &v1alpha1.DiagnosticQuery{ObjectMeta: metav1.ObjectMeta{Namespace: name.Namespace, Name: name.Name}}
	for sleep.For(ctx, lifetime) {
		if client.IgnoreNotFound(r.Client.Delete(ctx, q)) == nil {
			return
		}
	}
}

// answer writes the status of a query.
func (r *Responder) answer(ctx context.Context, name types.NamespacedName, share *share) {
	err := r.admit(ctx, name, share)
	if client.IgnoreNotFound(err) != nil && ctx.Err() == nil {
		r.Log.Warn("cannot answer a query", "component", "query", "name", name.String(), "err", err)
	}
}

// admit calls writeStatus when it is the query's turn.
func (r *Responder) admit(ctx context.Context, name types.NamespacedName, share *share) error {
	err := share.replies.Wait(ctx)
	if err != nil {
		return err
	}

	q := &v1alpha1.DiagnosticQuery{}
	err = r.Client.Get(ctx, name, q)
	if err != nil || query.Answered(q) {
		return err
	}

	share.inSlot(ctx, q.Spec.Type, func() { err = r.writeStatus(ctx, q, share) })
	return err
}

func (r *Responder) writeStatus(ctx context.Context, q *v1alpha1.DiagnosticQuery, share *share) (err error) {
	patch := client.MergeFrom(q.DeepCopy())
	holding(ctx, share.handlers, func() { q.Status.Reply, err = r.reply(ctx, q) })
	if err != nil {
		q.Status.Error = kube.Clip(err.Error())
	}

	err = share.awaitWrite(ctx, len(q.Status.Reply))
	if err != nil {
		return err
	}

	return r.Client.Status().Patch(ctx, q, patch)
}

func (r *Responder) reply(ctx context.Context, q *v1alpha1.DiagnosticQuery) (sealed []byte, err error) {
	defer func() {
		if bug := recover(); bug != nil {
			r.Log.Error("query failed", "component", "query", "err", fmt.Sprintf("bug: %v\n%s", bug, debug.Stack()))
			err = errors.New("internal error: see the controller's log")
		}
	}()

	if q.Generation > 1 { // only permission to create grants access
		return nil, errors.New("the query was changed after its creation: create a new one")
	}

	call, err := query.CallOf(q, r.Namespace)
	if err != nil {
		return nil, err
	}

	err = r.Answers.Send(ctx, call)
	if err != nil {
		return nil, err
	}

	return query.Seal(q.Spec.PublicKey, call.Reply)
}
