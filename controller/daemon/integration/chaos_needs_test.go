package integration

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func accepting(risks ...v1alpha1.Risk) change {
	return func(e *v1alpha1.ChaosExperiment) { e.Spec.AcceptRisks = risks }
}

func freezing(pods ...int) change {
	return func(e *v1alpha1.ChaosExperiment) {
		e.Spec.Fault = v1alpha1.Fault{Freeze: &v1alpha1.Freeze{}}
		e.Spec.Target = v1alpha1.ChaosTarget{Policy: "pg", Count: new(intstr.FromInt(len(pods)))}
		for _, i := range pods {
			e.Spec.Target.Pods = append(e.Spec.Target.Pods, fmt.Sprint("pg-", i))
		}
	}
}

// plan makes a dry run, and returns its TargetsResolved condition.
func (w *world) plan(changes ...change) *metav1.Condition {
	e := w.experiment(append(changes, dryRun)...)
	w.chaos("lag")
	c := meta.FindStatusCondition(w.lag().Status.Conditions, v1alpha1.TargetsResolved)
	require.NoError(w, w.kube.Delete(w.Context(), e))
	return c
}

func (w *world) instance(i int) *agentpb.Instance {
	return w.agents.nodes[fmt.Sprint("n", i)].reply.Instances[0]
}

// standby is a replica that has its primary's data.
func standby(i int, acknowledges bool) *agentpb.Standby {
	return &agentpb.Standby{Name: fmt.Sprint("pg-", i), Acknowledges: acknowledges, Confirmed: true}
}

func listing(needed int32, standbys ...*agentpb.Standby) *agentpb.Durability {
	return &agentpb.Durability{Needed: needed, Rule: "synchronous_standby_names", Listed: true, Standbys: standbys}
}

// primaryReports has pg-0 report its durability, and both replicas claim to be current.
func (w *world) primaryReports(d *agentpb.Durability) {
	for i := range 3 {
		w.replicates(i, 0)
		w.probeOf(i).Copy = string(v1alpha1.CopyCurrent)
		w.instance(i).Configured = nil
	}
	w.probeOf(0).Durability = d
}

func TestRemovingAPrimaryNeedsAConfirmedCopy(t *testing.T) {
	lagging := func(i int) *agentpb.Standby { return &agentpb.Standby{Name: fmt.Sprint("pg-", i)} }
	proxied := func(confirmed bool) *agentpb.Standby {
		return &agentpb.Standby{Host: "127.0.0.6", Confirmed: confirmed}
	}
	for name, c := range map[string]struct {
		primary *agentpb.Durability
		reason  string
	}{
		"one replica has the data": {listing(0, standby(1, false), lagging(2)), "DryRun"},
		"neither has it":           {listing(0, lagging(1), lagging(2)), "UnconfirmedCopy"},
		"neither is connected":     {listing(0), "TooManyAffected"},
		"an older agent":           {nil, "UnconfirmedCopy"},
		"behind a proxy":           {listing(0, proxied(true), proxied(true)), "DryRun"},
		"only a stranger has it":   {listing(0, lagging(1), lagging(2), proxied(true)), "UnconfirmedCopy"},
	} {
		t.Run(name, func(t *testing.T) {
			w := asked(t)
			w.primaryReports(c.primary)
			w.requirePlan(w.plan(freezing(0)), c.reason)
		})
	}
}

func TestWithoutALoginCopiesAreNotAssumed(t *testing.T) {
	w := newWorld(t)
	require.Equal(t, "writable assumed assumed assumed", w.storedShard("orders"))
	w.requirePlan(w.plan(freezing(0)), "UnconfirmedCopy", `spec.probe in policy "pg"`, "--accept-risk unconfirmed-copy")
	w.requirePlan(w.plan(freezing(0), accepting(v1alpha1.RiskBlockedCommits)), "UnconfirmedCopy")
	w.requirePlan(w.plan(freezing(0), accepting(v1alpha1.RiskUnconfirmedCopy)), "DryRun", `accepted risk: pod "pg-0" is the primary`)
	w.requirePlan(w.planFor("", 0), "DryRun") // a delay removes nothing
	w.requirePlan(w.plan(freezing(1)), "DryRun")

	w.changePolicy(func(p *v1alpha1.DatabasePolicySpec) { p.Chaos.MaxAffected = percentage("100%") })
	w.requirePlan(w.plan(freezing(0)), "UnconfirmedCopy")

	w.instance(0).Configured.Needed = new(int32(1))
	w.requirePlan(w.plan(freezing(1)), "BlockedCommits", "synchronous_standby_names", "spec.probe")
	w.instance(0).Configured = configuredAs(1)
	w.instance(1).Configured = configuredAs(0)
	w.requirePlan(w.plan(freezing(1)), "UnconfirmedCopy", "despite its label")
	w.instance(1).Configured = nil
	w.requirePlan(w.plan(freezing(1)), "UnconfirmedCopy", "may be the primary", "--accept-risk unconfirmed-copy,blocked-commits")
}

