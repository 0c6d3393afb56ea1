package integration

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/timestamppb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
)

// configured gives the cluster a MooringConfig, and agents' pods to be found.
func (w *world) configured(c v1alpha1.ChaosConfig) {
	w.Helper()
	require.NoError(w, w.kube.Create(w.Context(), &v1alpha1.MooringConfig{
		ObjectMeta: metav1.ObjectMeta{Name: v1alpha1.ConfigName, Generation: 1}, Spec: v1alpha1.MooringConfigSpec{Chaos: c},
	}))
	w.agentPods()
}

// agentPods makes the pods of the nodes' agents.
func (w *world) agentPods() {
	w.Helper()
	for i := range 3 {
		pod := fixture.Pod(i)
		pod.Namespace = "mooring-system"
		pod.Name = "agent-" + pod.Spec.NodeName
		pod.UID = types.UID("agent-" + pod.Spec.NodeName)
		pod.Labels = map[string]string{"app.kubernetes.io/name": "mooring-agent"}
		require.NoError(w, w.kube.Create(w.Context(), pod))
	}
}

func (w *world) configObject() *v1alpha1.MooringConfig {
	w.Helper()
	var c v1alpha1.MooringConfig
	require.NoError(w, w.kube.Get(w.Context(), types.NamespacedName{Name: v1alpha1.ConfigName}, &c))
	return &c
}

func (w *world) config() time.Duration {
	w.Helper()
	after, err := w.r.reconcile(w.Context(), key{kind: kindConfig, name: v1alpha1.ConfigName})
	require.NoError(w, err)
	return after
}

func TestTheKillSwitchEndsEveryFault(t *testing.T) {
	w := newWorld(t)
	w.configured(v1alpha1.ChaosConfig{})
	w.config()
	requireCondition(t, w.configObject().Status.Conditions, v1alpha1.Halted, metav1.ConditionFalse, "Off")
	w.experiment(lasts(5 * time.Minute))
	w.chaos("lag")
	// Somebody has begun another on a node itself.
	n := w.agents.nodes["n0"]
	n.reply.Faults = append(n.reply.Faults,
		&agentpb.Fault{Uid: "by-hand", Kind: "freeze", Instance: "db/pg-0/server", Phase: "active", Started: timestamppb.New(w.clock)})
	require.Len(t, w.agents.inForce(), 2)

	c := w.configObject()
	c.Spec.Chaos.Halt = true
	w.update(c)
	w.config()
	require.Empty(t, w.agents.inForce(), "in one turn, without waiting for the experiment's own")
	requireCondition(t, w.configObject().Status.Conditions, v1alpha1.Halted, metav1.ConditionFalse, "Ending", "db/lag")
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentAborted, w.lag().Status.Phase)
	require.Equal(t, haltAgain, w.config())
	requireCondition(t, w.configObject().Status.Conditions, v1alpha1.Halted, metav1.ConditionTrue, lifecycle.ReasonHalted,
		"no fault is active")

	// One that is begun on a node while the switch is on is ended, too.
	n.reply.Faults = append(n.reply.Faults, &agentpb.Fault{Uid: "by-hand-2", Kind: "freeze", Phase: "active"})
	w.config()
	require.Empty(t, w.agents.inForce())
}

func TestKillSwitchRejectsNewExperiments(t *testing.T) {
	for _, abortedFirst := range []bool{false, true} {
		w := newWorld(t)
		w.configured(v1alpha1.ChaosConfig{Halt: true})
		w.experiment(lasts(5 * time.Minute))
		if abortedFirst {
			w.config()
			require.True(t, w.lag().Spec.Abort)
		}
		w.chaos("lag")
		require.Equal(t, v1alpha1.ExperimentRefused, w.lag().Status.Phase)
		requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, lifecycle.ReasonHalted,
			"spec.chaos.halt")
	}
}

func TestTheKillSwitchAndAgentsThatCannotBeAsked(t *testing.T) {
	w := newWorld(t)
	w.configured(v1alpha1.ChaosConfig{Halt: true})
	w.agents.nodes["n2"].err = &fleet.Error{Node: "n2", Reason: fleet.Unreachable}
	w.config()
	requireCondition(t, w.configObject().Status.Conditions, v1alpha1.Halted, metav1.ConditionUnknown, "AgentsSilent",
		"1 nodes are unreachable, and faults there expire automatically: n2")
}

