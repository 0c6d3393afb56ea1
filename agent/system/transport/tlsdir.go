package transport

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

// This file loads tls.crt, tls.key and ca.crt from a directory, such as a mounted Secret, and reloads them when
// they change.

// CertificateCheckInterval is the minimum time between two checks of the files, so that many handshakes cost few system calls.
const CertificateCheckInterval = time.Second

// LoadCertificates reads the key pair and the CA certificates. It does not check the validity period: the local clock may be wrong.
func LoadCertificates(dir string) (tls.Certificate, *x509.CertPool, error) {
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key"))
	if err == nil && pair.Leaf == nil { // GODEBUG=x509keypairleaf=0
		pair.Leaf, err = x509.ParseCertificate(pair.Certificate[0])
	}
	if err != nil {
		return tls.Certificate{}, nil, err
	}

	pem, err := os.ReadFile(filepath.Join(dir, "ca.crt"))
	if err != nil {
		return tls.Certificate{}, nil, err
	}

	cas := x509.NewCertPool()
	if !cas.AppendCertsFromPEM(pem) {
		return tls.Certificate{}, nil, errors.New("ca.crt contains no certificate")
	}
	return pair, cas, nil
}

// Reloader holds the TLS configuration built from the latest valid files. It is safe for concurrent use, and calls
// its callbacks one at a time.
type Reloader struct {
	Dir string
	// Build returns the configuration for newly loaded files.
	Build func(pair tls.Certificate, cas *x509.CertPool) *tls.Config
	// OnInvalid is called once for each invalid version of the files while an earlier version stays in use.
	OnInvalid func(error)

	mu      sync.Mutex
	checked time.Time
	files   []fs.FileInfo
	config  *tls.Config
	err     error
}

// Config returns the configuration for one handshake. It fails only if the files have never been valid.
func (r *Reloader) Config() (*tls.Config, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.checked) >= CertificateCheckInterval {
		r.checked = time.Now()
		r.reload()
	}
	return r.config, r.err
}

func (r *Reloader) reload() {
	files, err := stat(r.Dir)
	if r.config != nil && slices.EqualFunc(files, r.files, sameVersion) {
		return
	}

	r.files = files
	var pair tls.Certificate
	var cas *x509.CertPool
	if err == nil {
		pair, cas, err = LoadCertificates(r.Dir)
	}

	switch {
	case err == nil:
		r.config = r.Build(pair, cas)
		r.err = nil
	case r.config == nil:
		r.err = err
	default:
		r.OnInvalid(err)
	}
}

// stat describes the files that exist, and names the others in the error.
func stat(dir string) ([]fs.FileInfo, error) {
	var files []fs.FileInfo
	var errs []error
	for _, name := range []string{"tls.crt", "tls.key", "ca.crt"} {
		if info, err := os.Stat(filepath.Join(dir, name)); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", name, errors.Unwrap(err)))
		} else {
			files = append(files, info)
		}
	}
	return files, errors.Join(errs...)
}

// sameVersion also compares inodes: the kubelet swaps in files that can have the same size and modification time.
func sameVersion(a, b fs.FileInfo) bool {
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}
