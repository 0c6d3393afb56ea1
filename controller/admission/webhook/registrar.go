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
	"os"
	"sync/atomic"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

const (
	// Name identifies the optional validating webhook. AdmissionName identifies the webhook of package
	// admission. Each is the name of a Service, its endpoints and a ValidatingWebhookConfiguration.
	Name          = "mooring-webhook"
	AdmissionName = "mooring-admission"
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
	// keyFile is the controllers' private key, from which the credentials are derived.
	keyFile string
	current atomic.Pointer[credentials]
}

// NewRegistrar returns a Registrar for a webhook on a port of the controller's pod.
func NewRegistrar(
	c *kube.Client, name string, pod types.NamespacedName, port int32, keyFile string, log *slog.Logger, now func() time.Time,
) *Registrar {
	return &Registrar{kube: c, name: name, pod: pod, port: port, keyFile: keyFile, log: log, now: now}
}

// Protect rejects requests that do not use the webhook's secret URL path. Review responses
// contain details that other pods must not see.
func (reg *Registrar) Protect(next http.Handler) http.Handler {
	return http.HandlerFunc(func(out http.ResponseWriter, in *http.Request) {
		if c := reg.current.Load(); c == nil || subtle.ConstantTimeCompare([]byte(in.URL.Path), []byte(c.path)) == 0 {
			http.NotFound(out, in)
			return
		}
		next.ServeHTTP(out, in)
	})
}

// TLSConfig serves the current certificate. Handshakes fail until Reconcile has generated one.
func (reg *Registrar) TLSConfig() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		if c := reg.current.Load(); c != nil {
			return &c.pair, nil
		}
		return nil, errors.New("this controller is not the leader")
	}}
}

// renew generates the credentials if they are missing or old, or if the controllers' key has changed.
func (reg *Registrar) renew() error {
	host := fmt.Sprintf("%s.%s.svc", reg.name, reg.pod.Namespace)
	secret, _ := os.ReadFile(reg.keyFile) // package fleet reports a missing key
	c := reg.current.Load()
	if c != nil && reg.now().Before(c.renewAt) && (len(secret) == 0 || c.path == secretPath(secret, host)) {
		return nil
	}
	if len(secret) == 0 {
		secret = []byte(rand.Text())
	}

	c, err := newCredentials(secret, host, reg.now().Add(certificateFor))
	if err != nil {
		return fmt.Errorf("create the webhook's certificate: %w", err)
	}

	reg.current.Store(c)
	return nil
}

// Reconcile routes the webhook's Service to this controller and publishes the CA bundle and the path. It ignores
// the name.
func (reg *Registrar) Reconcile(ctx context.Context, _ types.NamespacedName) (time.Duration, error) {
	if err := reg.renew(); err != nil {
		return 0, err
	}
	address, err := reg.kube.RouteWebhook(ctx, reg.pod, reg.name, reg.port)
	if err != nil {
		return 0, err
	}
	if reg.name == UsersName {
		err = reg.publish(ctx, &admissionregistrationv1.MutatingWebhookConfiguration{}, address)
	}
	return kube.RouteInterval, errors.Join(err, reg.publish(ctx, &admissionregistrationv1.ValidatingWebhookConfiguration{}, address))
}

// publish writes the CA bundle and the path to the webhook's configuration of one kind.
func (reg *Registrar) publish(ctx context.Context, configuration client.Object, address string) error {
	if err := reg.kube.Live.Get(ctx, types.NamespacedName{Name: reg.name}, configuration); apierrors.IsNotFound(err) {
		return nil // users disable the webhook by deleting its configuration
	} else if err != nil {
		return fmt.Errorf("register the webhook: %w", err)
	}

	before := configuration.DeepCopyObject().(client.Object)
	c := reg.current.Load()
	set := func(to *admissionregistrationv1.WebhookClientConfig) {
		if to.Service != nil {
			to.CABundle = c.caBundle
			to.Service.Path = new(c.path)
		}
	}
	switch o := configuration.(type) {
	case *admissionregistrationv1.MutatingWebhookConfiguration:
		for i := range o.Webhooks {
			set(&o.Webhooks[i].ClientConfig)
		}
	case *admissionregistrationv1.ValidatingWebhookConfiguration:
		for i := range o.Webhooks {
			set(&o.Webhooks[i].ClientConfig)
		}
	}

	if equality.Semantic.DeepEqual(before, configuration) {
		return nil
	}
	if err := reg.kube.Patch(ctx, configuration, client.StrategicMergeFrom(before)); err != nil {
		return fmt.Errorf("set the webhook's CA bundle: %w", err)
	}

	reg.log.Info("webhook registered", "component", "webhook", "name", reg.name, "address", address, "port", reg.port)
	return nil
}
