package transport

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io/fs"
	"math/big"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// swap replaces a file by a new inode. All versions have the same modification time.
func swap(t *testing.T, dir, name string, data []byte) {
	t.Helper()
	temp := filepath.Join(dir, "next")
	require.NoError(t, os.WriteFile(temp, data, 0o600))
	require.NoError(t, os.Chtimes(temp, time.Unix(1, 0), time.Unix(1, 0)))
	require.NoError(t, os.Rename(temp, filepath.Join(dir, name)))
}

// issue writes an expired self-signed certificate. Ed25519 gives all versions the same size.
func issue(t *testing.T, dir string, serial int64) {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{SerialNumber: big.NewInt(serial)}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	require.NoError(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	require.NoError(t, err)
	swap(t, dir, "tls.crt", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}))
	swap(t, dir, "ca.crt", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}))
	swap(t, dir, "tls.key", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
}

func TestReloader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var builds int
		var invalid []string
		r := &Reloader{
			Dir: t.TempDir(),
			Build: func(pair tls.Certificate, _ *x509.CertPool) *tls.Config {
				builds++
				return &tls.Config{Certificates: []tls.Certificate{pair}}
			},
			OnInvalid: func(err error) { invalid = append(invalid, err.Error()) },
		}
		serialAfter := func(d time.Duration) int {
			time.Sleep(d)
			config, err := r.Config()
			require.NoError(t, err)
			return int(config.Certificates[0].Leaf.SerialNumber.Int64())
		}

		_, err := r.Config()
		require.ErrorIs(t, err, fs.ErrNotExist)
		require.ErrorContains(t, err, "tls.key: no such file")

		issue(t, r.Dir, 1)
		require.Equal(t, 1, serialAfter(CertificateCheckInterval))
		require.Equal(t, 1, serialAfter(CertificateCheckInterval))
		require.Equal(t, 1, builds, "unchanged files are not loaded again")

		// The link keeps the file system from reusing the inode number.
		require.NoError(t, os.Link(filepath.Join(r.Dir, "tls.crt"), filepath.Join(r.Dir, "previous")))
		issue(t, r.Dir, 2)
		require.Equal(t, 1, serialAfter(CertificateCheckInterval/2))
		require.Equal(t, 2, serialAfter(CertificateCheckInterval/2))

		swap(t, r.Dir, "ca.crt", []byte("truncated"))
		require.Equal(t, 2, serialAfter(CertificateCheckInterval))
		require.Equal(t, 2, serialAfter(CertificateCheckInterval))
		require.NoError(t, os.Remove(filepath.Join(r.Dir, "tls.key")))
		require.Equal(t, 2, serialAfter(CertificateCheckInterval))
		require.Equal(t, 2, serialAfter(CertificateCheckInterval))
		require.Equal(t, []string{"ca.crt contains no certificate", "tls.key: no such file or directory"}, invalid)

		issue(t, r.Dir, 3)
		require.Equal(t, 3, serialAfter(CertificateCheckInterval))
	})
}
