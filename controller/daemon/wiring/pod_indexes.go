package wiring

import (
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	toolscache "k8s.io/client-go/tools/cache"
)

// controller-runtime indexes each value of a field twice: as NAMESPACE/VALUE, and with a prefix that stands for all
// namespaces. The pods of a node belong to many namespaces, so the first form costs a map for nearly every pod.

// allNamespaces is that prefix. TestLookupsOfCachedPods fails if it changes.
const allNamespaces = "__all_namespaces"

// podInformer stores each value of a field once, without a prefix.
type podInformer struct {
	toolscache.SharedIndexInformer
	// original has the index functions with both forms, which a lookup by several fields calls.
	original *sync.Map
}

// AddIndexers implements toolscache.SharedIndexInformer.
func (in podInformer) AddIndexers(indexers toolscache.Indexers) error {
	unprefixed := toolscache.Indexers{}
	for name, index := range indexers {
		in.original.Store(name, index)
		unprefixed[name] = func(o any) ([]string, error) {
			values, err := index(o)
			for i := range values {
				_, values[i], _ = strings.Cut(values[i], "/")
			}
			return slices.Compact(values), err
		}
	}

	return in.SharedIndexInformer.AddIndexers(unprefixed)
}

// GetIndexer implements toolscache.SharedIndexInformer.
func (in podInformer) GetIndexer() toolscache.Indexer {
	return podIndexer{in.SharedIndexInformer.GetIndexer(), in.original}
}

// podIndexer answers the lookups of both forms.
type podIndexer struct {
	toolscache.Indexer
	original *sync.Map
}

// GetIndexers implements toolscache.Indexer.
func (x podIndexer) GetIndexers() toolscache.Indexers {
	all := toolscache.Indexers{}
	for name, index := range x.original.Range {
		all[name.(string)] = index.(toolscache.IndexFunc)
	}
	return all
}

// ByIndex implements toolscache.Indexer.
func (x podIndexer) ByIndex(name, prefixed string) ([]any, error) {
	if name == toolscache.NamespaceIndex {
		return x.Indexer.ByIndex(name, prefixed)
	}

	namespace, value, _ := strings.Cut(prefixed, "/")
	pods, err := x.Indexer.ByIndex(name, value)
	if namespace == allNamespaces {
		return pods, err
	}
	return slices.DeleteFunc(pods, func(o any) bool { return o.(*corev1.Pod).Namespace != namespace }), err
}
