package discovery

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/client-go/rest"
)

// fakeAPIServer answers as one of Kubernetes does.
type fakeAPIServer struct {
	down      atomic.Bool
	resources atomic.Pointer[string]
	asked     atomic.Int32 // how often for resources
	kubelet   atomic.Pointer[string]
	machines  atomic.Pointer[string] // behind its Service, as JSON; nil where an agent may not ask
}

func (f *fakeAPIServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case f.down.Load():
		http.Error(w, "[-]etcd failed", http.StatusInternalServerError)
	case r.URL.Path == "/readyz":
		_, _ = w.Write([]byte("ok"))
	case r.URL.Path == "/api/v1":
		f.asked.Add(1)
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write([]byte(*f.resources.Load()))
	case r.URL.Path == "/api/v1/namespaces/default/services/kubernetes":
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write([]byte(`{"kind":"Service","apiVersion":"v1","spec":{"clusterIP":"10.96.0.1","clusterIPs":["10.96.0.1","fd00::1"]}}`))
	case r.URL.Path == "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes" && f.machines.Load() != nil:
		w.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprintf(w, `{"kind":"EndpointSlice","apiVersion":"discovery.k8s.io/v1","ports":[{"name":"https","port":6443}],"endpoints":%s}`, *f.machines.Load())
	case r.URL.Path == "/api/v1/nodes/n1":
		if version := f.kubelet.Load(); version != nil {
			w.Header().Set("Content-Type", "application/json")
			_, _ = fmt.Fprintf(w, `{"kind":"Node","apiVersion":"v1","status":{"nodeInfo":{"kubeletVersion":%q}}}`, *version)
			return
		}
		http.Error(w, "nodes \"n1\" is forbidden", http.StatusForbidden)
	default:
		http.NotFound(w, r)
	}
}

func (f *fakeAPIServer) serves(names string) *fakeAPIServer {
	text := `{"kind":"APIResourceList","groupVersion":"v1","resources":[` + names + `]}`
	f.resources.Store(&text)
	return f
}

func client(t *testing.T, h http.Handler) rest.Interface {
	t.Helper()
	return newTestClient(t, h).REST
}

func TestLimitOwnerLookupIsRetried(t *testing.T) {
	f := new(fakeAPIServer).serves(`{"name":"pods"},{"name":"pods/resize"}`)
	s := NewAPIServer(client(t, f), "n1")
	require.ErrorIs(t, s.Reachability().Err, errNotPolled)
	require.Nil(t, s.Reachability().ServesResize)

	f.down.Store(true)
	s.poll(t.Context())
	require.ErrorContains(t, s.Reachability().Err, "check API server readiness")
	require.Nil(t, s.Reachability().ServesResize)

	f.down.Store(false)
	s.poll(t.Context())
	require.NoError(t, s.Reachability().Err)
	require.True(t, *s.Reachability().ServesResize)
	s.poll(t.Context())
	require.EqualValues(t, 1, f.asked.Load(), "what is known is not asked each time")

	f.down.Store(true)
	s.poll(t.Context())
	require.Error(t, s.Reachability().Err)
	require.True(t, *s.Reachability().ServesResize, "what was said last stands while nothing else is")

	f.down.Store(false)
	f.serves(`{"name":"pods"}`)
	s.featuresChecked = s.featuresChecked.Add(-featureInterval)
	s.poll(t.Context())
	require.False(t, *s.Reachability().ServesResize, "a server that was rolled back")
}

func TestAnAPIServerIsThereAlsoWhenItDoesNotTellTheKubeletsVersion(t *testing.T) {
	f := new(fakeAPIServer).serves(`{"name":"pods"}`)
	s := NewAPIServer(client(t, f), "n1")
	s.poll(t.Context())
	require.NoError(t, s.Reachability().Err)
	require.Empty(t, s.Reachability().Kubelet)
	require.ErrorContains(t, s.Reachability().KubeletErr, "forbidden")

	version := "v1.30.2"
	f.kubelet.Store(&version)
	s.featuresChecked = s.featuresChecked.Add(-featureInterval)
	s.poll(t.Context())
	require.Equal(t, version, s.Reachability().Kubelet)
	require.NoError(t, s.Reachability().KubeletErr)
}

