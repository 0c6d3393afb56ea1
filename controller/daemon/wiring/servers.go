package wiring

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"time"

	admissionv1 "k8s.io/api/admission/v1"

	"github.com/mooring-dev/mooring/agent/system/transport"
	"github.com/mooring-dev/mooring/controller/admission/webhook"
)

// MaxClients limits the connections to each of the metrics, webhook and extender ports, which every pod can reach.
const MaxClients = 64

// ServeOn answers short requests on l until ctx ends.
func ServeOn(ctx context.Context, l net.Listener, h http.Handler) error {
	return transport.Serve(ctx, NewServer(h), l)
}

// NewServer returns a server for short requests.
func NewServer(h http.Handler) *http.Server {
	return &http.Server{
		Handler: h, ReadHeaderTimeout: 10 * time.Second, ReadTimeout: 30 * time.Second, WriteTimeout: time.Minute,
		IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 16 << 10,
	}
}

// ServeWebhook serves the admission webhook on l until ctx ends.
func (r *Reconcilers) ServeWebhook(ctx context.Context, l net.Listener) error {
	return ServeOn(ctx, tls.NewListener(transport.NewLimitedListener(l, MaxClients), r.registrar.TLSConfig()),
		r.registrar.Protect(r.Admission))
}

// ServeAdmission serves the webhook of package admission on l until ctx ends.
func (r *Reconcilers) ServeAdmission(ctx context.Context, l net.Listener) error {
	l = tls.NewListener(transport.NewLimitedListener(l, MaxClients), r.enforcerRegistrar.TLSConfig())
	review := func(ctx context.Context, q *admissionv1.AdmissionRequest) *admissionv1.AdmissionResponse {
		if r.Handover.Started.Load() {
			return nil // the next leader would revert what it has not reviewed
		}
		return r.Enforcer.Review(ctx, q)
	}
	return ServeOn(ctx, l, r.enforcerRegistrar.Protect(webhook.Reviewer(review)))
}
