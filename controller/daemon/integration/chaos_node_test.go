package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
)

// ofNode makes an experiment one of the whole node of a replica.
func ofNode(f v1alpha1.Fault) func(*v1alpha1.ChaosExperiment) {
	return func(e *v1alpha1.ChaosExperiment) {
		e.Spec.Fault = f
		e.Spec.Target.Pods = []string{"pg-1"}
		createdBy("alice")(e)
	}
}

func createdBy(user string) func(*v1alpha1.ChaosExperiment) {
	return func(e *v1alpha1.ChaosExperiment) {
		metav1.SetMetaDataAnnotation(&e.ObjectMeta, "users.mooring.dev/created", user)
	}
}

func restart() v1alpha1.Fault { return v1alpha1.Fault{NodeRestart: &v1alpha1.NodeFault{}} }

// nodeWorld is a world whose policy and agents allow faults of whole nodes. Another
// namespace has a database of three members, of which one is on the node of pg-1.
func nodeWorld(t *testing.T) *world {
	w := newWorld(t)
	w.authorize = func(r authorizationv1.SubjectAccessReviewSpec) bool { return r.User == "alice" }
	var p v1alpha1.DatabasePolicy
	require.NoError(t, w.kube.Get(t.Context(), types.NamespacedName{Namespace: "db", Name: "pg"}, &p))
	p.Spec.Chaos.AllowNode = true
	w.update(&p)
	other := fixture.Policy()
	other.Namespace = "shop"
	other.UID = "qqqqqqqq"
	other.Spec.Chaos.AllowNode = true
	require.NoError(t, w.kube.Create(t.Context(), other))
	for i := range 3 {
		pod := fixture.Pod(i)
		pod.Namespace = "shop"
		pod.UID = types.UID("b" + string(pod.UID)[1:])
		require.NoError(t, w.kube.Create(t.Context(), pod))
	}

	for i := range 3 {
		n := w.agents.nodes[fmt.Sprintf("n%d", i)]
		n.reply.Instances = append(n.reply.Instances, &agentpb.Instance{
			Id:         fmt.Sprintf("shop/pg-%d/server", i),
			Pod:        fmt.Sprintf("pg-%d", i),
			Namespace:  "shop",
			PodUid:     "b" + fmt.Sprintf(fixture.PodUID, i)[1:],
			Policy:     "shop/pg",
			Configured: configuredAs(i),
		})
		n.reply.Capabilities = append(n.reply.Capabilities, &agentpb.Capability{Name: "node-isolate", Ok: true},
			&agentpb.Capability{Name: "node-restart", Ok: true})
	}
	return w
}

func TestANodeRestarts(t *testing.T) {
	w := nodeWorld(t)
	w.experiment(ofNode(restart()), resumes)
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
	f := w.agents.fault("n1")
	require.Equal(t, "node-restart", f.GetKind())

	w.agents.nodes["n1"].err = &fleet.Error{Node: "n1", Reason: fleet.Unreachable}
	asked := w.agents.called("fault")
	w.after(20 * time.Second)
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
	require.Contains(t, w.lag().Status.Targets[0].Message, "the node is down")
	require.Equal(t, asked, w.agents.called("fault"), "there is no lease to renew")

	f.Phase = "ended"
	f.Reason = "node started"
	f.Verified = true
	f.Hits = 1
	w.agents.nodes["n1"].err = nil
	w.agents.nodes["n1"].session = 2
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentRecovered, w.lag().Status.Phase)
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.EffectObserved, metav1.ConditionTrue, "Hits")
	require.Equal(t, asked, w.agents.called("fault"), "nobody restarts it again")
}

// TestANodeThatForgotIsNotRestartedAgain is about nodes whose disk is as new after each start.
func TestANodeThatForgotIsNotRestartedAgain(t *testing.T) {
	w := nodeWorld(t)
	w.experiment(ofNode(restart()), resumes)
	w.chaos("lag")
	asked := w.agents.called("fault")
	w.agents.nodes["n1"].reply.Faults = nil
	w.agents.nodes["n1"].session = 2
	w.after(10 * time.Second)
	w.chaos("lag")
	w.chaos("lag")
	require.Equal(t, asked, w.agents.called("fault"))
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.RecoveryVerified, metav1.ConditionUnknown, "AgentRestarted")
}

