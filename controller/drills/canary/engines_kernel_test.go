//go:build kernel && engines

package canary

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestMySQLLosesAsynchronousCommits(t *testing.T) {
	t.Parallel()
	port := int(dbserver.Port(t))
	start := func(i int, id string) *dbserver.Server {
		return running(t)(dbserver.StartMySQL(t.Context(), "8.4", instanceOptions(t, i, port, "--server-id="+id)))
	}
	mysqlPair(t, "mysql", start(0, "1"), start(1, "2"), "CHANGE REPLICATION SOURCE TO SOURCE_HOST='127.0.0.1', "+
		"SOURCE_PORT=%d, SOURCE_USER='root', GET_SOURCE_PUBLIC_KEY=1").checkAsynchronousLoss()
}

// groupPair returns the two members of a replication group. The Service leads to the primary.
func groupPair(t *testing.T) *pair {
	t.Parallel()
	port := int(dbserver.Port(t))
	seeds := []string{hostPort("127.0.0.1", int32(dbserver.Port(t))), hostPort("127.0.0.1", int32(dbserver.Port(t)))}
	start := func(i int) *dbserver.Server {
		s := running(t)(dbserver.StartMySQL(t.Context(), "8.4", instanceOptions(t, i, port,
			fmt.Sprint("--server-id=", i+1), "--gtid-mode=ON", "--enforce-gtid-consistency=ON", "--report-host="+podIP(i),
			"--plugin-load-add=group_replication.so", "--group-replication-group-name=aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa",
			"--group-replication-start-on-boot=OFF", "--group-replication-local-address="+seeds[i],
			"--group-replication-group-seeds="+strings.Join(seeds, ","), "--group-replication-ip-allowlist=127.0.0.0/8",
			"--group-replication-recovery-get-public-key=ON", "--group-replication-member-expel-timeout=600")))
		query(t, s, "SET sql_log_bin = 0; CREATE USER r IDENTIFIED BY 'r'; "+
			"GRANT REPLICATION SLAVE, CONNECTION_ADMIN, BACKUP_ADMIN, GROUP_REPLICATION_STREAM ON *.* TO r")
		return s
	}
	p := &pair{primary: start(0), replica: start(1)}
	p.front = newProxy(t, p.primary)
	p.link = newProxy(t, nil)
	p.drill = newDrill(t, "mysql", 2, port, p.front.port)
	p.rows = mysqlRows(t)
	query(t, p.primary, "SET GLOBAL group_replication_bootstrap_group = ON; "+joinGroup+
		"; SET GLOBAL group_replication_bootstrap_group = OFF")
	until(t, func() bool { return query(t, p.primary, "SELECT @@read_only") == "0" })
	query(t, p.primary, setupScript(t, "mysql.sql"))
	p.joinGroup()
	return p
}

const joinGroup = "START GROUP_REPLICATION USER = 'r', PASSWORD = 'r'"

func (p *pair) joinGroup() {
	query(p.t, p.replica, joinGroup)
	until(p.t, func() bool {
		return query(p.t, p.replica,
			"SELECT COUNT(*) FROM performance_schema.replication_group_members WHERE MEMBER_STATE = 'ONLINE'") == "2"
	})
}

func TestGroupReplication(t *testing.T) {
	p := groupPair(t)
	next := func() { p.drill = newDrill(t, "mysql", 2, p.primary.Port, p.front.port) }

	t.Log("a member outside the group gets no commit, directly or through the Service")
	p.begin()
	// This is the state after a restart, if the configuration does not set read_only.
	query(t, p.replica, "STOP GROUP_REPLICATION; SET GLOBAL read_only = OFF")
	p.front.lead(p.replica)
	p.front.awaitLogins(t)
	p.front.lead(p.primary)
	require.Equal(t, "0", query(t, p.replica, "SELECT LOCATE(@@server_uuid, @@gtid_executed)"))
	p.joinGroup()
	p.endFault()
	status := p.await(v1alpha1.CanaryCompleted)
	require.Contains(t, status.Message, "the Service led to a replica")
	require.Empty(t, status.SplitBrain.Periods)
	require.NotContains(t, steps(status.Timeline), "Promotion pg-1")

	t.Log("a login that cannot read the state of the group is rejected")
	const privilege = "SELECT ON performance_schema.replication_group_members"
	query(t, p.primary, "REVOKE "+privilege+" FROM mooring_canary")
	next()
	require.Contains(t, p.failure(), "SELECT command denied")
	query(t, p.primary, "GRANT "+privilege+" TO mooring_canary")
	query(t, p.replica, "SELECT WAIT_FOR_EXECUTED_GTID_SET('"+query(t, p.primary, "SELECT @@gtid_executed")+"', 180)")

	t.Log("an election loses no commit")
	next()
	canary, _ := p.measureLoss(0, func() {
		query(t, p.primary, "SELECT group_replication_set_as_primary('"+query(t, p.replica, "SELECT @@server_uuid")+"')")
	})
	require.Equal(t, v1alpha1.ReplicationSynchronous, canary.Replication)
}

