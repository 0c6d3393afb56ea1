package controller

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	admissionv1 "k8s.io/api/admission/v1"

	"github.com/mooring-dev/mooring/agent/crowd"
	"github.com/mooring-dev/mooring/agent/tlsdir"
	"github.com/mooring-dev/mooring/controller/internal/webhook"
)

// maxClients limits the connections to each of the metrics, webhook and extender ports, which every pod
// can reach. maxScrapes limits concurrent scrapes.
const maxClients, maxScrapes = 64, 8

// serveHTTP serves /metrics, /healthz and /readyz until ctx ends. Liveness does not depend on the API
// server, because restarting the controller would not end an outage.
func (c *Controller) serveHTTP(ctx context.Context, l net.Listener) error {
	s := newServer(c.handler())
	l = crowd.New(l, maxClients)
	if guard := c.opts.MetricsGuard; guard != nil {
		l = guard.Protect(s, l)
	}
	return runServer(ctx, s, l)
}

// A ServerGuard adds authentication to an HTTP server.
type ServerGuard interface {
	// Protect changes a server before it starts, and returns the listener that it must use.
	Protect(*http.Server, net.Listener) net.Listener
}

// serveOn answers short requests on l until ctx ends.
func serveOn(ctx context.Context, l net.Listener, h http.Handler) error {
	return runServer(ctx, newServer(h), l)
}

func newServer(h http.Handler) *http.Server {
	return &http.Server{
		Handler: h, ReadHeaderTimeout: 10 * time.Second, ReadTimeout: 30 * time.Second, WriteTimeout: time.Minute,
		IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 16 << 10,
	}
}

func runServer(ctx context.Context, s *http.Server, l net.Listener) error {
	defer context.AfterFunc(ctx, func() { s.Close() })()
	if err := s.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

func (c *Controller) handler() http.Handler {
	process := prometheus.NewRegistry()
	process.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(prometheus.Gatherers{c.registry, process}, promhttp.HandlerOpts{MaxRequestsInFlight: maxScrapes}))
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
	return tls.NewListener(l, &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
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
	return tls.NewListener(crowd.New(l, maxClients), &tls.Config{
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return extenderTLS(dir) },
	}), nil
}

func extenderTLS(dir string) (*tls.Config, error) {
	pair, clients, err := tlsdir.Load(dir)
	if err != nil {
		return nil, fmt.Errorf("read the extender's certificate: %w; %q must contain tls.crt, tls.key and ca.crt", err, dir)
	}
	return &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: clients}, nil
}

// serveWebhook serves the admission webhook on l until ctx ends.
func (r *reconcilers) serveWebhook(ctx context.Context, l net.Listener) error {
	return serveOn(ctx, tls.NewListener(crowd.New(l, maxClients), r.registrar.TLSConfig()), r.registrar.Protect(r.admission))
}

// serveAdmission serves the webhook of package admission on l until ctx ends.
func (r *reconcilers) serveAdmission(ctx context.Context, l net.Listener) error {
	l = tls.NewListener(crowd.New(l, maxClients), r.enforcerRegistrar.TLSConfig())
	review := func(ctx context.Context, q *admissionv1.AdmissionRequest) *admissionv1.AdmissionResponse {
		if r.handover.started.Load() {
			return nil // the next leader would revert what it has not reviewed
		}
		return r.enforcer.Review(ctx, q)
	}
	return serveOn(ctx, l, r.enforcerRegistrar.Protect(webhook.Reviewer(review)))
}
