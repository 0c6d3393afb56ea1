// Package metricsauth authenticates scrapes of the agent and the controller with TLS and a Kubernetes token.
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
	"sync"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/util/cert"

	"github.com/mooring-dev/mooring/agent/system/transport"
)

const (
	// Flag is the flag of both daemons that rejects anonymous scrapes, and Usage is its help.
	Flag  = "metrics-tls-dir"
	Usage = "directory with tls.crt, tls.key and ca.crt; if set, metrics require TLS and a Kubernetes token with the " +
		"ClusterRole " + Name
	// Name is the name of the ClusterRole that allows scrapes, of a ServiceAccount with it, and of that account's Secret.
	Name = "mooring-metrics"
	// TokenHeader carries the token through the API server's pod proxy, which removes Authorization.
	TokenHeader = "X-Mooring-Token"
)

// Options configures a Guard.
type Options struct {
	// TLSDir contains the certificate. If it is empty, the Guard generates a self-signed one.
	TLSDir string
	// Kubeconfig is empty for the in-cluster configuration.
	Kubeconfig string
	// Optional admits scrapes without an accepted token. Authenticated tells them apart.
	Optional bool
}

// Guard authenticates and authorizes scrapes.
type Guard struct {
	tlsConfig func() (*tls.Config, error)
	reviewer  *reviewer
	optional  bool
}

// New returns a Guard.
func New(o Options, log *slog.Logger) (*Guard, error) {
	config, err := rest.InClusterConfig()
	if o.Kubeconfig != "" {
		config, err = clientcmd.BuildConfigFromFlags("", o.Kubeconfig)
	}
	if err != nil {
		return nil, fmt.Errorf("find the API server that checks tokens: %w; outside a cluster, pass --kubeconfig", err)
	}

	reviewer, err := newReviewer(config)
	if err != nil {
		return nil, fmt.Errorf("create the client that checks tokens: %w", err)
	}

	g := &Guard{tlsConfig: sync.OnceValues(selfSigned), reviewer: reviewer, optional: o.Optional}
	if o.TLSDir != "" {
		g.tlsConfig = fromDirectory(o.TLSDir, log.With("component", "metrics"))
	}
	return g, nil
}

func fromDirectory(dir string, log *slog.Logger) func() (*tls.Config, error) {
	certificates := &transport.Reloader{
		Dir:       dir,
		Build:     func(pair tls.Certificate, _ *x509.CertPool) *tls.Config { return serverConfig(pair) },
		OnInvalid: func(err error) { log.Warn("keeping the previous certificate", "dir", dir, "err", err) },
	}
	if _, err := certificates.Config(); err != nil {
		log.Warn("scrapes with a token fail until there is a valid certificate", "dir", dir, "err", err)
	}
	return certificates.Config
}

func selfSigned() (*tls.Config, error) {
	certificate, key, err := cert.GenerateSelfSignedCertKey("mooring-agent", nil, nil)
	if err != nil {
		return nil, fmt.Errorf("generate a certificate: %w", err)
	}

	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		return nil, fmt.Errorf("load the generated certificate: %w", err)
	}
	return serverConfig(pair), nil
}

func serverConfig(pair tls.Certificate) *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{pair}}
}

type (
	connKey          struct{}
	authenticatedKey struct{}
)

// Authenticated reports whether a Guard has accepted the token of a request.
func Authenticated(r *http.Request) bool { return r.Context().Value(authenticatedKey{}) != nil }

// Protect changes a server before it starts, and returns the listener that it must use.
func (g *Guard) Protect(s *http.Server, l net.Listener) net.Listener {
	next := s.Handler
	s.ConnContext = func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, connKey{}, c) }
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/healthz" || r.URL.Path == "/readyz" {
			next.ServeHTTP(w, r)
			return
		}

		switch v := g.check(r); {
		case v == allowed:
			next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), authenticatedKey{}, true)))
		case g.optional: // also if the API server is down, so that alerts do not depend on it
			next.ServeHTTP(w, r)
		default:
			http.Error(w, v.message, v.status)
		}
	})
	return listener{l, &tls.Config{
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return g.tlsConfig() },
	}}
}

func (g *Guard) check(r *http.Request) verdict {
	token := cmp.Or(r.Header.Get(TokenHeader), strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
	switch {
	case !r.Context().Value(connKey{}).(*conn).encrypted():
		return unencrypted
	case token == "":
		return unauthenticated
	}
	return g.reviewer.check(r.Context(), token, r.RemoteAddr)
}