func TestAPIServerAddressesAreCached(t *testing.T) {
	f := new(fakeAPIServer).serves(`{"name":"pods"}`)
	s := NewAPIServer(client(t, f), "n1")
	again := func(machines string) Reachability {
		f.machines.Store(&machines)
		s.located = time.Time{}
		s.poll(t.Context())
		return s.Reachability()
	}
	s.poll(t.Context())
	require.NoError(t, s.Reachability().Err)
	require.ErrorContains(t, s.Reachability().WhereErr, "the API server's endpoints")
	require.Empty(t, s.Reachability().Where)

	r := again(`[{"addresses":["192.168.0.1"]},{"addresses":["192.168.0.2"]}]`)
	require.NoError(t, r.WhereErr)
	first := Whereabouts{
		Service:  []netip.Addr{netip.MustParseAddr("10.96.0.1"), netip.MustParseAddr("fd00::1")},
		Machines: []netip.AddrPort{netip.MustParseAddrPort("192.168.0.1:6443"), netip.MustParseAddrPort("192.168.0.2:6443")},
	}
	require.Equal(t, first, r.Where)

	f.down.Store(true)
	require.Equal(t, first, again(`[{"addresses":["192.168.0.3"]}]`).Where, "it cannot be asked")
	f.down.Store(false)
	r = again(`[]`)
	require.ErrorContains(t, r.WhereErr, "the list is empty")
	require.Equal(t, first, r.Where)
	require.Equal(t, []netip.AddrPort{netip.MustParseAddrPort("[fd00::3]:6443")}, again(`[{"addresses":["fd00::3"]}]`).Where.Machines)
}

func TestAnOldAPIServerIsFoundAsWell(t *testing.T) {
	answers := map[string]string{ // of Kubernetes 1.16
		"/healthz": "ok",
		"/api/v1":  `{"kind":"APIResourceList","groupVersion":"v1","resources":[{"name":"pods"}]}`,
		"/api/v1/namespaces/default/services/kubernetes":  `{"kind":"Service","apiVersion":"v1","spec":{"clusterIP":"10.96.0.1"}}`,
		"/api/v1/namespaces/default/endpoints/kubernetes": `{"kind":"Endpoints","apiVersion":"v1","subsets":[{"addresses":[{"ip":"192.168.0.1"},{"ip":"192.168.0.2"}],"ports":[{"name":"https","port":6443}]}]}`,
		"/api/v1/nodes/n1": `{"kind":"Node","apiVersion":"v1","status":{"nodeInfo":{"kubeletVersion":"v1.16.15"}}}`,
	}
	s := NewAPIServer(client(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch text, ok := answers[r.URL.Path]; {
		case ok:
			w.Header().Set("Content-Type", "application/json")
			_, _ = w.Write([]byte(text))
		case r.URL.Path == "/readyz":
			http.Error(w, `forbidden: User "x" cannot get path "/readyz"`, http.StatusForbidden)
		default:
			http.NotFound(w, r)
		}
	})), "n1")
	s.poll(t.Context())
	r := s.Reachability()
	require.NoError(t, r.Err)
	require.Equal(t, "v1.16.15", r.Kubelet)
	require.NoError(t, r.WhereErr)
	require.Equal(t, Whereabouts{
		Service:  []netip.Addr{netip.MustParseAddr("10.96.0.1")},
		Machines: []netip.AddrPort{netip.MustParseAddrPort("192.168.0.1:6443"), netip.MustParseAddrPort("192.168.0.2:6443")},
	}, r.Where)
}

func TestUnreadableAPIResponseIsIgnored(t *testing.T) {
	for _, text := range []string{"", "[]", "{}", "<html>"} {
		t.Run(text, func(t *testing.T) {
			f := new(fakeAPIServer)
			f.resources.Store(&text)
			s := NewAPIServer(client(t, f), "n1")
			s.poll(t.Context())
			require.ErrorContains(t, s.Reachability().Err, "the API server's resources")
			require.Nil(t, s.Reachability().ServesResize)
		})
	}
}

func TestAskingEndsWithItsContext(t *testing.T) {
	var hang sync.WaitGroup
	hang.Add(1)
	s := NewAPIServer(client(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { hang.Wait() })), "n1")
	t.Cleanup(hang.Done)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- s.Run(ctx) }()
	cancel()
	select {
	case err := <-ended:
		require.NoError(t, err)
	case <-time.After(10 * time.Second):
		t.Fatal("it goes on")
	}
}
