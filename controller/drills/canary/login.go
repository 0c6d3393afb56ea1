package canary

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// login is what a session needs besides an address.
type login struct {
	username, password string
	// sentinelPassword is empty if the Sentinels accept the same login or need none.
	sentinelPassword string
	database         string
	tls              *tls.Config
	// tlsOptional allows plain text if a server does not offer TLS. It is the default if no CA is known. Nothing
	// authenticates the server then, so PostgreSQL gets only an answer to a challenge. MySQL's caching_sha2_password
	// and Redis's AUTH cannot work without the password itself.
	tlsOptional bool
	// experiment is the UID under which the data is stored.
	experiment string
	// hashTag puts the keys into a slot of the shard under test in Redis Cluster.
	hashTag string
}

func newLogin(e *v1alpha1.ChaosExperiment, policy *v1alpha1.DatabasePolicy, secret *corev1.Secret) (*login, error) {
	for _, key := range []string{"username", "password"} {
		if _, ok := secret.Data[key]; !ok {
			return nil, fmt.Errorf("the Secret %q has no key %q: add it", secret.Name, key)
		}
	}

	l := &login{
		username: string(secret.Data["username"]), password: string(secret.Data["password"]),
		sentinelPassword: string(secret.Data["sentinelPassword"]),
		database:         cmp.Or(e.Spec.Canary.Database, table), experiment: string(e.UID),
	}
	switch tlsMode(e, policy, secret) {
	case v1alpha1.ProbeTLSPrefer:
		l.tlsOptional = true
		fallthrough
	case v1alpha1.ProbeTLSRequire:
		l.tls = &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: true}
	case v1alpha1.ProbeTLSVerifyCA:
		roots := x509.NewCertPool()
		if !roots.AppendCertsFromPEM(secret.Data["ca.crt"]) {
			return nil, fmt.Errorf("the Secret %q has no certificate in the key ca.crt: add the server's CA", secret.Name)
		}
		l.tls = verifyCA(roots)
	}
	return l, nil
}

// tlsMode turns the default into VerifyCA if the Secret or the policy shows that the servers have a CA. That excludes
// plain text too, or an impostor would only have to offer no TLS.
func tlsMode(e *v1alpha1.ChaosExperiment, policy *v1alpha1.DatabasePolicy, secret *corev1.Secret) v1alpha1.ProbeTLSMode {
	mode := cmp.Or(e.Spec.Canary.TLS, v1alpha1.ProbeTLSPrefer)
	probe := policy.Spec.Probe
	hasCA := len(secret.Data["ca.crt"]) > 0 || probe != nil && probe.TLS == v1alpha1.ProbeTLSVerifyCA
	if mode == v1alpha1.ProbeTLSPrefer && hasCA {
		return v1alpha1.ProbeTLSVerifyCA
	}
	return mode
}

// verifyCA verifies the chain but not the name, because certificates do not list the addresses of pods.
func verifyCA(roots *x509.CertPool) *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS12,
		InsecureSkipVerify: true,
		VerifyConnection: func(s tls.ConnectionState) error {
			if len(s.PeerCertificates) == 0 {
				return errors.New("the server sent no certificate")
			}
			options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
			for _, c := range s.PeerCertificates[1:] {
				options.Intermediates.AddCert(c)
			}
			if _, err := s.PeerCertificates[0].Verify(options); err != nil {
				return deniedf("verify the server's certificate against ca.crt: %w", err)
			}
			return nil
		},
	}
}
