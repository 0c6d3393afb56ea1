package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// move is what agents do when an instance is to move for a node pool.
func (a *fakeAgents) move(n *fakeNode, r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error) {
	in := n.reply.Instances[0]
	p := n.reply.Pool
	if !r.GetPlacement().GetRebalance() || r.GetPodUid() != in.PodUid || len(p.GetMoves()) == 0 ||
		p.Moves[0].To != r.GetPlacement().GetNode() {
		return nil, status.Error(codes.FailedPrecondition, "that would not relieve this machine any more")
	}
	p.Last = &agentpb.PoolMoved{Instance: in.Id, From: p.Moves[0].From, To: p.Moves[0].To, Began: timestamppb.New(a.w.clock), Moving: true}
	in.Moving = true
	p.Moves = nil
	return &agentpb.ApplyReply{}, nil
}

// arrived has the memory of a node's instance arrive.
func (w *world) arrived(node string) {
	w.agents.nodes[node].reply.Instances[0].Moving = false
	w.agents.nodes[node].reply.Pool.Last.Moving = false
}

// movesThat is how many moves had that result.
func (w *world) movesThat(result string) int {
	w.Helper()
	return int(w.series("numa_moves_total", result).GetCounter().GetValue())
}

// uneven makes a pool of all nodes, on each of which one instance could move now.
func uneven(t *testing.T, rebalance v1alpha1.Rebalance) *world {
	w := newWorld(t)
	p := fixture.Policy()
	require.NoError(w, w.kube.Get(t.Context(), key{kindPolicy, "db", "pg"}.object(), p))
	p.Spec.NUMA = v1alpha1.NUMASingleNode
	w.update(p)
	pooled(w, func(p *v1alpha1.NodePool) {
		p.Spec.NodeSelector = metav1.LabelSelector{
			MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "tier", Operator: metav1.LabelSelectorOpExists}},
		}
		p.Spec.Rebalance = rebalance
	})
	w.tellNodes()
	w.measured("core", 9500, 9500, 9500)
	for i := range 3 {
		reply := w.agents.nodes[fmt.Sprintf("n%d", i)].reply
		reply.Instances[0].Role = []string{"primary", "replica", "replica"}[i]
		reply.Pool.Rebalance = rebalance == v1alpha1.RebalanceQuietHours
		reply.Pool.Moves = []*agentpb.PoolMove{
			{Instance: reply.Instances[0].Id, From: 0, To: 1, Bytes: int64(3-i) << 30, Now: reply.Pool.Rebalance},
		}
	}

	w.after(time.Hour)
	return w
}

func TestMovesAreMadeOneAfterAnotherReplicasFirst(t *testing.T) {
	w := uneven(t, v1alpha1.RebalanceQuietHours)
	for i, node := range []string{"n2", "n1", "n0"} {
		for range 2 {
			st := w.pool("core").Status
			require.Equal(t, i+1, w.agents.called("move"))
			require.Equal(t, "move "+node, w.agents.calls[len(w.agents.calls)-1])
			require.Equal(t, node, st.Moves[0].Node)
			require.Equal(t, v1alpha1.MoveMoving, st.Moves[0].State)
			require.Len(t, st.Moves, i+1)
			requireCondition(t, st.Conditions, v1alpha1.PoolBalanced, metav1.ConditionFalse, "Moving",
				fmt.Sprintf(`on node %q has been moving from NUMA node 0 to 1`, node))
			w.after(lookAgainAtPool)
		}
		w.arrived(node)
	}

	st := w.pool("core").Status
	requireCondition(t, st.Conditions, v1alpha1.PoolBalanced, metav1.ConditionTrue, "Balanced")
	require.Zero(t, st.Proposed)
	require.Len(t, st.Moves, 3)
	require.Equal(t, 3, w.movesThat("begun"))
	require.Equal(t, 3, w.movesThat("moved"))
	for _, says := range []string{"Moving db/pg-2/server", "Moving db/pg-1/server", "Moved db/pg-2/server"} {
		require.Contains(t, <-w.events.Events, says)
	}
}

