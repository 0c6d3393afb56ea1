package daemon

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"path/filepath"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/mooring-dev/mooring/agent/system/transport"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
)

// maxScrapes limits concurrent scrapes.
const maxScrapes = 8

// serveHTTP serves /metrics, /healthz and /readyz until ctx ends. Liveness does not depend on the API
// server, because restarting the controller would not end an outage.
func (c *Controller) serveHTTP(ctx context.Context, l net.Listener) error {
	s := wiring.NewServer(c.handler())
	l = transport.NewLimitedListener(l, wiring.MaxClients)
	if guard := c.opts.MetricsGuard; guard != nil {
		l = guard.Protect(s, l)
	}
	return transport.Serve(ctx, s, l)
}

// A ServerGuard adds authentication to an HTTP server.
type ServerGuard interface {
	// Protect changes a server before it starts, and returns the listener that it must use.
	Protect(*http.Server, net.Listener) net.Listener
}

func (c *Controller) handler() http.Handler {
	process := prometheus.NewRegistry()
	process.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	mux := http.NewServeMux()
	mux.Handle("GET /metrics",
		promhttp.HandlerFor(prometheus.Gatherers{c.registry, process}, promhttp.HandlerOpts{MaxRequestsInFlight: maxScrapes}))
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		if waits := c.Waits(); waits != "" {
			http.Error(w, "waiting: "+waits, http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, "ok")
	})
	return mux
}

// ListenPage returns the listener for the web UI. Users send tokens to it, so it requires TLS except on
// a loopback address, as used by `kubectl port-forward`. dir contains tls.crt and tls.key. They are read
// for each connection, so they can be rotated.
func ListenPage(address, dir string) (net.Listener, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, fmt.Errorf("web UI address %q: %w", address, err)
	}

	loopback := host == "localhost" || net.ParseIP(host).IsLoopback()
	if dir == "" && !loopback {
		return nil, fmt.Errorf("web UI address %q is not a loopback address: set --page-tls-dir, because users send tokens to it", address)
	}

	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("listen for the web UI: %w", err)
	}
	if dir == "" {
		return l, nil
	}

	return tls.NewListener(l,
		&tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key"))
			return &pair, err
		}}), nil
}

// ListenWebhook returns the listener for an admission webhook.
func ListenWebhook(address string) (net.Listener, error) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("listen for the webhook: %w", err)
	}
	return l, nil
}

// ListenExtender returns the listener for the scheduler extender. It requires client certificates,
// because replies reveal details of nodes. dir contains tls.crt, tls.key and the clients' ca.crt. The
// files are validated now and read again for each connection, so they can be rotated.
func ListenExtender(address, dir string) (net.Listener, error) {
	if dir == "" {
		return nil, errors.New("the scheduler extender requires mutual TLS: set --extender-tls-dir")
	}
	if _, err := extenderTLS(dir); err != nil {
		return nil, err
	}

	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("listen for the scheduler: %w", err)
	}

	return tls.NewListener(transport.NewLimitedListener(l, wiring.MaxClients), &tls.Config{
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return extenderTLS(dir) },
	}), nil
}

func extenderTLS(dir string) (*tls.Config, error) {
	pair, clients, err := transport.LoadCertificates(dir)
	if err != nil {
		return nil, fmt.Errorf("read the extender's certificate: %w; %q must contain tls.crt, tls.key and ca.crt", err, dir)
	}
	return &tls.Config{
		MinVersion:   tls.VersionTLS13,
		Certificates: []tls.Certificate{pair},
		ClientAuth:   tls.RequireAndVerifyClientCert,
		ClientCAs:    clients,
	}, nil
}
