package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// probeOf returns the result that the agent of a pod reports.
func (w *world) probeOf(i int) *agentpb.Active {
	return w.agents.nodes[fmt.Sprint("n", i)].reply.Instances[0].Active
}

// addMember adds a pod like the first, on a node of its own.
func (w *world) addMember(i int) {
	pod := fixture.Pod(i)
	require.NoError(w, w.kube.Create(w.Context(), pod))
	reply := proto.CloneOf(w.agents.nodes["n0"].reply)
	reply.NodeName = pod.Spec.NodeName
	in := reply.Instances[0]
	in.Id = "db/" + pod.Name + "/server"
	in.Pod = pod.Name
	in.PodUid = string(pod.UID)
	in.Configured = configuredAs(i)
	w.agents.nodes[reply.NodeName] = &fakeNode{session: 1, reply: reply}
}

// inRedisCluster has a server report as a member of a Redis Cluster with three voters.
func (w *world) inRedisCluster(i, primary int, copy v1alpha1.CopyState) {
	w.replicates(i, primary)
	a := w.probeOf(i)
	a.Copy = string(copy)
	a.Votes = new(i == primary && copy == v1alpha1.CopyCurrent)
	a.Voters = shardCount
	a.ReadOnly = new(i != primary)
}

func redisClusterWorld(t *testing.T) *world {
	w := shardedWorld(t)
	for i := range shardedPods {
		w.inRedisCluster(i, i%shardCount, v1alpha1.CopyCurrent)
	}
	w.storeShards()
	return w
}

// storedShard returns the state of a shard and of its members' copies.
func (w *world) storedShard(name string) string {
	w.storeShards()
	for _, s := range w.policyObject().Status.ShardStates {
		if s.Name == name {
			words := []string{string(s.State)}
			for _, m := range s.Members {
				words = append(words, string(m.Copy))
			}
			return strings.Join(words, " ")
		}
	}
	return ""
}

func TestOnlyAMemberThatCouldTakeOverIsACopy(t *testing.T) {
	reports := func(copy v1alpha1.CopyState) func(*world) { return func(w *world) { w.inRedisCluster(3, 0, copy) } }
	for name, c := range map[string]struct {
		change          func(*world)
		stored, refusal string
	}{
		"current":    {func(*world) {}, "writable current current", ""},
		"empty":      {reports(v1alpha1.CopyEmpty), "no-spare-copy current empty", "pg-3 has not received any data"},
		"behind":     {reports(v1alpha1.CopyBehind), "no-spare-copy current behind", "pg-3 lags by more than 30s"},
		"recovering": {reports(v1alpha1.CopyRecovering), "no-spare-copy current recovering", "pg-3 is still recovering"},
		"passive":    {reports(v1alpha1.CopyPassive), "no-spare-copy current passive", "pg-3 is configured not to take over"},
		"returns without slots": {
			func(w *world) { w.inRedisCluster(3, 3, v1alpha1.CopyNoData) }, "no-spare-copy current empty", "pg-3 has not received any data",
		},
		"returns without its account": {
			func(w *world) { *w.probeOf(3) = agentpb.Active{Up: new(true)} }, "no-spare-copy current unknown", "no longer reports",
		},
		"an older agent reports a lag": {
			func(w *world) {
				w.probeOf(3).Copy = ""
				w.probeOf(3).Lag = durationpb.New(time.Hour)
			},
			"no-spare-copy current behind", "pg-3 lags",
		},
		"promoted alongside the primary": {
			func(w *world) { w.inRedisCluster(3, 3, v1alpha1.CopyCurrent) }, "two-primaries diverged diverged", "two primaries",
		},
		"deleted": {
			func(w *world) { require.NoError(w, w.kube.Delete(w.Context(), w.pod(3))) }, "no-spare-copy current missing",
			"1 missing (pg-3)",
		},
	} {
		for limit, prepare := range map[string]func(*world){"default": func(*world) {}, "maxAffected": mayHitTwo} {
			t.Run(name+"/"+limit, func(t *testing.T) {
				w := redisClusterWorld(t)
				prepare(w)
				c.change(w)
				require.Equal(t, c.stored, w.storedShard("pg-0"))
				w.fresh()
				if plan := w.planFor("", 0); c.refusal == "" {
					require.Equal(t, "dry run: 1 targets were checked and planned; nothing was changed", plan.Message)
				} else if limit == "default" {
					w.requirePlan(plan, "TooManyAffected", c.refusal)
				} else {
					w.requirePlan(plan, "TooManyAffected", "no copy", "pg-3")
				}

				if !strings.Contains(c.stored, "diverged") { // two lost members also reach the limit of the cluster
					w.requirePlan(w.planFor("", 4), "DryRun")
				}
			})
		}
	}
}

