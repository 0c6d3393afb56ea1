//go:build drivers

package drivers

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// startForDrivers starts a server. With TLS, it still accepts the plaintext connections that prepare it.
func startForDrivers(t *testing.T, e engine, tree string, tls bool) (*dbserver.Server, endpoint) {
	inTree := "/" + string(e) + ".pem"
	onHost := filepath.Join(tree, inTree)
	require.NoError(t, os.WriteFile(onHost, certificateAndKey(t), 0o644))
	to := endpoint{tls: tls}
	var args []string
	switch {
	case e == mongodb: // idle_monitors always uses both
		args = []string{
			"--tlsMode", "allowTLS", "--tlsCertificateKeyFile", onHost, "--tlsCAFile", onHost,
			"--tlsAllowConnectionsWithoutCertificates",
		}
	case !tls:
	case e == postgres:
		runInTree(t, tree, "sh", "-c", `chown postgres "$0" && chmod 600 "$0"`, inTree)
		args = []string{"--ssl=on", "--ssl-cert-file=" + inTree, "--ssl-key-file=" + inTree}
	case e == mariadb:
		args = []string{"--ssl-cert=" + inTree, "--ssl-key=" + inTree}
	case e == mysql:
		args = []string{"--ssl-cert=" + onHost, "--ssl-key=" + onHost}
	case e == tidb:
		settings := fmt.Appendf(nil, "[security]\nssl-cert = %q\nssl-key = %[1]q\n", onHost)
		require.NoError(t, os.WriteFile(onHost+".toml", settings, 0o644))
		args = []string{"--config=" + onHost + ".toml"}
	case e == redis:
		port, err := rig.FreePort()
		require.NoError(t, err)
		to.port = port
		args = []string{
			"--tls-port", strconv.Itoa(port), "--tls-cert-file", inTree, "--tls-key-file", inTree, "--tls-auth-clients", "no",
		}
	}

	server := startServer(t, e, tree, string(e), args...)
	if to.port == 0 {
		to.port = server.Port
	}
	return server, to
}

func certificateAndKey(t *testing.T) []byte {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	now := time.Now()
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "localhost"}, NotBefore: now, NotAfter: now.Add(24 * time.Hour)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	require.NoError(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(t, err)
	return append(
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})...)
}
