//go:build scenario

package scenarios

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// rtoTolerance is how far a report may be from a client, in addition to the client's gaps without a fault.
const rtoTolerance = time.Second

var withCanary = testbed.Options{Nodes: 3, Alone: true, InstallFlags: []string{"--canary"}}

func TestDistributedShardsFromProbes(t *testing.T) {
	testbed.Run(t, withCanary, func(b *testbed.Bed) {
		b.Probe("default")
		canarySecret(b, "")
		b.Together(map[string]func(*testbed.Bed){
			"shard-outage-report": func(b *testbed.Bed) { redisShardOutage(b, "cart") },
			"shard-outage-canary": func(b *testbed.Bed) { redisShardOutage(b, "till", "--canary=till", "--canary-secret=canary") },
			"copies-on-one-node":  copiesOnOneNode,
			"postgresql":          postgresShardsWithoutLabels,
		})
	})
}

// A primary is frozen until its replica takes over. The other primaries respond throughout.
func redisShardOutage(b *testbed.Bed, name string, flags ...string) {
	d := adoptRedisCluster(b, name, nil)
	b.Service(name, 6379, map[string]string{"app": name})
	primary := d.Shards[1][0]
	replica := d.Shards[1][1]
	assert.Regexp(b.T, `shared-node +\d+ +passed`, b.Kubectl("mooring", "inspect", "--policy", name, "-o", "wide"))
	out, err := freezePods(b, name+"-both", name, primary.Name+","+replica.Name, "--count=2", "--duration=5s")
	assert.Error(b.T, err)
	assert.Contains(b.T, out, "never the last")

	// One client for each copy, so that no timeout adds to the outage. Only the primary's writes succeed.
	writes := &writeGaps{}
	for _, db := range d.Shards[1] {
		conn, err := net.Dial("tcp", db.Address())
		require.NoError(b.T, err)
		defer conn.Close()
		replies := bufio.NewScanner(conn)
		go writes.repeat(b, func() bool {
			fmt.Fprint(conn, "*2\r\n$4\r\nINCR\r\n$3\r\n{c}\r\n")
			return replies.Scan() && strings.HasPrefix(replies.Text(), ":")
		})
	}
	out, err = freezePods(b, name, name, primary.Name, append(flags, "--duration=25s")...)
	assert.NoError(b.T, err, out)
	requireRecoveryTime(b, name, primary.Name, writes, len(flags) > 0)
	replica.Await("role:master", "INFO replication")
	awaitShards(b, name, d.Shards)
}

func copiesOnOneNode(b *testbed.Bed) {
	d := adoptRedisCluster(b, "quote", func(shard, _ int, s *testbed.Spec) {
		if shard == 2 {
			s.Node = testbed.Node2
		}
	})
	assert.Regexp(b.T, `shared-node +\d+ +failed.*quote-2, quote-5`, b.Kubectl("mooring", "inspect", "--policy=quote", "-o", "wide"))
	assert.NotRegexp(b.T, `(?s)quote-[012].*Verified.*quote-[345].*Resizing`, resizeAndWatch(b, "quote", "--cpu=600m"))
	for _, db := range d.Members() {
		assert.EqualValues(b.T, 600, db.Millicores(), db.Name)
	}
}

func postgresShardsWithoutLabels(b *testbed.Bed) {
	first := b.Postgres("ledger-0", testbed.Spec{})
	second := b.Postgres("ledger-1", testbed.Spec{})
	replica := b.PostgresReplica("ledger-2", second, testbed.Spec{})
	b.Policy("ledger", "engine: postgresql, "+b.Probe("postgres"))
	awaitShards(b, "ledger", [][]*testbed.Database{{first}, {second, replica}})
}

// The canary writes through mongos, to a database that one shard stores.
func TestDistributedShardDrillOfMongoDB(t *testing.T) {
	testbed.Run(t, withCanary, func(b *testbed.Bed) {
		d := b.ShardedMongoDB("orders", testbed.Layout{Replicas: 1})
		primary := d.Shards[1][0]
		replica := d.Shards[1][1]
		for _, db := range []*testbed.Database{d.Gateway, d.Shards[0][0], primary} {
			db.Query(`{"createUser": "mooring", "pwd": "any", "roles": ["clusterMonitor"]}`)
		}
		d.Gateway.Query(`{"enableSharding": "shop", "primaryShard": "rs1"}`)
		b.Probe("mooring")
		b.Kubectl("mooring", "adopt", "orders", "--apply", "--allow-chaos", "--probe-secret=probe-mooring")
		b.Kubectl("patch", "databasepolicy/orders", "--type=merge", `-p={"spec":{"chaos":{"maxAffected":1,"allowQuorumLoss":true}}}`)
		b.Admin().Await("^cfg rs0 rs0 rs1 rs1$", "get", "databasepolicy/orders", "-o=jsonpath={.status.instances[*].shard}")
		for _, db := range d.Members() {
			awaitMetric(b, fmt.Sprintf(`mooring_instance_info\{.*pod=%q,policy="\w`, db.Name))
		}
		awaitFreezePlan(b, "orders", replica.Name, "write concern")
		b.Service("mongos", 27017, map[string]string{"app.kubernetes.io/component": "mongos"})
		canarySecret(b, "mooring.dev/canary-services: mongos")
		flags := []string{"--duration=6s", "--canary=mongos", "--canary-secret=canary", "--canary-database=shop"}

		out, err := freezePods(b, "elsewhere", "orders", d.Shards[0][0].Name, flags...)
		assert.Error(b.T, err)
		assert.Contains(b.T, out, "do not reach the shard under test")

		client := d.Gateway.MongoClient()
		writes := &writeGaps{}
		defer client.Disconnect(b.T.Context())
		go writes.repeat(b, func() bool {
			_, err := client.Database("shop").Collection("account").InsertOne(b.T.Context(), bson.M{})
			return err == nil
		})
		out, err = freezePods(b, "drill", "orders", primary.Name, append(flags, "--canary-max-write-rate=10")...)
		assert.NoError(b.T, err, out)
		requireRecoveryTime(b, "drill", "rs1", writes, true)
		b.Eventually("the replica reports its set", func(c *assert.CollectT) {
			out, err := b.CtlOn(replica.Node(), "instances", "-o", "json")
			assert.NoError(c, err)
			assert.Regexp(c, `"group":\s*"rs1"`, out)
		})
	})
}