func TestAPoolThatOnlyProposesMovesNobody(t *testing.T) {
	w := uneven(t, v1alpha1.RebalancePropose)
	st := w.pool("core").Status
	require.EqualValues(t, 3, st.Proposed)
	require.Nil(t, meta.FindStatusCondition(st.Conditions, v1alpha1.PoolBalanced))
	require.Zero(t, w.agents.called("move"))
}

func TestMoveBlockers(t *testing.T) {
	for says, change := range map[string]func(*world){
		"its next quiet hour begins on Monday": func(w *world) {
			for _, n := range w.agents.nodes {
				n.reply.Pool.Moves[0].Now = false
				n.reply.Pool.Moves[0].NotNow = "its next quiet hour begins on Monday"
			}
		},
		"the agent does not propose it now": func(w *world) {
			for _, n := range w.agents.nodes {
				n.reply.Pool.Moves[0].Now = false
			}
		},
		"3 moves failed in the last 24 hours (see status.moves): rebalancing is paused until 2026-03-02 10:00 UTC": func(w *world) {
			for i := range 3 {
				w.agents.nodes[fmt.Sprintf("n%d", i)].reply.Pool.Last = &agentpb.PoolMoved{
					Instance: "db/a",
					To:       1,
					Began:    timestamppb.New(w.clock.Add(-time.Duration(i+1) * time.Hour)),
					Error:    "the NUMA node is full",
				}
			}
		},
		"has just become the leader": func(w *world) {
			w.r.StartTerm()
			w.tellNodes()
		},
		"spec.chaos.halt": func(w *world) {
			c := &v1alpha1.MooringConfig{ObjectMeta: metav1.ObjectMeta{Name: v1alpha1.ConfigName}}
			c.Spec.Chaos.Halt = true
			require.NoError(w, w.kube.Create(w.Context(), c))
		},
		`pod "pg-0" in the same database cluster is not ready`: func(w *world) {
			pod := w.pod(0)
			pod.Status.Conditions[0].Status = "False"
			w.update(pod)
		},
		`pod "pg-0" in the same database cluster does not respond to its agent`: func(w *world) {
			policyWith(func(p *v1alpha1.DatabasePolicy) { p.Spec.Probe = &v1alpha1.ActiveProbe{} })(w)
			w.says(0, "")
		},
		`pod "pg-0" in the same database cluster is affected by a fault`: func(w *world) {
			w.agents.nodes["n0"].reply.Faults = []*agentpb.Fault{{Uid: "by-hand", Phase: "active", Instance: "db/pg-0/server"}}
		},
		`memory of pod "pg-0" in the same database cluster is being migrated`: func(w *world) {
			w.agents.nodes["n0"].reply.Instances[0].Moving = true
		},
		"no longer requests placement": func(w *world) {
			p := fixture.Policy()
			require.NoError(w, w.kube.Get(w.Context(), key{kindPolicy, "db", "pg"}.object(), p))
			p.Spec.NUMA = v1alpha1.NUMANone
			w.update(p)
		},
		`resize "grow" is in progress in database cluster "orders"`: func(w *world) {
			z := &v1alpha1.InstanceResize{ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "grow"}}
			z.Spec.Target.Policy = "pg"
			z.Status.Targets = []v1alpha1.ResizeTargetStatus{{Pod: "pg-0", State: crdtypes.TargetResizing}}
			require.NoError(w, w.kube.Create(w.Context(), z))
			require.NoError(w, w.kube.Status().Update(w.Context(), z))
		},
		`experiment "lag": it affects database cluster "orders"`: func(w *world) {
			w.experiment()
			w.chaos("lag")
			require.Equal(w, 1, w.agents.called("fault"))
		},
	} {
		t.Run(says, func(t *testing.T) {
			w := uneven(t, v1alpha1.RebalanceQuietHours)
			change(w)
			st := w.pool("core").Status
			requireCondition(t, st.Conditions, v1alpha1.PoolBalanced, metav1.ConditionFalse, "Waiting", says)
			require.Zero(t, w.agents.called("move"))
		})
	}
}

