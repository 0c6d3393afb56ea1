package webhook

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"time"
)

// credentials identify a webhook to the API server. Controllers with the same secret derive the same key and path, so
// the API server can call both the old and the new leader during a handover.
type credentials struct {
	pair     tls.Certificate
	caBundle []byte
	path     string
	renewAt  time.Time
}

func derive(secret []byte, purpose string) []byte {
	mac := hmac.New(sha256.New, secret)
	mac.Write([]byte(purpose))
	return mac.Sum(nil)
}

func secretPath(secret []byte, host string) string {
	return fmt.Sprintf("/%.16x", derive(secret, "path of "+host))
}

func newCredentials(secret []byte, host string, renewAt time.Time) (*credentials, error) {
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), derive(secret, "key of "+host))
	if err != nil {
		return nil, err
	}

	from := time.Now().Add(-time.Hour)
	until := time.Now().AddDate(1, 0, 0) // clocks differ
	ca := &x509.Certificate{
		Subject: pkix.Name{CommonName: "mooring-webhook-ca"}, NotBefore: from, NotAfter: until,
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	caDER, err := x509.CreateCertificate(rand.Reader, ca, ca, key.Public(), key)
	if err != nil {
		return nil, err
	}

	leafDER, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
		Subject: pkix.Name{CommonName: host}, DNSNames: []string{host}, NotBefore: from, NotAfter: until,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}, ca, key.Public(), key)
	if err != nil {
		return nil, err
	}

	return &credentials{
		pair:     tls.Certificate{Certificate: [][]byte{leafDER}, PrivateKey: key},
		caBundle: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: caDER}),
		path:     secretPath(secret, host), renewAt: renewAt,
	}, nil
}
