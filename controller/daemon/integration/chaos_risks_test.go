package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
)

const (
	tidbLabels = "app.kubernetes.io/name=tidb-cluster,app.kubernetes.io/instance=orders"
	tikvLabel  = "app.kubernetes.io/component=tikv"
)

func newInstallation(d *wiring.Dependencies) { d.RequireVerified = true }

// planFault makes a dry run of a fault on pg-1, and returns its TargetsResolved condition.
func (w *world) planFault(f v1alpha1.Fault, risks ...v1alpha1.Risk) *metav1.Condition {
	e := w.experiment(dryRun, anyRole, named("pg-1"), func(e *v1alpha1.ChaosExperiment) { e.Spec.Fault = f }, createdBy("alice"),
		accepting(risks...))
	w.chaos("lag")
	c := meta.FindStatusCondition(w.lag().Status.Conditions, v1alpha1.TargetsResolved)
	require.NoError(w, w.kube.Delete(w.Context(), e))
	return c
}

func tikvWorld(t *testing.T) *world {
	return operated(t, "tikv", "", tidbLabels, tikvLabel, tikvLabel, tikvLabel)
}

func TestReadErrorsOnTiKVNeedAcceptance(t *testing.T) {
	w := tikvWorld(t)
	f := v1alpha1.Fault{IOError: &v1alpha1.IOError{FileFault: v1alpha1.FileFault{Path: "db"}, Operations: v1alpha1.IORead}}
	w.requirePlan(w.planFault(f), "LastingDamage", "refuses to start until the store is replaced", "accept=damage")
	f.IOError.Accept = v1alpha1.Damage
	w.requirePlan(w.planFault(f), "UnconfirmedCopy")
	w.requirePlan(w.planFault(f, v1alpha1.RiskUnconfirmedCopy), "DryRun")
}

func TestAnUnverifiedFaultNeedsAcceptanceInANewInstallation(t *testing.T) {
	const reason = "it is not verified that mariadb recovers from io-error"
	w := operated(t, "mariadb", "", "a=b", "", "", "")
	f := v1alpha1.Fault{IOError: &v1alpha1.IOError{}}
	w.requirePlan(w.planFault(f), "DryRun", "warning: "+reason)
	w.fresh(newInstallation)
	w.requirePlan(w.planFault(f), "Unverified", reason)
	w.requirePlan(w.planFor("", 1), "DryRun")
	f.IOError.Accept = v1alpha1.Damage
	require.NotContains(t, w.planFault(f).Message, reason)
}

func (w *world) setOwner(i int, version, kind string) {
	pod := w.pod(i)
	pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: version, Kind: kind, Name: pod.Name, UID: "o", Controller: new(true)}}
	w.update(pod)
}

func oceanBaseWorld(t *testing.T) *world {
	w := operated(t, "oceanbase", "", oceanBaseLabels, withLabel("ref-obzone", "a", "b", "c")...)
	for i := range 3 {
		w.setOwner(i, "oceanbase.oceanbase.com/v1alpha1", "OBServer")
	}
	return w
}

func TestPodKillNeedsAnOwnerThatKeepsTheData(t *testing.T) {
	kill := v1alpha1.Fault{PodKill: &v1alpha1.PodKill{}}
	accepted := v1alpha1.Fault{PodKill: &v1alpha1.PodKill{Accept: v1alpha1.Damage}}
	w := oceanBaseWorld(t)
	w.requirePlan(w.planFault(kill), "LastingDamage", "ob-operator would replace the server", "delete its volumes", "Calico")
	w.requirePlan(w.planFault(accepted, v1alpha1.RiskUnconfirmedCopy), "DryRun")
	pod := w.pod(1)
	pod.Annotations = map[string]string{"cni.projectcalico.org/podIP": "10.0.0.1/32"}
	w.update(pod)
	w.storeDataOn(1, claim)
	w.fresh(newInstallation)
	w.requirePlan(w.planFault(kill), "UnconfirmedCopy") // the data of the pod itself survives

	w = newWorld(t)
	w.setOwner(1, "example.com/v1", "Database")
	w.requirePlan(w.planFault(kill), "DryRun", `warning: it is not verified that Database "pg-1" recreates`)
	w.fresh(newInstallation)
	w.requirePlan(w.planFault(kill), "Unverified")
}