func TestStoredObjectsShowWhatWouldBeRejected(t *testing.T) {
	w := newWorld(t)
	w.storeShards()
	for pod, want := range []int{1, 0} {
		e := fixture.Experiment(w.clock)
		freezing(pod)(e)
		require.Len(t, faultspec.UnmetNeeds(&e.Spec, w.policyObject()), want)
		accepting(v1alpha1.RiskUnconfirmedCopy)(e)
		require.Empty(t, faultspec.UnmetNeeds(&e.Spec, w.policyObject()))
	}
}

func TestAPairNeedsNoMaxAffectedUnlessItVotes(t *testing.T) {
	w := asked(t)
	w.primaryReports(listing(1, standby(1, true)))
	w.deletePod(2)
	w.requirePlan(w.plan(freezing(0)), "DryRun")
	w.requirePlan(w.plan(freezing(1)), "BlockedCommits")
	w.requirePlan(w.plan(freezing(0, 1)), "TooManyAffected", "one of two")

	w.probeOf(0).Votes = new(true)
	w.probeOf(1).Votes = new(true)
	w.requirePlan(w.plan(freezing(0)), "TooManyAffected")
}

func TestAPairWithoutALoginMayVote(t *testing.T) {
	for engine, want := range map[v1alpha1.Engine][2]string{
		"postgresql": {"DryRun", "DryRun"},
		"mariadb":    {"DryRun", "TooManyAffected"},
		"mongodb":    {"TooManyAffected", "TooManyAffected"},
	} {
		t.Run(string(engine), func(t *testing.T) {
			w := operated(t, engine, "", "a=b", "", "", "")
			w.deletePod(2)
			w.requirePlan(w.planFor("", 1), want[0])
			w.requirePlan(w.plan(freezing(1), accepting(faultspec.Risks...)), want[1])
		})
	}
}

func TestAcceptedDamageIsNoConfirmedCopy(t *testing.T) {
	w := newWorld(t)
	kill := func(e *v1alpha1.ChaosExperiment) {
		e.Spec.Fault = v1alpha1.Fault{PodKill: &v1alpha1.PodKill{Accept: v1alpha1.Damage, Unowned: true}}
	}
	w.requirePlan(w.plan(freezing(0), kill), "UnconfirmedCopy")
	w.requirePlan(w.plan(freezing(0), kill, accepting(v1alpha1.RiskUnconfirmedCopy)), "DryRun")
}

func TestRemovingAReplicaNeedsCommitsToContinue(t *testing.T) {
	proxied := &agentpb.Standby{Host: "127.0.0.6", Acknowledges: true, Confirmed: true}
	for name, c := range map[string]struct {
		primary *agentpb.Durability
		reason  string
	}{
		"asynchronous":                 {listing(0, standby(1, false), standby(2, false)), "DryRun"},
		"the only synchronous standby": {listing(1, standby(1, true), standby(2, false)), "BlockedCommits"},
		"the other standby":            {listing(1, standby(1, false), standby(2, true)), "DryRun"},
		"any one of two":               {listing(1, standby(1, true), standby(2, true)), "DryRun"},
		"both":                         {listing(2, standby(1, true), standby(2, true)), "BlockedCommits"},
		"one of two behind a proxy":    {listing(1, proxied, proxied), "DryRun"},
		"perhaps the only one":         {listing(1, proxied, &agentpb.Standby{Confirmed: true}), "BlockedCommits"},
		"an older agent":               {nil, "BlockedCommits"},
	} {
		t.Run(name, func(t *testing.T) {
			w := asked(t)
			w.primaryReports(c.primary)
			w.requirePlan(w.plan(freezing(1)), c.reason)
			w.requirePlan(w.plan(freezing(1), accepting(v1alpha1.RiskBlockedCommits)), "DryRun")
		})
	}
}

