package apiserver

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"net"
	"os"
	"time"

	certutil "k8s.io/client-go/util/cert"
	"k8s.io/client-go/util/keyutil"
)

// Authority is a certificate authority with its key in memory.
type Authority struct {
	// PEM is its certificate.
	PEM         []byte
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
}

// Pair is a certificate and its key in PEM format.
type Pair struct{ Certificate, Key []byte }

// Subject is a server if it has DNS names or addresses, and otherwise a client.
type Subject struct {
	Name        string
	Groups, DNS []string
	IPs         []net.IP
}

func newAuthority() (a *Authority, err error) {
	a = &Authority{}

	a.key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}

	// The clock of a virtual machine can be behind.
	config := certutil.Config{CommonName: "mooring-test", NotBefore: time.Now().Add(-time.Hour)}

	a.certificate, err = certutil.NewSelfSignedCACert(config, a.key)
	if err != nil {
		return nil, err
	}

	a.PEM, err = certutil.EncodeCertificates(a.certificate)
	return a, err
}

// Issue creates a key and a certificate.
func (a *Authority) Issue(s Subject) (pair Pair, err error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return pair, err
	}

	usage := x509.ExtKeyUsageClientAuth
	if len(s.DNS)+len(s.IPs) > 0 {
		usage = x509.ExtKeyUsageServerAuth
	}

	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
		Subject: pkix.Name{CommonName: s.Name, Organization: s.Groups}, DNSNames: s.DNS, IPAddresses: s.IPs,
		NotBefore: a.certificate.NotBefore, NotAfter: a.certificate.NotAfter,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{usage},
	}, a.certificate, &key.PublicKey, a.key)
	if err != nil {
		return pair, err
	}

	pair.Certificate = pem.EncodeToMemory(&pem.Block{Type: certutil.CertificateBlockType, Bytes: der})
	pair.Key, err = keyutil.MarshalPrivateKeyToPEM(key)
	return pair, err
}

// WriteTLSDir issues a certificate, and writes tls.crt, tls.key and ca.crt to a directory.
func (a *Authority) WriteTLSDir(dir string, s Subject) error {
	pair, err := a.Issue(s)
	return errors.Join(err, os.MkdirAll(dir, 0o700), os.WriteFile(dir+"/ca.crt", a.PEM, 0o600),
		os.WriteFile(dir+"/tls.crt", pair.Certificate, 0o600), os.WriteFile(dir+"/tls.key", pair.Key, 0o600))
}
