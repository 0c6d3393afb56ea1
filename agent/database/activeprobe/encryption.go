package activeprobe

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// A probe that is configured without TLS uses it if the server accepts nothing else. It cannot verify the certificate
// then, but the dialer has checked that the server owns the listening socket. A probe with a CA never falls back.

var (
	errPlainServer = &Failure{Reason: ReasonTLS, Detail: "the server does not use TLS: remove the probe's tls setting"}
	errNeedsClient = &Failure{
		Reason: ReasonTLS,
		Detail: "the server requires a client certificate, which the probe cannot present: " +
			"make it optional, or give the server a unix socket and remove the probe's tls setting",
	}
)

func (t Target) usesTLS() bool { return t.Spec.TLS == state.TLSVerifyCA || t.Encrypt }

// withEncryption adds what the worker has learned about the server to a target.
func (w *worker) withEncryption(t Target) Target {
	t.Encrypt = w.encrypt.Load() && t.Spec.SocketUser == "" && t.Spec.TLS != state.TLSVerifyCA
	return t
}

// tlsConfigOf returns nil for a target without TLS.
func tlsConfigOf(t Target, l *Login) (*tls.Config, error) {
	switch {
	case t.Spec.TLS == state.TLSVerifyCA:
		return tlsConfig(l.CA)
	case t.Encrypt:
		return unverifiedTLS(), nil
	}
	return nil, nil
}

func unverifiedTLS() *tls.Config {
	return &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS12}
}

// greetTLS checks that a server completes a TLS handshake. The certificate is verified later, during the login.
func greetTLS(conn net.Conn) error {
	_, err := handshake(conn, unverifiedTLS())
	return err
}

// withTLS wraps conn in TLS if the target requires it.
func withTLS(conn net.Conn, t Target, l *Login) (net.Conn, error) {
	cfg, err := tlsConfigOf(t, l)
	if cfg == nil || err != nil {
		return conn, err
	}
	return handshake(conn, cfg)
}

func handshake(conn net.Conn, cfg *tls.Config) (net.Conn, error) {
	c := &anonymousConn{}
	cfg.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		c.asked = true
		return &tls.Certificate{}, nil
	}
	c.Conn = tls.Client(conn, cfg)
	if err := c.Handshake(); err != nil {
		return nil, tlsOrTransport(c.explain(err))
	}
	return c, nil
}

// anonymousConn is a TLS connection without a client certificate. A server that requires one can complete the
// handshake, and then close the connection without an alert.
type anonymousConn struct {
	*tls.Conn
	// asked is true from the server's request for a certificate until its first reply.
	asked bool
}

// Read implements net.Conn.
func (c *anonymousConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 && c.asked {
		c.asked = false
	}
	return n, c.explain(err)
}

// Write implements net.Conn.
func (c *anonymousConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	return n, c.explain(err)
}

func (c *anonymousConn) explain(err error) error {
	// A timeout ends with the probe closing the connection.
	if err == nil || !c.asked || errors.Is(err, net.ErrClosed) || errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	return errNeedsClient
}

// greet runs the connect probe. A server that starts TLS without negotiating closes or ignores a connection of the
// other kind, as a dead one would, so greet then tries that kind too.
func (w *worker) greet(ctx context.Context, e engine) error {
	t := w.withEncryption(w.target)
	t.Spec.SocketUser = "" // this probe needs no specific user
	err := w.exchange(ctx, t, e.greet)
	overTCP := w.overTCP
	mayEncrypt := overTCP || t.Engine.Wire() == state.WireMongoDB // MongoDB requires TLS on its unix socket too
	if err == nil || !e.implicitTLS || !mayEncrypt || !w.suggestsOtherEncryption(asFailure(err), t) {
		return err
	}

	other := t
	other.Spec.TLS = state.TLSDisable
	other.Encrypt = !t.usesTLS()
	other.TCP = true
	otherErr := w.exchange(ctx, other, e.greet)
	switch {
	case otherErr != nil && (!other.Encrypt || asFailure(otherErr) != errNeedsClient):
		w.overTCP = overTCP // the first attempt decides about the port
		return err
	case t.Spec.TLS == state.TLSVerifyCA:
		return errPlainServer
	}

	w.encrypt.Store(other.Encrypt)
	return otherErr
}

// suggestsOtherEncryption excludes the timeout of a server that has simply started to hang.
func (w *worker) suggestsOtherEncryption(f *Failure, t Target) bool {
	switch f.Reason {
	case ReasonGone, ReasonProtocol:
		return true
	case ReasonTLS:
		return f != errNeedsClient
	case ReasonTimeout:
		return t.usesTLS() && !f.Answered && !w.encrypted
	}
	return false
}

// exchange runs a function on a new connection, without a login.
func (w *worker) exchange(ctx context.Context, t Target, f func(net.Conn, Target) error) error {
	deadline := time.Now().Add(timeout)
	conn, err := w.open(ctx, t)
	if err != nil {
		return err
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	if err := conn.SetDeadline(deadline); err != nil {
		return err
	}

	err = f(conn, t)
	w.noteOutcome(err)
	w.encrypted = w.encrypted || err == nil && t.usesTLS()
	return err
}

// switchesToTLS reports whether a rejected login is to be repeated with TLS, and remembers that.
func (w *worker) switchesToTLS(ctx context.Context, f *Failure) bool {
	const insecureTransport = "error 3159" // MySQL's require_secure_transport
	if !w.overTCP || w.target.Spec.TLS == state.TLSVerifyCA {
		return false
	}
	if w.encrypt.Load() {
		// The next login starts again without TLS, which the server may have stopped offering or allowing.
		w.encrypt.Store(!f.ByRule && (f.Reason != ReasonTLS || w.prober.engines[w.target.Engine].implicitTLS))
		return false
	}

	required := f.Detail == insecureTransport || f.ByRule && w.exchange(ctx, w.target, requirePostgresTLS) == nil
	w.encrypt.Store(required)
	return required
}

func requirePostgresTLS(conn net.Conn, _ Target) error {
	offered, err := offersTLS(conn)
	if err == nil && !offered {
		return errPlainServer
	}
	if err == nil {
		err = greetTLS(conn) // the server would log an incomplete handshake
	}
	return err
}
