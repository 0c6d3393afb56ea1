//go:build kernel

package canary

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func startMariaDB(t *testing.T, i, port int, args ...string) *dbserver.Server {
	s := running(t)(dbserver.StartMariaDB(t.Context(), instanceOptions(t, i, port, args...)))
	query(t, s, "SET sql_log_bin = 0; FLUSH PRIVILEGES; CREATE USER root; GRANT ALL ON *.* TO root WITH GRANT OPTION")
	return s
}

func mysqlRows(t *testing.T) func(*dbserver.Server) []string {
	return func(s *dbserver.Server) []string {
		return strings.Fields(query(t, s, "SELECT number FROM mooring_canary.mooring_canary"))
	}
}

// mysqlPair completes a pair whose replica is not read-only, so that only the canary's own check protects it.
func mysqlPair(t *testing.T, engine v1alpha1.Engine, primary, replica *dbserver.Server, follow string) *pair {
	p := &pair{primary: primary, replica: replica, front: newProxy(t, primary), link: newProxy(t, primary)}
	query(t, replica, fmt.Sprintf(follow, p.link.port)+"; START REPLICA")
	query(t, primary, setupScript(t, string(engine)+".sql"))
	until(t, func() bool {
		out, _ := replica.Query(t.Context(), "SHOW GRANTS FOR mooring_canary") // fails until the user is replicated
		return strings.Contains(out, "GRANT SELECT") && !strings.Contains(out, "GRANT USAGE")
	})
	p.drill = newDrill(t, engine, 2, primary.Port, p.front.port)
	p.rows = mysqlRows(t)
	p.promote = func() { query(t, replica, "STOP REPLICA; RESET REPLICA ALL") }
	return p
}

func mariaDBPair(t *testing.T) *pair {
	t.Parallel()
	port := int(dbserver.Port(t))
	primary := startMariaDB(t, 0, port, "--server-id=1", "--log-bin=log")
	replica := startMariaDB(t, 1, port, "--server-id=2", "--log-bin=log")
	return mysqlPair(t, "mariadb", primary, replica,
		"CHANGE MASTER TO MASTER_HOST='127.0.0.1', MASTER_PORT=%d, MASTER_USER='root'")
}

func TestMariaDBLosesAsynchronousCommits(t *testing.T) { mariaDBPair(t).checkAsynchronousLoss() }

func TestMariaDBWithASecondPrimaryGetsNoErrantTransaction(t *testing.T) {
	p := mariaDBPair(t)
	p.checkSplitBrain()
	require.Empty(t, query(t, p.replica, "SELECT @@gtid_binlog_pos"))
}

func TestMariaDBReplicaBehindTheServiceGetsNoErrantTransaction(t *testing.T) {
	p := mariaDBPair(t)
	p.begin()
	p.visitReplica()
	require.Empty(t, query(t, p.replica, "SELECT @@gtid_binlog_pos"))
}

func TestMariaDBGetsNoCommitAfterItBecomesAReplica(t *testing.T) {
	p := mariaDBPair(t)
	p.begin()
	// The canary's session stays open, and nothing sets read_only.
	query(t, p.primary, fmt.Sprintf("CHANGE MASTER TO MASTER_HOST='127.0.0.1', MASTER_PORT=%d; START REPLICA", newProxy(t, nil).port))
	p.front.awaitLogins(t)
	position := query(t, p.primary, "SELECT @@gtid_binlog_pos")
	p.front.awaitLogins(t)
	require.Equal(t, position, query(t, p.primary, "SELECT @@gtid_binlog_pos"))
	query(t, p.primary, "STOP REPLICA; RESET REPLICA ALL")
	p.endFault()
	require.Contains(t, p.await(v1alpha1.CanaryCompleted).Message, "the Service led to a replica")
}

func TestMariaDBReplicaWithStoppedThreadsGetsNoCommit(t *testing.T) {
	p := mariaDBPair(t)
	p.experiment.Spec.Canary.RecoveryTimeout = new(crdtypes.Duration("2s"))
	p.create()
	p.canary.timing.finish = time.Second
	p.begin()
	p.awaitWrites(p.replica, 1)
	query(t, p.replica, "STOP REPLICA")
	p.front.lead(p.replica)
	p.front.awaitLogins(t)
	p.endFault()
	status := p.await(v1alpha1.CanaryCompleted)
	require.Empty(t, query(t, p.replica, "SELECT @@gtid_binlog_pos"))
	require.Contains(t, status.Message, "the Service led to a replica")
	require.Nil(t, status.Downtime, "the server may have been promoted")
	p.front.lead(p.primary) // for the cleanup
}

func TestMariaDBWithSemisynchronousReplication(t *testing.T) {
	p := mariaDBPair(t)
	query(t, p.primary, "SET GLOBAL rpl_semi_sync_master_enabled = ON, GLOBAL rpl_semi_sync_master_timeout = 600000")
	query(t, p.replica, "STOP REPLICA; SET GLOBAL rpl_semi_sync_slave_enabled = ON; START REPLICA")
	until(t, func() bool {
		return strings.HasSuffix(query(t, p.primary, "SHOW STATUS LIKE 'Rpl_semi_sync_master_clients'"), "\t1")
	})
	// A primary that was promoted without RESET REPLICA ALL still has a source.
	query(t, p.primary, fmt.Sprintf("CHANGE MASTER TO MASTER_HOST='127.0.0.1', MASTER_PORT=%d", newProxy(t, nil).port))
	p.begin()
	// More rows than one batch of the cleanup.
	query(t, p.primary, "USE mooring_canary; INSERT INTO mooring_canary (experiment, number) "+
		"SELECT '"+string(p.experiment.UID)+"', seq FROM seq_100000_to_125000")
	p.endFault()
	require.Equal(t, v1alpha1.ReplicationSynchronous, p.await(v1alpha1.CanaryCompleted).LostCommits.Replication)
	require.Empty(t, p.rows(p.primary))
}

func TestMariaDBLoginThatBypassesReadOnlyIsRejected(t *testing.T) {
	t.Parallel()
	s := startMariaDB(t, 0, int(dbserver.Port(t)))
	query(t, s, setupScript(t, "mariadb.sql")+"GRANT READ_ONLY ADMIN ON *.* TO mooring_canary")
	d := newDrill(t, "mariadb", 1, s.Port, newProxy(t, s).port)
	d.create()
	d.run()
	require.Contains(t, d.await(v1alpha1.CanaryFailed).Message, "the login has READ_ONLY ADMIN")
}

func TestGaleraHasNoSplitBrainVerdict(t *testing.T) {
	t.Parallel()
	s := startMariaDB(t, 0, int(dbserver.Port(t)),
		"--wsrep-on=ON", "--wsrep-provider=/usr/lib/galera/libgalera_smm.so", "--wsrep-cluster-address=gcomm://",
		"--wsrep-node-address=127.0.0.1", "--binlog-format=ROW",
		fmt.Sprintf("--wsrep-provider-options=gcache.size=4M;gmcast.listen_addr=tcp://127.0.0.1:%d", dbserver.Port(t)))
	query(t, s, setupScript(t, "mariadb.sql"))
	d := newDrill(t, "mariadb", 1, s.Port, newProxy(t, s).port)
	d.begin()
	d.endFault()
	status := d.await(v1alpha1.CanaryCompleted)
	require.Nil(t, status.SplitBrain)
	require.NotContains(t, status.Message, "split brain")
	require.Zero(t, status.LostCommits.Count)
}