func TestARecoveringZoneIsLostUntilTheDatabaseSaysOtherwise(t *testing.T) {
	w := oceanBaseWorld(t)
	w.storeShards()
	old := w.pod(2)
	require.NoError(t, w.kube.Delete(t.Context(), old))
	w.addMember(3)
	heir := w.pod(3)
	heir.Labels = old.Labels
	w.update(heir)
	w.storeShards()
	w.after(time.Hour)
	w.requirePlan(w.planFor("", 1), "TooManyAffected", "pg-3 has replaced another server", "set spec.probe")

	policyWith(func(p *v1alpha1.DatabasePolicy) {
		p.Spec.Probe = &v1alpha1.ActiveProbe{SecretRef: &v1alpha1.SecretReference{Name: "mooring"}}
	})(w)
	for _, i := range []int{0, 1, 3} {
		w.says(i, "replica")
		w.probeOf(i).Copy = string(v1alpha1.CopyCurrent)
	}
	w.requirePlan(w.planFor("", 1), "DryRun")
	w.probeOf(3).Copy = string(v1alpha1.CopyNoData)
	w.requirePlan(w.planFor("", 1), "TooManyAffected", "pg-3 has not received any data")
}

func TestAReplacementThatStartsEarlyIsNoticed(t *testing.T) {
	w := oceanBaseWorld(t)
	old := w.pod(2)
	w.makeUnready(old)
	w.storeShards()
	w.after(time.Minute)
	heir := fixture.Pod(3)
	heir.Labels = old.Labels
	heir.Spec.NodeName = "n2"
	heir.CreationTimestamp = metav1.NewTime(w.clock)
	require.NoError(t, w.kube.Create(t.Context(), heir))
	w.storeShards()
	require.NoError(t, w.kube.Delete(t.Context(), old))
	w.storeShards()
	require.NotNil(t, w.policyObject().Status.ShardStates[0].Members[3].ReplacedAt)
}

func TestAZoneIsEmptyOnlyIfItHadData(t *testing.T) {
	w := oceanBaseWorld(t)
	policyWith(func(p *v1alpha1.DatabasePolicy) {
		p.Spec.Probe = &v1alpha1.ActiveProbe{SecretRef: &v1alpha1.SecretReference{Name: "mooring"}}
	})(w)
	storedAs := func(last v1alpha1.CopyState) v1alpha1.CopyState {
		for i, copy := range []v1alpha1.CopyState{v1alpha1.CopyCurrent, v1alpha1.CopyCurrent, last} {
			w.says(i, "replica")
			w.probeOf(i).Copy = string(copy)
		}
		w.storeShards()
		w.storeShards()
		return w.policyObject().Status.ShardStates[0].Members[2].Copy
	}
	require.Equal(t, v1alpha1.CopyNoData, storedAs(v1alpha1.CopyNoData))
	require.Equal(t, v1alpha1.CopyCurrent, storedAs(v1alpha1.CopyCurrent))
	require.Equal(t, v1alpha1.CopyEmpty, storedAs(v1alpha1.CopyNoData))
}

// addPD adds three PD pods without a policy, one on each node.
func (w *world) addPD() (pods []*corev1.Pod) {
	for i := range 3 {
		pod := fixture.Pod(i)
		pod.Name = fmt.Sprint("orders-pd-", i)
		pod.UID = types.UID(fmt.Sprint("pd-", i))
		pod.Labels = map[string]string{
			"app.kubernetes.io/name": "tidb-cluster", "app.kubernetes.io/instance": "orders", "app.kubernetes.io/component": "pd",
		}
		require.NoError(w, w.kube.Create(w.Context(), pod))
		reply := w.agents.nodes[pod.Spec.NodeName].reply
		reply.Instances = append(reply.Instances, &agentpb.Instance{
			Id: "db/" + pod.Name + "/pd", Namespace: "db", Pod: pod.Name, PodUid: string(pod.UID), Engine: "pd",
		})
		pods = append(pods, pod)
	}
	return pods
}

func (w *world) makeUnready(pod *corev1.Pod) {
	pod.Status.Conditions[0].Status = corev1.ConditionFalse
	w.update(pod)
}

func TestANodeFaultCountsPD(t *testing.T) {
	isolate := v1alpha1.Fault{NodeIsolate: &v1alpha1.NodeFault{}}
	declare := func(w *world, pd []*corev1.Pod) {
		p := &v1alpha1.DatabasePolicy{ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "pd"}}
		p.Spec.Engine = "pd"
		p.Spec.Selector.MatchLabels = pd[0].Labels
		p.Spec.Chaos = v1alpha1.ChaosLimits{Allow: true, AllowNode: true}
		require.NoError(w, w.kube.Create(w.Context(), p))
	}
	t.Run("before it starts", func(t *testing.T) {
		w := nodeWorld(t)
		pd := w.addPD()
		w.requirePlan(w.planFault(isolate), "NotAllowed", "declare it in a DatabasePolicy")
		declare(w, pd)
		w.requirePlan(w.planFault(isolate), "UnconfirmedCopy", "orders-pd-0, orders-pd-2")
		w.makeUnready(pd[2])
		w.requirePlan(w.planFault(isolate), "TooManyAffected", "1 targets (orders-pd-1), 1 not ready (orders-pd-2)")
	})
	t.Run("while it runs", func(t *testing.T) {
		w := nodeWorld(t)
		pd := w.addPD()
		declare(w, pd)
		w.experiment(ofNode(isolate), lasts(5*time.Minute), accepting(v1alpha1.RiskUnconfirmedCopy))
		w.chaos("lag")
		w.makeUnready(pd[2])
		for range 15 {
			w.chaos("lag")
			w.after(5 * time.Second)
		}
		requireCondition(t, w.lag().Status.Conditions, v1alpha1.WithinBlastRadius, metav1.ConditionFalse, "TooManyAffected", "orders-pd-2")
	})
}

