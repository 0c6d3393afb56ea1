package replay

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/mooring-dev/mooring/cmd/test/kit/apiserver"
)

func pod(i int, role string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: fmt.Sprint("pg-", i), Labels: map[string]string{"role": role}},
		Spec:       corev1.PodSpec{NodeName: fmt.Sprint("node-", i%2)},
	}
}

// fivePods returns a front whose API server does not run.
func fivePods(t *testing.T) (*Server, typedcorev1.PodInterface) {
	api, err := apiserver.New(apiserver.Options{Dir: t.TempDir()})
	require.NoError(t, err)

	s, err := Start(api, func(*http.Response) {})
	require.NoError(t, err)
	t.Cleanup(s.Close)
	for i := range 5 {
		s.Pods.Put(pod(i, "replica"))
	}

	config, err := clientcmd.BuildConfigFromFlags("", s.Kubeconfig)
	require.NoError(t, err)
	return s, typedcorev1.NewForConfigOrDie(config).Pods("db")
}

func TestLists(t *testing.T) {
	s, pods := fivePods(t)
	list := func(options metav1.ListOptions) *corev1.PodList {
		page, err := pods.List(t.Context(), options)
		require.NoError(t, err)
		return page
	}

	require.Len(t, list(metav1.ListOptions{Limit: 3, ResourceVersion: "0"}).Items, 5, "the watch cache ignores a limit")
	require.Len(t, list(metav1.ListOptions{FieldSelector: "spec.nodeName=node-1"}).Items, 2)
	require.Empty(t, list(metav1.ListOptions{LabelSelector: "role=primary"}).Items)

	first := list(metav1.ListOptions{Limit: 3})
	s.Pods.Put(pod(5, "replica"))
	second := list(metav1.ListOptions{Limit: 3, Continue: first.Continue})
	require.Len(t, first.Items, 3)
	require.Len(t, second.Items, 2, "all pages are of one snapshot")
	require.Equal(t, first.ResourceVersion, second.ResourceVersion)
	require.Empty(t, second.Continue)
}

func TestStreamingLists(t *testing.T) {
	s, pods := fivePods(t)
	options := metav1.ListOptions{SendInitialEvents: new(true), LabelSelector: "role=replica"}

	_, err := pods.Watch(t.Context(), options)
	require.True(t, apierrors.IsInvalid(err), "%v", err)

	s.Streaming.Store(true)
	w, err := pods.Watch(t.Context(), options)
	require.NoError(t, err)
	defer w.Stop()

	s.Pods.Put(pod(0, "replica"))
	s.Pods.Put(pod(0, "primary"))
	s.Pods.Delete(pod(0, "primary"))
	s.Pods.Put(pod(9, "replica"))

	existing := []watch.EventType{watch.Added, watch.Added, watch.Added, watch.Added, watch.Added}
	for _, want := range append(existing, watch.Bookmark, watch.Modified, watch.Deleted, watch.Added) {
		require.Equal(t, want, (<-w.ResultChan()).Type)
	}
}

func TestAWatchFarBehindExpires(t *testing.T) {
	s, pods := fivePods(t)
	for range window {
		s.Pods.Put(pod(0, "replica"))
	}

	w, err := pods.Watch(t.Context(), metav1.ListOptions{ResourceVersion: "3"})
	require.NoError(t, err)
	defer w.Stop()

	require.True(t, apierrors.IsResourceExpired(apierrors.FromObject((<-w.ResultChan()).Object)))
}

func TestAnOutdatedUpdateConflicts(t *testing.T) {
	_, pods := fivePods(t)
	read, err := pods.Get(t.Context(), "pg-0", metav1.GetOptions{})
	require.NoError(t, err)

	_, err = pods.UpdateStatus(t.Context(), read, metav1.UpdateOptions{})
	require.NoError(t, err)

	_, err = pods.UpdateStatus(t.Context(), read, metav1.UpdateOptions{})
	require.True(t, apierrors.IsConflict(err), "%v", err)
}
