package wiring

import (
	"context"
	"fmt"
	goruntime "runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// replica returns a pod of an application with five of them. Each node has 30 pods of different applications.
func replica(i, total int) corev1.Pod {
	application := fmt.Sprint("application-", i/5)

	pod := wholePod(0)
	pod.Annotations = nil
	pod.Namespace = fmt.Sprint("team-", i/50)
	pod.Name = fmt.Sprint(application, "-", i%5)
	pod.Labels = map[string]string{"app.kubernetes.io/name": application, "app.kubernetes.io/managed-by": "Helm"}
	pod.OwnerReferences = []metav1.OwnerReference{
		{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: application, UID: types.UID(application)},
	}
	pod.Spec.NodeName = fmt.Sprint("node-", i%(total/30))
	pod.Status.PodIPs = []corev1.PodIP{{IP: fmt.Sprintf("10.0.%d.%d", i/250, i%250)}}
	return pod
}

// cacheOf returns the controller's cache for that many replicas.
func cacheOf(t *testing.T, total int) cache.Cache {
	api := &toolscache.ListWatch{
		ListWithContextFunc: func(context.Context, metav1.ListOptions) (runtime.Object, error) {
			list := &corev1.PodList{}
			for i := range total {
				list.Items = append(list.Items, replica(i, total))
			}
			return list, nil
		},
		WatchFuncWithContext: func(context.Context, metav1.ListOptions) (watch.Interface, error) { return watch.NewFake(), nil },
	}

	mapper := meta.NewDefaultRESTMapper(nil)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("Pod"), meta.RESTScopeNamespace)

	options := CacheOptions()
	options.Scheme = NewScheme()
	options.Mapper = mapper
	options.NewInformer = func(
		_ toolscache.ListerWatcher, o runtime.Object, resync time.Duration, indexers toolscache.Indexers,
	) toolscache.SharedIndexInformer {
		return Informers{NoStreaming: true}.New(api, o, resync, indexers)
	}

	c, err := cache.New(&rest.Config{}, options)
	require.NoError(t, err)
	require.NoError(t, c.IndexField(t.Context(), &corev1.Pod{}, kube.PodsByNode, NodeOf))
	require.NoError(t, c.IndexField(t.Context(), &corev1.Pod{}, kube.PodsByAddress, kube.AddressBlocksOf))

	go func() { _ = c.Start(t.Context()) }() // the wait fails if it does
	require.True(t, c.WaitForCacheSync(t.Context()))
	return c
}

func TestLookupsOfCachedPods(t *testing.T) {
	c := cacheOf(t, 300)
	count := func(options ...client.ListOption) int {
		var pods corev1.PodList
		require.NoError(t, c.List(t.Context(), &pods, options...))
		return len(pods.Items)
	}

	onNode := client.MatchingFields{kube.PodsByNode: "node-3"}
	require.Equal(t, 30, count(onNode))
	require.Equal(t, 5, count(onNode, client.InNamespace("team-1")))
	require.Equal(t, 50, count(client.InNamespace("team-1")))
	require.Zero(t, count(onNode, client.InNamespace("other")))
	require.Equal(t, 1, count(client.MatchingFields{kube.PodsByNode: "node-3", kube.PodsByAddress: kube.AddressBlock("10.0.0.13")}))
}

func liveBytes() int {
	var stats goruntime.MemStats
	goruntime.GC()
	goruntime.GC() // the first one only runs the cleanups of shared texts
	goruntime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

func TestMemoryOfACachedPod(t *testing.T) {
	for _, total := range []int{1500, 15000} {
		before := liveBytes()
		c := cacheOf(t, total)

		each := (liveBytes() - before) / total
		t.Logf("%d pods: %d bytes each", total, each)
		require.Less(t, each, 2500, "bytes for each of %d pods", total)
		goruntime.KeepAlive(c)
	}
}

func TestOnlyEqualLabelsAndOwnersAreShared(t *testing.T) {
	first := replica(0, 30)
	second := replica(1, 30)
	second.Labels["role"] = "primary"
	second.OwnerReferences[0].Controller = new(true)

	for _, whole := range []*corev1.Pod{&first, &second, &first} {
		stripped, err := stripPod(whole)
		require.NoError(t, err)
		require.Equal(t, whole.Labels, stripped.Labels)
		require.Equal(t, whole.OwnerReferences, stripped.OwnerReferences)
	}
}
