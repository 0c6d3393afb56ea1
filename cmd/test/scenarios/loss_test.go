//go:build scenario

package scenarios

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	// lossSettles is longer than a Redis Cluster needs to notice a loss. Before that, writes prove nothing.
	lossSettles = 12 * time.Second
	// movablePods is the number of pods in the StatefulSets.
	movablePods = 8
)

// lossNodes has the nodes for each value of --without. The first node runs the controllers.
func lossNodes() map[string][]string {
	return map[string][]string{
		"node-2":        {testbed.Node2},
		"node-3":        {testbed.Node3},
		"node-4":        {testbed.Node4},
		"rack=r2":       {testbed.Node2},
		"zone=b":        {testbed.Node3, testbed.Node4},
		"feed=left":     {testbed.Node2, testbed.Node3},
		"node-2,node-4": {testbed.Node2, testbed.Node4},
	}
}

func TestLossesGoAsPredicted(t *testing.T) { playLosses(t, "node-2", "zone=b") }

// Recreated pods stay on their new nodes, so each loss meets another placement.
func TestBenchLosses(t *testing.T) {
	for i, losses := range [][]string{
		{"node-3", "node-4", "feed=left", "node-2", "zone=b"},
		{"node-4", "node-2,node-4", "node-3", "rack=r2", "feed=left"},
		{"zone=b", "node-2", "node-4", "node-2,node-4", "node-3"},
		{"feed=left", "node-3", "rack=r2", "zone=b", "node-4"},
	} {
		t.Run(fmt.Sprint("part-", i+1), func(t *testing.T) { playLosses(t, losses...) })
	}
}

// playLosses compares each prediction with what clients and the real scheduler then do.
func playLosses(t *testing.T, losses ...string) {
	options := testbed.Options{
		Nodes:  4,
		CPU:    "16",
		Memory: "32Gi",
		Long:   true,
	}
	testbed.Run(t, options, func(b *testbed.Bed) {
		site := startLossSite(b)
		for i, without := range losses {
			if i > 0 {
				site.restore(losses[i-1])
			}
			site.awaitSteady()
			site.play(without)
		}
	})
}

// lossSite has shards to which a client writes, and StatefulSets whose pods the scheduler places.
type lossSite struct {
	*testbed.Bed
	shards []*judgedShard
}

type judgedShard struct {
	policy string
	// members starts with the primary.
	members []*testbed.Database
	// write is a command for a server's address. It succeeds if the server commits a change.
	write string
	// promoted is the PostgreSQL replica that has taken over, or nil.
	promoted *testbed.Database
}

func startLossSite(b *testbed.Bed) *lossSite {
	for node, labels := range map[string]string{
		testbed.NodeName: "zone=a rack=r1",
		testbed.Node2:    "zone=a rack=r2 feed=left pool=db",
		testbed.Node3:    "zone=b rack=r3 feed=left pool=db",
		testbed.Node4:    "zone=b rack=r4 pool=db",
	} {
		labels = strings.NewReplacer("zone", corev1.LabelTopologyZone, "rack", "topology.kubernetes.io/rack").Replace(labels)
		b.Kubectl(append([]string{"label", "node", node}, strings.Fields(labels)...)...)
	}

	site := &lossSite{Bed: b}
	site.startMovableSets()
	site.startPostgres("pay", "", testbed.Node2, testbed.Node3)
	site.startPostgres("ledger", "-c synchronous_standby_names=ledger1", testbed.NodeName, testbed.Node4, testbed.Node3)
	site.startRedisCluster("wallet")
	return site
}

// startPostgres starts a primary and its replicas, each with a local volume. They have the labels of a chart with repmgr,
// for which observeWrites stands in.
func (s *lossSite) startPostgres(name, primaryArgs string, nodes ...string) {
	shard := &judgedShard{
		policy: name,
		write:  `psql -XAtq -h %s -c "SELECT pg_logical_emit_message(true, 'a', 'b'), txid_current()"`,
	}
	for i, node := range nodes {
		pod := fmt.Sprint(name, "-", i)
		bindClaim(s.Bed, pod, corev1.LabelHostname, node)
		spec := testbed.Spec{
			Node: node,
			Args: fmt.Sprint("-c cluster_name=", name, i),
			Labels: map[string]string{
				"app.kubernetes.io/name":      "postgresql-ha",
				"app.kubernetes.io/component": "postgresql",
				"app.kubernetes.io/instance":  name,
			},
		}
		if i == 0 {
			spec.Args = primaryArgs
			shard.members = append(shard.members, s.Postgres(pod, spec))
		} else {
			shard.members = append(shard.members, s.PostgresReplica(pod, shard.members[0], spec))
		}
	}

	s.Policy(name, "engine: postgresql, clusterLabel: app, "+s.Probe("postgres"))
	s.shards = append(s.shards, shard)
}

