package integration

import (
	"errors"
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
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
)

// fallen is a world with agents' pods on all three nodes in which pg-1 is not ready,
// and unknown to its agent.
func fallen(t *testing.T) *world {
	w := newWorld(t)
	for i := range 3 {
		a := fixture.Pod(i)
		a.ObjectMeta = metav1.ObjectMeta{
			Namespace: "mooring-system",
			Name:      fmt.Sprintf("agent-%d", i),
			UID:       types.UID(fmt.Sprintf("agent-%d", i)),
			Labels:    map[string]string{"app.kubernetes.io/name": "mooring-agent"},
		}
		require.NoError(t, w.kube.Create(t.Context(), a))
	}

	w.setReady(corev1.ConditionFalse)
	w.agents.nodes["n1"].reply.Instances = nil
	w.agents.reach = func(string, string) (bool, error) { return false, nil }
	return w
}

func (w *world) setReady(s corev1.ConditionStatus) {
	pod := w.pod(1)
	began := metav1.NewTime(w.clock.Add(-time.Hour))
	pod.Status.PodIP = "10.1.2.3"
	pod.Status.StartTime = &began
	pod.Status.Conditions[0].Status = s
	pod.Status.Conditions[0].LastTransitionTime = metav1.NewTime(w.clock)
	w.update(pod)
}

// isNew has pg-1 be a pod that never was ready.
func (w *world) isNew() {
	pod := w.pod(1)
	pod.Status.Conditions[0].LastTransitionTime = *pod.Status.StartTime
	w.update(pod)
}

// found has its agent see pg-1, which does not answer it.
func (w *world) found() *agentpb.Instance {
	in := newFakeAgents(w).nodes["n1"].reply.Instances[0]
	in.Active = &agentpb.Active{Up: new(bool)}
	w.agents.nodes["n1"].reply.Instances = []*agentpb.Instance{in}
	return in
}

// looks gives the policy a turn and returns what it says of pg-1 and of all.
func (w *world) looks() (v1alpha1.InstanceStatus, *metav1.Condition) {
	w.Helper()
	_, err := w.r.reconcile(w.Context(), key{kindPolicy, "db", "pg"})
	require.NoError(w, err)
	var p v1alpha1.DatabasePolicy
	require.NoError(w, w.kube.Get(w.Context(), types.NamespacedName{Namespace: "db", Name: "pg"}, &p))
	return p.Status.Instances[1], meta.FindStatusCondition(p.Status.Conditions, v1alpha1.PolicyAlive)
}

func TestAnInstanceIsDeadWhenTwoOtherNodesSaySoTwice(t *testing.T) {
	w := fallen(t)
	var asked []string
	w.agents.reach = func(node, address string) (bool, error) {
		asked = append(asked, address)
		return false, nil
	}
	row, c := w.looks()
	require.False(t, row.Dead)
	require.Equal(t, metav1.ConditionUnknown, c.Status)
	require.Contains(t, row.Message,
		"may be dead: it is not ready and the agent on its node finds no server in it, and no other node has reached it")
	require.Equal(t, []string{"10.1.2.3:5432", "10.1.2.3:5432"}, asked)
	w.after(time.Second)
	w.looks()
	require.Len(t, asked, 2, "nobody is asked at each turn")
	w.after(lookTwice)
	row, c = w.looks()
	require.True(t, row.Dead)
	require.Equal(t, "InstanceDead", c.Reason)
	require.Contains(t, c.Message,
		`pod "pg-1" has been dead since 2026-03-01T12:00:00Z or earlier: it is not ready and the agent on its node finds no server in it, and nodes n`)
	w.after(lookTwice)
	w.setReady(corev1.ConditionTrue)
	row, c = w.looks()
	require.False(t, row.Dead)
	require.Equal(t, metav1.ConditionTrue, c.Status)
}

func TestAnInstanceIsNotCalledDead(t *testing.T) {
	for name, tt := range map[string]struct {
		edit func(*world)
		says string
	}{
		"while another node reaches it": {
			func(w *world) { w.agents.reach = func(node, _ string) (bool, error) { return node == "n2", nil } },
			"is alive: it is not ready and the agent on its node finds no server in it, but node n2 can reach it",
		},
		"while only one other can be asked": {
			func(w *world) { w.agents.nodes["n0"].err = errors.New("gone") }, "requires agents on 2 other nodes",
		},
		"while agents are too old to be asked": {func(w *world) { w.agents.reach = nil }, "confirming this requires"},
		"while a fault is on it": {func(w *world) {
			w.found()
			w.agents.nodes["n1"].reply.Faults = []*agentpb.Fault{{Uid: "f", Instance: "db/pg-1/server", Phase: "active"}}
		}, ""},
		"while its agent sees its process": {func(w *world) { w.found().Active = nil }, ""},
		"while it is being set up":         {(*world).isNew, ""},
		"before it has an address": {func(w *world) {
			pod := w.pod(1)
			pod.Status.PodIP = ""
			w.update(pod)
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := fallen(t)
			tt.edit(w)
			for range 3 {
				row, c := w.looks()
				require.False(t, row.Dead)
				require.Contains(t, row.Message, tt.says)
				require.Equal(t, tt.says == "", c == nil)
				w.after(lookTwice)
			}
		})
	}
}

func TestANewInstanceMayBeLostWithItsNode(t *testing.T) {
	w := fallen(t)
	w.isNew()
	w.agents.nodes["n1"].err = &fleet.Error{Node: "n1", Reason: fleet.Unreachable}
	w.looks()
	w.after(lookTwice)
	row, _ := w.looks()
	require.True(t, row.Dead)
}

func TestTheCacheKnowsWhetherAPodWasReady(t *testing.T) {
	w := fallen(t)
	for _, was := range []bool{true, false} {
		kept, err := wiring.Strip(w.pod(1))
		require.NoError(t, err)
		require.Equal(t, was, kube.PodWasReady(kept.(*corev1.Pod)))
		w.isNew()
	}
}

func TestLocalProbeFailureIsOnlyASuspicion(t *testing.T) {
	w := fallen(t)
	w.setReady(corev1.ConditionTrue)
	w.found().Ports = []uint32{5433}
	w.agents.reach = func(_, address string) (bool, error) { return address == "10.1.2.3:5433", nil }
	row, _ := w.looks()
	require.False(t, row.Dead)
	require.Contains(t, row.Message, "is alive: its server does not respond to the agent on its node")
}

func TestRepeatedProbeFailureIsTracked(t *testing.T) {
	w := fallen(t)
	w.setReady(corev1.ConditionTrue)
	answers := w.found().Active.Up
	for i := range 3 { // the policy is in force: it has no other reason to look again
		_, err := w.r.reconcile(t.Context(), key{kind: kindNode, name: fmt.Sprint("n", i)})
		require.NoError(t, err)
	}

	row, _ := w.looks()
	require.Contains(t, row.Message, "may be dead: its server does not respond to the agent on its node")
	*answers = true
	w.after(3 * time.Second)
	row, _ = w.looks()
	require.NotContains(t, row.Message, "dead")
	*answers = false
	w.after(3 * time.Second)
	after, err := w.r.reconcile(t.Context(), key{kindPolicy, "db", "pg"})
	require.NoError(t, err)
	require.Equal(t, lookTwice, after, "others were asked a moment ago, and are asked again soon")
	w.after(after)
	row, _ = w.looks()
	require.Contains(t, row.Message, "may be dead")
}
