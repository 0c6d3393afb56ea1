//go:build scenario

package scenarios

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestCopiesAndVoters(t *testing.T) {
	testbed.Run(t, testbed.Options{CPU: "32", Memory: "64Gi"}, func(b *testbed.Bed) {
		b.Probe("default")
		b.Together(map[string]func(*testbed.Bed){
			"replica-cannot-sync": replicaCannotSync,
			"new-shards":          newShardsDoNotVote,
			"postgresql":          postgresReplicaStops,
		})
	})
}

// A replica with an outdated password for its primary has never received any data.
func replicaCannotSync(b *testbed.Bed) {
	d := b.RedisCluster("wallet", testbed.Layout{})
	primary := d.Shards[2][0]
	replica := joinRedisCluster(b, "wallet", 3, d)
	primary.Query("SET {a} 1")
	replica.Query("CONFIG SET masterauth outdated")
	replica.Await("^OK", "CLUSTER REPLICATE "+primary.Query("CLUSTER MYID"))
	b.Kubectl("mooring", "adopt", "wallet", "--apply", "--allow-chaos", "--probe-secret=probe-default")
	awaitCopies(b, "wallet", "current current current empty")
	rejectsFreeze(b, "wallet", "wallet-3 has not received any data", primary.Name)
	b.Admin().Await("(?m)^WARNING.*wallet-3 cannot take over", "mooring", "diagnose", "--policy=wallet")

	replica.Query(`CONFIG SET masterauth ""`)
	replica.Await("^1$", "DBSIZE")
	awaitCopies(b, "wallet", "current current current current")
	awaitFreezePlan(b, "wallet", primary.Name, planned)
	incidents := testbed.Get[v1alpha1.DatabasePolicy](b, "wallet").Status.Incidents
	require.Len(b.T, incidents, 1)
	assert.NotNil(b.T, incidents[0].Until)
}

// Primaries without slots do not vote, so two of the three others are still a majority.
func newShardsDoNotVote(b *testbed.Bed) {
	d := b.RedisCluster("basket", testbed.Layout{Replicas: 1})
	joinRedisCluster(b, "basket", 6, d)
	joinRedisCluster(b, "basket", 7, d)
	b.Kubectl("mooring", "adopt", "basket", "--apply", "--allow-chaos", "--probe-secret=probe-default")
	awaitCopies(b, "basket", strings.Repeat("current ", 6)+"no-data no-data")
	rejectsFreeze(b, "basket", "3 primaries", "basket-0", "basket-1")
	awaitFreezePlan(b, "basket", "basket-0", planned)
	b.Kubectl("patch", "databasepolicy/basket", "--type=merge", `-p={"spec":{"chaos":{"maxAffected":2}}}`)
	rejectsFreeze(b, "basket", "spec.chaos.allowQuorumLoss", "basket-0", "basket-1")
	assert.Empty(b.T, testbed.Get[v1alpha1.DatabasePolicy](b, "basket").Status.Incidents)
}

func postgresReplicaStops(b *testbed.Bed) {
	primary := b.Postgres("ledger-0", testbed.Spec{})
	replica := b.PostgresReplica("ledger-1", primary, testbed.Spec{})
	const limits = "engine: postgresql, clusterLabel: app, chaos: {allow: true, maxAffected: 1}"
	b.Policy("ledger", limits)
	awaitFreezePlan(b, "ledger", primary.Name, "no other member is confirmed.*spec.probe")
	b.Policy("ledger", limits+", "+b.Probe("postgres"))
	awaitCopies(b, "ledger", "current current")
	awaitFreezePlan(b, "ledger", primary.Name, planned)

	replica.Query("ALTER SYSTEM SET primary_conninfo = ''")
	replica.Query("SELECT pg_reload_conf()")
	awaitCopies(b, "ledger", "current stopped")
	rejectsFreeze(b, "ledger", "ledger-1 does not replicate", primary.Name)
	awaitFreezePlan(b, "ledger", replica.Name, planned)

	replica.Query("SELECT pg_promote()")
	awaitCopies(b, "ledger", "diverged diverged")
	assert.Equal(b.T, v1alpha1.ShardTwoPrimaries, testbed.Get[v1alpha1.DatabasePolicy](b, "ledger").Status.ShardStates[0].State)
	rejectsFreeze(b, "ledger", "two primaries", primary.Name)
}

// joinRedisCluster adds a primary without slots.
func joinRedisCluster(b *testbed.Bed, name string, index int, d *testbed.Sharded) *testbed.Database {
	db := b.RedisClusterMember(name, fmt.Sprint(name, "-", index), testbed.Spec{Labels: map[string]string{"app": name}})
	db.Await("^OK", "CLUSTER MEET "+d.Shards[0][0].IP()+" 6379")
	db.Await("cluster_state:ok", "CLUSTER INFO")
	return db
}

// awaitCopies waits for the stored copy states of the pods POLICY-0, POLICY-1 and so on.
func awaitCopies(b *testbed.Bed, policy, states string) {
	want := map[string]string{}
	for i, state := range strings.Fields(states) {
		want[fmt.Sprint(policy, "-", i)] = state
	}

	b.Eventually(fmt.Sprintf("the copies of %s are %s", policy, states), func(c *assert.CollectT) {
		got := map[string]string{}
		for _, shard := range testbed.Get[v1alpha1.DatabasePolicy](b, policy).Status.ShardStates {
			assert.NotEmpty(c, shard.Name)
			for _, m := range shard.Members {
				got[m.Pod] = string(m.Copy)
			}
		}
		assert.Equal(c, want, got)
	})
}

func planFreeze(b *testbed.Bed, policy string, pods []string) (string, error) {
	return b.Admin().Try("mooring", "chaos", "run", "--dry-run", "--fault=freeze", "--duration=25s", "--policy", policy,
		"--pods", strings.Join(pods, ","), fmt.Sprint("--count=", len(pods)))
}

func rejectsFreeze(b *testbed.Bed, policy, reason string, pods ...string) {
	b.T.Helper()
	out, err := planFreeze(b, policy, pods)
	require.Error(b.T, err, out)
	assert.Contains(b.T, out, reason)
	b.T.Log(out)
}
