//go:build kernel && patroni

package canary

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// patroniConfig follows Zalando's image, which has a self-signed certificate and rejects clients without TLS.
// With a master_start_timeout of zero, Patroni fails over as soon as PostgreSQL crashes.
const patroniConfig = `
scope: orders
name: pg-%[1]d
restapi: {listen: "%[2]s:%[3]d", connect_address: "%[2]s:%[3]d"}
etcd3: {host: "%[4]s"}
bootstrap:
  initdb: [data-checksums, no-sync]
  dcs:
    loop_wait: 1
    ttl: 120
    retry_timeout: 50
    master_start_timeout: 0
    maximum_lag_on_failover: 1000000000
    synchronous_mode: %[5]t
    postgresql: {use_pg_rewind: true}
postgresql:
  listen: "%[2]s:%[6]d"
  connect_address: "127.0.0.1:%[7]d"
  data_dir: %[8]s/data
  pgpass: %[8]s/pgpass
  authentication: {superuser: {username: postgres}, replication: {username: standby}}
  basebackup: {checkpoint: fast}
  parameters:
    unix_socket_directories: %[8]s
    shared_buffers: 16MB
    fsync: "off"
    ssl: "on"
    ssl_cert_file: %[8]s/server.crt
    ssl_key_file: %[8]s/server.key
  pg_hba:
  - hostssl all mooring_canary all scram-sha-256
  - host all postgres all trust
  - host replication all all trust
`

// daemon runs a program as the user postgres until the test ends.
func daemon(t *testing.T, name string, args ...string) {
	ctx, stop := context.WithCancel(context.Background()) // etcd must outlive Patroni
	cmd, err := dbserver.Command(ctx, "", "postgres", name, args...)
	require.NoError(t, err)
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	defer log.Close()
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.SysProcAttr.Pdeathsig = syscall.SIGTERM
	// Patroni stops PostgreSQL only on SIGTERM.
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = patience
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		stop()
		_ = cmd.Wait() // it reports the signal
		if text, _ := os.ReadFile(log.Name()); t.Failed() {
			t.Logf("%s:\n%s", name, text[max(0, len(text)-6000):])
		}
	})
}

func postgresDir(t *testing.T) string {
	dir := dbserver.Dir(t)
	dbserver.Run(t, "chown", "postgres", dir)
	return dir
}

// patroniPair returns a cluster of two members that Patroni manages, and a function that crashes the primary and
// waits for Patroni's failover.
func patroniPair(t *testing.T, synchronous bool) (p *pair, crash func()) {
	t.Parallel()
	address := func() string { return hostPort("127.0.0.1", int32(dbserver.Port(t))) }
	etcd := address()
	port := int(dbserver.Port(t))
	api := int32(dbserver.Port(t))
	daemon(t, "etcd", "--data-dir", postgresDir(t), "--listen-peer-urls", "http://"+address(),
		"--listen-client-urls", "http://"+etcd, "--advertise-client-urls", "http://"+etcd)
	await := func(i int, role string) {
		until(t, func() bool {
			response, err := http.Get("http://" + hostPort(podIP(i), api) + "/" + role)
			return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
		})
	}
	start := func(i int, role string) (*dbserver.Server, *proxy) {
		s := &dbserver.Server{Options: dbserver.Options{Dir: postgresDir(t), Address: podIP(i), Port: port}}
		link := newProxy(t, s)
		config := filepath.Join(s.Dir, "patroni.yaml")
		writeCertificate(t, s.Dir)
		text := fmt.Appendf(nil, patroniConfig, i, s.Address, api, etcd, synchronous, port, link.port, s.Dir)
		require.NoError(t, os.WriteFile(config, text, 0o644))
		daemon(t, "patroni", config)
		await(i, role)
		return s, link
	}
	p = &pair{rows: postgresRows(t)}
	p.primary, p.link = start(0, "primary")
	psql(t, p.primary, "postgres", setupScript(t, "postgresql.sql"))
	p.replica, _ = start(1, map[bool]string{true: "synchronous", false: "asynchronous"}[synchronous])
	until(t, func() bool {
		return psql(t, p.primary, "postgres", "SELECT state FROM pg_stat_replication") == "streaming\n"
	})
	p.front = newProxy(t, p.primary)
	p.drill = newDrill(t, "postgresql", 2, 1, p.front.port)
	p.setEndpoints(p.service, podIP(0), port)
	p.experiment.Spec.Canary.TLS = v1alpha1.ProbeTLSRequire
	return p, func() {
		file, err := os.ReadFile(filepath.Join(p.primary.Dir, "data/postmaster.pid"))
		require.NoError(t, err)
		pid, err := strconv.Atoi(strings.Fields(string(file))[0])
		require.NoError(t, err)
		p.front.lead(nil)
		p.link.lead(nil)
		// Without its data, the old primary cannot win the election on a slow machine.
		require.NoError(t, os.Rename(filepath.Join(p.primary.Dir, "data"), filepath.Join(p.primary.Dir, "lost")))
		// SIGQUIT is an immediate shutdown. Patroni may already have stopped the server.
		if err := syscall.Kill(pid, syscall.SIGQUIT); err != nil {
			require.ErrorIs(t, err, syscall.ESRCH)
		}
		await(1, "primary")
	}
}

func TestPatroniLosesAsynchronousCommits(t *testing.T) {
	p, crash := patroniPair(t, false)
	canary, witness := p.measureLoss(3*time.Second, crash)
	require.Equal(t, v1alpha1.ReplicationAsynchronous, canary.Replication)
	require.Positive(t, witness)
	require.Positive(t, canary.Count)
	require.Subset(t, steps(p.live().Status.Canary.Timeline), []string{"Fault", "Promotion pg-1", "FirstWrite"})
}

func TestPatroniLosesNoSynchronousCommit(t *testing.T) {
	p, crash := patroniPair(t, true)
	canary, _ := p.measureLoss(20*time.Millisecond, crash)
	require.Equal(t, v1alpha1.ReplicationSynchronous, canary.Replication)
}
