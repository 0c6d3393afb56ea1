package apiserver

import (
	"crypto/tls"
	"crypto/x509"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCredentialsHaveOnePurposeEach(t *testing.T) {
	s, err := New(Options{Dir: t.TempDir(), Address: "10.1.0.1", Port: 443})
	require.NoError(t, err)
	require.Equal(t, "https://10.1.0.1:443", s.Config.Host)
	roots := x509.NewCertPool()
	require.True(t, roots.AppendCertsFromPEM(s.Config.CAData))
	valid := func(c tls.Certificate, usage x509.ExtKeyUsage, host string) bool {
		_, err := c.Leaf.Verify(x509.VerifyOptions{Roots: roots, KeyUsages: []x509.ExtKeyUsage{usage}, DNSName: host})
		return err == nil
	}

	server, err := tls.LoadX509KeyPair(s.Path("server/tls.crt"), s.Path("server/tls.key"))
	require.NoError(t, err)
	for host, want := range map[string]bool{"10.1.0.1": true, "10.96.0.1": true, "kubernetes": true, "10.96.0.2": false} {
		require.Equal(t, want, valid(server, x509.ExtKeyUsageServerAuth, host), host)
	}
	require.False(t, valid(server, x509.ExtKeyUsageClientAuth, ""))

	admin, err := tls.X509KeyPair(s.Config.CertData, s.Config.KeyData)
	require.NoError(t, err)
	require.Equal(t, "CN=admin,O=system:masters", admin.Leaf.Subject.String())
	require.True(t, valid(admin, x509.ExtKeyUsageClientAuth, ""))
	require.False(t, valid(admin, x509.ExtKeyUsageServerAuth, ""))
	require.NotEqual(t, server.Leaf.SerialNumber, admin.Leaf.SerialNumber)
}
