package main

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/mooring-dev/mooring/agent/daemon"
	"github.com/mooring-dev/mooring/agent/system/transport"
	"github.com/mooring-dev/mooring/cmd/internal/metricsauth"
	"github.com/mooring-dev/mooring/exporter"
)

// maxClients limits the connections to the metrics port.
const maxClients = 64

// metricsGuard returns the guard of the metrics port, or nil if no API server can check tokens.
func metricsGuard(cfg daemon.Config, log *slog.Logger) (*metricsauth.Guard, error) {
	o := metricsauth.Options{TLSDir: cfg.MetricsTLSDir, Kubeconfig: cfg.Kubeconfig, Optional: cfg.MetricsTLSDir == ""}
	if o.Optional && !cfg.Kubernetes {
		return nil, nil
	}

	if o.Optional && cfg.Listen != "" {
		o.TLSDir = cfg.TLSDir
	}
	return metricsauth.New(o, log)
}

// mayReadTexts decides which scrapes of a listener get texts. The caller's address does not count, because any pod in
// the host's network can use loopback.
func mayReadTexts(listener net.Addr) func(*http.Request) bool {
	tcp, ok := listener.(*net.TCPAddr)
	if ok && tcp.IP.IsLoopback() {
		return func(*http.Request) bool { return true }
	}
	return metricsauth.Authenticated
}

// serveHTTP serves /metrics, /healthz and /readyz until ctx ends. guard may be nil.
func serveHTTP(ctx context.Context, l net.Listener, e *exporter.Exporter, guard *metricsauth.Guard) error {
	// Every pod can reach this port. The limits keep slow or idle clients from exhausting connections
	// and memory.
	srv := &http.Server{
		Handler:           e.Handler(),
		ReadHeaderTimeout: 10 * time.Second,
		WriteTimeout:      time.Minute,
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    16 << 10,
	}
	l = transport.NewLimitedListener(l, maxClients)
	if guard != nil {
		l = guard.Protect(srv, l)
	}
	return transport.Serve(ctx, srv, l)
}
