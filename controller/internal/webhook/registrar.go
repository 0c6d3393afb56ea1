package webhook

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/cert"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/internal/kube"
)

const (
	// Name identifies the optional validating webhook. AdmissionName identifies the webhook of package
	// admission. Each is the name of a Service, its endpoints and a ValidatingWebhookConfiguration.
	Name, AdmissionName = "mooring-webhook", "mooring-admission"
	// certificateFor is how long a certificate is used before it is replaced. Certificates are valid for
	// a year.
	certificateFor = 90 * 24 * time.Hour
)

// Registrar registers the leader's webhook with the API server. The certificate is generated in memory and trusted
// through the ValidatingWebhookConfiguration, so there is no Secret to renew.
type Registrar struct {
	kube *kube.Client
	name string
	pod  types.NamespacedName
	port int32
	log  *slog.Logger
	now  func() time.Time

	mu   sync.Mutex
	pair *tls.Certificate
	// pem is the certificate with its CA, and path is the URL path that the API server calls.
	pem   []byte
	path  string
	until time.Time
}

// NewRegistrar returns a Registrar for a webhook on a port of the controller's pod.
func NewRegistrar(
	c *kube.Client, name string, pod types.NamespacedName, port int32, log *slog.Logger, now func() time.Time,
) *Registrar {
	return &Registrar{kube: c, name: name, pod: pod, port: port, log: log, now: now}
}

// Protect rejects requests that do not use the webhook's random, secret URL path. Review responses
// contain details that other pods must not see.
func (reg *Registrar) Protect(next http.Handler) http.Handler {
	return http.HandlerFunc(func(out http.ResponseWriter, in *http.Request) {
		reg.mu.Lock()
		path := reg.path
		reg.mu.Unlock()
		if subtle.ConstantTimeCompare([]byte(in.URL.Path), []byte(path)) == 0 {
			http.NotFound(out, in)
			return
		}
		next.ServeHTTP(out, in)
	})
}

// TLSConfig serves the current certificate. Handshakes fail until Reconcile has generated one.
func (reg *Registrar) TLSConfig() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		reg.mu.Lock()
		defer reg.mu.Unlock()
		if reg.pair == nil {
			return nil, errors.New("this controller is not the leader")
		}
		return reg.pair, nil
	}}
}

// credentials returns the CA bundle and the secret path, and generates both if they are missing or old.
func (reg *Registrar) credentials(host string, now time.Time) (pem []byte, path string, err error) {
	reg.mu.Lock()
	defer reg.mu.Unlock()
	if reg.pair != nil && now.Before(reg.until) {
		return reg.pem, reg.path, nil
	}
	certificate, key, err := cert.GenerateSelfSignedCertKey(host, nil, nil)
	if err != nil {
		return nil, "", fmt.Errorf("create the webhook's certificate: %w", err)
	}
	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		return nil, "", fmt.Errorf("read the webhook's certificate: %w", err)
	}
	reg.pair, reg.pem, reg.path, reg.until = &pair, certificate, "/"+strings.ToLower(rand.Text()), now.Add(certificateFor)
	return reg.pem, reg.path, nil
}

// Reconcile routes the webhook's Service to this controller and publishes the CA bundle and the path. It ignores
// the name.
func (reg *Registrar) Reconcile(ctx context.Context, _ types.NamespacedName) (time.Duration, error) {
	address, err := reg.kube.RouteWebhook(ctx, reg.pod, reg.name, reg.port)
	if err != nil {
		return 0, err
	}
	trusted, path, err := reg.credentials(fmt.Sprintf("%s.%s.svc", reg.name, reg.pod.Namespace), reg.now())
	if err != nil {
		return 0, err
	}
	var c admissionregistrationv1.ValidatingWebhookConfiguration
	if err := reg.kube.Live.Get(ctx, types.NamespacedName{Name: reg.name}, &c); apierrors.IsNotFound(err) {
		return kube.RouteInterval, nil // users disable the webhook by deleting its configuration
	} else if err != nil {
		return 0, fmt.Errorf("register the webhook: %w", err)
	}
	after := c.DeepCopy()
	for i := range after.Webhooks {
		if to := &after.Webhooks[i].ClientConfig; to.Service != nil {
			to.CABundle, to.Service.Path = trusted, &path
		}
	}
	if equality.Semantic.DeepEqual(c.Webhooks, after.Webhooks) {
		return kube.RouteInterval, nil
	}
	if err := reg.kube.Patch(ctx, after, client.StrategicMergeFrom(&c)); err != nil {
		return 0, fmt.Errorf("set the webhook's CA bundle: %w", err)
	}
	reg.log.Info("webhook registered", "component", "webhook", "name", reg.name, "address", address, "port", reg.port)
	return kube.RouteInterval, nil
}
