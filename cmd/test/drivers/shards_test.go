//go:build drivers

package drivers

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

// mongoCommands connects to a server, and returns a function that runs a command in extended JSON.
func mongoCommands(t *testing.T, s *dbserver.Server) func(db, format string, args ...any) error {
	client, err := mongo.Connect(options.Client().SetHosts([]string{fmt.Sprint("127.0.0.1:", s.Port)}).SetDirect(true))
	require.NoError(t, err)
	t.Cleanup(func() { _ = client.Disconnect(t.Context()) })
	return func(db, format string, args ...any) error {
		var command bson.D
		if err := bson.UnmarshalExtJSON(fmt.Appendf(nil, format, args...), false, &command); err != nil {
			return err
		}
		return client.Database(db).RunCommand(t.Context(), command).Err()
	}
}

// startReplicaSet starts a replica set of one member, and returns its address.
func startReplicaSet(t *testing.T, tree, name, role string) string {
	s := startServer(t, mongodb, tree, name, role, "--replSet", name, "--setParameter", "shutdownTimeoutMillisForSignaledShutdown=0")
	require.NoError(t, mongoCommands(t, s)("admin",
		`{"replSetInitiate": {"_id": %q, "members": [{"_id": 0, "host": "127.0.0.1:%d"}]}}`, name, s.Port))
	return fmt.Sprintf("%s/127.0.0.1:%d", name, s.Port)
}

// limitCPU sets a cgroup's quota without the agent's knowledge, until the test ends.
func limitCPU(t *testing.T, cgroup, microseconds string) {
	file := "cpu.max"
	unlimited := "max"
	if kerneltest.CgroupV1() {
		file = "cpu.cfs_quota_us"
		unlimited = "-1"
	}
	file = kerneltest.CgroupFile(kerneltest.CgroupDir(cgroup), file)
	require.NoError(t, os.WriteFile(file, []byte(microseconds), 0))
	t.Cleanup(func() { assert.NoError(t, os.WriteFile(file, []byte(unlimited), 0)) })
}

func testShards(t *testing.T, tree, mongos string) {
	port := freePort(t)
	router := startListener(t, "/", "", port, mongos, "--bind_ip", "127.0.0.1", "--port", strconv.Itoa(port), "--nounixsocket",
		"--configdb", startReplicaSet(t, tree, "config", "--configsvr"),
		"--setParameter", "mongosShutdownTimeoutMillisForSignaledShutdown=0")
	run := mongoCommands(t, router)
	for _, name := range []string{"shard-a", "shard-b"} {
		require.NoError(t, run("admin", `{"addShard": %q}`, startReplicaSet(t, tree, name, "--shardsvr")))
	}
	require.NoError(t, run("admin", `{"shardCollection": "shop.orders", "key": {"_id": "hashed"}}`))
	require.NoError(t, run("shop", `{"insert": "orders", "documents": [%s{}]}`, strings.Repeat(`{"note": "a"},`, 4000)))
	a := startAgent(t)
	id := a.await(t, router)

	var done atomic.Bool
	var running sync.WaitGroup
	defer func() { done.Store(true); running.Wait() }()
	running.Go(func() {
		for !done.Load() && assert.NoError(t, run("shop", `{"find": "orders", "filter": {"note": "hush"}}`)) {
			time.Sleep(30 * time.Millisecond)
		}
	})
	awaitExplanation(t, a, id, "the slowest is")
	require.NotContains(t, findings(t, a, id), "slow-shard")

	limitCPU(t, cgroupOf("shard-b"), "2000")
	slow := filepath.Base(cgroupOf("shard-b"))
	awaitExplanation(t, a, id, "data node "+slow+" is", "the slowest is "+slow, slow+": throttled")
	kinds := findings(t, a, id)
	assert.Equal(t, "slow-shard", kinds[0])
	assert.NotContains(t, kinds, "pool-exhausted")
}
