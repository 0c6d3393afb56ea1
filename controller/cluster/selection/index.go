// Package selection finds the pods, policies and Services of a namespace that select one another. The work of a lookup
// follows its result, and not the size of the namespace.
//
// The indexes of the cache cannot do that: they would need an entry for every label of every pod. Lookups go by
// matchLabels alone, so callers still apply the whole selector.
package selection

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// Index follows the events of the cache. It is safe for concurrent use.
type Index struct {
	kube     *kube.Client
	complete atomic.Pointer[func() bool]

	mu         sync.Mutex
	namespaces map[string]*Namespace
}

// NewIndex returns an Index that lists from c until it is complete.
func NewIndex(c *kube.Client) *Index {
	return &Index{kube: c, namespaces: map[string]*Namespace{}}
}

// CompleteWhen sets the function that reports whether Observe has received all objects that the cache started with.
func (x *Index) CompleteWhen(complete func() bool) { x.complete.Store(&complete) }

// Complete reports whether lookups no longer list a whole namespace.
func (x *Index) Complete() bool {
	complete := x.complete.Load()
	return complete != nil && (*complete)()
}

// Observe takes an object that was created (old is nil), updated or deleted (new is nil). It ignores other kinds.
func (x *Index) Observe(old, new any) {
	o, ok := cmp.Or(new, old).(client.Object)
	if !ok {
		return
	}

	x.mu.Lock()
	defer x.mu.Unlock()

	ns := x.namespaces[o.GetNamespace()]
	if ns == nil {
		ns = &Namespace{}
		x.namespaces[o.GetNamespace()] = ns
	}

	ns.update(o, new != nil)
	if ns.empty() {
		delete(x.namespaces, o.GetNamespace())
	}
}

// Namespace returns the objects of a namespace.
func (x *Index) Namespace(ctx context.Context, name string) (*Namespace, error) {
	if !x.Complete() {
		return x.list(ctx, name)
	}

	x.mu.Lock()
	defer x.mu.Unlock()

	ns := x.namespaces[name]
	if ns == nil {
		return &Namespace{}, nil
	}
	return ns, nil
}

func (x *Index) list(ctx context.Context, name string) (*Namespace, error) {
	ns := &Namespace{}
	add := func(o runtime.Object) error {
		ns.update(o.(client.Object), true)
		return nil
	}

	for _, list := range []client.ObjectList{&corev1.PodList{}, &v1alpha1.DatabasePolicyList{}, &corev1.ServiceList{}} {
		err := x.kube.List(ctx, list, client.InNamespace(name), kube.NoCopy)
		if err == nil {
			err = meta.EachListItem(list, add)
		}
		if err != nil {
			return nil, fmt.Errorf("list the pods, policies and Services of namespace %q: %w", name, err)
		}
	}
	return ns, nil
}
