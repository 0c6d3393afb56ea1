package integration

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

// witnessed is a world in which pg-1 has been up, and other nodes can test it.
type witnessed struct {
	*world
	// server and node are the outcomes of those tests.
	server, node string
	requests     []*agentpb.ReachRequest
}

func newWitnessed(t *testing.T) *witnessed {
	w := &witnessed{world: fallen(t), server: agentpb.ReachAnswered, node: agentpb.ReachRefused}
	w.agents.witness = func(r *agentpb.ReachRequest) *agentpb.ReachReply {
		if r.GetAddress() == w.Address("n1") {
			return &agentpb.ReachReply{Outcome: w.node}
		}
		w.requests = append(w.requests, r)
		if r.GetProtocol() == "" && (w.server == agentpb.ReachAnswered || w.server == agentpb.ReachSilent) {
			return &agentpb.ReachReply{Outcome: agentpb.ReachOpen}
		}
		return &agentpb.ReachReply{Outcome: w.server}
	}
	w.recovers()
	require.Equal(t, v1alpha1.MemberUp, w.stateAfter(0))
	w.takeEvents()
	return w
}

func (w *witnessed) Address(node string) string { return node + ":agent" }

func (w *witnessed) Knock(context.Context, string) bool { return w.node != agentpb.ReachUnreachable }

func (w *witnessed) recovers() {
	w.agents.nodes["n1"].err = nil
	w.setReady(corev1.ConditionTrue)
	in := w.found()
	in.Active = nil
	in.Ports = []uint32{5433}
}

func (w *witnessed) losesAgent() {
	w.agents.nodes["n1"].err = &fleet.Error{Node: "n1", Reason: fleet.Unreachable}
}

func (w *witnessed) losesNode() {
	w.losesAgent()
	w.server = agentpb.ReachUnreachable
	w.node = agentpb.ReachUnreachable
}

func (w *witnessed) losesServer() {
	w.agents.nodes["n1"].reply.Instances = nil
	w.server = agentpb.ReachRefused
}

func (w *witnessed) hangs() {
	w.found().Active.Probes = []*agentpb.ActiveProbe{{Kind: "read", Error: "timeout: no response within 2s"}}
	w.server = agentpb.ReachSilent
}

func (w *witnessed) isCutOff() {
	w.losesAgent()
	w.setReady(corev1.ConditionFalse)
	w.nodeBecomes("n1", corev1.ConditionUnknown)
}

func (w *witnessed) hasRole(role string) {
	pod := w.pod(1)
	pod.Labels["role"] = role
	w.update(pod)
}

// stateAfter reconciles the policy now and every five seconds for a period.
func (w *witnessed) stateAfter(d time.Duration) v1alpha1.MemberState {
	w.r.Liveness.Nodes = w
	row, _ := w.looks()
	for ; d > 0; d -= 5 * time.Second {
		w.after(5 * time.Second)
		row, _ = w.looks()
	}
	return row.State
}

func (w *witnessed) stored() (p v1alpha1.DatabasePolicy) {
	require.NoError(w, w.kube.Get(w.Context(), types.NamespacedName{Namespace: "db", Name: "pg"}, &p))
	return p
}

func (w *witnessed) warnings() []string {
	return slices.DeleteFunc(w.takeEvents(), func(e string) bool { return !strings.HasPrefix(e, "Warning") })
}

var memberFailures = map[string]struct {
	fail   func(*witnessed)
	within time.Duration
	want   v1alpha1.MemberState
}{
	"lost node":                   {(*witnessed).losesNode, 5 * time.Second, v1alpha1.MemberDead},
	"server exits in a ready pod": {(*witnessed).losesServer, 10 * time.Second, v1alpha1.MemberDead},
	"frozen server":               {(*witnessed).hangs, 10 * time.Second, v1alpha1.MemberHung},
	"cut-off node":                {(*witnessed).isCutOff, 0, v1alpha1.MemberCutOff},
	"frozen server without its agent": {func(w *witnessed) {
		w.hangs()
		w.losesAgent()
	}, 10 * time.Second, v1alpha1.MemberHung},
	"frozen server without a probe": {func(w *witnessed) {
		w.server = agentpb.ReachSilent
		w.agents.nodes["n1"].reply.Instances[0].Diagnosis = &agentpb.Diagnosis{Findings: []*agentpb.Finding{{Kind: "not-responding"}}}
	}, 10 * time.Second, v1alpha1.MemberHung},
}

func TestADownMemberIsOneIncident(t *testing.T) {
	for name, c := range memberFailures {
		t.Run(name, func(t *testing.T) {
			w := newWitnessed(t)
			c.fail(w)
			require.Equal(t, c.want, w.stateAfter(c.within))
			before := w.stored()
			require.Equal(t, agentpb.HealthCritical, before.Status.Health)
			require.Contains(t, strings.Join(w.warnings(), "\n"), "FindingStarted member-down (critical)")

			w.stateAfter(20 * time.Second)
			w.fresh()
			require.Equal(t, c.want, w.stateAfter(20*time.Second))
			require.Equal(t, before, w.stored(), "neither time nor a new leader causes a write")
			require.Equal(t, "10.1.2.3:5433", w.requests[len(w.requests)-1].GetAddress())

			w.recovers()
			require.Equal(t, v1alpha1.MemberUp, w.stateAfter(0))
			require.Len(t, w.stored().Status.Incidents, 1)
			require.True(t, w.clock.Equal(w.stored().Status.Incidents[0].Until.Time))
			require.Contains(t, w.takeEvents(), "Normal FindingEnded member-down is no longer found")
			w.after(15 * 24 * time.Hour)
			w.stateAfter(0)
			require.Empty(t, w.stored().Status.Incidents)
		})
	}
}

