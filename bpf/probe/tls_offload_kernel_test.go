//go:build kernel

package probe

import (
	"crypto/tls"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

const kernelTLSSettings = "openssl_conf = a\n[a]\nssl_conf = b\n[b]\nsystem_default = c\n[c]\nOptions = KTLS\n"

// With kernel TLS, a socket carries plaintext, which must not be read without Watched.TLSText. OpenSSL 3.0 uses it
// in both directions with TLS 1.2, and only for sending with TLS 1.3.
func TestKernelTLS(t *testing.T) {
	const requests = 2 * uprobesAfter
	dbserver.Run(t, "modprobe", "tls")
	settings := filepath.Join(dbserver.Dir(t), "openssl.cnf")
	require.NoError(t, os.WriteFile(settings, []byte(kernelTLSSettings), 0o644))
	t.Setenv("OPENSSL_CONF", settings)
	db := dbserver.Redis(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	server := &tlsServer{Database: *db, protocol: ProtocolRedis}
	eachTimer(t, func(t *testing.T, timer *Statements) {
		heard := listen(t, timer)
		require.NoError(t, timer.Set(nil))
		both := tlsConfig(tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256)
		connect := func() []driverSession {
			sessions := []driverSession{server.connect(t, both), server.connect(t, tlsConfig())}
			for _, session := range sessions {
				require.NoError(t, session.run("PING"))
			}
			return sessions
		}
		sessions := connect()
		w := watchedWithTLS(t, "kernel", ProtocolRedis, db)
		w.TLSText = false
		require.NoError(t, timer.Set([]Watched{w}))
		sessions = append(sessions, connect()...)
		statistics, err := os.ReadFile("/proc/net/tls_stat")
		require.NoError(t, err)
		require.Regexp(t, `TlsCurrTxSw\s+[4-9](?s:.*)TlsCurrRxSw\s+[2-9]`, string(statistics))
		run := func(command string) {
			for _, session := range sessions {
				for range requests {
					require.NoError(t, session.run(command))
				}
			}
		}
		run("STRLEN k")
		got := read(t, timer, w.ID)
		heard.requireNoText(t, "STRLEN")
		require.Subset(t, counts{"tls": got["tls"]}, got, "no request has an operation")
		if timer.mode == ModeFentry && !hasSocketTracepoints() {
			return // kernel TLS bypasses the functions that it hooks
		}
		require.GreaterOrEqual(t, got["tls"], uint64(len(sessions)*(requests-1)))

		w.TLSText = true
		require.NoError(t, timer.Set([]Watched{w}))
		run("PING")
		require.NoError(t, timer.Set([]Watched{w}))
		if text, _ := timer.TLSText(w.ID); timer.syscalls {
			require.Contains(t, text.Detail, "no uprobes")
			return
		}
		run("DEL k")
		require.Eventually(t, func() bool { return read(t, timer, w.ID)["write"] == uint64(len(sessions)*requests) }, tlsPatience, tlsPoll)
	})
}
