package activeprobe

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"math"
	"net"
	"strconv"
	"strings"
	"time"
	"unsafe"
)

// unsafeString converts b to a string without copying, for drivers that take the password as a string. The
// string must not be used after b is overwritten.
func unsafeString(b []byte) string {
	return unsafe.String(unsafe.SliceData(b), len(b))
}

// dialOnce returns a dial function that hands out conn a single time, so that a
// driver can neither connect elsewhere nor twice.
func dialOnce(conn net.Conn) func(context.Context, string, string) (net.Conn, error) {
	given := false
	return func(context.Context, string, string) (net.Conn, error) {
		if given {
			return nil, net.ErrClosed
		}
		given = true
		return conn, nil
	}
}

// tlsConfig accepts any server certificate that the CA has signed. It does not check the host name,
// because the dialer has already identified the server process.
func tlsConfig(ca []byte) (*tls.Config, error) {
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(ca) {
		return nil, &Failure{Reason: ReasonSecret, Detail: "the key ca.crt contains no certificate"}
	}

	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		// The chain is verified below, without the name.
		InsecureSkipVerify: true,
		VerifyConnection: func(s tls.ConnectionState) error {
			o := x509.VerifyOptions{Roots: pool, Intermediates: x509.NewCertPool()}
			if len(s.PeerCertificates) == 0 {
				return errNoCertificate
			}
			for _, c := range s.PeerCertificates[1:] {
				o.Intermediates.AddCert(c)
			}
			if _, err := s.PeerCertificates[0].Verify(o); err != nil {
				return errUntrusted
			}
			return nil
		},
	}, nil
}

// maxHashIterations is the highest password hash iteration count that a server may request.
const maxHashIterations = 1_000_000

var (
	errNoCertificate = errors.New("no certificate")
	errUntrusted     = errors.New("certificate not signed by the CA")
)

// tlsOrTransport classifies a TLS or connection error.
func tlsOrTransport(err error) error {
	var record tls.RecordHeaderError
	var alert tls.AlertError
	switch {
	case errors.Is(err, errNoCertificate), errors.Is(err, errUntrusted):
		return &Failure{Reason: ReasonTLS, Detail: "the server's certificate is not signed by the CA in the secret"}
	case errors.As(err, &record), errors.As(err, &alert), strings.Contains(err.Error(), "refused TLS"),
		strings.Contains(err.Error(), "does not support TLS"):
		return &Failure{Reason: ReasonTLS, Detail: "cannot establish a TLS connection"}
	}
	return transportFailure(err)
}

// bytesOf parses a byte count. It returns nil if text is not an integer.
func bytesOf(text []byte) *int64 {
	n, err := strconv.ParseInt(string(text), 10, 64)
	if text == nil || err != nil {
		return nil
	}
	return &n
}

// secondsOf parses fractional seconds. It returns nil if text is invalid. Negative values, which clock
// skew can cause, become 0.
func secondsOf(text []byte) *time.Duration {
	s, err := strconv.ParseFloat(string(text), 64)
	if text == nil || err != nil || math.IsNaN(s) || s > float64(math.MaxInt64/int64(time.Second)) {
		return nil
	}
	d := time.Duration(max(0, s) * float64(time.Second))
	return &d
}