func TestADownMemberStopsADrillAtOnce(t *testing.T) {
	for name, c := range memberFailures {
		t.Run(name, func(t *testing.T) {
			w := newWitnessed(t)
			w.startLong(named("pg-2"), goesOn)
			c.fail(w)
			w.stateAfter(c.within)
			require.Equal(t, v1alpha1.ExperimentAborted, w.phaseAfter(0))
		})
	}
}

func TestRoutineChangesRaiseNoWarning(t *testing.T) {
	behindPolicy := func(outcome string) func(*witnessed) {
		return func(w *witnessed) {
			w.losesAgent()
			w.server = outcome
		}
	}
	starts := func(w *witnessed) {
		w.setReady(corev1.ConditionFalse)
		w.isNew()
		w.losesServer()
		w.fresh()
	}
	for name, change := range map[string]func(*witnessed){
		"agent restart": (*witnessed).losesAgent,
		"agent restart, and a network policy drops":   behindPolicy(agentpb.ReachUnreachable),
		"agent restart, and a network policy refuses": behindPolicy(agentpb.ReachRefused),
		"agent restart while the pod is not ready": func(w *witnessed) {
			w.losesAgent()
			w.setReady(corev1.ConditionFalse)
		},
		"the controller reaches no node": func(w *witnessed) {
			w.losesNode()
			w.agents.reach = nil
		},
		"pod starts": starts,
		"pod starts and fails its probe": func(w *witnessed) {
			starts(w)
			w.found()
		},
		"pod starts during an agent restart": func(w *witnessed) {
			starts(w)
			w.losesAgent()
		},
		"former primary restarts": func(w *witnessed) {
			w.hasRole("primary")
			w.stateAfter(0)
			w.hasRole("replica")
			w.setReady(corev1.ConditionFalse)
			w.losesServer()
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWitnessed(t)
			change(w)
			w.stateAfter(50 * time.Second)
			require.False(t, w.r.Inventory.StateOf(w.pod(1)).Lost)
			w.recovers()
			require.Equal(t, v1alpha1.MemberUp, w.stateAfter(20*time.Second))
			require.Empty(t, w.warnings())
			require.Empty(t, w.stored().Status.Incidents)
		})
	}
}

func TestALastingAgentLossWarnsOnce(t *testing.T) {
	w := newWitnessed(t)
	w.losesAgent()
	require.Equal(t, v1alpha1.MemberUp, w.stateAfter(3*time.Minute))
	warnings := w.warnings()
	require.Len(t, warnings, 1)
	require.Contains(t, warnings[0], "AgentUnreachable")
}

func TestALostNodeWithOneWitnessIsLostButNotDead(t *testing.T) {
	w := newWitnessed(t)
	w.startLong(named("pg-2"), goesOn)
	w.agents.nodes["n0"].err = &fleet.Error{Node: "n0", Reason: fleet.Missing}
	w.losesNode()
	w.stateAfter(0)
	require.Equal(t, v1alpha1.ExperimentActive, w.phaseAfter(0))
	w.stateAfter(15 * time.Second)
	require.Equal(t, v1alpha1.ExperimentAborted, w.phaseAfter(0))
	require.Equal(t, v1alpha1.MemberUnknown, w.stateAfter(15*time.Second))
	requireCondition(t, w.stored().Status.Conditions, v1alpha1.PolicyAlive, metav1.ConditionUnknown, "Unconfirmed")
	require.Equal(t, agentpb.HealthWarning, w.stored().Status.Incidents[0].Severity)
}

func TestANetworkPolicyConfirmsNoHang(t *testing.T) {
	w := newWitnessed(t)
	w.hangs()
	w.server = agentpb.ReachUnreachable
	require.Equal(t, v1alpha1.MemberUnknown, w.stateAfter(time.Minute))
}

func TestMySQLGetsFewHandshakes(t *testing.T) {
	w := newWitnessed(t)
	policyWith(func(p *v1alpha1.DatabasePolicy) { p.Spec.Engine = "mysql" })(w.world)
	handshakes := func() int {
		return len(slices.DeleteFunc(slices.Clone(w.requests), func(r *agentpb.ReachRequest) bool { return r.GetProtocol() == "" }))
	}
	w.losesAgent()
	w.stateAfter(time.Minute)
	require.NotEmpty(t, w.requests)
	require.Zero(t, handshakes())
	require.False(t, inventory.Member{State: w.r.Inventory.StateOf(w.pod(1))}.Unconfirmed())
	require.Empty(t, w.r.Liveness.Suspicion(w.pod(1).UID))

	w.recovers()
	w.hangs()
	require.Equal(t, v1alpha1.MemberHung, w.stateAfter(10*time.Second))
	require.Equal(t, v1alpha1.MemberHung, w.stateAfter(10*time.Minute))
	require.Equal(t, 8, handshakes(), "four from each witness")
}
