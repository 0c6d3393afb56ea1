package wiring

import (
	"context"
	"fmt"
	goruntime "runtime"
	"strconv"
	"sync/atomic"
	"testing"
	"weak"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

func wholePod(i int) corev1.Pod {
	return corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: "db", Name: fmt.Sprint("pg-", i),
			Annotations: map[string]string{"checksum": "efef", kube.NetworkStatusAnnotation: "[]"},
			OwnerReferences: []metav1.OwnerReference{
				{APIVersion: "postgresql.cnpg.io/v1", Kind: "Cluster", Name: "pg", Controller: new(true)},
			},
		},
		Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "postgres", Image: "postgres:17", Env: []corev1.EnvVar{{Name: "TZ"}}}}},
		Status: corev1.PodStatus{Conditions: []corev1.PodCondition{
			{Type: corev1.PodResizePending, Status: corev1.ConditionTrue},
			{Type: corev1.PodReady, Status: []corev1.ConditionStatus{corev1.ConditionTrue, corev1.ConditionFalse}[i%2]},
		}},
	}
}

func TestStrippingTwiceChangesNothing(t *testing.T) {
	for i := range 2 {
		once, err := Strip(new(wholePod(i)))
		require.NoError(t, err)

		twice, err := Strip(once)
		require.NoError(t, err)
		require.Equal(t, once, twice)
	}
}

func TestPodsAreListedInStrippedPages(t *testing.T) {
	for _, total := range []int{120, 1200} {
		var expired atomic.Bool
		var previous weak.Pointer[corev1.Pod]

		list := func(_ context.Context, options metav1.ListOptions) (runtime.Object, error) {
			assert.Empty(t, options.ResourceVersion, "the API server would send all pods at once")
			assert.EqualValues(t, 500, options.Limit)
			if options.Continue != "" {
				goruntime.GC()
				assert.Nil(t, previous.Value(), "the previous page is still in memory")
				if !expired.Swap(true) {
					return nil, apierrors.NewResourceExpired("compacted")
				}
			}

			first, _ := strconv.Atoi(options.Continue)
			end := min(first+int(options.Limit), total)
			page := &corev1.PodList{ListMeta: metav1.ListMeta{ResourceVersion: "7"}}
			for i := first; i < end; i++ {
				page.Items = append(page.Items, wholePod(i))
			}
			if end < total {
				page.Continue = strconv.Itoa(end)
			}
			previous = weak.Make(&page.Items[0])
			return page, nil
		}
		follow := func(_ context.Context, options metav1.ListOptions) (watch.Interface, error) {
			assert.Equal(t, "7", options.ResourceVersion)
			return watch.NewFake(), nil
		}

		api := &toolscache.ListWatch{ListWithContextFunc: list, WatchFuncWithContext: follow}
		informer := Informers{NoStreaming: true}.New(api, &corev1.Pod{}, 0, nil)
		go informer.RunWithContext(t.Context())

		require.True(t, toolscache.WaitForCacheSync(t.Context().Done(), informer.HasSynced))
		require.Len(t, informer.GetStore().List(), total)
	}
}

func TestEveryKindIsListedInPages(t *testing.T) {
	managed := metav1.ObjectMeta{Name: "one", ManagedFields: []metav1.ManagedFieldsEntry{{Manager: "helm"}}}

	for _, page := range []runtime.Object{
		&corev1.ServiceList{Items: []corev1.Service{{ObjectMeta: managed}}},
		&v1alpha1.InstanceResizeList{Items: []v1alpha1.InstanceResize{{ObjectMeta: managed}}},
		&metav1.PartialObjectMetadataList{Items: []metav1.PartialObjectMetadata{{ObjectMeta: managed}}},
	} {
		list := func(_ context.Context, options metav1.ListOptions) (runtime.Object, error) {
			assert.Equal(t, metav1.ListOptions{Limit: 500}, options)
			return page, nil
		}
		follow := func(context.Context, metav1.ListOptions) (watch.Interface, error) { return watch.NewFake(), nil }

		items, err := meta.ExtractList(page)
		require.NoError(t, err)

		api := &toolscache.ListWatch{ListWithContextFunc: list, WatchFuncWithContext: follow}
		informer := Informers{NoStreaming: true}.New(api, items[0], 0, nil)
		go informer.RunWithContext(t.Context())

		require.True(t, toolscache.WaitForCacheSync(t.Context().Done(), informer.HasSynced))
		require.Empty(t, informer.GetStore().List()[0].(metav1.Object).GetManagedFields(), "%T", page)
	}
}
