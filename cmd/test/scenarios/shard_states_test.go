//go:build scenario

package scenarios

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/mooring-dev/mooring/cmd/test/kit/browser"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// One node has a primary of two Redis Clusters, of which only one fails over, and a server with an earlier incident.
// Meanwhile, a replica of a PostgreSQL shard is promoted beside its primary. With MOORING_TEST_LOGS, the test keeps
// pictures of the pages.
func TestShardStatesComeFirst(t *testing.T) {
	const doomed = testbed.Node4
	options := testbed.Options{Nodes: 4, AgentFlags: []string{"--history-min-free=0", "--node-size=40"}}
	testbed.Run(t, options, func(b *testbed.Bed) {
		b.Probe("default")
		promoted := startClaims(b)
		b.Postgres("loan-0", testbed.Spec{Node: doomed, CPU: "500m"})
		b.Policy("loan", "engine: postgresql")
		redisWithPrimaryOn(b, "healed", doomed)
		redisWithPrimaryOn(b, "broken", doomed).Shards[1][1].Query("CONFIG SET cluster-replica-no-failover yes")
		awaitCopies(b, "loan", "assumed")
		awaitVerdict(b, "claim", "OK  no problems found")
		assert.Empty(t, incidentKinds(b, "claim"))

		promoted.Query("SELECT pg_promote()")
		promoted.Pgbench(payout, "-R 5")
		b.LoseNode(doomed)
		b.Kubectl("delete", "pod", "loan-0", "--force", "--grace-period=0")
		b.Postgres("loan-0", testbed.Spec{Node: testbed.Node2, CPU: "500m"})

		awaitVerdict(b, "broken", "CRITICAL  shard broken-1 has no primary")
		awaitVerdict(b, "healed", "shard healed-1 has failed over from healed-1 to healed-4, and has no spare copy")
		awaitVerdict(b, "claim", "CRITICAL  shard south has two primaries: claim-2 and claim-3")
		for _, args := range [][]string{{"mooring", "instances"}, {"mooring", "incidents", "loan-0"}} {
			out, err := b.Admin().Try(args...)
			assert.Error(t, err, out)
			assert.Contains(t, fmt.Sprint(out, err), doomed)
		}
		assert.Regexp(t, "two-primaries .critical.", b.Kubectl("get", "events", "--field-selector=reason=FindingStarted"))
		browseShardStates(b)
	})
}

// redisWithPrimaryOn starts a Redis Cluster of which only the primary NAME-1 is on a node, with clients on the others.
func redisWithPrimaryOn(b *testbed.Bed, name, node string) *testbed.Sharded {
	nodes := []string{testbed.NodeName, node, testbed.Node3, testbed.Node2, testbed.Node3, testbed.NodeName}
	d := b.RedisCluster(name, testbed.Layout{
		Spec: testbed.Spec{CPU: "500m", Args: "--cluster-node-timeout 10000"}, Replicas: 1,
		Member: func(shard, index int, s *testbed.Spec) { s.Node = nodes[3*index+shard] },
	})
	b.Kubectl("mooring", "adopt", name, "--apply", "--probe-secret=probe-default")
	for shard, tag := range map[int]string{0: "b", 2: "a"} {
		sendEvery(b, d.Shards[shard][0], 50*time.Millisecond, "INCR {"+tag+"}%d")
	}
	awaitCopies(b, name, strings.Repeat("current ", len(nodes)))
	return d
}

// startClaims starts two PostgreSQL shards with clients, and returns the replica of the second.
func startClaims(b *testbed.Bed) *testbed.Database {
	in := func(shard, node string) testbed.Spec {
		return testbed.Spec{Node: node, CPU: "500m", Labels: map[string]string{"shard": shard}}
	}
	north := b.Postgres("claim-0", in("north", testbed.NodeName))
	south := b.Postgres("claim-2", in("south", testbed.Node2))
	for _, primary := range []*testbed.Database{north, south} {
		primary.Query("CREATE TABLE payout (amount int)")
		primary.Pgbench(payout, "-R 10")
	}

	b.PostgresReplica("claim-1", north, in("north", testbed.Node2))
	replica := b.PostgresReplica("claim-3", south, in("south", testbed.Node3))
	b.Policy("claim", "engine: postgresql, shardLabel: shard, "+b.Probe("postgres"))
	awaitCopies(b, "claim", "current current current current")
	return replica
}

const payout = "INSERT INTO payout VALUES (1)"

// awaitVerdict waits for the line of diagnose that gives the health of a database. The command can lack a node.
func awaitVerdict(b *testbed.Bed, database, want string) {
	b.T.Helper()
	var out string
	start := time.Now()
	b.Eventually("the verdict is "+want, func(c *assert.CollectT) {
		out, _ = b.Admin().Try("mooring", "diagnose", "--policy", database)
		assert.Regexp(c, `\Adatabase .*\n.*`+want, out)
	})
	b.T.Logf("after %.0f s:\n%s", time.Since(start).Seconds(), out)
}

func incidentKinds(b *testbed.Bed, policy string) (kinds []string) {
	for _, in := range testbed.Get[v1alpha1.DatabasePolicy](b, policy).Status.Incidents {
		kinds = append(kinds, in.Kind)
	}
	return kinds
}

func browseShardStates(b *testbed.Bed) {
	fleet := startUI(b, b.User("dba", "mooring-diagnose"))
	tab := browser.NewTab(b.T)
	keep := func(name string) { tab.Screenshot(filepath.Join(b.Dir, "logs", name+".png")) }
	tab.Resize(1440, 1200)
	for database, shows := range map[string]string{
		"broken": `one(".answer", "has no primary") && one(".incidents", "has no primary")`,
		"healed": `one(".shard", "no spare copy") && one(".traffic text.failover", "Failover")`,
		"claim":  `one(".shard", "Two primaries") && one(".traffic", "Mean latency")`,
	} {
		tab.Open(fleet)
		tab.Await(`one(".outage", "Down") && one(".outage", "Two primaries") && one(".databases > :not(.outage)", "failed over")`)
		keep("fleet")
		tab.Click(".databases a", database)
		tab.Await(shows)
		keep(database)
		if database == "claim" {
			tab.Click(".summed a", "Compare 2 of 2")
			tab.Await(`one(".by-shard", "north") && one(".by-shard", "south")`)
			keep("statement")
		}
	}
}
