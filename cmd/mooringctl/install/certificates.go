package install

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	certutil "k8s.io/client-go/util/cert"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/system/sleep"
	"github.com/mooring-dev/mooring/cmd/mooringctl/install/certs"
)

const (
	agentSecret      = "mooring-agent-tls"
	controllerSecret = "mooring-controller-tls"
	// pendingSecret contains new certificates until both other Secrets have them. Two Secrets cannot be written
	// atomically, so a rerun needs it to continue with the same CA.
	pendingSecret = "mooring-pending-tls"
	caKey         = "ca.crt"

	certificateLifetime = 365 * 24 * time.Hour
	// renewBefore matches the alert MooringCertificateExpires.
	renewBefore = 30 * 24 * time.Hour
)

func certificateAccess(namespace string) access {
	return need(reference("v1", "Secret", namespace, ""), "get", "create", "update", "delete")
}

// identity is the TLS Secret of the agents or of the controller.
type identity struct {
	name   string // the name of the workload
	usage  x509.ExtKeyUsage
	secret *corev1.Secret // has no resource version if it does not exist
}

// chain returns the certificate and its intermediates. It is empty if the Secret has no valid ones.
func (id identity) chain() []*x509.Certificate {
	chain, _ := certutil.ParseCertsPEM(id.secret.Data[corev1.TLSCertKey])
	return chain
}

// dnsName keeps a name that the user chose, because the peer is configured to expect it.
func (id identity) dnsName() string {
	if chain := id.chain(); len(chain) > 0 && len(chain[0].DNSNames) > 0 {
		return chain[0].DNSNames[0]
	}
	return id.name
}

// external reports whether something other than the CLI issued the certificate and is responsible for renewing it.
func (id identity) external() bool {
	chain := id.chain()
	return id.secret.Annotations["cert-manager.io/certificate-name"] != "" || len(id.secret.OwnerReferences) > 0 ||
		len(chain) > 0 && !strings.HasPrefix(chain[0].Issuer.CommonName, "mooring-ca")
}

// verify checks that peer accepts the certificate at the given time.
func (id identity) verify(peer identity, at time.Time) error {
	if id.secret.ResourceVersion == "" {
		return fmt.Errorf("the Secret %s does not exist", id.secret.Name)
	}

	chain := id.chain()
	_, err := tls.X509KeyPair(id.secret.Data[corev1.TLSCertKey], id.secret.Data[corev1.TLSPrivateKeyKey])
	if err != nil || len(chain) == 0 {
		return fmt.Errorf("the Secret %s does not contain a valid certificate and key", id.secret.Name)
	}
	if at.After(chain[0].NotAfter) {
		return fmt.Errorf("the certificate in Secret %s is valid only until %s",
			id.secret.Name, chain[0].NotAfter.UTC().Format(time.DateOnly))
	}

	options := x509.VerifyOptions{
		Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(),
		CurrentTime: at, KeyUsages: []x509.ExtKeyUsage{id.usage},
	}
	options.Roots.AppendCertsFromPEM(peer.secret.Data[caKey])
	for _, intermediate := range chain[1:] {
		options.Intermediates.AddCert(intermediate)
	}
	if _, err := chain[0].Verify(options); err != nil {
		return fmt.Errorf("%s does not trust the certificate in Secret %s", peer.name, id.secret.Name)
	}
	return nil
}

// identities are the agents' and the controller's, in this order.
type identities [2]identity

func (ids identities) verify(at time.Time) error {
	if err := ids[0].verify(ids[1], at); err != nil {
		return err
	}
	return ids[1].verify(ids[0], at)
}

// issuers returns the trusted CAs that signed a current certificate. A renewal drops all others.
func (ids identities) issuers() []byte {
	var bundle []byte
	for i, id := range ids {
		chain := id.chain()
		trusted, _ := certutil.ParseCertsPEM(ids[1-i].secret.Data[caKey])
		for _, ca := range trusted {
			encoded := pem.EncodeToMemory(&pem.Block{Type: certutil.CertificateBlockType, Bytes: ca.Raw})
			if len(chain) > 0 && chain[0].CheckSignatureFrom(ca) == nil && !bytes.Contains(bundle, encoded) {
				bundle = append(bundle, encoded...)
			}
		}
	}
	return bundle
}

func newSecret(namespace, name string, secretType corev1.SecretType) *corev1.Secret {
	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name, Labels: map[string]string{partOfLabel: partOf}},
		Type:       secretType,
	}
}

func (c *Cluster) identities(ctx context.Context, namespace string) (identities, error) {
	ids := identities{
		{agentName, x509.ExtKeyUsageServerAuth, newSecret(namespace, agentSecret, corev1.SecretTypeTLS)},
		{controllerName, x509.ExtKeyUsageClientAuth, newSecret(namespace, controllerSecret, corev1.SecretTypeTLS)},
	}
	for _, id := range ids {
		err := c.client.Get(ctx, client.ObjectKeyFromObject(id.secret), id.secret)
		if client.IgnoreNotFound(err) != nil {
			return ids, c.apiError("read Secret/"+id.secret.Name, err)
		}
		if id.secret.Data == nil {
			id.secret.Data = map[string][]byte{}
		}
	}
	return ids, nil
}

