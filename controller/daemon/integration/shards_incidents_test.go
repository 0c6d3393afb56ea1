package integration

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/policy"
)

// shardsAfter lets time pass while the servers repeat their reports, and returns the titles of the shards' open incidents.
func (w *world) shardsAfter(d time.Duration) string {
	const pace = 5 * time.Second
	for passed := time.Duration(0); passed <= d; passed += pace {
		w.after(pace)
		for _, n := range w.agents.nodes {
			n.reply.Time = timestamppb.New(w.clock)
			for _, in := range n.reply.Instances {
				for _, p := range in.GetActive().GetProbes() {
					p.Ended = n.reply.Time
				}
			}
		}
		w.storeShards()
	}

	var titles []string
	for _, in := range w.policyObject().Status.Incidents {
		if in.Until == nil && policy.IsShardIncident(in) {
			titles = append(titles, in.Severity+": "+in.Title)
		}
	}
	return strings.Join(titles, "; ")
}

func TestTwoPrimariesAreAnIncident(t *testing.T) {
	const split = "critical: shard pg-0 has two primaries: pg-0 and pg-3"
	w := redisClusterWorld(t)
	w.inRedisCluster(3, 3, v1alpha1.CopyCurrent)
	require.Empty(t, w.shardsAfter(0), "the old primary's report may be outdated")
	require.Equal(t, split, w.shardsAfter(40*time.Second))
	require.Equal(t, agentpb.HealthCritical, w.policyObject().Status.Health)
	require.Contains(t, strings.Join(w.takeEvents(), "\n"), "FindingStarted two-primaries (critical)")

	*w.probeOf(3) = agentpb.Active{}
	require.Contains(t, w.shardsAfter(10*time.Second), split, "its agent restarts")
	w.inRedisCluster(3, 0, v1alpha1.CopyCurrent)
	require.Empty(t, w.shardsAfter(0))
}

func TestAnOutageDiffersFromAFailover(t *testing.T) {
	w := redisClusterWorld(t)
	w.loseNode(0)
	w.inRedisCluster(3, 0, v1alpha1.CopyStopped)
	require.Equal(t, "critical: shard pg-0 has no primary, so it cannot be written", w.shardsAfter(time.Minute))
	w.inRedisCluster(3, 3, v1alpha1.CopyCurrent)
	require.Empty(t, w.shardsAfter(0), "no other node has confirmed the loss, so the member may be restarting")
	require.Equal(t, "warning: shard pg-0 has failed over from pg-0 to pg-3, and has no spare copy", w.shardsAfter(6*time.Minute))
	w.loseNode(3)
	require.Equal(t, "critical: shard pg-0 has no running member", w.shardsAfter(time.Minute))
	for _, i := range []int{0, 3} {
		require.NoError(t, w.kube.Delete(t.Context(), w.pod(i)))
	}
	require.Equal(t, "critical: shard pg-0 has no running member", w.shardsAfter(10*time.Minute), "the others count its vote")
}

func TestPlannedChangesOfAShardAreSilent(t *testing.T) {
	remove := func(w *world, pods ...int) {
		for _, i := range pods {
			require.NoError(w, w.kube.Delete(w.Context(), w.pod(i)))
		}
	}
	for name, change := range map[string]func(*world){
		"a switchover": func(w *world) {
			w.inRedisCluster(0, 3, v1alpha1.CopyStopped)
			w.shardsAfter(20 * time.Second)
			w.inRedisCluster(3, 3, v1alpha1.CopyCurrent)
			w.shardsAfter(20 * time.Second)
			w.inRedisCluster(0, 3, v1alpha1.CopyCurrent)
			require.Equal(w, "pg-0", w.policyObject().Status.ShardStates[0].Failover.From)
		},
		"a replica is removed": func(w *world) { remove(w, 3) },
		"a shard is emptied and removed": func(w *world) {
			w.inRedisCluster(0, 0, v1alpha1.CopyNoData)
			for i := range shardedPods {
				w.probeOf(i).Voters--
			}
			w.shardsAfter(0)
			remove(w, 0, 3)
		},
		"all pods are deleted": func(w *world) { remove(w, 0, 1, 2, 3, 4, 5) },
		"the probe's account is rejected": func(w *world) {
			for i := range shardedPods {
				probes := w.probeOf(i).Probes
				probes[0].Error = "auth"
				*w.probeOf(i) = agentpb.Active{Up: new(true), Probes: probes}
			}
		},
		"it becomes the standby of another site": func(w *world) {
			w.inRedisCluster(0, 3, v1alpha1.CopyCurrent)
			w.probeOf(0).Replication.Upstream = "192.0.2.1:6379"
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := redisClusterWorld(t)
			change(w)
			w.shardsAfter(7 * time.Minute)
			require.Empty(t, w.policyObject().Status.Incidents)
		})
	}
}

