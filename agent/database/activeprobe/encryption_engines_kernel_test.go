//go:build kernel && engines

package activeprobe

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	certutil "k8s.io/client-go/util/cert"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

func TestMySQLProbeUsesTLSIfTheServerRequiresIt(t *testing.T) {
	s := startMySQL(t, "8.4", "mysql-tls")
	query(t, s, "CREATE USER mooring IDENTIFIED BY 'pass word'; GRANT REPLICATION CLIENT ON *.* TO mooring; "+
		"SET GLOBAL require_secure_transport = ON")
	p := begin(t, &own{user: "mooring", password: "pass word"})
	p.refusals.setTCP("a", true) // as without a usable unix socket
	p.Set([]Target{target("a", state.MySQL, s, plainSpec)})
	becomes(t, p, "a", is(state.RolePrimary))
}

func TestMongoDBProbeUsesTLSIfTheServerRequiresIt(t *testing.T) {
	certificate, key, err := certutil.GenerateSelfSignedCertKey("server", nil, nil)
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "server.pem")
	require.NoError(t, os.WriteFile(file, append(certificate, key...), 0o600))
	for message, args := range map[string][]string{
		"auth: ":                        {"--tlsAllowConnectionsWithoutCertificates"}, // it has no accounts
		"requires a client certificate": {"--nounixsocket"},
	} {
		s, err := dbserver.StartMongoDB(t.Context(), "8", dbserver.Options{
			Dir: t.TempDir(), Address: "127.0.0.1", Port: int(dbserver.Port(t)),
			Args: append(args, "--tlsMode=requireTLS", "--tlsCertificateKeyFile", file, "--tlsCAFile", file),
		})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, s.Stop()) })
		failsWith(t, begin(t, &own{user: "mooring", password: "pass word"}, target("a", state.MongoDB, s, plainSpec)), message)
	}
}