func TestReplicasOfMySQLAreComparedByPosition(t *testing.T) {
	w := asked(t, func(p *v1alpha1.DatabasePolicy) { p.Spec.Engine = "mysql" })
	w.primaryReports(&agentpb.Durability{Needed: 1, Rule: "semisynchronous replication", Log: "a", Offset: 100})
	w.probeOf(1).Durability = &agentpb.Durability{Acknowledges: true, Log: "a", Offset: 120}
	w.probeOf(2).Durability = &agentpb.Durability{Log: "a", Offset: 100}
	w.requirePlan(w.plan(freezing(0)), "DryRun")
	w.requirePlan(w.plan(freezing(1)), "BlockedCommits", "semisynchronous")
	w.requirePlan(w.plan(freezing(2)), "DryRun")
	w.probeOf(2).Durability.Offset = 99
	require.Equal(t, "writable current current behind", w.storedShard("orders"))
	want := &v1alpha1.ShardCommits{Needed: 1, Rule: "semisynchronous replication", From: []string{"pg-1"}}
	require.Equal(t, want, w.policyObject().Status.ShardStates[0].Commits)
}

func TestMajorityWritesNeedTheOnlySecondary(t *testing.T) {
	w := asked(t, func(p *v1alpha1.DatabasePolicy) { p.Spec.Engine = "mongodb" })
	w.primaryReports(&agentpb.Durability{Needed: 1, Rule: "majority"})
	for i := range 3 {
		w.probeOf(i).Votes = new(true)
		w.probeOf(i).Replication.Group = "rs0"
	}
	w.requirePlan(w.plan(freezing(1)), "DryRun")
	w.probeOf(2).Role = ""
	w.probeOf(2).Copy = string(v1alpha1.CopyNoData) // an arbiter
	w.requirePlan(w.plan(freezing(1)), "BlockedCommits", "majority")
	w.requirePlan(w.plan(freezing(2)), "DryRun")
}

func TestAStaleReplicaIsNoCopy(t *testing.T) {
	w := asked(t)
	w.primaryReports(listing(0, standby(1, false), &agentpb.Standby{Name: "pg-2", Behind: true}))
	require.Equal(t, "writable current current behind", w.storedShard("orders"))
	w.primaryReports(listing(0, standby(1, false))) // the primary has given up on it
	require.Equal(t, "writable current current stopped", w.storedShard("orders"))
	status := w.policyObject().Status
	require.Len(t, status.Incidents, 1)
	require.Equal(t, "pg-2 does not receive the changes of pg-0", status.Incidents[0].Title)
	require.Equal(t, agentpb.HealthWarning, status.Health)

	w.primaryReports(listing(0, standby(1, false), standby(2, false)))
	w.storeShards()
	require.NotNil(t, w.policyObject().Status.Incidents[0].Until)
}

func TestAFaultStopsWhenCommitsLoseTheirLastStandby(t *testing.T) {
	for _, wider := range []bool{false, true} {
		w := asked(t)
		w.changePolicy(allowTwoAffected)
		w.primaryReports(listing(1, standby(1, true), standby(2, true)))
		w.startLong(freezing(1), lasts(time.Minute), func(e *v1alpha1.ChaosExperiment) { e.Spec.AllowWiderOutage = wider })
		notReady(2)(w)
		require.Equal(t, v1alpha1.ExperimentAborted, w.phaseAfter(25*time.Second))
		requireCondition(t, w.lag().Status.Conditions, v1alpha1.WithinBlastRadius, metav1.ConditionFalse, "BlockedCommits", "pg-2")
	}
}

