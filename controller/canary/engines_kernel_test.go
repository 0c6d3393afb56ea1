//go:build kernel && engines

package canary

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/bpf/kerneltest"
	"github.com/mooring-dev/mooring/bpf/kerneltest/dbserver"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

func TestMySQLLosesAsynchronousCommits(t *testing.T) {
	t.Parallel()
	port := int(kerneltest.Port(t))
	start := func(i int, id string) *dbserver.Server {
		return running(t)(dbserver.StartMySQL(t.Context(), "8.4", instanceOptions(t, i, port, "--server-id="+id)))
	}
	mysqlPair(t, "mysql", start(0, "1"), start(1, "2"), "CHANGE REPLICATION SOURCE TO SOURCE_HOST='127.0.0.1', "+
		"SOURCE_PORT=%d, SOURCE_USER='root', GET_SOURCE_PUBLIC_KEY=1").checkAsynchronousLoss()
}

func TestMongoDBLosesNoMajorityCommitInAnElection(t *testing.T) {
	t.Parallel()
	port := int(kerneltest.Port(t))
	var clients []*mongo.Client
	var members bson.A
	for i := range 2 {
		running(t)(dbserver.StartMongoDB(t.Context(), "8", instanceOptions(t, i, port, "--replSet", "rs",
			"--setParameter", "shutdownTimeoutMillisForSignaledShutdown=0")))
		host := hostPort(podIP(i), int32(port))
		c, err := mongo.Connect(options.Client().SetHosts([]string{host}).SetDirect(true))
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, c.Disconnect(context.Background())) })
		clients, members = append(clients, c), append(members, bson.M{"_id": i, "host": host})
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
		return admin(0, bson.E{Key: "createUser", Value: "mooring_canary"}, bson.E{Key: "pwd", Value: "choose one"},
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
	require.Empty(t, status.SplitBrain.Periods)
	require.Contains(t, steps(status.Timeline), "Promotion pg-1")
	left, err := clients[1].Database(table).Collection(table).CountDocuments(t.Context(), bson.M{})
	require.NoError(t, err)
	require.Zero(t, left)

	d = headless()
	d.secret.Data["password"] = []byte("wrong")
	d.create()
	d.canary.lookup = lookup
	d.run()
	require.Contains(t, d.await(v1alpha1.CanaryFailed).Message, "AuthenticationFailed")
}