func TestAShardWithoutALoginHasIncidents(t *testing.T) {
	w := newWorld(t)
	w.storeShards()
	require.NoError(t, w.kube.Delete(t.Context(), w.pod(0)))
	require.Empty(t, w.shardsAfter(20*time.Second))
	require.NotEqual(t, agentpb.HealthOK, w.policyObject().Status.Health)
	require.Equal(t, "critical: shard orders has no primary, so it cannot be written", w.shardsAfter(time.Minute))
}

// threeMembers returns one labeled shard whose first member is the primary.
func threeMembers(t *testing.T, engine string) *world {
	w := asked(t, func(p *v1alpha1.DatabasePolicy) {
		p.Spec.Engine = v1alpha1.Engine(engine)
		p.Spec.ShardLabel = "cluster"
	})
	for i := range 3 {
		w.replicates(i, 0)
		w.probeOf(i).Copy = string(v1alpha1.CopyCurrent)
		w.probeOf(i).ReadOnly = new(i > 0)
	}
	require.Equal(t, "writable current current current", w.storedShard("orders"))
	return w
}

func TestAShardOfOnlyPrimariesIsAnIncident(t *testing.T) {
	for engine, want := range map[string]string{
		"redis":   "critical: shard orders has 3 primaries: pg-0 and pg-1 and pg-2",
		"mariadb": "", // it can be Galera
	} {
		w := threeMembers(t, engine)
		w.replicates(1, 1)
		w.replicates(2, 2)
		require.Equal(t, want, w.shardsAfter(time.Minute), engine)
	}
}

func TestAReadOnlyPrimaryIsNotWritable(t *testing.T) {
	for engine, want := range map[string]struct{ state, incident string }{
		"mysql":      {"no-primary", "critical: shard orders has no primary, so it cannot be written"},
		"postgresql": {"unknown", ""},
	} {
		w := threeMembers(t, engine)
		w.probeOf(0).ReadOnly = new(true)
		require.Equal(t, want.incident, w.shardsAfter(time.Minute), engine)
		require.Equal(t, want.state+" current current current", w.storedShard("orders"))
	}
}

func TestAStandbyShardIsSilentWhenItsLeaderChanges(t *testing.T) {
	w := redisClusterWorld(t)
	followsOtherSite := func(leader, other int) {
		w.inRedisCluster(leader, other, v1alpha1.CopyCurrent)
		w.inRedisCluster(other, leader, v1alpha1.CopyCurrent)
		w.probeOf(leader).Replication.Upstream = "192.0.2.1:6379"
		require.Empty(t, w.shardsAfter(7*time.Minute))
		require.Equal(t, "standby current current", w.storedShard("pg-0"))
	}
	followsOtherSite(0, 3)
	followsOtherSite(3, 0)
}

func TestTheLabeledLeaderOfAStandbyIsNotWritable(t *testing.T) {
	w := threeMembers(t, "postgresql")
	leader := w.probeOf(0)
	leader.Role = "replica"
	leader.ReadOnly = new(true)
	leader.Replication.Upstream = "192.0.2.1:5432"
	require.Empty(t, w.shardsAfter(7*time.Minute))
	require.Equal(t, "standby current current current", w.storedShard("orders"))
}
