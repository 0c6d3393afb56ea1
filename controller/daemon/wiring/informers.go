package wiring

import (
	"context"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/pager"
)

// Informers creates the informers of the cache.
type Informers struct {
	// NoStreaming lists objects before it watches them. Kubernetes before 1.19 ignores the request for a streaming
	// list instead of rejecting it, so the cache would never sync.
	NoStreaming bool
}

// New returns an informer that never holds more than a page of whole objects.
func (in Informers) New(
	lw toolscache.ListerWatcher, o runtime.Object, resync time.Duration, indexers toolscache.Indexers,
) toolscache.SharedIndexInformer {
	api := toolscache.ToListerWatcherWithContext(lw)
	source := &toolscache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			return listStripped(ctx, api, options)
		},
		WatchFuncWithContext: api.WatchWithContext,
	}

	informer := toolscache.NewSharedIndexInformer(toolscache.ToListWatcherWithWatchListSemantics(source, in), o, resync, indexers)
	if _, isPod := o.(*corev1.Pod); isPod {
		return podInformer{informer, &sync.Map{}}
	}
	return informer
}

// IsWatchListSemanticsUnSupported is how client-go asks for NoStreaming.
func (in Informers) IsWatchListSemanticsUnSupported() bool { return in.NoStreaming }

// listStripped lists all objects in pages, and strips each page before it requests the next.
func listStripped(ctx context.Context, api toolscache.ListerWithContext, options metav1.ListOptions) (runtime.Object, error) {
	pages := pager.New(func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
		page, err := api.ListWithContext(ctx, options)
		if err != nil {
			return nil, err
		}

		return stripPage(page)
	})
	pages.FullListIfExpired = false // the informer starts again instead

	// With a resource version, the API server answers from its cache and ignores the size of a page.
	options.ResourceVersion = ""
	options.ResourceVersionMatch = ""
	options.Limit = pages.PageSize

	all, _, err := pages.List(ctx, options)
	return all, err
}

// stripPage returns objects that do not keep the page in memory.
func stripPage(page runtime.Object) (runtime.Object, error) {
	position, err := meta.ListAccessor(page)
	if err != nil {
		return nil, err
	}

	stripped := &metainternalversion.List{}
	stripped.ResourceVersion = position.GetResourceVersion()
	stripped.Continue = position.GetContinue()

	err = meta.EachListItemWithAlloc(page, func(whole runtime.Object) error {
		o, err := Strip(whole)
		if err != nil {
			return err
		}

		stripped.Items = append(stripped.Items, o.(runtime.Object))
		return nil
	})
	return stripped, err
}