func TestMaxAffectedChangesOnlyTheCount(t *testing.T) {
	everything := accepting(faultspec.Risks...)
	for name, c := range map[string]struct {
		world func(*testing.T) *world
		pods  []int
	}{
		"two of three primaries": {redisClusterWorld, []int{0, 1}},
		"two stores":             {tikvWorld, []int{0, 1}},
		"two zones":              {oceanBaseWorld, []int{0, 1}},
		"unreported voters":      {func(t *testing.T) *world { return operated(t, "mongodb", "", "a=b", "", "", "") }, []int{1, 2}},
	} {
		t.Run(name, func(t *testing.T) {
			w := c.world(t)
			w.changePolicy(allowTwoAffected)
			w.requirePlan(w.plan(freezing(c.pods...), everything), "TooManyAffected", "spec.chaos.allowQuorumLoss")
			w.changePolicy(func(p *v1alpha1.DatabasePolicySpec) { p.Chaos.AllowQuorumLoss = true })
			w.requirePlan(w.plan(freezing(c.pods...), everything), "DryRun")
		})
	}
}

// statefulSet is the owner of a world's pods, which start with the revision "a".
type statefulSet struct {
	revision, strategy string
	partition          int64
}

func (w *world) inStatefulSet(pods int) *statefulSet {
	set := &statefulSet{revision: "a", strategy: "RollingUpdate"}
	for i := range pods {
		pod := w.pod(i)
		pod.OwnerReferences = []metav1.OwnerReference{
			{APIVersion: "apps/v1", Kind: "StatefulSet", Name: "pg", UID: "s", Controller: new(true)},
		}
		pod.Labels["controller-revision-hash"] = set.revision
		w.update(pod)
	}

	w.hooks.Get = func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, how ...client.GetOption) error {
		u, ok := o.(*unstructured.Unstructured)
		if !ok || u.GetKind() != "StatefulSet" {
			return c.Get(ctx, key, o, how...)
		}
		u.SetName(key.Name)
		strategy := map[string]any{"type": set.strategy, "rollingUpdate": map[string]any{"partition": set.partition}}
		u.Object["spec"] = map[string]any{"replicas": int64(pods), "updateStrategy": strategy}
		u.Object["status"] = map[string]any{"updateRevision": set.revision}
		return nil
	}
	return set
}

func (w *world) updateTo(revision string, i int) {
	pod := w.pod(i)
	pod.Labels["controller-revision-hash"] = revision
	pod.CreationTimestamp = metav1.NewTime(w.clock)
	w.update(pod)
}

func (w *world) cordon(i int, cordoned bool) {
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("n", i)}}
	require.NoError(w, client.IgnoreAlreadyExists(w.kube.Create(w.Context(), node)))
	require.NoError(w, w.kube.Get(w.Context(), client.ObjectKeyFromObject(node), node))
	node.Spec.Unschedulable = cordoned
	w.update(node)
}

func TestMaintenanceExcludesFaultsAndDecreases(t *testing.T) {
	for want, start := range map[v1alpha1.ShardMaintenance]func(*world){
		{Kind: v1alpha1.MaintenanceRollout, Of: "pg"}: func(w *world) {
			w.inStatefulSet(3).revision = "b"
			w.updateTo("b", 2)
		},
		{Kind: v1alpha1.MaintenanceDrain, Of: "n2"}:    func(w *world) { w.cordon(2, true) },
		{Kind: v1alpha1.MaintenanceBackup, Of: "pg-2"}: func(w *world) { w.instance(2).BackupRunning = true },
	} {
		named := fmt.Sprintf("%q", want.Of)
		t.Run(string(want.Kind)+" before", func(t *testing.T) {
			w := newWorld(t)
			start(w)
			w.storeShards()
			require.Equal(t, []v1alpha1.ShardMaintenance{want}, w.policyObject().Status.ShardStates[0].Maintenance)
			w.requirePlan(w.plan(), "Maintenance", named, "--accept-risk maintenance")
			w.startLong(accepting(v1alpha1.RiskMaintenance))
			require.Equal(t, v1alpha1.ExperimentActive, w.phaseAfter(renewEvery))
		})
		t.Run(string(want.Kind)+" later", func(t *testing.T) {
			w := newWorld(t)
			w.startLong(allowsWiderOutage)
			start(w)
			require.Equal(t, v1alpha1.ExperimentAborted, w.phaseAfter(renewEvery))
			requireCondition(t, w.lag().Status.Conditions, v1alpha1.WithinBlastRadius, metav1.ConditionFalse, "Maintenance", named)
			require.Empty(t, w.agents.inForce())
		})
		t.Run(string(want.Kind)+" and a decrease", func(t *testing.T) {
			w := watchful(t)
			newKubelets(w)
			start(w)
			w.newResize(shrinking, resizeOfPods("waits", "pg-1"))
			w.newResize(shrinking, resizeOfPods("planned", "pg-1"), func(z *v1alpha1.InstanceResize) { z.Spec.DryRun = true })
			for name, reason := range map[string]string{"waits": reasonWaits, "planned": "DryRun"} {
				w.resizeTurn(name)
				requireCondition(t, w.resized(name).Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, reason, named)
			}
			require.Equal(t, "1Gi/1Gi", w.memory(1))

			w.newResize(shrinking, resizeOfPods("accepts", "pg-1"), func(z *v1alpha1.InstanceResize) {
				z.Spec.AcceptRisks = []v1alpha1.Risk{v1alpha1.RiskMaintenance}
			})
			w.resizeTurn("accepts")
			require.Equal(t, "512Mi/512Mi", w.memory(1))
		})
	}
}