func TestKillSwitchWorksDespiteWriteErrors(t *testing.T) {
	w := newWorld(t)
	w.configured(v1alpha1.ChaosConfig{})
	w.experiment(lasts(5 * time.Minute))
	w.chaos("lag")
	c := w.configObject()
	c.Spec.Chaos.Halt = true
	w.update(c)
	w.hooks.Patch = func(ctx context.Context, _ client.WithWatch, o client.Object, _ client.Patch, _ ...client.PatchOption) error {
		if _, ok := o.(*v1alpha1.ChaosExperiment); ok {
			<-ctx.Done() // an API server that hangs
		}
		return ctx.Err()
	}
	w.config()
	require.Empty(t, w.agents.inForce())
	requireCondition(t, w.configObject().Status.Conditions, v1alpha1.Halted, metav1.ConditionFalse, "Ending", "db/lag cannot be aborted")
	// Its record says who ended it also where it was never aborted.
	w.hooks.Patch = nil
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentAborted, w.lag().Status.Phase)
}

// TestTheKillSwitchTellsAgentsFirst has an API server that takes no record before every fault is over.
func TestTheKillSwitchTellsAgentsFirst(t *testing.T) {
	w := newWorld(t)
	w.configured(v1alpha1.ChaosConfig{})
	w.experiment(lasts(5 * time.Minute))
	w.chaos("lag")
	c := w.configObject()
	c.Spec.Chaos.Halt = true
	w.update(c)
	over := make(chan struct{})
	w.agents.late = func(string, *agentpb.ApplyRequest) error { close(over); return nil }
	w.hooks.Patch = func(ctx context.Context, k client.WithWatch, o client.Object, p client.Patch, opts ...client.PatchOption) error {
		select {
		case <-over:
		case <-ctx.Done():
			return ctx.Err()
		}
		return k.Patch(ctx, o, p, opts...)
	}
	w.config()
	require.Empty(t, w.agents.inForce())
	require.True(t, w.lag().Spec.Abort)
}

func TestKillSwitchEndsFaultsReportedDuringTheHalt(t *testing.T) {
	w := newWorld(t)
	w.configured(v1alpha1.ChaosConfig{Halt: true})
	byHand := func(node, uid string) {
		r := w.agents.nodes[node].reply
		r.Faults = append(r.Faults, &agentpb.Fault{Uid: uid, Kind: "freeze", Phase: "active"})
	}
	byHand("n2", "first")
	w.agents.late = func(node string, _ *agentpb.ApplyRequest) error {
		if node == "n2" {
			byHand("n0", "second")
		}
		return nil
	}
	w.config()
	require.Empty(t, w.agents.inForce())

	var woken keys
	s := wiring.NewSource(w.r.Reconcilers, &woken)
	s.Leading.Store(true)
	s.Faults("n0")
	require.Equal(t, keys{{kind: kindNode, name: "n0"}}, woken)
	byHand("n0", "third")
	s.Faults("n0")
	require.Contains(t, woken, key{kind: kindConfig, name: v1alpha1.ConfigName}, "it does not wait for its next look")
}

// hanging are agents of which those on some nodes take a request and say nothing, until one on
// another node is asked.
type hanging struct {
	*fakeAgents
	hung  map[string]bool
	asked chan struct{}
}

func (a *hanging) Apply(ctx context.Context, node string, session uint64, r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error) {
	if !a.hung[node] {
		close(a.asked)
		return a.fakeAgents.Apply(ctx, node, session, r)
	}
	select {
	case <-a.asked:
		return nil, &fleet.Error{Node: node, Reason: fleet.Unreachable}
	case <-ctx.Done():
		a.w.Errorf("the agent on node %q kept others from being asked", node)
		return nil, ctx.Err()
	}
}

func TestTheKillSwitchWaitsForNoAgentThatHangs(t *testing.T) {
	w := newWorld(t)
	w.configured(v1alpha1.ChaosConfig{Halt: true})
	a := &hanging{fakeAgents: w.agents, hung: map[string]bool{}, asked: make(chan struct{})}
	w.fresh(func(d *wiring.Dependencies) { d.Agents = a })
	force := []*agentpb.Fault{{Uid: "by-hand", Kind: "freeze", Phase: "active"}}
	for i := range 200 {
		node := fmt.Sprintf("a%d", i) // they come before n0
		a.hung[node] = true
		a.nodes[node] = &fakeNode{reply: &agentpb.StatusReply{Faults: force}}
		pod := fixture.Pod(0)
		pod.Namespace = "mooring-system"
		pod.Name = "agent-" + node
		pod.UID = types.UID("agent-" + node)
		pod.Spec.NodeName = node
		pod.Labels = map[string]string{"app.kubernetes.io/name": "mooring-agent"}
		require.NoError(t, w.kube.Create(t.Context(), pod))
	}

	a.nodes["n0"].reply.Faults = []*agentpb.Fault{{Uid: "by-hand", Kind: "freeze", Phase: "active"}}
	w.config()
	require.Empty(t, w.agents.inForce())
	requireCondition(t, w.configObject().Status.Conditions, v1alpha1.Halted, metav1.ConditionFalse, "Ending", `freeze on node "a0"`)
}

