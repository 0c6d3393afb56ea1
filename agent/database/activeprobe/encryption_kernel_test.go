//go:build kernel

package activeprobe

import (
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

var plainSpec = state.ProbeSpec{Secret: "s", Read: time.Second, Write: state.WriteOff, TLS: state.TLSDisable}

// serverCertificate returns the paths of a certificate and its key inside the tree, which any server can read.
func serverCertificate(t *testing.T) (certificate, key string) {
	inside := dir(t, "certificate")
	outside := filepath.Join("/", tree(), inside)
	require.NoError(t, os.MkdirAll(outside, 0o755))
	dbserver.Certificate(t, outside, &syscall.Credential{})
	require.NoError(t, os.Chmod(filepath.Join(outside, "server.key"), 0o644))
	require.NoError(t, os.Chmod(filepath.Join(outside, "server.crt"), 0o644))
	return filepath.Join(inside, "server.crt"), filepath.Join(inside, "server.key")
}

// failsWith waits for an error of the probe, and checks that the server is not reported as down.
func failsWith(t *testing.T, p *Prober, message string) {
	a := becomes(t, p, "a", func(a *state.Active) bool { return a.Note != "" })
	require.Contains(t, a.Probes[len(a.Probes)-1].Err, message)
	require.True(t, a.Up == nil || *a.Up)
}

func TestRedisProbeFollowsTheServersTLS(t *testing.T) {
	certificate, key := serverCertificate(t)
	secret := &own{user: "default", password: "pass word"}
	start := func(t *testing.T, spec state.ProbeSpec, clientCertificates, versions string) (*Prober, int) {
		port := dbserver.Port(t)
		args := []string{"--port", strconv.Itoa(int(port))}
		if versions != "" {
			args = []string{
				"--port", "0", "--tls-port", args[1], "--tls-cert-file", certificate, "--tls-key-file", key,
				"--tls-ca-cert-file", certificate, "--tls-auth-clients", clientCertificates, "--tls-protocols", versions,
			}
		}
		pid, _ := redisServer(t, args...)
		return begin(t, secret, Target{ID: "a", Engine: state.Redis, PID: pid, Ports: []uint16{port}, Spec: spec}), pid
	}
	for _, versions := range []string{"TLSv1.2", "TLSv1.3"} {
		t.Run(versions, func(t *testing.T) {
			p, pid := start(t, plainSpec, "optional", versions)
			becomes(t, p, "a", is(state.RolePrimary))
			loan, err := p.Lend(t.Context(), pid)
			require.NoError(t, err)
			require.True(t, loan.Target.Encrypt, "faults that borrow the login use TLS too")
			require.NoError(t, syscall.Kill(pid, syscall.SIGSTOP))
			becomes(t, p, "a", func(a *state.Active) bool { return a.Up != nil && !*a.Up })

			p, _ = start(t, plainSpec, "yes", versions)
			failsWith(t, p, "requires a client certificate")
		})
	}
	t.Run("a probe with a CA does not fall back", func(t *testing.T) {
		spec := plainSpec
		spec.TLS = state.TLSVerifyCA
		p, _ := start(t, spec, "", "")
		failsWith(t, p, "does not use TLS")
	})
}

func TestRedisWithoutPingIsProbed(t *testing.T) {
	pid, port := redisServer(t, "--rename-command", "PING", "")
	n, err := strconv.Atoi(port)
	require.NoError(t, err)
	to := Target{ID: "a", Engine: state.Redis, PID: pid, Ports: []uint16{uint16(n)}, Spec: plainSpec}
	becomes(t, begin(t, &own{user: "default", password: "pass word"}, to), "a", is(state.RolePrimary))
}

func TestPostgresProbeUsesTLSIfItsRuleRequiresIt(t *testing.T) {
	s, err := dbserver.StartPostgres(t.Context(), dbserver.Options{
		Root: tree(), Dir: dir(t, "pg-tls"), Address: "127.0.0.1", Port: int(dbserver.Port(t)), Args: mapped(),
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	data := filepath.Join("/", tree(), s.Dir)
	info, err := os.Stat(data)
	require.NoError(t, err)
	owner := info.Sys().(*syscall.Stat_t)
	dbserver.Certificate(t, data, &syscall.Credential{Uid: owner.Uid, Gid: owner.Gid})
	const rules = "hostssl all mooring all scram-sha-256\nhost all mooring all reject\nlocal all mooring reject\n" +
		"local all all trust\nhost all all all trust\n"
	require.NoError(t, os.WriteFile(filepath.Join(data, "pg_hba.conf"), []byte(rules), 0o644))
	for _, statement := range []string{postgresSetup, "ALTER SYSTEM SET ssl = on", "SELECT pg_reload_conf()"} {
		query(t, s, statement)
	}
	require.Eventually(t, func() bool { return query(t, s, "SHOW ssl") == "on" }, 2*time.Minute, 50*time.Millisecond)

	p := startPeerProbe(t, s, "pass word", nil)
	becomes(t, p.Prober, "p", is(state.RolePrimary))
	p.requireLogins(t, 0, "unix", "tcp", "tcp")

	query(t, s, "ALTER ROLE mooring CONNECTION LIMIT 0")
	failsWith(t, begin(t, &own{user: "mooring", password: "pass word"}, target("a", state.PostgreSQL, s, plainSpec)), "53300")
}
