package inventory

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// probeShards returns the shards after one round of probes, and stores them in the policy. A server is a primary
// ("P"), down ("-"), deleted ("x"), in a group ("@NAME"), or a replica of a host.
func probeShards(p *v1alpha1.DatabasePolicy, servers string) string {
	var all []Member
	for i, says := range strings.Fields(servers) {
		pod := fixture.Pod(i)
		pod.Status.PodIPs = []corev1.PodIP{{IP: fmt.Sprint("10.0.0.", i)}}
		m := NewMember(p, pod)
		switch says[0] {
		case 'x':
			continue
		case '-':
		case 'P':
			m.Role = v1alpha1.Primary
			m.replication = &agentpb.Replication{}
		case '@':
			m.Role = v1alpha1.Primary
			m.replication = &agentpb.Replication{Group: says}
		default:
			m.Role = v1alpha1.Replica
			m.replication = &agentpb.Replication{Upstream: says + ":5432"}
		}

		m.ReportedRole = m.Role
		all = append(all, m)
	}

	FindShards(p, all)
	p.Status.Shards = RememberedShards(p, all)
	return shardsOf(all)
}

func shardsOf(all []Member) string {
	var names []string
	for _, m := range all {
		names = append(names, cmp.Or(m.Shard, "?"))
	}
	return strings.Join(names, " ")
}

func TestShardsFromProbes(t *testing.T) {
	const (
		healthy = "P P 10.0.0.0 pg-1.pg.db.svc"
		two     = "pg-0 pg-1 pg-0 pg-1"
	)
	for name, rounds := range map[string][][2]string{
		"a failover":        {{healthy, two}, {"- P pg-0 pg-1", two}, {"- P P pg-1", two}, {"P P P pg-1", two}, {"pg-2 P P pg-1", two}},
		"all nodes lost":    {{healthy, two}, {"- - - -", two}},
		"a recreated pod":   {{healthy, two}, {"x P pg-0 pg-1", "pg-1 pg-0 pg-1"}, {"- P P pg-1", two}},
		"a new primary":     {{healthy, two}, {"- P pg-4 pg-1 P", two + " pg-0"}},
		"a replica moves":   {{healthy, two}, {"P P pg-1 pg-1", "pg-0 pg-1 pg-1 pg-1"}},
		"a new shard":       {{healthy, two}, {"P P pg-4 pg-1 P", "pg-0 pg-1 pg-4 pg-1 pg-4"}},
		"a split":           {{"P pg-0 pg-0 pg-1", "pg pg pg pg"}, {healthy, two}},
		"all start alone":   {{"P P P P", "pg-0 pg-1 pg-2 pg-3"}, {healthy, two}},
		"late probes":       {{"- - - -", "? ? ? ?"}, {"P - - pg-1", "pg ? ? ?"}, {healthy, two}},
		"one Service":       {{"P rw rw", "pg pg pg"}, {"- P rw", "pg pg pg"}},
		"two Services":      {{"P P a b", "pg-0 pg-1 ? ?"}},
		"another namespace": {{"P P pg-0.pg.other.svc", "pg-0 pg-1 ?"}},
		"groups":            {{"@a @b @a @b", two}},
		"a cycle":           {{healthy, two}, {"pg-2 P pg-0 pg-1", two}},
	} {
		t.Run(name, func(t *testing.T) {
			p := fixture.Policy()
			p.Spec.ClusterLabel = ""
			p.Spec.Role = nil
			p.Spec.Probe = &v1alpha1.ActiveProbe{}
			for _, round := range rounds {
				require.Equal(t, round[1], probeShards(p, round[0]), round[0])
				require.Equal(t, round[1], probeShards(p, round[0]), "the result is stable")
			}
		})
	}
}

func TestUpstreamOnTheHostNetwork(t *testing.T) {
	var all []*Member
	for i := range 3 {
		pod := fixture.Pod(i)
		pod.Status.PodIPs = []corev1.PodIP{{IP: "10.0.0.1"}}
		all = append(all, &Member{Pod: pod, ports: []uint32{uint32(7000 + i)}})
	}
	all[2].replication = &agentpb.Replication{Upstream: "10.0.0.1:7001"}
	resolveUpstreams(all)
	require.Equal(t, "pg-1", all[2].Upstream)
}

func TestShardsFromLabels(t *testing.T) {
	type spec = v1alpha1.DatabasePolicySpec
	const (
		tablet = "planetscale.com/component=vttablet,planetscale.com/cluster=v,planetscale.com/shard=x,planetscale.com/keyspace="
		redis  = "redis_setup_type=cluster,cluster=cart"
	)
	for _, c := range []struct {
		spec                            spec
		pods, database, cluster, shards string
	}{
		{spec{}, "s=a s=b", "pg", "pg", "? ?"},
		{spec{ClusterLabel: "s"}, "s=a s=b", "pg", "a", "a b"},
		{spec{ShardLabel: "s", Database: "bank"}, "s=a s=b t=c", "bank", "pg-a", "a b ?"},
		{spec{ClusterLabel: "c", ShardLabel: "s"}, "c=x,s=a c=y,s=a", "pg", "x", "x/a y/a"},
		{spec{}, tablet + "a", "v-a", "pg", "x"},
		{spec{}, tablet + "a " + tablet + "b", "v-a", "pg", "v/a/x v/b/x"},
		{spec{ClusterLabel: "cluster"}, redis + " " + redis, "cart", "cart", "? ?"},
		{spec{Engine: "tikv", ClusterLabel: "s"}, "s=a s=a", "pg", "a", "? ?"},
	} {
		p := fixture.Policy()
		p.Spec = c.spec
		var all []Member
		for i, set := range strings.Fields(c.pods) {
			pod := fixture.Pod(i)
			parsed, err := labels.ConvertSelectorToLabelsMap(set)
			require.NoError(t, err)
			pod.Labels = parsed
			all = append(all, NewMember(p, pod))
		}

		FindShards(p, all)
		got := []string{DatabaseOf(p, all[0].Pod), all[0].Cluster, shardsOf(all)}
		require.Equal(t, []string{c.database, c.cluster, c.shards}, got, c.pods)
		require.Empty(t, RememberedShards(p, all))
	}
}

func TestAnotherShardsPrimaryVerifiesNoReplica(t *testing.T) {
	for shard, want := range map[string]bool{"a": false, "b": true} {
		p := fixture.Policy()
		primary := fixture.Pod(0)
		replica := fixture.Pod(1)
		p.Spec.ShardLabel = "shard"
		primary.Labels["shard"] = "a"
		replica.Labels["shard"] = shard
		all := []Member{NewMember(p, primary), NewMember(p, replica)}
		_, unverified := UnverifiedReplica(all, all[1:])
		require.Equal(t, want, unverified)
	}
}