// ensureCertificates creates, repairs or renews the certificates, and reports whether it changed them.
func (c *Cluster) ensureCertificates(ctx context.Context, namespace string, now time.Time) (bool, error) {
	ids, err := c.identities(ctx, namespace)
	if err != nil {
		return false, err
	}
	broken := ids.verify(now)
	expiring := ids.verify(now.Add(renewBefore))
	if slices.ContainsFunc(ids[:], identity.external) {
		if broken != nil {
			return false, fmt.Errorf("%w, and Mooring does not replace certificates from another issuer; correct "+
				"the Secrets %s and %s or delete both, then run the command again", broken, agentSecret, controllerSecret)
		}
		if expiring != nil {
			c.printf("Warning: %v. Renew it with its issuer.", expiring)
		}
		return false, nil
	}
	pending, err := getTyped[corev1.Secret](ctx, c, namespace, pendingSecret)
	if err != nil || pending == nil && broken == nil && expiring == nil {
		return false, err
	}
	if problem := cmp.Or(broken, expiring); problem != nil && len(ids[0].chain())+len(ids[1].chain()) > 0 {
		c.printf("Renewing the certificates: %v", problem)
	}

	pending, err = c.pendingCertificates(ctx, pending, ids, now)
	if err != nil {
		return false, err
	}

	if err := c.rotate(ctx, ids, pending, broken == nil); err != nil {
		return false, err
	}
	if err := client.IgnoreNotFound(c.client.Delete(ctx, pending)); err != nil {
		return false, c.apiError("delete Secret/"+pendingSecret, err)
	}
	c.printf("Secrets %s and %s have new certificates, valid until %s. To renew them, rerun install within 30 days before that date.",
		agentSecret, controllerSecret, ids[0].chain()[0].NotAfter.UTC().Format(time.DateOnly))
	return true, nil
}

// pendingCertificates returns the certificates of an interrupted run if they are still usable, or else new ones.
func (c *Cluster) pendingCertificates(
	ctx context.Context, pending *corev1.Secret, ids identities, now time.Time,
) (*corev1.Secret, error) {
	if pending == nil {
		pending = newSecret(ids[0].secret.Namespace, pendingSecret, corev1.SecretTypeOpaque)
	}
	if ca, err := certutil.ParseCertsPEM(pending.Data[caKey]); err == nil && now.Add(renewBefore).Before(ca[0].NotAfter) {
		return pending, nil
	}

	bundle, err := certs.NewBundle(certs.Options{
		AgentName: ids[0].dnsName(), ControllerName: ids[1].dnsName(),
		Life: certificateLifetime, CALife: certificateLifetime, Now: now,
	})
	if err != nil {
		return nil, fmt.Errorf("create certificates: %w", err)
	}

	pending.Data = map[string][]byte{
		caKey:              bundle.CA,
		agentName + ".crt": bundle.AgentCert, agentName + ".key": bundle.AgentKey,
		controllerName + ".crt": bundle.ControllerCert, controllerName + ".key": bundle.ControllerKey,
	}
	return pending, c.writeSecret(ctx, pending)
}

// rotate moves the pending certificates into both Secrets. If the current ones still work, both sides first trust the
// new CA in addition to the old one, so that it does not matter which pod sees its new certificate first.
func (c *Cluster) rotate(ctx context.Context, ids identities, pending *corev1.Secret, working bool) error {
	bundle := slices.Concat(pending.Data[caKey], ids.issuers())
	started := false
	for _, id := range ids {
		started = started || bytes.Equal(id.secret.Data[corev1.TLSCertKey], pending.Data[id.name+".crt"])
		if !bytes.Contains(id.secret.Data[caKey], pending.Data[caKey]) {
			id.secret.Data[caKey] = bundle
		}
		// kubectl's copy of an adopted Secret contains the old private key.
		delete(id.secret.Annotations, corev1.LastAppliedConfigAnnotation)
	}

	if working && !started {
		for _, id := range ids {
			if err := c.writeSecret(ctx, id.secret); err != nil {
				return err
			}
		}
		c.printf("Waiting %v for all pods to trust the new CA", c.secretDelay)
		if !sleep.For(ctx, c.secretDelay) {
			return errInterrupted
		}
	}

	for _, id := range ids {
		id.secret.Data[corev1.TLSCertKey] = pending.Data[id.name+".crt"]
		id.secret.Data[corev1.TLSPrivateKeyKey] = pending.Data[id.name+".key"]
		if err := c.writeSecret(ctx, id.secret); err != nil {
			return err
		}
	}
	return nil
}

func (c *Cluster) writeSecret(ctx context.Context, secret *corev1.Secret) error {
	if secret.ResourceVersion == "" {
		return c.apiError("create Secret/"+secret.Name, c.client.Create(ctx, secret))
	}
	return c.apiError("update Secret/"+secret.Name, c.client.Update(ctx, secret))
}
