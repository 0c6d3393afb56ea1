package canary

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// listThenWatch turns off streaming lists, which most supported API servers do not have.
type listThenWatch struct{}

func (listThenWatch) IsWatchListSemanticsUnSupported() bool { return true }

// listWatch returns a ListerWatcher for one kind of object. empty is an empty list of that kind.
func listWatch(c client.WithWatch, empty client.ObjectList, scope client.ListOptions) cache.ListerWatcher {
	with := func(o metav1.ListOptions) *client.ListOptions {
		options := scope
		options.Raw = &o
		options.Limit = o.Limit
		options.Continue = o.Continue
		return &options
	}
	return cache.ToListWatcherWithWatchListSemantics(&cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
			list := empty.DeepCopyObject().(client.ObjectList)
			return list, c.List(ctx, list, with(o))
		},
		WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
			return c.Watch(ctx, empty.DeepCopyObject().(client.ObjectList), with(o))
		},
	}, listThenWatch{})
}
