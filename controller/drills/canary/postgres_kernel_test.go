//go:build kernel

package canary

import (
	"crypto/x509"
	"encoding/pem"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func psql(t *testing.T, s *dbserver.Server, database, script string) string {
	t.Helper()
	cmd, err := dbserver.Command(t.Context(), "", "", "psql", "-h", s.Address, "-p", strconv.Itoa(s.Port),
		"-U", "postgres", "-XAtq", "-v", "ON_ERROR_STOP=1", database)
	require.NoError(t, err)
	cmd.Stdin = strings.NewReader(script)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, string(out))
	return string(out)
}

func postgresRows(t *testing.T) func(*dbserver.Server) []string {
	return func(s *dbserver.Server) []string {
		return strings.Fields(psql(t, s, table, "SELECT number FROM "+table))
	}
}

// postgresPair has no replica if instances is 1.
func postgresPair(t *testing.T, instances int) *pair {
	t.Parallel()
	port := int(dbserver.Port(t))
	p := &pair{primary: running(t)(dbserver.StartPostgres(t.Context(), instanceOptions(t, 0, port)))}
	rules := "host all mooring_canary all scram-sha-256\nhost all all all trust\nhost replication all all trust\n"
	require.NoError(t, os.WriteFile(filepath.Join(p.primary.Dir, "pg_hba.conf"), []byte(rules), 0o644))
	psql(t, p.primary, "postgres", "SELECT pg_reload_conf();\n"+setupScript(t, "postgresql.sql"))
	p.front = newProxy(t, p.primary)
	p.link = newProxy(t, p.primary)
	if instances > 1 {
		p.replica = postgresReplica(t, 1, port, p.link)
	}

	p.drill = newDrill(t, "postgresql", instances, port, p.front.port)
	p.rows = postgresRows(t)
	p.promote = func() { query(t, p.replica, "SELECT pg_promote()") }
	return p
}

func postgresReplica(t *testing.T, i, port int, link *proxy) *dbserver.Server {
	source := &dbserver.Server{Options: dbserver.Options{Address: "127.0.0.1", Port: link.port}}
	options := instanceOptions(t, i, port, "-c", "listen_addresses="+podIP(i), "-c", "unix_socket_directories=")
	return running(t)(dbserver.StartPostgresReplica(t.Context(), options, source))
}

func TestPostgresLosesAsynchronousCommits(t *testing.T) { postgresPair(t, 2).checkAsynchronousLoss() }

func TestPostgresWithASecondPrimary(t *testing.T) { postgresPair(t, 2).checkSplitBrain() }

func (p *pair) makeSynchronous() *pair {
	psql(p.t, p.primary, "postgres", "ALTER SYSTEM SET synchronous_standby_names = '*'; SELECT pg_reload_conf();")
	until(p.t, func() bool { return query(p.t, p.primary, "SELECT sync_state FROM pg_stat_replication") == "sync" })
	return p
}

func TestPostgresStandbyBehindTheServiceIsReported(t *testing.T) {
	p := postgresPair(t, 2).makeSynchronous()
	psql(t, p.primary, "postgres", "ALTER ROLE mooring_canary SET synchronous_commit = local")
	p.begin()
	status := p.visitReplica()
	require.Equal(t, v1alpha1.ReplicationAsynchronous, status.LostCommits.Replication, "the canary's commits wait for no standby")
}

func TestPostgresStandbyThatRejectsTheLoginStopsTheDrill(t *testing.T) {
	p := postgresPair(t, 2)
	rules := "host all mooring_canary all reject\nhost all all all trust\n"
	require.NoError(t, os.WriteFile(filepath.Join(p.replica.Dir, "pg_hba.conf"), []byte(rules), 0o644))
	psql(t, p.replica, "postgres", "SELECT pg_reload_conf()")
	require.Contains(t, p.failure(), `pod "pg-1" rejects the canary`)
}

func TestPostgresLosesNoSynchronousCommit(t *testing.T) {
	p := postgresPair(t, 2).makeSynchronous()
	p.experiment.Spec.Canary.RecoveryTimeout = new(crdtypes.Duration("2s"))
	p.begin()
	p.link.lead(nil)
	until(t, func() bool {
		return query(t, p.primary, "SELECT count(*) > 2 FROM pg_stat_activity WHERE wait_event = 'SyncRep'") == "t"
	})
	status, lost := p.failOver()
	require.Zero(t, lost)
	require.Zero(t, status.LostCommits.Count)
	require.Equal(t, v1alpha1.ReplicationSynchronous, status.LostCommits.Replication)
	require.Positive(t, status.UnknownWrites.Count)
}

func TestPostgresCanaryWaitsForTheOldPrimaryAndForTheAPIServer(t *testing.T) {
	p := postgresPair(t, 2)
	p.create()
	p.run()
	p.await(v1alpha1.CanaryWriting)
	p.awaitWrites(p.replica, 30) // the canary must have seen both instances with current data
	p.startFault()
	p.away.Store(true)
	require.NoError(t, p.primary.Stop())
	p.endFault()
	p.pods[0].Status.Conditions[0].Status = corev1.ConditionFalse
	require.NoError(t, p.api.Status().Update(t.Context(), p.pods[0]))
	p.promote()
	p.front.lead(p.replica)
	p.awaitWrites(p.replica, 15)

	p.link.lead(p.replica)
	postgresReplica(t, 0, p.primary.Port, p.link)
	p.pods[0].Status.Conditions[0].Status = corev1.ConditionTrue
	require.NoError(t, p.api.Status().Update(t.Context(), p.pods[0]))
	until(t, func() bool { return p.rejected.Load() > 1 })
	p.away.Store(false)
	status := p.await(v1alpha1.CanaryCompleted)
	require.Subset(t, steps(status.Timeline), []string{"Fault", "Promotion pg-1", "FirstWrite", "Rejoined pg-0"})
	require.Zero(t, status.LostCommits.Count)
}