func TestTiKVWaitsForTheMajorityOfPD(t *testing.T) {
	w := tikvWorld(t)
	pd := w.addPD()
	w.makeUnready(pd[0])
	w.requirePlan(w.planFor("", 1), "DryRun")
	w.makeUnready(pd[2])
	w.requirePlan(w.planFor("", 1), "TooManyAffected", "has lost 2 of its 3 members")
}

func TestMissingPDMembersCount(t *testing.T) {
	w := tikvWorld(t)
	pd := w.addPD()
	p := &v1alpha1.DatabasePolicy{ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "pd"}}
	p.Spec.Engine = "pd"
	p.Spec.Selector.MatchLabels = pd[0].Labels
	p.Spec.Database = "orders"
	require.NoError(t, w.kube.Create(t.Context(), p))
	p.Status.ShardStates = []v1alpha1.ShardStatus{{}}
	for _, pod := range pd {
		p.Status.ShardStates[0].Members = append(p.Status.ShardStates[0].Members, v1alpha1.ShardMember{Pod: pod.Name})
	}

	require.NoError(t, w.kube.Status().Update(t.Context(), p))
	w.requirePlan(w.planFor("", 1), "DryRun")
	for _, pod := range pd[1:] {
		require.NoError(t, w.kube.Delete(t.Context(), pod))
	}
	w.requirePlan(w.planFor("", 1), "TooManyAffected", "has lost 2 of its 3 members")
}

func TestASecondTiKVWaitsForHealthyStores(t *testing.T) {
	w := tikvWorld(t)
	w.addPD()
	var stores *agentpb.Stores
	w.agents.stores = func() *agentpb.Stores { return stores }
	planWith := func(s *agentpb.Stores, pod int) *metav1.Condition {
		stores = s
		w.after(10 * time.Second)
		return w.planFor("", pod)
	}
	late := &agentpb.Stores{Unhealthy: []*agentpb.Store{{Address: "pg-2.orders-tikv-peer.db.svc:20160", Up: true}}}
	w.requirePlan(planWith(late, 1), "TooManyAffected", "pg-2 has pending or down peers")
	w.requirePlan(planWith(late, 2), "DryRun")
	w.requirePlan(planWith(&agentpb.Stores{Unhealthy: []*agentpb.Store{{Address: "10.9.9.9:20160"}}}, 1),
		"TooManyAffected", "10.9.9.9 is not up")

	unreadable := &agentpb.Stores{Error: "PD does not answer plain HTTP"}
	w.fresh(newInstallation)
	w.requirePlan(planWith(unreadable, 1), "DryRun")
	w.requirePlan(w.plan(freezing(1)), "UnconfirmedCopy", "plain HTTP")
	first := w.experiment(anyRole, named("pg-2"), func(e *v1alpha1.ChaosExperiment) {
		e.Name = "first"
		e.UID = "first"
	})
	w.chaos(first.Name)
	w.after(2 * time.Minute)
	w.agents.endFault(w.agents.fault("n2"), "deadline")
	w.chaos(first.Name)
	w.after(2 * time.Minute)
	w.requirePlan(planWith(unreadable, 1), "TooManyAffected", "pg-2 may still be recovering from a fault")
	require.NotRegexp(t, "warning|assumed|TooMany|recovering", planWith(&agentpb.Stores{}, 1).String())
	w.requirePlan(w.plan(freezing(1)), "DryRun")
}

func TestKubeBlocksLearnersDoNotVote(t *testing.T) {
	const common = "app.kubernetes.io/managed-by=kubeblocks,workloads.kubeblocks.io/instance=orders-mysql," +
		"app.kubernetes.io/instance=orders,apps.kubeblocks.io/component-name=mysql"
	w := operated(t, "mysql", "", common, withLabel("kubeblocks.io/role", "leader", "follower", "follower", "learner", "learner")...)
	w.requirePlan(w.planFor("", 1, 2), "TooManyAffected", "3 voting instances")
	w.requirePlan(w.planFor("", 1, 3), "DryRun")
	require.Equal(t, "orders", w.reconciledPolicy().Instances[0].Database)
}