func TestNodeFaultRejections(t *testing.T) {
	for name, tt := range map[string]struct {
		edit         func(*testing.T, *world)
		change       func(*v1alpha1.ChaosExperiment)
		reason, says string
	}{
		"a policy there does not allow it": {func(t *testing.T, w *world) {
			var p v1alpha1.DatabasePolicy
			require.NoError(t, w.kube.Get(t.Context(), types.NamespacedName{Namespace: "shop", Name: "pg"}, &p))
			p.Spec.Chaos.AllowNode = false
			w.update(&p)
		}, nil, "NotAllowed", `policy "shop/pg", whose pod "pg-1" also runs on node "n1"`},
		"its agent does not allow it": {func(_ *testing.T, w *world) {
			c := w.agents.nodes["n1"].reply.Capabilities
			c[len(c)-1].Ok = false
			c[len(c)-1].Detail = "not allowed on this node"
		}, nil, "NotCapable", "not allowed on this node"},
		"a cluster there would lose too much": {func(t *testing.T, w *world) {
			var pod corev1.Pod
			require.NoError(t, w.kube.Get(t.Context(), types.NamespacedName{Namespace: "shop", Name: "pg-2"}, &pod))
			pod.Status.Conditions[0].Status = corev1.ConditionFalse
			w.update(&pod)
		}, nil, "TooManyAffected",
			`the fault affects every instance on node "n1": cluster "orders" has 3 instances and at most 1 may be affected`},
		"nobody can say whose a pod there is": {func(t *testing.T, w *world) {
			twin := fixture.Policy()
			twin.Namespace = "shop"
			twin.Name = "pg-new"
			twin.UID = "rrrrrrrr"
			require.NoError(t, w.kube.Create(t.Context(), twin))
		}, nil, "Conflict", `pod "shop/pg-1" also runs on node "n1" and matches several policies`},
		"several are meant": {nil, func(e *v1alpha1.ChaosExperiment) {
			two := intstr.FromInt32(2)
			e.Spec.Target.Count = &two
			e.Spec.Target.Pods = nil
		}, "OneNode", "set spec.target.count to 1"},
		"another one is broken": {func(t *testing.T, w *world) {
			w.elsewhere(nil, ofNode(restart()))
		}, nil, "OneNode", `experiment "shop/other" is already running a node fault`},
	} {
		t.Run(name, func(t *testing.T) {
			w := nodeWorld(t)
			if tt.edit != nil {
				tt.edit(t, w)
			}

			w.experiment(ofNode(restart()), func(e *v1alpha1.ChaosExperiment) {
				if tt.change != nil {
					tt.change(e)
				}
			})
			w.chaos("lag")
			require.Equal(t, v1alpha1.ExperimentRefused, w.lag().Status.Phase)
			requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, tt.reason, tt.says)
			require.Empty(t, w.agents.inForce())
		})
	}
}

// TestNodeFaultCountsAllItsInstances is about what others may break meanwhile, in whatever
// namespace, also in the moment in which the cache does not have the experiment yet.
func TestNodeFaultCountsAllItsInstances(t *testing.T) {
	w := nodeWorld(t)
	w.experiment(ofNode(restart()), func(e *v1alpha1.ChaosExperiment) { e.Namespace = "shop" })
	_, err := w.r.reconcile(t.Context(), key{kindChaos, "shop", "lag"})
	require.NoError(t, err)
	require.Len(t, w.agents.inForce(), 1)
	w.r.Kube.Client = blind{w.kube}
	w.agents.nodes["n1"].reply.Faults = nil // nor has its agent said it yet
	w.experiment(func(e *v1alpha1.ChaosExperiment) {
		e.UID = "f0000000-0000-4000-8000-000000000001"
		e.Spec.Target.Pods = []string{"pg-2"}
	})
	w.chaos("lag")
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, reasonClusterBusy,
		`experiment "shop/lag" is in progress in database cluster "orders"`)
}

// TestTwoNodesAreNotBrokenAtOnce is about experiments that begin in the same moment, of which
// the cache has neither.
func TestTwoNodesAreNotBrokenAtOnce(t *testing.T) {
	w := nodeWorld(t)
	all := intstr.FromInt32(3)
	for _, namespace := range []string{"db", "shop"} {
		var p v1alpha1.DatabasePolicy
		require.NoError(t, w.kube.Get(t.Context(), types.NamespacedName{Namespace: namespace, Name: "pg"}, &p))
		p.Spec.Chaos.MaxAffected = &all
		w.update(&p)
		var pod corev1.Pod // whose database cluster nobody else is to break
		require.NoError(t, w.kube.Get(t.Context(), types.NamespacedName{Namespace: namespace, Name: "pg-2"}, &pod))
		pod.Labels["cluster"] = "ledger"
		w.update(&pod)
	}

	w.experiment(ofNode(restart()))
	w.chaos("lag")
	require.Len(t, w.agents.inForce(), 1)
	w.r.Kube.Client = blind{w.kube}
	w.agents.nodes["n1"].reply.Faults = nil
	w.experiment(func(e *v1alpha1.ChaosExperiment) {
		e.Name = "second"
		e.UID = "f0000000-0000-4000-8000-000000000001"
		e.Spec.Fault = restart()
		e.Spec.Target.Pods = []string{"pg-2"}
		anyRole(e)
	}, createdBy("alice"), accepting(v1alpha1.RiskBlockedCommits)) // its cluster has no primary
	w.chaos("second")
	var e v1alpha1.ChaosExperiment
	require.NoError(t, w.kube.Get(t.Context(), types.NamespacedName{Namespace: "db", Name: "second"}, &e))
	requireCondition(t, e.Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, "OneNode",
		`"db/lag" is already running a node fault`)
}

