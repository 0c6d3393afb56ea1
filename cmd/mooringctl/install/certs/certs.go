package certs

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/mooring-dev/mooring/agent/system/atomicfile"
)

// ErrExists is returned by Create when there are certificates already.
var ErrExists = errors.New("certificates already exist")

// Names of the files in each directory, as in a Secret of type
// kubernetes.io/tls with cert-manager's ca.crt.
const (
	certFile = "tls.crt"
	keyFile  = "tls.key"
	caFile   = "ca.crt"
	caKey    = "ca.key"
)

// Options configures the certificates. All fields are required.
type Options struct {
	// AgentName and ControllerName are the DNS names in the two certificates.
	AgentName, ControllerName string
	// Life is the validity of the two certificates. CALife is the validity of a new CA.
	Life, CALife time.Duration
	// Now is the time of issue.
	Now time.Time
}

func (o Options) validate() error {
	switch {
	case o.AgentName == "" || o.ControllerName == "":
		return errors.New("a certificate needs a DNS name")
	case o.AgentName == o.ControllerName:
		return fmt.Errorf("the agent and the controller must have different DNS names, but both are %q", o.AgentName)
	case o.Life <= 0 || o.CALife <= 0:
		return errors.New("certificate validity must be greater than zero")
	}
	return nil
}

// Create creates dir with a CA and both certificates. If dir already contains certificates, it changes
// nothing and returns an error that wraps ErrExists.
func Create(dir string, o Options) error {
	if err := o.validate(); err != nil {
		return err
	}

	for _, name := range []string{"ca", "agent", "controller"} {
		switch _, err := os.Stat(filepath.Join(dir, name)); {
		case err == nil:
			return fmt.Errorf("%w: %s exists", ErrExists, filepath.Join(dir, name))
		case !errors.Is(err, fs.ErrNotExist):
			return fmt.Errorf("check for existing certificates: %w", err)
		}
	}

	ca, err := newAuthority(o.Now, o.CALife)
	if err != nil {
		return err
	}
	return writeAll(dir, []*x509.Certificate{ca.cert}, ca, o)
}

// Renew reissues both certificates with new keys, signed by the CA in dir. It removes expired CAs from
// the trust bundle.
func Renew(dir string, o Options) error {
	if err := o.validate(); err != nil {
		return err
	}

	ca, trusted, err := readAuthority(dir)
	if err != nil {
		return err
	}
	if o.Now.After(ca.cert.NotAfter) {
		return fmt.Errorf("the CA in %s expired on %s: create a new one with --new-ca first", dir, ca.cert.NotAfter.Format(time.DateOnly))
	}

	kept := []*x509.Certificate{ca.cert}
	for _, c := range trusted {
		if !c.Equal(ca.cert) && o.Now.Before(c.NotAfter) {
			kept = append(kept, c)
		}
	}
	return writeAll(dir, kept, ca, o)
}

// NewCA creates a CA in dir and adds it to the trust bundle. It keeps the two certificates. Renew them
// after the agents and the controller have loaded the new ca.crt.
func NewCA(dir string, o Options) error {
	if err := o.validate(); err != nil {
		return err
	}

	_, trusted, err := readAuthority(dir)
	if err != nil {
		return err
	}

	ca, err := newAuthority(o.Now, o.CALife)
	if err != nil {
		return err
	}
	return writeTrust(dir, append([]*x509.Certificate{ca.cert}, trusted...), &ca)
}

// DropOldCA removes all CAs except the signing CA from the trust bundle. It fails if another CA signed
// one of the certificates.
func DropOldCA(dir string) error {
	ca, _, err := readAuthority(dir)
	if err != nil {
		return err
	}

	for _, side := range []string{"agent", "controller"} {
		c, err := readCerts(filepath.Join(dir, side, certFile))
		if err != nil {
			return err
		}
		if err := c[0].CheckSignatureFrom(ca.cert); err != nil {
			return fmt.Errorf("the %s's certificate was signed by an older CA: renew the certificates with --renew first", side)
		}
	}
	return writeTrust(dir, []*x509.Certificate{ca.cert}, nil)
}

// readAuthority returns the signing CA and all trusted CAs in dir.
func readAuthority(dir string) (pair, []*x509.Certificate, error) {
	trusted, err := readCerts(filepath.Join(dir, "ca", caFile))
	if err != nil {
		return pair{}, nil, err
	}

	path := filepath.Join(dir, "ca", caKey)
	data, err := os.ReadFile(path)
	if err != nil {
		return pair{}, nil, fmt.Errorf("read the CA key: %w", err)
	}

	ca, err := decodePair(data)
	if err != nil {
		return pair{}, nil, fmt.Errorf("%s: %w", path, err)
	}
	return ca, trusted, nil
}

func readCerts(path string) ([]*x509.Certificate, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("read certificates: %w", err)
	}
	certs, err := decodeCerts(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return certs, nil
}

// writeAll issues both certificates and writes them together with the CA.
func writeAll(dir string, trusted []*x509.Certificate, ca pair, o Options) error {
	agent, err := ca.issue(o.AgentName, x509.ExtKeyUsageServerAuth, o.Now, o.Life)
	if err != nil {
		return err
	}

	controller, err := ca.issue(o.ControllerName, x509.ExtKeyUsageClientAuth, o.Now, o.Life)
	if err != nil {
		return err
	}
	if err := writeTrust(dir, trusted, &ca); err != nil {
		return err
	}

	for side, p := range map[string]pair{"agent": agent, "controller": controller} {
		key, err := encodeKey(p.key)
		if err != nil {
			return err
		}
		if err := replace(filepath.Join(dir, side, keyFile), key, 0o600); err != nil {
			return err
		}
		if err := replace(filepath.Join(dir, side, certFile), encodeCerts(p.cert), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// writeTrust writes ca.crt to all three directories and, if ca is not nil, the CA's key pair. The key is
// written last, so the old CA remains the signer until the new one is trusted.
func writeTrust(dir string, trusted []*x509.Certificate, ca *pair) error {
	bundle := encodeCerts(trusted...)
	for _, where := range []string{"agent", "controller", "ca"} {
		// Each of these directories gets a private key, and dir can be inside a git work tree.
		if err := replace(filepath.Join(dir, where, ".gitignore"), []byte("*\n"), 0o644); err != nil {
			return err
		}
		if err := replace(filepath.Join(dir, where, caFile), bundle, 0o644); err != nil {
			return err
		}
	}

	if ca == nil {
		return nil
	}

	key, err := encodeKey(ca.key)
	if err != nil {
		return err
	}
	return replace(filepath.Join(dir, "ca", caKey), append(key, encodeCerts(ca.cert)...), 0o600)
}

// replace writes a file atomically. If necessary, it creates the directory with mode 0700.
func replace(path string, data []byte, mode fs.FileMode) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return fmt.Errorf("create directory: %w", err)
	}
	return atomicfile.Write(path, data, mode)
}
