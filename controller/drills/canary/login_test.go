package canary

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net"
	"net/http/httptest"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	certutil "k8s.io/client-go/util/cert"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func loginWith(t *testing.T, mode v1alpha1.ProbeTLSMode, ca []byte) *login {
	e := &v1alpha1.ChaosExperiment{}
	e.Spec.Canary = &v1alpha1.Canary{TLS: mode}
	secret := &corev1.Secret{Data: map[string][]byte{"username": []byte("u"), "password": []byte("secret"), "ca.crt": ca}}

	l, err := newLogin(e, &v1alpha1.DatabasePolicy{}, secret)
	require.NoError(t, err)
	return l
}

func TestTheDefaultVerifiesAgainstTheCAOfTheSecret(t *testing.T) {
	web := httptest.NewTLSServer(nil) // only for its certificate
	web.Close()
	own := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw})
	other, _, err := certutil.GenerateSelfSignedCertKey("other", nil, nil)
	require.NoError(t, err)

	address := listenWith(t, func(conn net.Conn) { _ = tls.Server(conn, web.TLS).Handshake() })
	connect := func(l *login) error {
		conn, err := net.Dial("tcp", address)
		require.NoError(t, err)
		return handshake(t.Context(), conn, l.tls)
	}

	for _, mode := range []v1alpha1.ProbeTLSMode{"", v1alpha1.ProbeTLSPrefer} {
		require.False(t, loginWith(t, mode, own).tlsOptional)
		require.NoError(t, connect(loginWith(t, mode, own)))
		require.ErrorAs(t, connect(loginWith(t, mode, other)), &x509.UnknownAuthorityError{})
	}
	require.NoError(t, connect(loginWith(t, v1alpha1.ProbeTLSRequire, other)))
}

func TestAnUnverifiedPostgresGetsNoPasswordByDefault(t *testing.T) {
	received := make(chan string, 1)
	address := listenWith(t, func(conn net.Conn) {
		password := ""
		defer func() { received <- password }()

		server := pgproto3.NewBackend(conn, conn)
		_, _ = server.ReceiveStartupMessage()
		server.Send(&pgproto3.AuthenticationCleartextPassword{})
		_ = server.Flush()

		message, _ := server.Receive()
		if m, ok := message.(*pgproto3.PasswordMessage); ok {
			password = m.Password
		}
	})
	logIn := func(mode v1alpha1.ProbeTLSMode) error {
		l := loginWith(t, mode, nil)
		l.tls = nil // the server offers none
		_, err := openPostgres(t.Context(), l, dialer(address, ignoreLoginEvents))
		return err
	}

	err := logIn(v1alpha1.ProbeTLSPrefer)
	require.Empty(t, <-received)
	require.ErrorIs(t, err, errDenied)
	require.ErrorContains(t, err, "use scram-sha-256")

	require.Error(t, logIn(v1alpha1.ProbeTLSDisable))
	require.Equal(t, "secret", <-received)
}