func (s *lossSite) startRedisCluster(name string) {
	cluster := s.RedisCluster(name, testbed.Layout{
		Spec:     testbed.Spec{Args: "--cluster-node-timeout 5000"},
		Replicas: 1,
	})
	for i, tag := range []string{"{b}", "{c}", "{a}"} {
		s.shards = append(s.shards, &judgedShard{
			policy:  name,
			members: cluster.Shards[i],
			write:   "redis-cli -h %s SET " + tag + " 1 | grep -qx OK",
		})
	}

	for _, db := range cluster.Members() {
		bindClaim(s.Bed, db.Name, "pool", "db")
	}
	s.Policy(name, "engine: redis, "+s.Probe("default"))
}

func (s *lossSite) startMovableSets() {
	bindClaim(s.Bed, "local", corev1.LabelHostname, testbed.Node3)
	bindClaim(s.Bed, "zonal", corev1.LabelTopologyZone, "b")
	for _, set := range []struct {
		name       string
		replicas   int
		memory     string
		constraint string
	}{
		{"large", 2, "20Gi", ""},
		{"local", 1, "64Mi", "volumes: [{name: data, persistentVolumeClaim: {claimName: local}}],"},
		{"zonal", 1, "64Mi", "volumes: [{name: data, persistentVolumeClaim: {claimName: zonal}}],"},
		{"apart", 2, "64Mi", `affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
			{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {set: apart}}}]}},`},
		{"spread", 2, "64Mi", `topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1,
			whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {set: spread}}}],`},
	} {
		s.Apply(fmt.Sprintf(`{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: %s}, spec: {replicas: %d, podManagementPolicy: Parallel,
			selector: {matchLabels: {set: %[1]s}}, template: {metadata: {labels: {app: cache, set: %[1]s}}, spec: {%[4]s
			nodeSelector: {pool: db}, automountServiceAccountToken: false, containers: [{name: main, image: debian,
			command: [redis-server, --save, ""], resources: {limits: {cpu: 200m, memory: %[3]s}}}]}}}}`,
			set.name, set.replicas, set.memory, set.constraint))
	}
	s.Declare("DatabasePolicy", "cache", "selector: {matchLabels: {app: cache}}, engine: redis, clusterLabel: set")
}

func (s *lossSite) predict(without string) query.Losses {
	out, _ := s.Admin().Try("mooring", "capacity", "--without", without, "-o", "json") // it fails unless all survives
	var reply query.Losses
	require.NoError(s.T, json.NewDecoder(strings.NewReader(out[max(0, strings.Index(out, "{")):])).Decode(&reply), out)
	return reply
}

// awaitSteady waits until all members work, and Mooring has heard from each.
func (s *lossSite) awaitSteady() {
	for _, shard := range s.shards {
		s.Until(shard.members[0].Name+" accepts writes", func() bool { return s.commits(shard, shard.members[0]) })
	}
	s.Admin().Await(fmt.Sprintf("^%d$", movablePods), "get", "databasepolicy", "cache", "-o", "jsonpath={.status.ready}")
	awaitCopies(s.Bed, "pay", "current current")
	awaitCopies(s.Bed, "ledger", "current current current")
	awaitCopies(s.Bed, "wallet", strings.Repeat("current ", 6))

	s.Eventually("Mooring knows the primaries and their commits", func(c *assert.CollectT) {
		for _, shard := range s.shards {
			assert.Equal(c, shard.members[0].Name, s.stored(shard).Primary)
		}
		for _, loss := range s.predict(query.Each).Losses {
			for _, row := range loss.Shards {
				assert.True(c, row.Policy == "cache" || row.Writes != query.WritesUnknown, "%s: %+v", loss.Without, row)
			}
		}
	})
}

func (s *lossSite) stored(shard *judgedShard) v1alpha1.ShardStatus {
	isFirst := func(m v1alpha1.ShardMember) bool { return m.Pod == shard.members[0].Name }
	for _, stored := range testbed.Get[v1alpha1.DatabasePolicy](s.Bed, shard.policy).Status.ShardStates {
		if slices.ContainsFunc(stored.Members, isFirst) {
			return stored
		}
	}
	return v1alpha1.ShardStatus{}
}

func (s *lossSite) play(without string) {
	for _, asked := range []string{query.Each, without} {
		text, _ := s.Admin().Try("mooring", "capacity", "--without", asked)
		s.T.Logf("kubectl mooring capacity --without %s\n%s", asked, text)
	}
	loss := s.predict(without).Losses[0]
	predicted := s.expected(loss)

	pods := s.lose(lossNodes()[without])
	time.Sleep(lossSettles)
	s.Eventually("the loss of "+without+" goes as predicted", func(c *assert.CollectT) {
		assert.Equal(c, predicted, countContested(loss, s.observe(pods)))
	})
	s.T.Logf("right: without %s: %v", without, predicted)
}

