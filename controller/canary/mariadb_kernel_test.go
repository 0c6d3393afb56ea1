//go:build kernel

package canary

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/bpf/kerneltest"
	"github.com/mooring-dev/mooring/bpf/kerneltest/dbserver"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

func startMariaDB(t *testing.T, i, port int, args ...string) *dbserver.Server {
	s := running(t)(dbserver.StartMariaDB(t.Context(), instanceOptions(t, i, port, args...)))
	query(t, s, "SET sql_log_bin = 0; FLUSH PRIVILEGES; CREATE USER root; GRANT ALL ON *.* TO root WITH GRANT OPTION")
	return s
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
	p.rows = func(s *dbserver.Server) []string {
		return strings.Fields(query(t, s, "SELECT number FROM mooring_canary.mooring_canary"))
	}
	p.promote = func() { query(t, replica, "STOP REPLICA; RESET REPLICA ALL") }
	return p
}

func mariaDBPair(t *testing.T) *pair {
	t.Parallel()
	port := int(kerneltest.Port(t))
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

func TestMariaDBLoginThatBypassesReadOnlyIsRejected(t *testing.T) {
	t.Parallel()
	s := startMariaDB(t, 0, int(kerneltest.Port(t)))
	query(t, s, setupScript(t, "mariadb.sql")+"GRANT READ_ONLY ADMIN ON *.* TO mooring_canary")
	d := newDrill(t, "mariadb", 1, s.Port, newProxy(t, s).port)
	d.create()
	d.run()
	require.Contains(t, d.await(v1alpha1.CanaryFailed).Message, "the login has READ_ONLY ADMIN")
}

func TestGaleraHasNoSplitBrainVerdict(t *testing.T) {
	t.Parallel()
	s := startMariaDB(t, 0, int(kerneltest.Port(t)),
		"--wsrep-on=ON", "--wsrep-provider=/usr/lib/galera/libgalera_smm.so", "--wsrep-cluster-address=gcomm://",
		"--wsrep-node-address=127.0.0.1", "--binlog-format=ROW",
		fmt.Sprintf("--wsrep-provider-options=gcache.size=4M;gmcast.listen_addr=tcp://127.0.0.1:%d", kerneltest.Port(t)))
	query(t, s, setupScript(t, "mariadb.sql"))
	d := newDrill(t, "mariadb", 1, s.Port, newProxy(t, s).port)
	d.begin()
	d.endFault()
	status := d.await(v1alpha1.CanaryCompleted)
	require.Nil(t, status.SplitBrain)
	require.NotContains(t, status.Message, "split brain")
	require.Zero(t, status.LostCommits.Count)
}