// patient are agents that end no fault before they were told to end so many.
type patient struct {
	*fakeAgents
	all sync.WaitGroup
}

func (a *patient) Apply(ctx context.Context, node string, session uint64, r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error) {
	a.all.Done()
	told := make(chan struct{})
	go func() { a.all.Wait(); close(told) }()
	select {
	case <-told:
		return a.fakeAgents.Apply(ctx, node, session, r)
	case <-ctx.Done():
		a.w.Errorf("fault %q kept others from being ended", r.GetUid())
		return nil, ctx.Err()
	}
}

func TestTheKillSwitchEndsTheFaultsOfANodeTogether(t *testing.T) {
	w := newWorld(t)
	w.configured(v1alpha1.ChaosConfig{Halt: true})
	w.agents.nodes["n0"].reply.Faults = []*agentpb.Fault{
		{Uid: "a", Kind: "dns-delay", Phase: "active"}, {Uid: "b", Kind: "dns-delay", Phase: "active"},
	}
	a := &patient{fakeAgents: w.agents}
	a.all.Add(2)
	w.fresh(func(d *wiring.Dependencies) { d.Agents = a })
	w.config()
	require.Empty(t, w.agents.inForce())
}

func TestClusterWideLimits(t *testing.T) {
	one := int32(1)
	for name, c := range map[string]struct {
		config       v1alpha1.ChaosConfig
		reason, says string // empty: it begins
	}{
		"nothing":         {v1alpha1.ChaosConfig{}, "", ""},
		"the kill switch": {v1alpha1.ChaosConfig{Halt: true}, lifecycle.ReasonHalted, "spec.chaos.halt"},
		"the namespace":   {v1alpha1.ChaosConfig{Allow: []v1alpha1.ChaosRule{{Namespaces: []string{"db"}}}}, "", ""},
		"its beginning": {
			v1alpha1.ChaosConfig{Allow: []v1alpha1.ChaosRule{{Namespaces: []string{"x"}}, {Namespaces: []string{"d*"}}}}, "", "",
		},
		"another namespace": {
			v1alpha1.ChaosConfig{Allow: []v1alpha1.ChaosRule{{Namespaces: []string{"d", "db-2"}}}}, "NotAllowed",
			`networkDelay in namespace "db"`,
		},
		"the fault": {v1alpha1.ChaosConfig{Allow: []v1alpha1.ChaosRule{{Faults: []string{"freeze", "networkDelay"}}}}, "", ""},
		"another fault": {
			v1alpha1.ChaosConfig{Allow: []v1alpha1.ChaosRule{{Faults: []string{"freeze"}}}}, "NotAllowed", "networkDelay",
		},
		"each in another rule": {
			v1alpha1.ChaosConfig{
				Allow: []v1alpha1.ChaosRule{
					{Faults: []string{"freeze"}, Namespaces: []string{"db"}}, {Faults: []string{"networkDelay"}, Namespaces: []string{"x"}},
				},
			}, "NotAllowed", "networkDelay",
		},
		"one at a time": {v1alpha1.ChaosConfig{MaxActive: &one}, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.configured(c.config)
			w.experiment()
			w.chaos("lag")
			if c.reason == "" {
				require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
				return
			}
			require.Equal(t, v1alpha1.ExperimentRefused, w.lag().Status.Phase)
			requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, c.reason, c.says)
			require.Empty(t, w.agents.inForce())
		})
	}
}

func TestExperimentsOfOtherNamespacesCount(t *testing.T) {
	w := newWorld(t)
	one := int32(1)
	w.configured(v1alpha1.ChaosConfig{MaxActive: &one})
	w.elsewhere(nil)
	w.experiment()
	w.chaos("lag")
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, "TooManyActive", "maxActive")
}

func TestSchedulesWaitWhileTheSwitchIsOn(t *testing.T) {
	w := newWorld(t)
	w.configured(v1alpha1.ChaosConfig{Halt: true})
	w.drills()
	w.after(time.Hour + time.Second)
	s, own, after := w.drill()
	require.Empty(t, own)
	require.Equal(t, time.Minute, after)
	requireCondition(t, s.Status.Conditions, v1alpha1.Scheduled, metav1.ConditionFalse, lifecycle.ReasonHalted)
}
