package main

import (
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/internal/metricsauth"
	"github.com/mooring-dev/mooring/exporter"
)

func TestWithoutACertificateMetricsAreClosedButTheAgentIsHealthy(t *testing.T) {
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	require.NoError(t, os.WriteFile(kubeconfig, []byte("current-context: c\ncontexts: [{name: c, context: {cluster: c}}]\n"+
		"clusters: [{name: c, cluster: {server: https://unused.invalid}}]"), 0o600))
	guard, err := metricsauth.New(t.TempDir(), kubeconfig, slog.New(slog.DiscardHandler))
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