// inShop gives an experiment of the other namespace one turn and says how it stands.
func (w *world) inShop(name string) *v1alpha1.ChaosExperiment {
	w.Helper()
	_, err := w.r.reconcile(w.Context(), key{kindChaos, "shop", name})
	require.NoError(w, err)
	var e v1alpha1.ChaosExperiment
	require.NoError(w, w.kube.Get(w.Context(), types.NamespacedName{Namespace: "shop", Name: name}, &e))
	return &e
}

func ofShop(e *v1alpha1.ChaosExperiment) { e.Namespace = "shop" }

func TestNodeFaultsStartInCreationOrder(t *testing.T) {
	w := nodeWorld(t)
	w.experiment(ofNode(restart()))
	w.chaos("lag")
	w.after(time.Second)
	w.experiment(waiting("first", 0), ofNode(restart()), ofShop)
	require.Equal(t, v1alpha1.ExperimentPending, w.inShop("first").Status.Phase)
	w.after(time.Second)
	w.experiment(waiting("second", 0), ofNode(restart()))
	require.Equal(t, v1alpha1.ExperimentPending, w.phase("second"))
	w.agents.endFault(w.agents.fault("n1"), "node started")
	w.chaos("lag")

	require.Equal(t, v1alpha1.ExperimentPending, w.phase("second"))
	var e v1alpha1.ChaosExperiment
	require.NoError(t, w.kube.Get(t.Context(), types.NamespacedName{Namespace: "db", Name: "second"}, &e))
	requireCondition(t, e.Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, reasonOneNode,
		`"shop/first" is also waiting to run a node fault and is ahead in the queue`)
	require.Equal(t, v1alpha1.ExperimentActive, w.inShop("first").Status.Phase)
}

// TestQueuedNodeFaultIsNotOvertaken is about a database cluster with an instance on a node
// that is to be broken for another policy.
func TestQueuedNodeFaultIsNotOvertaken(t *testing.T) {
	w := nodeWorld(t)
	w.experiment(named("pg-1"))
	w.chaos("lag")
	w.after(time.Second)
	w.experiment(waiting("node", 0), ofNode(restart()))
	w.requireWaits("node", `"db/lag" is in progress`)
	w.after(time.Second)
	w.experiment(waiting("late", 0), named("pg-2"), ofShop)
	requireCondition(t, w.inShop("late").Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, reasonClusterBusy,
		`"db/node" is also waiting for database cluster "orders" and is ahead in the queue`)
	notReady(1)(w) // which nobody else is to wait for
	w.agents.endFault(w.agents.fault("n1"), "deadline")
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentPending, w.phase("node"))
	require.Equal(t, v1alpha1.ExperimentActive, w.inShop("late").Status.Phase)
}

func TestAResizeWaitsForTheNodesOfItsCluster(t *testing.T) {
	w := nodeWorld(t)
	newKubelets(w)
	w.experiment(ofNode(restart()), func(e *v1alpha1.ChaosExperiment) { e.Namespace = "shop" })
	_, err := w.r.reconcile(t.Context(), key{kindChaos, "shop", "lag"})
	require.NoError(t, err)
	w.newResize(shrinking)
	w.resizeTurn("grow")
	requireCondition(t, w.resized("grow").Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, reasonWaits,
		`experiment "shop/lag": it affects node "n1"`)
	w.newResize(resizeOfPods("same-node", "pg-1"))
	w.resizeTurn("same-node")
	requireCondition(t, w.resized("same-node").Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, reasonWaits, "shop/lag")
	w.newResize(resizeOfPods("other-node", "pg-0"))
	w.finish("other-node")
}

// TestQueuedNodeFaultDoesNotBlockOtherNodes is about one that waits for an experiment which waits for
// a pod of its own.
func TestQueuedNodeFaultDoesNotBlockOtherNodes(t *testing.T) {
	w := nodeWorld(t)
	notReady(2)(w)
	w.experiment(waiting("unwell", 0), named("pg-2"))
	require.Equal(t, v1alpha1.ExperimentPending, w.phase("unwell"))
	w.after(time.Second)
	w.experiment(waiting("also", 0), named("pg-1"))
	require.Equal(t, v1alpha1.ExperimentPending, w.phase("also"))
	w.after(time.Second)
	w.experiment(waiting("node", 0), ofNode(restart()))
	require.Equal(t, v1alpha1.ExperimentPending, w.phase("node"))
	var e v1alpha1.ChaosExperiment
	require.NoError(t, w.kube.Get(t.Context(), types.NamespacedName{Namespace: "db", Name: "node"}, &e))
	requireCondition(t, e.Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, reasonInLine,
		`"db/unwell" is also waiting for database cluster "orders" and is ahead in the queue`)
	w.after(time.Second)
	w.experiment(waiting("late", 0), named("pg-2"), ofShop)
	require.Equal(t, v1alpha1.ExperimentActive, w.inShop("late").Status.Phase)
}