func TestAReplicaOfADeposedPrimaryIsNoCopy(t *testing.T) {
	w := asked(t, withoutLabels)
	for i := range 3 {
		w.replicates(i, 0)
	}
	w.storeShards()
	w.says(0, "")
	w.replicates(1, 1)
	w.probeOf(2).Copy = string(v1alpha1.CopyCurrent)
	require.Equal(t, "no-spare-copy unavailable current stopped", w.storedShard("orders"))
}

func TestReplicasRemainCopiesWithoutTheirPrimary(t *testing.T) {
	w := redisClusterWorld(t)
	w.loseNode(0)
	w.inRedisCluster(3, 0, v1alpha1.CopyStopped)
	require.Equal(t, "no-primary unavailable current", w.storedShard("pg-0"))
	require.Equal(t, new(false), w.policyObject().Status.ShardStates[0].AcceptsWrites)
	w.inRedisCluster(3, 3, v1alpha1.CopyCurrent)
	require.Equal(t, "no-spare-copy unavailable current", w.storedShard("pg-0"))
	shard := w.policyObject().Status.ShardStates[0]
	require.Equal(t, []any{"pg-3", new(true), new(false)}, []any{shard.Primary, shard.AcceptsWrites, shard.Members[0].Votes})
	w.loseNode(3)
	require.Equal(t, "no-members unavailable unavailable", w.storedShard("pg-0"))
}

func TestPrimariesWithoutSlotsDoNotVote(t *testing.T) {
	w := redisClusterWorld(t)
	for i := shardedPods; i < shardedPods+2; i++ {
		w.addMember(i)
		w.inRedisCluster(i, i, v1alpha1.CopyNoData)
	}
	require.Equal(t, "empty no-data", w.storedShard("pg-6"))
	w.requirePlan(w.planFor("", 0, 1), "TooManyAffected", "3 primaries")
	w.requirePlan(w.planFor("", 0, 4), "DryRun")

	w.loseAgent(1)
	w.requirePlan(w.planFor("", 0), "TooManyAffected", "not responding (pg-1)")
	w.agents.nodes["n1"].err = nil

	for i := range shardedPods + 2 { // as with an account that may not list the slots
		a := w.probeOf(i)

		a.Voters = 0
		if a.Role == "primary" {
			a.Copy = string(v1alpha1.CopyCurrent)
			a.Votes = nil
		}
	}
	w.requirePlan(w.planFor("", 0, 1), "TooManyAffected", "grant +cluster|nodes")
}

func TestOnlyReportedVotersCount(t *testing.T) {
	w := asked(t, withoutLabels, func(p *v1alpha1.DatabasePolicy) { p.Spec.Engine = "mongodb" })
	w.addMember(3)
	w.addMember(4)
	for i := range 5 {
		w.replicates(i, 0)
		w.probeOf(i).Copy = string(v1alpha1.CopyCurrent)
		w.probeOf(i).Votes = new(i < 3)
		w.probeOf(i).Voters = 3
	}
	w.requirePlan(w.planFor("", 1, 2), "TooManyAffected", "3 voting instances")
	w.requirePlan(w.planFor("", 1, 4), "DryRun")

	w.storeShards()
	*w.probeOf(2) = agentpb.Active{Up: new(true)} // it has returned without the probe's account
	w.requirePlan(w.planFor("", 1), "TooManyAffected", "pg-2 no longer reports")
	require.NoError(t, w.kube.Delete(t.Context(), w.pod(2)))
	w.storeShards()
	w.after(time.Hour)
	for _, i := range []int{0, 1, 3, 4} {
		w.probeOf(i).Probes[0].Ended.Seconds += 3600
	}
	require.Equal(t, "writable current current missing current current", w.storedShard("orders"), "the others still count it")
	w.requirePlan(w.planFor("", 1), "TooManyAffected", "1 missing (pg-2)")
	w.probeOf(1).Voters = 2
	require.Equal(t, "writable current current removed current current", w.storedShard("orders"))
}