func TestMongoDBLosesNoMajorityCommitInAnElection(t *testing.T) {
	t.Parallel()
	port := int(dbserver.Port(t))
	var clients []*mongo.Client
	var members bson.A
	for i := range 2 {
		running(t)(dbserver.StartMongoDB(t.Context(), "8", instanceOptions(t, i, port, "--replSet", "rs",
			"--setParameter", "shutdownTimeoutMillisForSignaledShutdown=0")))
		host := hostPort(podIP(i), int32(port))
		c, err := mongo.Connect(options.Client().SetHosts([]string{host}).SetDirect(true))
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, c.Disconnect(context.Background())) })
		clients = append(clients, c)
		members = append(members, bson.M{"_id": i, "host": host})
	}
	admin := func(i int, command ...bson.E) error {
		return clients[i].Database("admin").RunCommand(t.Context(), bson.D(command)).Err()
	}
	// With so long an election timeout, only the test changes the primary.
	require.NoError(t, admin(0, bson.E{Key: "replSetInitiate", Value: bson.M{
		"_id": "rs", "members": members, "settings": bson.M{"electionTimeoutMillis": 600_000},
	}}))
	stepUp := func(i int) {
		until(t, func() bool { return admin(i, bson.E{Key: "replSetStepUp", Value: 1}) == nil })
	}
	stepUp(0)
	until(t, func() bool {
		return admin(0, bson.E{Key: "createUser", Value: "mooring_canary"}, bson.E{Key: "pwd", Value: "own secret"},
			bson.E{Key: "roles", Value: bson.A{bson.M{"role": "readWrite", "db": table}}}) == nil
	})
	headless := func() *drill {
		d := newDrill(t, "mongodb", 2, port, port)
		d.service.Spec.ClusterIP = corev1.ClusterIPNone
		return d
	}
	// The name leads to the secondary at first, which has to redirect the canary.
	lookup := func(_ context.Context, host string) ([]string, error) {
		return map[string][]string{"rw.db.svc": {podIP(1)}}[host], nil
	}

	d := headless()
	d.create()
	d.canary.lookup = lookup
	d.begin()
	stepUp(1)
	d.endFault()
	status := d.await(v1alpha1.CanaryCompleted)
	require.NotNil(t, status.LostCommits, status.Message)
	require.Zero(t, status.LostCommits.Count)
	require.Equal(t, v1alpha1.ReplicationSynchronous, status.LostCommits.Replication, status.LostCommits.Evidence)
	require.Empty(t, status.SplitBrain.Periods)
	require.Contains(t, steps(status.Timeline), "Promotion pg-1")
	left, err := clients[1].Database(table).Collection(table).CountDocuments(t.Context(), bson.M{})
	require.NoError(t, err)
	require.Zero(t, left)

	require.NoError(t, admin(1, bson.E{Key: "setDefaultRWConcern", Value: 1}, bson.E{Key: "defaultWriteConcern", Value: bson.M{"w": 1}}))
	s, err := openMongoDB(t.Context(), &login{database: table}, dialer(hostPort(podIP(1), int32(port)), ignoreLoginEvents))
	require.NoError(t, err)
	defer s.close()
	got, err := s.durability(t.Context())
	require.NoError(t, err)
	require.Equal(t, durability{v1alpha1.ReplicationAsynchronous, "the default write concern is w: 1"}, got)

	d = headless()
	d.secret.Data["password"] = []byte("wrong")
	d.create()
	d.canary.lookup = lookup
	d.run()
	require.Contains(t, d.await(v1alpha1.CanaryFailed).Message, "AuthenticationFailed")
}