func adoptRedisCluster(b *testbed.Bed, name string, member func(shard, index int, s *testbed.Spec)) *testbed.Sharded {
	spec := testbed.Spec{CPU: "500m", Args: "--cluster-node-timeout 10000"}
	d := b.RedisCluster(name, testbed.Layout{Spec: spec, Replicas: 1, Member: member})
	b.Kubectl("mooring", "adopt", name, "--apply", "--allow-chaos", "--probe-secret=probe-default")
	awaitShards(b, name, d.Shards)
	return d
}

// awaitShards waits until each pod has a role, and is in the shard that is named after its first primary.
func awaitShards(b *testbed.Bed, policy string, shards [][]*testbed.Database) {
	want := map[string]string{}
	for _, copies := range shards {
		for _, db := range copies {
			want[db.Name] = copies[0].Name
		}
	}

	b.Eventually("the shards of "+policy+" are known", func(c *assert.CollectT) {
		got := map[string]string{}
		for _, in := range testbed.Get[v1alpha1.DatabasePolicy](b, policy).Status.Instances {
			assert.NotEmpty(c, in.Role, in.Pod)
			got[in.Pod] = in.Shard
		}
		assert.Equal(c, want, got)
	})
}

// canarySecret creates the Secret "canary" for servers without authentication.
func canarySecret(b *testbed.Bed, annotations string) {
	b.Apply(`{apiVersion: v1, kind: Secret, metadata: {name: canary, annotations: {` + annotations + `}},
	stringData: {username: "", password: ""}}`)
	b.Kubectl("create", "role", "canary", "--verb=get", "--resource=secrets", "--resource-name=canary")
	b.Kubectl("create", "rolebinding", "canary", "--role=canary", "--serviceaccount=mooring-system:mooring-canary")
}

func freezePods(b *testbed.Bed, name, policy, pods string, flags ...string) (string, error) {
	command := []string{"mooring", "chaos", "run", "--watch", "--fault=freeze", "--name", name, "--policy", policy, "--pods", pods}
	return b.Admin().Try(append(command, flags...)...)
}

// writeGaps records the times between a client's successful writes.
type writeGaps struct {
	mu   sync.Mutex
	last time.Time
	gaps []time.Duration
}

func (w *writeGaps) repeat(b *testbed.Bed, write func() bool) {
	for ; b.T.Context().Err() == nil; time.Sleep(50 * time.Millisecond) {
		if write() {
			w.mu.Lock()
			w.gaps = append(w.gaps, time.Since(cmp.Or(w.last, time.Now())))
			w.last = time.Now()
			w.mu.Unlock()
		}
	}
}

// longest returns the outage, and the next longest gap, which shows how exact the machine lets a client be.
func (w *writeGaps) longest() (outage, noise time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, gap := range w.gaps {
		outage, noise = max(outage, gap), max(noise, min(outage, gap))
	}
	return outage, noise
}

func requireRecoveryTime(b *testbed.Bed, experiment, shard string, writes *writeGaps, byCanary bool) {
	b.Until("the report exists", func() bool { return testbed.Get[v1alpha1.ChaosExperiment](b, experiment).Status.Report != "" })
	b.T.Log(b.Kubectl("mooring", "chaos", "report", experiment))
	var report struct {
		Clusters []struct {
			Shard        string
			RecoveryTime struct {
				Seconds  float64
				Measured bool
			}
		}
	}
	require.NoError(b.T, json.Unmarshal([]byte(b.Kubectl("mooring", "chaos", "report", experiment, "-o", "json")), &report))
	require.Len(b.T, report.Clusters, 1)
	rto := report.Clusters[0].RecoveryTime
	outage, noise := writes.longest()
	b.T.Logf("RTO %.2f s; the client saw %v, and otherwise at most %v", rto.Seconds, outage, noise)
	assert.Equal(b.T, shard, report.Clusters[0].Shard)
	assert.Equal(b.T, byCanary, rto.Measured)
	assert.Greater(b.T, outage, 5*time.Second)
	assert.InDelta(b.T, outage.Seconds(), rto.Seconds, (rtoTolerance + noise).Seconds())
}
