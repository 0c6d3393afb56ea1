// Package metricsauth puts the metrics of the agent and the controller behind TLS and a Kubernetes token.
//
// Health checks stay open on the same port, also without TLS, so that a missing certificate never restarts a pod.
package metricsauth

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/mooring-dev/mooring/agent/tlsdir"
)

const (
	// Flag is the flag of both daemons that enables a Guard, and Usage is its help.
	Flag  = "metrics-tls-dir"
	Usage = "directory with tls.crt, tls.key and ca.crt; if set, metrics require TLS and a Kubernetes token with the " +
		"ClusterRole " + Name
	// Name is the name of the ClusterRole that allows scrapes, of a ServiceAccount with it, and of that account's Secret.
	Name = "mooring-metrics"
	// TokenHeader carries the token through the API server's pod proxy, which removes Authorization.
	TokenHeader = "X-Mooring-Token"
)

// Guard authenticates and authorizes scrapes.
type Guard struct {
	certificates *tlsdir.Reloader
	reviewer     *reviewer
}

// New returns a Guard with the certificate in dir. An empty kubeconfig selects the in-cluster configuration.
func New(dir, kubeconfig string, log *slog.Logger) (*Guard, error) {
	config, err := rest.InClusterConfig()
	if kubeconfig != "" {
		config, err = clientcmd.BuildConfigFromFlags("", kubeconfig)
	}
	if err != nil {
		return nil, fmt.Errorf("--%s needs an API server to check tokens: %w; outside a cluster, pass --kubeconfig", Flag, err)
	}
	g, log := &Guard{}, log.With("component", "metrics")
	if g.reviewer, err = newReviewer(config); err != nil {
		return nil, fmt.Errorf("create the client that checks tokens: %w", err)
	}
	g.certificates = &tlsdir.Reloader{
		Dir: dir,
		Build: func(pair tls.Certificate, _ *x509.CertPool) *tls.Config {
			return &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{pair}}
		},
		OnInvalid: func(err error) { log.Warn("keeping the previous certificate", "dir", dir, "err", err) },
	}
	if _, err := g.certificates.Config(); err != nil {
		log.Warn("metrics are unavailable until --"+Flag+" has a valid certificate", "dir", dir, "err", err)
	}
	return g, nil
}

type connKey struct{}

// Protect changes a server before it starts, and returns the listener that it must use.
func (g *Guard) Protect(s *http.Server, l net.Listener) net.Listener {
	next := s.Handler
	s.ConnContext = func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, connKey{}, c) }
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if v := g.check(r); v != allowed {
			http.Error(w, v.message, v.status)
			return
		}
		next.ServeHTTP(w, r)
	})
	return listener{l, &tls.Config{
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return g.certificates.Config() },
	}}
}

func (g *Guard) check(r *http.Request) verdict {
	token := cmp.Or(r.Header.Get(TokenHeader), strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
	switch {
	case r.URL.Path == "/healthz", r.URL.Path == "/readyz":
		return allowed
	case !r.Context().Value(connKey{}).(*conn).encrypted():
		return unencrypted
	case token == "":
		return unauthenticated
	}
	return g.reviewer.check(r.Context(), token, r.RemoteAddr)
}
