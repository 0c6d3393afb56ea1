package main

import (
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/daemon"
	"github.com/mooring-dev/mooring/exporter"
)

func TestWithoutACertificateMetricsAreClosedButTheAgentIsHealthy(t *testing.T) {
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	require.NoError(t, os.WriteFile(kubeconfig, []byte("current-context: c\ncontexts: [{name: c, context: {cluster: c}}]\n"+
		"clusters: [{name: c, cluster: {server: https://unused.invalid}}]"), 0o600))
	guard, err := metricsGuard(daemon.Config{MetricsTLSDir: t.TempDir(), Kubeconfig: kubeconfig}, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	ended := make(chan error, 1)
	go func() { ended <- serveHTTP(t.Context(), l, exporter.New(empty{}, []time.Duration{time.Second}), guard) }()
	t.Cleanup(func() { require.NoError(t, <-ended) })
	for path, want := range map[string]int{
		"/healthz": http.StatusOK, "/metrics": http.StatusForbidden, "/metrics/instances": http.StatusForbidden,
	} {
		response, err := http.Get("http://" + l.Addr().String() + path)
		require.NoError(t, err)
		response.Body.Close()
		require.Equal(t, want, response.StatusCode, path)
	}
}

func TestOnlyALoopbackListenerServesTextsWithoutAToken(t *testing.T) {
	local := httptest.NewRequest(http.MethodGet, "/metrics", nil)
	local.RemoteAddr = "127.0.0.1:40000"
	for listener, want := range map[string]bool{"127.0.0.1": true, "::1": true, "::": false, "0.0.0.0": false, "10.0.0.1": false} {
		require.Equal(t, want, mayReadTexts(&net.TCPAddr{IP: net.ParseIP(listener)})(local), listener)
	}
}
