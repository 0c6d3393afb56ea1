package discovery

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/rest"
)

func newTestClient(t *testing.T, h http.Handler) *Client {
	t.Helper()
	srv := httptest.NewServer(h)
	t.Cleanup(srv.Close)
	c, err := newClient(&rest.Config{Host: srv.URL, QPS: -1})
	require.NoError(t, err)
	return c
}

// answer writes an object as an API server does that speaks JSON alone.
func answer(w http.ResponseWriter, code int, body string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_, _ = io.WriteString(w, body)
}

func TestTheClientListsAndWatchesPods(t *testing.T) {
	c := newTestClient(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/api/v1/pods" || r.FormValue("fieldSelector") != "spec.nodeName=node-1" {
			answer(w, http.StatusBadRequest, `{"kind":"Status","apiVersion":"v1","status":"Failure","reason":"BadRequest"}`)
			return
		}
		if r.FormValue("watch") == "" {
			answer(w, http.StatusOK,
				`{"kind":"PodList","apiVersion":"v1","metadata":{"resourceVersion":"7"},"items":[{"metadata":{"name":"ledger-0"}}]}`)
			return
		}
		answer(w, http.StatusOK, `{"type":"DELETED","object":{"kind":"Pod","apiVersion":"v1","metadata":{"name":"ledger-0"}}}`)
	}))
	o := metav1.ListOptions{FieldSelector: "spec.nodeName=node-1"}
	list, err := c.Pods().List(t.Context(), o)
	require.NoError(t, err)
	require.Equal(t, "7", list.ResourceVersion)
	require.Equal(t, "ledger-0", list.Items[0].Name)

	w, err := c.Pods().Watch(t.Context(), o)
	require.NoError(t, err)
	defer w.Stop()
	select {
	case e := <-w.ResultChan():
		require.Equal(t, watch.Deleted, e.Type)
		require.Equal(t, "ledger-0", e.Object.(*corev1.Pod).Name)
	case <-time.After(10 * time.Second):
		t.Fatal("no event")
	}
}

// TestPodsAreReceivedFromAnOldAPIServer has one that overlooks what it does not know, as those up to
// Kubernetes 1.18 do: it watches, and never says that all pods were told.
func TestPodsAreReceivedFromAnOldAPIServer(t *testing.T) {
	c := newTestClient(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("watch") == "" {
			answer(w, http.StatusOK, `{"kind":"PodList","apiVersion":"v1","metadata":{"resourceVersion":"7"},"items":[]}`)
			return
		}
		answer(w, http.StatusOK, "")
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	}))
	k := NewKubernetes(c.Pods(), "node-1", newFakeNode(t, "v2").options())
	run(t, k)
	require.Eventually(t, func() bool { return k.Synced() == nil }, 10*time.Second, 10*time.Millisecond)
}

func TestTheClientReadsASecretOfItsNamespace(t *testing.T) {
	c := newTestClient(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/api/v1/namespaces/shop/secrets/login" {
			answer(w, http.StatusNotFound, `{"kind":"Status","apiVersion":"v1","status":"Failure","reason":"NotFound","code":404}`)
			return
		}
		answer(w, http.StatusOK, `{"kind":"Secret","apiVersion":"v1","metadata":{"name":"login"},"data":{"password":"aHVudGVyMg=="}}`)
	}))
	s, err := c.Secrets("shop").Get(t.Context(), "login", metav1.GetOptions{})
	require.NoError(t, err)
	require.Equal(t, "hunter2", string(s.Data["password"]))
	_, err = c.Secrets("bank").Get(t.Context(), "login", metav1.GetOptions{})
	require.True(t, apierrors.IsNotFound(err), "%v", err)
}