func TestARolloutEnds(t *testing.T) {
	w := newWorld(t)
	set := w.inStatefulSet(3)
	set.revision = "b"
	set.partition = 2
	w.requirePlan(w.plan(), "Maintenance")
	w.updateTo("b", 2)
	w.requirePlan(w.plan(), "DryRun") // it has reached its partition

	set.strategy = "OnDelete"
	w.requirePlan(w.plan(), "Maintenance")
	w.after(time.Hour)
	w.requirePlan(w.plan(), "DryRun") // it was left unfinished
}

func TestANodeFaultNeedsEveryOwnerAndATrustedRequester(t *testing.T) {
	isolate := ofNode(v1alpha1.Fault{NodeIsolate: &v1alpha1.NodeFault{}})
	inGroup := func(identity string) change {
		return func(e *v1alpha1.ChaosExperiment) { e.Annotations["users.mooring.dev/groups"] = identity }
	}
	w := nodeWorld(t)
	w.authorize = func(r authorizationv1.SubjectAccessReviewSpec) bool {
		return r.ResourceAttributes.Namespace == "shop" && slices.Contains(r.Groups, "dba")
	}
	w.requirePlan(w.plan(isolate), "NotAllowed", `namespace "shop", and alice has no permission`)
	w.requirePlan(w.plan(isolate, inGroup("alice\ndba")), "DryRun")
	w.requirePlan(w.plan(isolate, inGroup("bob\ndba")), "NotAllowed")
	w.requirePlan(w.plan(isolate, createdBy("")), "NotAllowed", "requester is unknown", "record-users")

	schedule := &v1alpha1.ChaosSchedule{ObjectMeta: metav1.ObjectMeta{
		Namespace: "db", Name: "nightly", UID: "s", Generation: 2,
		Annotations: map[string]string{"users.mooring.dev/changed.2": "bob", "users.mooring.dev/groups": "bob\ndba"},
	}}
	require.NoError(t, w.kube.Create(t.Context(), schedule))
	w.requirePlan(w.plan(isolate, createdBy(""), func(e *v1alpha1.ChaosExperiment) {
		e.OwnerReferences = []metav1.OwnerReference{{Kind: "ChaosSchedule", Name: "nightly", UID: "s", Controller: new(true)}}
	}), "DryRun")

	require.NoError(t, w.kube.Delete(t.Context(), &v1alpha1.DatabasePolicy{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "pg"}}))
	w.requirePlan(w.plan(isolate, inGroup("alice\ndba")), "NotAllowed", `"shop/pg-1"`, "spec.chaos.allowNode")
}

func TestAFailedProbeWaivesNoNeed(t *testing.T) {
	for pod, reason := range []string{"UnconfirmedCopy", "BlockedCommits"} {
		t.Run(reason, func(t *testing.T) {
			w := asked(t)
			w.primaryReports(listing(1, standby(1, true), standby(2, false)))
			w.probeOf(pod).Up = new(false)
			w.requirePlan(w.plan(freezing(pod)), reason)
		})
	}
}