func TestPostgresDataIsRemovedWithoutAResult(t *testing.T) {
	for name, test := range map[string]func(*testing.T, *pair){
		"refused": func(t *testing.T, p *pair) {
			p.setStatus(func(s *v1alpha1.ChaosExperimentStatus) { s.Phase = v1alpha1.ExperimentRefused })
			require.Contains(t, p.await(v1alpha1.CanaryFailed).Message, "before its fault started")
		},
		"deleted": func(t *testing.T, p *pair) { require.NoError(t, p.api.Delete(t.Context(), p.experiment)) },
		"suspended": func(t *testing.T, p *pair) {
			e := p.live()
			e.Spec.Suspend = true
			require.NoError(t, p.api.Update(t.Context(), e))
			until(t, func() bool { return p.live().Status.Canary == nil })
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := postgresPair(t, 1)
			p.create()
			p.run()
			p.await(v1alpha1.CanaryWriting)
			require.NotEmpty(t, p.rows(p.primary))
			test(t, p)
			until(t, func() bool { return len(p.rows(p.primary)) == 0 })
		})
	}
}

func TestPostgresDataOfAnEarlierCanaryIsRemoved(t *testing.T) {
	p := postgresPair(t, 1)
	psql(t, p.primary, table, "INSERT INTO "+table+" VALUES ('"+string(p.experiment.UID)+"', 1), ('other', 7)")
	p.experiment.Status.Canary = &v1alpha1.CanaryStatus{Phase: v1alpha1.CanaryWriting}
	p.create()
	p.run()
	require.Contains(t, p.await(v1alpha1.CanaryFailed).Message, "the canary restarted")
	until(t, func() bool { return len(p.rows(p.primary)) == 1 })
	require.Equal(t, []string{"7"}, p.rows(p.primary))
}

func TestPostgresRejectsAWrongPasswordOnce(t *testing.T) {
	p := postgresPair(t, 1)
	p.secret.Data["password"] = []byte("wrong")
	p.create()
	p.run()
	require.Contains(t, p.await(v1alpha1.CanaryFailed).Message, "password authentication failed")
	require.Equal(t, 1, strings.Count(p.primary.Log(), "password authentication failed"))
}

func TestPostgresTableIsCreatedInAnOwnedDatabase(t *testing.T) {
	p := postgresPair(t, 1)
	query(t, p.primary, "CREATE DATABASE app OWNER mooring_canary")
	p.experiment.Spec.Canary.Database = "app"
	p.begin()
	p.endFault()
	status := p.await(v1alpha1.CanaryCompleted)
	require.Zero(t, status.LostCommits.Count)
	require.Positive(t, status.Latency.Before.Commits)
}

// writeCertificate writes a self-signed server.crt and its server.key for PostgreSQL, and returns the certificate.
func writeCertificate(t *testing.T, dir string) []byte {
	web := httptest.NewTLSServer(nil) // only for its certificate
	web.Close()
	key, err := x509.MarshalPKCS8PrivateKey(web.TLS.Certificates[0].PrivateKey)
	require.NoError(t, err)
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw})
	for name, content := range map[string][]byte{
		"server.crt": certificate, "server.key": pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}),
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
		dbserver.Run(t, "chown", "postgres", filepath.Join(dir, name))
	}
	return certificate
}

func TestPostgresOverTLS(t *testing.T) {
	p := postgresPair(t, 1)
	certificate := writeCertificate(t, p.primary.Dir)
	psql(t, p.primary, "postgres", "ALTER SYSTEM SET ssl = on; SELECT pg_reload_conf();")
	p.secret.Data["ca.crt"] = certificate
	p.experiment.Spec.Canary.TLS = v1alpha1.ProbeTLSVerifyCA
	p.begin()
	require.Equal(t, "t", query(t, p.primary, "SELECT bool_and(ssl) FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) "+
		"WHERE usename = 'mooring_canary'"))

	stranger := &login{tls: verifyCA(x509.NewCertPool())}
	_, err := openPostgres(t.Context(), stranger, dialer(hostPort(p.primary.Address, int32(p.primary.Port)), ignoreLoginEvents))
	require.ErrorIs(t, err, errDenied)
	require.ErrorContains(t, err, "unknown authority")
}

func TestPostgresUsesTLSByDefault(t *testing.T) {
	p := postgresPair(t, 1)
	writeCertificate(t, p.primary.Dir)
	psql(t, p.primary, "postgres", "ALTER SYSTEM SET ssl = on; SELECT pg_reload_conf();")
	until(t, func() bool { return query(t, p.primary, "SHOW ssl") == "on" })

	p.begin()
	require.Equal(t, "t", query(t, p.primary, "SELECT bool_and(ssl) FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) "+
		"WHERE usename = 'mooring_canary'"))
}
