package webhook

import (
	"crypto/x509"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestControllersWithTheSameKeyAreInterchangeable(t *testing.T) {
	const host = "mooring-users.system.svc"
	leader, err := newCredentials([]byte("shared"), host, time.Time{})
	require.NoError(t, err)
	roots := x509.NewCertPool()
	require.True(t, roots.AppendCertsFromPEM(leader.caBundle))
	for secret, trusted := range map[string]bool{"shared": true, "other": false} {
		next, err := newCredentials([]byte(secret), host, time.Time{})
		require.NoError(t, err)
		leaf, err := x509.ParseCertificate(next.pair.Certificate[0])
		require.NoError(t, err)
		_, err = leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: host})
		require.Equal(t, trusted, err == nil, err)
		require.Equal(t, trusted, leader.path == next.path)
	}
}
