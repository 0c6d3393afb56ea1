package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	shardCount  = 3
	shardedPods = 6
)

// shardedWorld has three shards that only probes reveal. Pod 3 replicates pod 0, and so on.
func shardedWorld(t *testing.T) *world {
	w := asked(t, withoutLabels, func(p *v1alpha1.DatabasePolicy) { p.Spec.Engine = "redis" })
	for i := shardCount; i < shardedPods; i++ {
		w.addMember(i)
	}

	for i := range shardedPods {
		w.replicates(i, i%shardCount)
	}

	w.storeShards()
	w.agents.remember = func(node string, r *agentpb.HistoryRequest) (*agentpb.HistoryReply, error) {
		h, err := past(time.Time{}, time.Time{})(node, r)
		for _, s := range h.GetSteps() {
			s.Waits["throttled"] = durationpb.New(0)
		}
		return h, err
	}
	return w
}

// replicates has a server report its upstream. A primary is its own.
func (w *world) replicates(i, primary int) {
	role := "replica"
	upstream := fmt.Sprintf("pg-%d.pg:6379", primary)
	if i == primary {
		role = "primary"
		upstream = ""
	}
	w.says(i, role)
	w.agents.nodes[fmt.Sprint("n", i)].reply.Instances[0].Active.Replication = &agentpb.Replication{Upstream: upstream}
}

func (w *world) storeShards() {
	_, err := w.r.reconcile(w.Context(), key{kindPolicy, "db", "pg"})
	require.NoError(w, err)
}

func TestFaultLimitsPerShard(t *testing.T) {
	healthy := func(*world) {}
	mayHitAll := policyWith(func(p *v1alpha1.DatabasePolicy) { p.Spec.Chaos.MaxAffected = new(intstr.FromString("100%")) })
	for name, c := range map[string]struct {
		prepare func(*world)
		pods    []string
		refusal string
	}{
		"replicas of two shards":        {healthy, []string{"pg-3", "pg-4"}, ""},
		"both copies":                   {healthy, []string{"pg-0", "pg-3"}, `in shard "pg-0"`},
		"both copies within the limit":  {mayHitTwo, []string{"pg-0", "pg-3"}, "no copy"},
		"both copies without a limit":   {mayHitAll, []string{"pg-0", "pg-3"}, ""},
		"most primaries":                {healthy, []string{"pg-0", "pg-1"}, "3 primaries"},
		"another shard has lost a node": {func(w *world) { w.loseNode(4) }, []string{"pg-0"}, ""},
		"its shard has lost a node":     {func(w *world) { w.loseNode(3) }, []string{"pg-0"}, `in shard "pg-0"`},
		"before Kubernetes notices":     {func(w *world) { w.loseAgent(3) }, []string{"pg-0"}, `shard "pg-0"`},
	} {
		t.Run(name, func(t *testing.T) {
			w := shardedWorld(t)
			c.prepare(w)
			w.fresh()
			w.experiment(anyRole, named(c.pods...), count(int32(len(c.pods))))
			w.chaos("lag")
			resolved := meta.FindStatusCondition(w.lag().Status.Conditions, v1alpha1.TargetsResolved)
			require.Equal(t, c.refusal == "", w.lag().Status.Phase == v1alpha1.ExperimentActive, resolved.Message)
			require.Contains(t, resolved.Message, c.refusal)
		})
	}
}

func TestDecreaseWaitsOnlyForItsOwnShard(t *testing.T) {
	for lost, want := range map[int]string{3: "1Gi/1Gi", 4: "512Mi/512Mi"} {
		w := shardedWorld(t)
		newKubelets(w)
		w.loseNode(lost)
		w.newResize(shrinking, resizeOfPods("grow", "pg-0"))
		w.resizeTurn("grow")
		require.Equal(t, want, w.memory(0))
	}
}

func TestDecreaseEndsWhenACopyFailsBetweenSteps(t *testing.T) {
	w := shardedWorld(t)
	k := newKubelets(w)
	w.newResize(resizeOfPods("grow", "pg-0"), func(z *v1alpha1.InstanceResize) {
		z.Spec.Resources = v1alpha1.ResizeResources{CPU: new(resource.MustParse("600m"))}
	})
	w.resizeTurn("grow")
	w.loseAgent(3)
	for range 10 {
		w.after(10 * time.Second)
		w.resizeTurn("grow")
	}

	require.Len(t, k.cpus, 1, "an agent that restarts only pauses the decrease")
	w.loseNode(3)
	requireCondition(t, w.resizeAll().Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "MemberFailed", "pg-3")
	require.Equal(t, []string{"1"}, k.cpus[1:])
}

func TestRollbackLeavesASurvivorItsGrowth(t *testing.T) {
	w := shardedWorld(t)
	k := newKubelets(w)
	k.stuck["pg-5"] = corev1.PodCondition{Type: corev1.PodResizePending, Status: corev1.ConditionTrue, Reason: "Deferred"}
	w.newResize(resizeOfPods("grow", "pg-3", "pg-4", "pg-5"))
	w.loseNode(0)
	w.resizeAll()
	require.Equal(t, []string{"2Gi/2Gi", "1Gi/1Gi"}, []string{w.memory(3), w.memory(4)})
}

func TestAnArbiterIsNoCopy(t *testing.T) {
	const set = "app.kubernetes.io/name=percona-server-mongodb,app.kubernetes.io/replset=rs0"
	w := operated(t, "mongodb", "", set, withLabel("app.kubernetes.io/component", "mongod", "mongod", "arbiter")...)
	mayHitTwo(w)
	w.requirePlan(w.planFor("", 0, 1), "TooManyAffected", "no copy")
	w.requirePlan(w.planFor("", 0, 2), "DryRun")
}