// expected has the writes of each shard by its first member, and whether each lost pod of a StatefulSet gets a node.
func (s *lossSite) expected(loss query.Loss) map[string]string {
	expected := map[string]string{}
	for _, shard := range s.shards {
		name := s.stored(shard).Name
		expected[shard.members[0].Name] = string(query.WritesContinue)
		for _, row := range loss.Shards {
			if row.Policy == shard.policy && row.Shard == name {
				expected[shard.members[0].Name] = string(row.Writes)
			}
		}
	}

	for _, pod := range loss.Pods {
		switch {
		case testbed.Get[corev1.Pod](s.Bed, pod.Pod).Labels["app"] != "cache":
		case pod.Verdict == query.Fits, pod.Contested && pod.Node != "":
			expected[pod.Pod] = "scheduled"
		case pod.Verdict != query.FitUnknown:
			expected[pod.Pod] = "Pending"
		}
	}
	return countContested(loss, expected)
}

// countContested drops the names of the pods that race for the same places. How many of them lose is still compared.
func countContested(loss query.Loss, states map[string]string) map[string]string {
	var contested []string
	for _, pod := range loss.Pods {
		state, found := states[pod.Pod]
		if pod.Contested && found {
			contested = append(contested, state)
			delete(states, pod.Pod)
		}
	}
	slices.Sort(contested)
	states["contested"] = strings.Join(contested, " ")
	return states
}

// lose cuts the power of nodes, and deletes their pods of StatefulSets by force. It returns the names of those.
func (s *lossSite) lose(nodes []string) []string {
	var pods []string
	for _, node := range nodes {
		pods = append(pods, strings.Fields(s.Kubectl("get", "pods", "-l", "app=cache",
			"--field-selector=spec.nodeName="+node, "-o", "jsonpath={.items[*].metadata.name}"))...)
		s.LoseNode(node)
	}

	// The node lifecycle controller would do this after 50 seconds.
	for _, node := range nodes {
		s.Kubectl("patch", "node", node, "--subresource=status", "-p", `{"status":{"conditions":[{"type":"Ready","status":"Unknown"}]}}`)
		s.Admin().Await("NoSchedule", "get", "node", node, "-o", "jsonpath={.spec.taints[*].effect}")
	}
	if len(pods) > 0 {
		s.Kubectl(append([]string{"delete", "pod", "--force", "--grace-period=0", "--wait=false"}, pods...)...)
	}
	return pods
}

func (s *lossSite) observe(pods []string) map[string]string {
	observed := map[string]string{}
	for _, shard := range s.shards {
		observed[shard.members[0].Name] = string(s.observeWrites(shard))
	}

	for _, name := range pods {
		pod := testbed.Get[corev1.Pod](s.Bed, name)
		switch {
		case pod.Spec.NodeName != "":
			observed[name] = "scheduled"
		case len(pod.Status.Conditions) > 0 && pod.Status.Conditions[0].Reason == corev1.PodReasonUnschedulable:
			observed[name] = "Pending"
		}
	}
	return observed
}

// observeWrites promotes a PostgreSQL replica as an operator would. A Redis Cluster does that by itself.
func (s *lossSite) observeWrites(shard *judgedShard) query.Writes {
	primary := shard.members[0]
	if s.commits(shard, primary) {
		return query.WritesContinue
	}

	for _, replica := range shard.members[1:] {
		if shard.policy != "wallet" && shard.promoted == nil && primary.Node() == "" && replica.Node() != "" {
			replica.Query("SELECT pg_promote()")
			shard.promoted = replica
		}
		if s.commits(shard, replica) {
			return query.WritesFailOver
		}
	}
	return query.WritesStop
}

func (s *lossSite) commits(shard *judgedShard, db *testbed.Database) bool {
	if db.Node() == "" {
		return false
	}
	_, err := rig.Run(s.Command("timeout 4 " + fmt.Sprintf(shard.write, db.IP())))
	return err == nil
}

// restore returns the nodes, and makes the first member of each shard its primary again.
func (s *lossSite) restore(without string) {
	for _, node := range lossNodes()[without] {
		s.RestoreNode(node)
	}

	for _, shard := range s.shards {
		primary := shard.members[0].AwaitUp()
		if shard.promoted != nil {
			shard.promoted.Delete()
			require.NoError(s.T, os.RemoveAll(s.Volume(shard.promoted.Name)+"/db"))
			shard.promoted.Create()
			shard.promoted.AwaitUp()
			shard.promoted = nil
		}

		if shard.policy == "wallet" {
			s.Until(primary.Name+" is the primary", func() bool {
				_, _ = primary.Try("CLUSTER FAILOVER") // it fails on a primary, and until a replica has its data
				return s.commits(shard, primary)
			})
			shard.members[1].Await("master_link_status:up", "INFO replication")
		}
	}
}
