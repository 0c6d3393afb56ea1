package plugin

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
)

func TestSecureProxySendsTheTokenOfTheSecret(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("/api/v1/namespaces/system/secrets/mooring-metrics", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"data": {"token": "Z29vZA=="}}`)
	})
	mux.HandleFunc("/api/v1/namespaces/system/pods/https:agent:9750/proxy/metrics/instances",
		func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Header.Get("X-Mooring-Token")) })
	server := httptest.NewServer(mux)
	defer server.Close()
	p := &secureProxy{core: corev1client.NewForConfigOrDie(&rest.Config{Host: server.URL})}

	_, err := p.Read(t.Context(), "other", "agent", "9750", "metrics")
	require.ErrorContains(t, err, "there is none in Secret other/mooring-metrics")
	data, err := p.Read(t.Context(), "system", "agent", "9750", "metrics/instances")
	require.NoError(t, err)
	require.Equal(t, "good", string(data))
}
