package metricsauth

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/cert"
)

// apiServer allows the token "good" and knows the token "weak". A nonzero status replaces every answer.
type apiServer struct{ reviews, status atomic.Int32 }

func (a *apiServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.reviews.Add(1)
	switch token := r.Header.Get("Authorization"); {
	case a.status.Load() != 0:
		w.WriteHeader(int(a.status.Load()))
	case token == "Bearer good", token == "Bearer weak":
		w.WriteHeader(http.StatusCreated)
		fmt.Fprintf(w, `{"status": {"allowed": %t}}`, token == "Bearer good")
	default:
		w.WriteHeader(http.StatusUnauthorized)
	}
}

func newGuard(t *testing.T, files map[string][]byte) (*Guard, *apiServer) {
	api := &apiServer{}
	dir := t.TempDir()
	server := httptest.NewServer(api)
	t.Cleanup(server.Close)
	files["kubeconfig"] = fmt.Appendf(nil, "current-context: c\ncontexts: [{name: c, context: {cluster: c}}]\n"+
		"clusters: [{name: c, cluster: {server: %q}}]", server.URL)
	for name, data := range files {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), data, 0o600))
	}

	g, err := New(Options{TLSDir: dir, Kubeconfig: filepath.Join(dir, "kubeconfig")}, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	g.reviewer.client = server.Client() // without a timeout
	return g, api
}

func TestOnlyHealthChecksAreOpen(t *testing.T) {
	certificate, key, err := cert.GenerateSelfSignedCertKey("127.0.0.1", nil, nil)
	require.NoError(t, err)
	g, _ := newGuard(t, map[string][]byte{"tls.crt": certificate, "tls.key": key, "ca.crt": certificate})
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	server.Listener = g.Protect(server.Config, server.Listener)
	server.Start()
	defer server.Close()
	address := server.Listener.Addr().String()
	silent, err := net.Dial("tcp", address)
	require.NoError(t, err)
	defer silent.Close()
	client, err := rest.HTTPClientFor(&rest.Config{TLSClientConfig: rest.TLSClientConfig{CAData: certificate}})
	require.NoError(t, err)

	for _, test := range []struct {
		scheme, path, header, value string
		want                        int
	}{
		{"http", "/healthz", "Authorization", "", http.StatusOK},
		{"https", "/readyz", "Authorization", "", http.StatusOK},
		{"http", "/metrics", "Authorization", "Bearer good", http.StatusForbidden},
		{"https", "/metrics/instances", "Authorization", "", http.StatusUnauthorized},
		{"https", "/healthz/../metrics", "Authorization", "", http.StatusUnauthorized},
		{"https", "/metrics", "Authorization", "Bearer wrong", http.StatusUnauthorized},
		{"https", "/metrics", "Authorization", "Bearer weak", http.StatusForbidden},
		{"https", "/metrics", "Authorization", "Bearer good", http.StatusOK},
		{"https", "/metrics", TokenHeader, "good", http.StatusOK},
	} {
		request, err := http.NewRequest(http.MethodGet, test.scheme+"://"+address+test.path, nil)
		require.NoError(t, err)
		request.Header.Set(test.header, test.value)
		response, err := client.Do(request)
		require.NoError(t, err)
		response.Body.Close()
		require.Equal(t, test.want, response.StatusCode, test)
	}
}

func TestAnOptionalGuardAdmitsAllButAuthenticatesOnlyGoodTokens(t *testing.T) {
	g, api := newGuard(t, map[string][]byte{})
	g.optional = true
	g.tlsConfig = sync.OnceValues(selfSigned)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Authenticated", fmt.Sprint(Authenticated(r)))
	}))
	server.Listener = g.Protect(server.Config, server.Listener)
	server.Start()
	defer server.Close()
	client, err := rest.HTTPClientFor(&rest.Config{TLSClientConfig: rest.TLSClientConfig{Insecure: true}})
	require.NoError(t, err)

	for _, test := range []struct {
		scheme, token string
		apiStatus     int32
		want          string
	}{
		{"http", "", 0, "false"},
		{"http", "good", 0, "false"},
		{"https", "", 0, "false"},
		{"https", "wrong", 0, "false"},
		{"https", "weak", 0, "false"},
		{"https", "good", http.StatusBadGateway, "false"},
		{"https", "good", 0, "true"},
	} {
		api.status.Store(test.apiStatus)
		request, err := http.NewRequest(http.MethodGet, test.scheme+"://"+server.Listener.Addr().String()+"/metrics", nil)
		require.NoError(t, err)
		request.Header.Set("Authorization", "Bearer "+test.token)

		response, err := client.Do(request)
		require.NoError(t, err)
		response.Body.Close()
		require.Equal(t, http.StatusOK, response.StatusCode, test)
		require.Equal(t, test.want, response.Header.Get("Authenticated"), test)
	}
}

func TestTokensSurviveFloodsAndOutagesButNotRevocation(t *testing.T) {
	g, api := newGuard(t, map[string][]byte{})
	now := time.Now()
	g.reviewer.now = func() time.Time { return now }
	after := func(d time.Duration, status int32, token string) verdict {
		now = now.Add(d)
		api.status.Store(status)
		return g.reviewer.check(t.Context(), token, "flooder:1")
	}
	require.Equal(t, allowed, after(0, 0, "good"))
	require.Equal(t, allowed, after(time.Minute, 0, "good"))
	require.EqualValues(t, 1, api.reviews.Load())

	now = now.Add(recheckAfter)
	for i := range 1000 {
		require.NotEqual(t, allowed, after(0, 0, fmt.Sprint(i)))
	}
	require.EqualValues(t, 21, api.reviews.Load())
	require.Equal(t, forbidden, g.reviewer.check(t.Context(), "weak", "other:1"))
	require.Equal(t, allowed, after(0, 0, "good"))

	require.Equal(t, allowed, after(outageGrace/2, http.StatusBadGateway, "good"))
	require.Equal(t, unchecked, after(0, http.StatusBadGateway, "other"))
	require.Equal(t, unchecked, after(outageGrace/2, http.StatusBadGateway, "good"))

	require.Equal(t, allowed, after(0, 0, "good"))
	require.Equal(t, unauthenticated, after(recheckAfter, http.StatusUnauthorized, "good"))
	require.Equal(t, unchecked, after(0, http.StatusBadGateway, "good"))
}
