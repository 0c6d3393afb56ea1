//go:build kernel && engines

package probe

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

// These builds of MySQL have an OpenSSL later than 3.2, whose record layer differs from that of Debian 12.
func TestTLSInPlaceOfMySQL(t *testing.T) {
	kinds := map[string]func(testing.TB) *tlsServer{"8.0": mysqlWithTLS("8.0"), "9": mysqlWithTLS("9")}
	testInPlace(t, kinds)
	t.Run("system calls", func(t *testing.T) { testInPlaceBySystemCalls(t, kinds) })
}

func TestTLSInPlaceOfOpenSSL11(t *testing.T) {
	root, err := dbserver.Tree("bullseye")
	require.NoError(t, err)
	testInPlace(t, tlsServerKinds(root))
	t.Run("system calls", func(t *testing.T) { testInPlaceBySystemCalls(t, tlsServerKinds(root)) })
}

// PgBouncer frees its buffer after each record, so it needs uprobes.
func TestTLSOfPgBouncer(t *testing.T) {
	eachInPlaceLab(t, map[string]func(testing.TB) *tlsServer{"PgBouncer": startPgBouncer}, func(t *testing.T, l inPlaceLab) {
		t.Run("undeclared, it moves to uprobes", l.fallback)
		l.reads = true
		l.testReading(t)
		t.Run("another one does not pause with it", l.pausedNeighbor)
	})
}

// fallback has two connections, each of which is first tried in place.
func (l inPlaceLab) fallback(t *testing.T) {
	script := l.script()
	w := l.watch(t, l.timer)
	sessions := []driverSession{l.connect(t, tlsConfig()), l.connect(t, tlsConfig())}
	for _, session := range slices.Repeat(sessions, uprobesAfter) {
		require.NoError(t, session.run(script.short))
	}

	require.NoError(t, l.timer.Set([]Watched{w}))
	require.NotNil(t, l.timer.servers[w.ID].tls.probes, l.timer.servers[w.ID].tls.Detail)
	require.Zero(t, read(t, l.timer, w.ID)[script.operation])
	for _, session := range sessions {
		require.Error(t, session.run(script.failing))
	}
	require.Eventually(t, func() bool { return read(t, l.timer, w.ID)[script.operation+"!"] == 2 }, tlsPatience, tlsPoll)
}

func (l inPlaceLab) pausedNeighbor(t *testing.T) {
	quiet := watchedWithTLS(t, "quiet", l.protocol, &l.Database)
	busy := watchedWithTLS(t, "busy", l.protocol, &startPgBouncer(t).Database)
	quiet.Reads = true
	busy.Reads = true
	for range 2 { // attaching to one can use up libraryTimeout
		require.NoError(t, l.timer.Set([]Watched{quiet, busy}))
	}
	pause, _ := manualSlices(t, l.timer, busy.ID)
	pause()
	require.NoError(t, l.connect(t, tlsConfig()).run("SELECT 1"))
	requireCounts(t, l.timer, quiet.ID, counts{"auth": 1, "select": 1})
}

func mysqlWithTLS(release string) func(testing.TB) *tlsServer {
	return func(t testing.TB) *tlsServer {
		s := startTLSServer(t, "", ProtocolMySQL, func(ctx context.Context, o dbserver.Options) (*dbserver.Server, error) {
			return dbserver.StartMySQL(ctx, release, o)
		}, "--ssl-cipher=ECDHE-RSA-AES128-GCM-SHA256:ECDHE-RSA-CHACHA20-POLY1305")
		s.plugin = "caching_sha2_password"
		return s
	}
}

const pgBouncerSettings = `[databases]
postgres = host=127.0.0.1 port=%d user=postgres
[pgbouncer]
user = nobody
listen_addr = 127.0.0.1
listen_port = %d
unix_socket_dir =
auth_type = any
server_tls_sslmode = require
client_tls_sslmode = allow
client_tls_cert_file = %s
client_tls_key_file = %s
`

// startPgBouncer starts a pooler that also uses TLS to its server.
func startPgBouncer(t testing.TB) *tlsServer {
	root, err := dbserver.Tree("bookworm")
	require.NoError(t, err)
	backend := tlsServerKinds(root)["PostgreSQL"](t)
	s := &tlsServer{protocol: ProtocolPostgres}
	s.Port = dbserver.Port(t)
	s.Cgroup = dbserver.Cgroup(t)
	crt, key := certificateFor(t, "", "nobody")
	settings := filepath.Join(dbserver.Dir(t), "pgbouncer.ini")
	require.NoError(t, os.WriteFile(settings, fmt.Appendf(nil, pgBouncerSettings, backend.Port, s.Port, crt, key), 0o644))
	gateways := filepath.Join(filepath.Dir(root), "gateways")
	pooler, err := dbserver.Command(t.Context(), "", "", gateways+"/usr/sbin/pgbouncer", settings)
	require.NoError(t, err)
	pooler.Env = []string{"LD_LIBRARY_PATH=" + gateways + "/usr/lib/x86_64-linux-gnu"}
	require.NoError(t, kerneltest.StartInCgroup(s.Cgroup, pooler), "cmd/test/setup.sh gateways installs it")
	t.Cleanup(func() { _ = pooler.Wait() }) // it is killed
	require.Eventually(t, func() bool {
		conn, err := net.Dial("tcp4", s.Address())
		return err == nil && conn.Close() == nil
	}, tlsPatience, tlsPoll)
	return s
}
