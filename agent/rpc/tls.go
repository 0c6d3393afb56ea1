package rpc

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/system/transport"
)

// Certificates is the agent's side of mutual TLS with the controller. It is safe for concurrent use.
type Certificates struct {
	files transport.Reloader
	// peer is the DNS name a controller's certificate must carry.
	peer string
	log  *slog.Logger
	// loaded is used only by serverConfig, which the reloader never calls concurrently.
	loaded bool
}

func newCertificates(dir, peer string, log *slog.Logger) *Certificates {
	c := &Certificates{peer: peer, log: log.With("component", "tls", "dir", dir)}
	c.files = transport.Reloader{Dir: dir, Build: c.serverConfig, OnInvalid: func(err error) {
		c.log.Error("new certificate is invalid; the previous one stays in use", "err", err)
	}}
	return c
}

// current returns the configuration for one handshake. It fails only if the files have never been valid.
func (c *Certificates) current() (*tls.Config, error) { return c.files.Config() }

// Expires returns the expiry time of the current certificate, or the zero time if there is none. It
// checks the files first, because they may have changed since the last handshake.
func (c *Certificates) Expires() time.Time {
	config, err := c.current()
	if err != nil {
		return time.Time{}
	}
	return config.Certificates[0].Leaf.NotAfter
}

// serverConfig accepts an expired certificate, because the clock of this node may be wrong. The peer decides.
func (c *Certificates) serverConfig(own tls.Certificate, cas *x509.CertPool) *tls.Config {
	if now := time.Now(); now.After(own.Leaf.NotAfter) || now.Before(own.Leaf.NotBefore) {
		c.log.Error("the agent's certificate is expired or not yet valid, so controllers will reject it; renew it or correct the clock",
			"from", own.Leaf.NotBefore, "to", own.Leaf.NotAfter)
	}
	if c.loaded {
		c.log.Info("certificate replaced", "expires", own.Leaf.NotAfter)
	}

	c.loaded = true
	return &tls.Config{
		MinVersion:   tls.VersionTLS13,
		Certificates: []tls.Certificate{own},
		ClientAuth:   tls.RequireAndVerifyClientCert,
		ClientCAs:    cas,
		NextProtos:   []string{"h2"},
		// A resumed session would not be verified against the current CAs.
		SessionTicketsDisabled: true,
		VerifyConnection:       c.checkPeer,
	}
}

// checkPeer requires the controller's DNS name in the peer certificate. The verified CA signature is not
// enough, because the same CA also signs other certificates, such as the agents'. Wildcards do not
// match.
func (c *Certificates) checkPeer(s tls.ConnectionState) error {
	if len(s.PeerCertificates) == 0 {
		return errors.New("the peer presented no certificate")
	}
	leaf := s.PeerCertificates[0]
	if slices.Contains(leaf.DNSNames, c.peer) {
		return nil
	}
	return &peerNameError{leaf: leaf, want: c.peer}
}

// peerNameError is the error for a valid certificate that does not belong to the controller.
type peerNameError struct {
	leaf *x509.Certificate
	want string
}

func (e *peerNameError) Error() string {
	return fmt.Sprintf("the peer's certificate (%s) does not include the DNS name %q", describe(e.leaf), e.want)
}

// describe formats a certificate for the log. The fields are untrusted input, so it truncates them.
func describe(c *x509.Certificate) string {
	names := c.DNSNames[:min(len(c.DNSNames), 8)]
	return fmt.Sprintf("subject %.200q, DNS names %.100q, valid until %s", c.Subject.String(), names, c.NotAfter.UTC().Format(time.RFC3339))
}

// await waits until valid certificates exist, and returns false if done is closed first. The rest of the
// agent keeps running, because the certificates may arrive late or never.
func (c *Certificates) await(done <-chan struct{}, every time.Duration) bool {
	t := time.NewTicker(every)
	defer t.Stop()
	var lastErr string
	for {
		_, err := c.current()
		if err == nil {
			return true
		}
		if err.Error() != lastErr {
			lastErr = err.Error()
			c.log.Warn("controllers cannot connect until the agent has a certificate", "missing", errors.Is(err, fs.ErrNotExist),
				"err", err)
		}

		select {
		case <-done:
			return false
		case <-t.C:
		}
	}
}
