package certs

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"time"
)

// skew backdates certificates, so that hosts whose clocks are behind accept them.
const skew = time.Hour

// pair is a certificate with its key.
type pair struct {
	cert *x509.Certificate
	key  crypto.Signer
}

// newAuthority creates a self-signed CA.
func newAuthority(now time.Time, life time.Duration) (pair, error) {
	serial, err := newSerial()
	if err != nil {
		return pair{}, err
	}

	return sign(&x509.Certificate{
		SerialNumber: serial,
		// The serial number gives each CA a distinct name, because clients look up trusted CAs by name.
		Subject:               pkix.Name{CommonName: fmt.Sprintf("mooring-ca-%x", serial.Bytes()[:4]), Organization: []string{"Mooring"}},
		NotBefore:             now.Add(-skew),
		NotAfter:              now.Add(life),
		IsCA:                  true,
		BasicConstraintsValid: true,
		MaxPathLenZero:        true,
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}, nil)
}

// issue signs a certificate for one DNS name and one key usage. It expires no later than the CA.
func (a pair) issue(name string, usage x509.ExtKeyUsage, now time.Time, life time.Duration) (pair, error) {
	serial, err := newSerial()
	if err != nil {
		return pair{}, err
	}

	end := now.Add(life)
	if end.After(a.cert.NotAfter) {
		end = a.cert.NotAfter
	}

	return sign(&x509.Certificate{
		SerialNumber:          serial,
		Subject:               pkix.Name{CommonName: name, Organization: []string{"Mooring"}},
		DNSNames:              []string{name},
		NotBefore:             now.Add(-skew),
		NotAfter:              end,
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{usage},
	}, &a)
}

// sign generates a key and a certificate signed by the given CA. If the CA is nil, the certificate is
// self-signed.
func sign(tmpl *x509.Certificate, by *pair) (pair, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return pair{}, fmt.Errorf("generate key for %q: %w", tmpl.Subject.CommonName, err)
	}

	parent := by
	if parent == nil {
		parent = &pair{cert: tmpl, key: key}
	}

	der, err := x509.CreateCertificate(rand.Reader, tmpl, parent.cert, key.Public(), parent.key)
	if err != nil {
		return pair{}, fmt.Errorf("sign certificate of %q: %w", tmpl.Subject.CommonName, err)
	}

	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return pair{}, fmt.Errorf("read back certificate of %q: %w", tmpl.Subject.CommonName, err)
	}
	return pair{cert: cert, key: key}, nil
}

// newSerial returns a serial number with 126 random bits. The bit above them is set, so that the number
// has a fixed length.
func newSerial() (*big.Int, error) {
	n, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 126))
	if err != nil {
		return nil, fmt.Errorf("generate serial number: %w", err)
	}
	return n.SetBit(n, 126, 1), nil
}

// encodeCerts writes certificates as PEM, in their order.
func encodeCerts(certs ...*x509.Certificate) []byte {
	var out []byte
	for _, c := range certs {
		out = append(out, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	return out
}

// encodeKey writes a key as PKCS #8 in PEM.
func encodeKey(key crypto.Signer) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("encode key: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
}

// decodeCerts parses all certificates in a PEM file. It fails if there are none.
func decodeCerts(data []byte) ([]*x509.Certificate, error) {
	var out []*x509.Certificate
	for {
		var block *pem.Block
		block, data = pem.Decode(data)
		if block == nil {
			break
		}
		if block.Type != "CERTIFICATE" {
			return nil, fmt.Errorf("contains a %q block instead of a certificate", block.Type)
		}

		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("read certificate: %w", err)
		}
		out = append(out, c)
	}

	if len(out) == 0 {
		return nil, errors.New("contains no certificate")
	}
	return out, nil
}

// decodePair parses a key followed by its certificate. They share a file so that they are replaced
// atomically.
func decodePair(data []byte) (pair, error) {
	block, rest := pem.Decode(data)
	if block == nil || block.Type != "PRIVATE KEY" {
		return pair{}, errors.New("contains no PKCS #8 private key")
	}

	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return pair{}, fmt.Errorf("read key: %w", err)
	}

	signer, ok := key.(*ecdsa.PrivateKey)
	if !ok {
		return pair{}, fmt.Errorf("contains a key of type %T; expected an ECDSA key created by mooringctl certs", key)
	}

	certs, err := decodeCerts(rest)
	if err != nil {
		return pair{}, err
	}
	if !signer.PublicKey.Equal(certs[0].PublicKey) {
		return pair{}, errors.New("contains a certificate that does not match the key")
	}
	return pair{cert: certs[0], key: signer}, nil
}
