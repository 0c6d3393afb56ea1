package testbed

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	certutil "k8s.io/client-go/util/cert"
	"k8s.io/client-go/util/keyutil"
)

const (
	tlsDir = "/tls"
	// certFile is self-signed, so it is also the authority. It is valid for servers and for their peers.
	certFile = tlsDir + "/" + certName
	// keyFile has the key and the certificate, as MongoDB requires.
	keyFile  = tlsDir + "/" + keyName
	certName = "tls.crt"
	keyName  = "tls.pem"
	// tlsServerName is the only name in the certificate, because a pod's address is unknown before it starts.
	tlsServerName = "database.invalid"
)

// tlsFiles returns the content of tlsDir, which all servers of a scenario share.
var tlsFiles = sync.OnceValues(func() (map[string][]byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	cert, err := certutil.NewSelfSignedCACert(certutil.Config{CommonName: tlsServerName}, key)
	if err != nil {
		return nil, err
	}
	certPEM, certErr := certutil.EncodeCertificates(cert)
	keyPEM, keyErr := keyutil.MarshalPrivateKeyToPEM(key)
	return map[string][]byte{certName: certPEM, keyName: slices.Concat(keyPEM, certPEM)}, errors.Join(certErr, keyErr)
})

func (b *Bed) withCertificate(s Spec) Spec {
	files, err := tlsFiles()
	b.check(err)
	return b.withDirectory(s, tlsDir, func(target string) error { return writeFiles(target, files) })
}

// ifTLS returns settings only for a server with TLS.
func (s Spec) ifTLS(settings string) string {
	if s.TLS {
		return settings
	}
	return ""
}

// ProbeOverTLS is like Probe, for a server that accepts only TLS.
func (b *Bed) ProbeOverTLS(user string) string {
	b.T.Helper()
	field := b.Probe(user)
	files, err := tlsFiles()
	b.check(err)
	b.Kubectl("patch", "secret", "probe-"+user, "-p", fmt.Sprintf(`{"stringData": {"ca.crt": %q}}`, files[certName]))
	return strings.TrimSuffix(field, "}") + ", tls: VerifyCA}"
}

// TLSConfig returns the configuration for a Go driver. It is nil without TLS.
func (d *Database) TLSConfig() *tls.Config {
	if !d.TLS {
		return nil
	}
	files, err := tlsFiles()
	d.bed.check(err)
	roots, err := certutil.NewPoolFromBytes(files[certName])
	d.bed.check(err)
	return &tls.Config{RootCAs: roots, ServerName: tlsServerName}
}