func TestAnAgentThatRefusesAMoveKeepsNobodyElseWaiting(t *testing.T) {
	w := uneven(t, v1alpha1.RebalanceQuietHours)
	w.agents.hook = func(node string, r *agentpb.ApplyRequest) error {
		if r.GetPlacement() != nil && node == "n2" {
			return status.Error(codes.FailedPrecondition, "not now: it was pinned by hand")
		}
		return nil
	}
	require.Equal(t, "n1", w.pool("core").Status.Moves[0].Node)
	require.Equal(t, 1, w.movesThat("refused"))

	// An agent that falls silent may go on with it.
	w.after(lookAgainAtPool)
	w.agents.nodes["n1"].err = status.Error(codes.Unavailable, "gone")
	w.agents.nodes["n1"].reply.Instances[0].Moving = true
	require.Equal(t, v1alpha1.MoveMoving, w.pool("core").Status.Moves[0].State)
	w.agents.nodes["n1"].err = nil
	w.arrived("n1")
	w.agents.nodes["n1"].reply.Pool.Last.Error = "the NUMA node is full"
	w.agents.nodes["n0"].reply.Pool.Moves = nil
	w.agents.nodes["n2"].reply.Pool.Moves = nil
	m := w.pool("core").Status.Moves[0]
	require.Equal(t, v1alpha1.MoveFailed, m.State)
	require.Equal(t, "the NUMA node is full", m.Message)
	<-w.events.Events
	require.Contains(t, <-w.events.Events, "Warning Failed")
}

func TestMovesWaitForAgentStatus(t *testing.T) {
	w := uneven(t, v1alpha1.RebalanceQuietHours)
	w.pool("core")
	// The agent's word that it moves somebody is still on its way.
	w.after(15 * time.Second)
	w.agents.nodes["n2"].reply.Instances[0].Moving = false
	w.agents.nodes["n2"].reply.Pool.Last = nil
	requireCondition(t, w.pool("core").Status.Conditions, v1alpha1.PoolBalanced, metav1.ConditionFalse, "Waiting",
		"a move has just started")
	require.Equal(t, 1, w.agents.called("move"))
}

func TestRunningMoveBlocksOthersWhileItsAgentIsConnected(t *testing.T) {
	w := uneven(t, v1alpha1.RebalanceQuietHours)
	w.pool("core")
	w.after(5 * time.Hour)
	requireCondition(t, w.pool("core").Status.Conditions, v1alpha1.PoolBalanced, metav1.ConditionFalse, "Moving",
		"since 2026-03-01 13:00 UTC", "to cancel, run `mooringctl pin db/pg-2/server --node all` on that node")
	w.agents.nodes["n2"].err = status.Error(codes.Unavailable, "gone")
	requireCondition(t, w.pool("core").Status.Conditions, v1alpha1.PoolBalanced, metav1.ConditionFalse, "Waiting")
}

func TestAPoolSaysWhatClientsNoticedOfAMove(t *testing.T) {
	w := uneven(t, v1alpha1.RebalanceQuietHours)
	w.pool("core")
	took := func(p99 time.Duration) *agentpb.StatementTimes {
		return &agentpb.StatementTimes{P50: durationpb.New(time.Millisecond), P99: durationpb.New(p99)}
	}
	last := w.agents.nodes["n2"].reply.Pool.Last
	last.Clients = &agentpb.LastMove{Before: took(1234567), During: took(2 * time.Millisecond)}
	w.after(lookAgainAtPool)
	require.Empty(t, w.pool("core").Status.Moves[0].P99Before, "it is not over")
	w.arrived("n2")
	for _, n := range w.agents.nodes {
		n.reply.Pool.Moves = nil
	}

	m := w.pool("core").Status.Moves[0]
	require.Equal(t, []crdtypes.Duration{"1.235ms", "2ms", ""}, []crdtypes.Duration{m.P99Before, m.P99During, m.P99After})
}