func TestAMissingMemberCountsUntilItIsRemoved(t *testing.T) {
	const (
		missing = "writable assumed assumed missing"
		removed = "writable assumed assumed removed"
	)
	deleteLast := func(w *world) {
		w.storeShards()
		require.NoError(w, w.kube.Delete(w.Context(), w.pod(2)))
		require.Equal(w, missing, w.storedShard("orders"))
	}
	t.Run("its StatefulSet decides", func(t *testing.T) {
		w := newWorld(t)
		replicas := int64(3)
		w.ownedBy("StatefulSet")
		w.hooks.Delete = nil
		w.hooks.Get = func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, how ...client.GetOption) error {
			if set, ok := o.(*unstructured.Unstructured); ok {
				return unstructured.SetNestedField(set.Object, replicas, "spec", "replicas")
			}
			return c.Get(ctx, key, o, how...)
		}
		deleteLast(w)
		w.after(24 * time.Hour)
		require.Equal(t, missing, w.storedShard("orders"))
		replicas = 2
		require.Equal(t, removed, w.storedShard("orders"))
		w.after(15 * 24 * time.Hour)
		require.Equal(t, "writable assumed assumed", w.storedShard("orders"))
	})
	t.Run("or a replacement", func(t *testing.T) {
		w := newWorld(t)
		deleteLast(w)
		w.addMember(3)
		require.Equal(t, removed+" assumed", w.storedShard("orders"))
	})
	t.Run("or time", func(t *testing.T) {
		w := newWorld(t)
		deleteLast(w)
		newKubelets(w)
		w.newResize(shrinking, resizeOfPods("grow", "pg-0"))
		w.resizeTurn("grow")
		require.Equal(t, "1Gi/1Gi", w.memory(0))
		w.after(6 * time.Minute)
		require.Equal(t, removed, w.storedShard("orders"))
	})
}

func TestShardStateIsWrittenOnlyWhenItChanges(t *testing.T) {
	w := redisClusterWorld(t)
	pod := w.pod(3)
	pod.Spec.NodeName = "n4"
	w.update(pod)
	w.storeShards()
	written := w.policyObject()
	require.Equal(t, "n3", written.Status.ShardStates[0].Members[1].EarlierNodes[0].Node)
	for range 5 {
		w.after(time.Second)
		w.probeOf(4).Lag = durationpb.New(time.Duration(w.clock.Second()) * time.Second)
		w.fresh()
		w.storeShards()
	}
	require.Equal(t, written.ResourceVersion, w.policyObject().ResourceVersion)
}

func TestDecreaseWaitsForAnEmptyCopy(t *testing.T) {
	for empty, want := range map[int]string{3: "1Gi/1Gi", 4: "512Mi/512Mi"} {
		w := redisClusterWorld(t)
		newKubelets(w)
		w.inRedisCluster(empty, empty%shardCount, v1alpha1.CopyEmpty)
		w.newResize(shrinking, resizeOfPods("grow", "pg-0"))
		w.resizeTurn("grow")
		require.Equal(t, want, w.memory(0))
	}
}

func TestAReplicaThatCannotSyncIsAnIncident(t *testing.T) {
	w := redisClusterWorld(t)
	pass := func(d time.Duration, copy v1alpha1.CopyState) []v1alpha1.Incident {
		for _, step := range []time.Duration{0, d} {
			w.after(step)
			for i := range shardedPods {
				w.inRedisCluster(i, i%shardCount, v1alpha1.CopyCurrent)
			}
			w.inRedisCluster(5, 2, copy)
			w.storeShards()
		}
		return w.policyObject().Status.Incidents
	}
	require.Empty(t, pass(time.Hour, v1alpha1.CopyRecovering), "a first synchronization")
	require.Empty(t, pass(20*time.Second, v1alpha1.CopyStopped), "a switchover")
	incidents := pass(time.Minute, v1alpha1.CopyEmpty)
	require.Len(t, incidents, 1)
	require.Equal(t, "pg-5 cannot take over, so pg-2 is the only copy of its shard", incidents[0].Title)
	require.Equal(t, agentpb.HealthWarning, w.policyObject().Status.Health)
	require.Nil(t, pass(time.Minute, v1alpha1.CopyRecovering)[0].Until)
	require.NotNil(t, pass(time.Second, v1alpha1.CopyCurrent)[0].Until)
}

func TestAFaultEndsOnlyIfTheOtherCopyLosesItsData(t *testing.T) {
	for copy, want := range map[v1alpha1.CopyState]v1alpha1.ExperimentPhase{
		v1alpha1.CopyStopped: v1alpha1.ExperimentActive, v1alpha1.CopyEmpty: v1alpha1.ExperimentAborted,
	} {
		w := redisClusterWorld(t)
		w.experiment(anyRole, named("pg-0"), lasts(5*time.Minute))
		for range 20 {
			w.chaos("lag")
			w.after(5 * time.Second)
			for i := range shardedPods {
				w.inRedisCluster(i, i%shardCount, v1alpha1.CopyCurrent)
			}
			w.inRedisCluster(3, 0, copy)
		}
		require.Equal(t, want, w.lag().Status.Phase, copy)
	}
}
