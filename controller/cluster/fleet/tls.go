package fleet

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"

	"google.golang.org/grpc/credentials"

	"github.com/mooring-dev/mooring/agent/system/transport"
)

// filesError means that the certificate files cannot be used.
type filesError struct{ err error }

func (e *filesError) Error() string { return e.err.Error() }
func (e *filesError) Unwrap() error { return e.err }

// files is the controller's side of mutual TLS with the agents.
type files struct {
	reloader   *transport.Reloader
	serverName string
}

func newFiles(dir, serverName string, log *slog.Logger) *files {
	return &files{serverName: serverName, reloader: &transport.Reloader{
		Dir: dir,
		Build: func(pair tls.Certificate, cas *x509.CertPool) *tls.Config {
			return &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{pair}, RootCAs: cas, ServerName: serverName}
		},
		OnInvalid: func(err error) {
			log.Warn("the new certificate is invalid; keeping the previous one", "component", "fleet", "dir", dir, "err", err)
		},
	}}
}

// current returns the configuration to connect with now.
func (f *files) current() (*tls.Config, error) {
	config, err := f.reloader.Config()
	if err != nil {
		return nil, &filesError{
			fmt.Errorf("read certificate: %w; the Secret mounted at %q must contain tls.crt, tls.key and ca.crt", err, f.reloader.Dir),
		}
	}
	return config, nil
}

// handshaker implements the TLS credentials of one connection. It keeps the handshake's error, which
// gRPC would reduce to text.
type handshaker struct {
	files *files
	fail  atomic.Pointer[error]
}

func (h *handshaker) ClientHandshake(ctx context.Context, _ string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	config, err := h.files.current()
	var conn net.Conn
	var info credentials.AuthInfo
	if err == nil {
		conn, info, err = credentials.NewTLS(config).ClientHandshake(ctx, h.files.serverName, raw)
	}
	if err != nil {
		h.fail.Store(&err)
		return nil, nil, err
	}

	h.fail.Store(nil)
	return conn, info, nil
}

// failure returns the error of the last handshake, or nil.
func (h *handshaker) failure() error {
	if err := h.fail.Load(); err != nil {
		return *err
	}
	return nil
}

func (h *handshaker) ServerHandshake(net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return nil, nil, errors.New("the controller does not accept connections from agents")
}

func (h *handshaker) Info() credentials.ProtocolInfo {
	return credentials.ProtocolInfo{SecurityProtocol: "tls"}
}

// Clone returns h itself, so that the caller can read the handshake's error. h has no settings that a
// connection could change.
func (h *handshaker) Clone() credentials.TransportCredentials { return h }

// OverrideServerName always fails, because the server name authenticates the agent.
func (h *handshaker) OverrideServerName(string) error {
	return errors.New("the server name of agents cannot be overridden")
}
