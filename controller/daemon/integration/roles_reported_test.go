package integration

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/timestamppb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// asked is a world in which agents ask the servers, which say the same as their labels.
func asked(t *testing.T, policy ...func(*v1alpha1.DatabasePolicy)) *world {
	w := newWorld(t)
	policyWith(func(p *v1alpha1.DatabasePolicy) {
		p.Spec.Probe = &v1alpha1.ActiveProbe{SecretRef: &v1alpha1.SecretReference{Name: "mooring"}}
		for _, f := range policy {
			f(p)
		}
	})(w)
	for i, role := range []string{"primary", "replica", "replica"} {
		w.says(i, role)
	}
	return w
}

// says has a server answer that it has a role, or with "" not answer at all.
func (w *world) says(i int, role string) {
	up := role != ""
	a := &agentpb.Active{Up: &up, Role: role, Probes: []*agentpb.ActiveProbe{{Kind: "read", Ended: timestamppb.New(w.clock)}}}
	if !up {
		a.Probes[0].Error = "timeout: no answer within 2s"
	}
	w.agents.nodes[fmt.Sprintf("n%d", i)].reply.Instances[0].Active = a
}

func withoutLabels(p *v1alpha1.DatabasePolicy) { p.Spec.Role = nil }

func TestReportedRoleIsUsedWithoutALabel(t *testing.T) {
	t.Run("an experiment", func(t *testing.T) {
		w := asked(t, withoutLabels)
		w.says(1, "primary")
		w.says(0, "replica")
		w.experiment(func(e *v1alpha1.ChaosExperiment) { e.Spec.Target.Role = v1alpha1.Primary })
		w.chaos("lag")
		require.Equal(t, "n1", w.target())
		require.Equal(t, "primary", w.lag().Status.Targets[0].Role)
	})
	t.Run("a resize", func(t *testing.T) {
		w := asked(t, withoutLabels)
		k := newKubelets(w)
		w.says(1, "primary")
		w.says(0, "replica")
		w.newResize()
		require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
		require.Equal(t, []string{"pg-0", "pg-2", "pg-1"}, slices.Compact(k.order))
	})
	t.Run("and is waited for", func(t *testing.T) {
		w := asked(t, withoutLabels)
		w.after(answerCounts + time.Second)
		w.experiment()
		require.NotZero(t, w.chaos("lag"))
		requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, "NoMatch",
			"the role of 3 is unknown")
		w.says(2, "replica")
		w.after(time.Second)
		w.chaos("lag")
		require.Equal(t, "n2", w.target())
	})
	t.Run("in the policy's status", func(t *testing.T) {
		w := asked(t, withoutLabels)
		_, err := w.r.reconcile(t.Context(), key{kindPolicy, "db", "pg"})
		require.NoError(t, err)
		require.Equal(t, "primary", w.policyObject().Status.Instances[0].Role)
	})
}

func TestRoleConflictBlocksChanges(t *testing.T) {
	const says = `pod "pg-2" of database cluster "orders" is labeled as a replica, but its server reports that it is a primary`
	t.Run("by an experiment", func(t *testing.T) {
		w := asked(t)
		w.says(2, "primary")
		w.experiment(named("pg-1"))
		require.NotZero(t, w.chaos("lag"), "another one may be taking over")
		requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, "RoleDisputed", says)
		w.after(lifecycle.StartGrace + time.Second)
		w.says(2, "primary")
		w.chaos("lag")
		require.Equal(t, v1alpha1.ExperimentRefused, w.lag().Status.Phase)
		require.Zero(t, w.agents.called("fault"))
	})
	t.Run("by an experiment whose rehearsal took its time", func(t *testing.T) {
		w := asked(t)
		w.experiment(named("pg-2"))
		w.agents.hook = func(string, *agentpb.ApplyRequest) error {
			w.says(2, "primary")
			return nil
		}
		w.chaos("lag")
		requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, "RoleDisputed", says)
		require.Zero(t, w.agents.called("fault"))
	})
	t.Run("by a resize", func(t *testing.T) {
		w := asked(t)
		k := newKubelets(w)
		w.says(2, "primary")
		w.newResize(shrinking)
		w.after(lifecycle.StartGrace + time.Second)
		w.resizeTurn("grow")
		z := w.resized("grow")
		require.Equal(t, v1alpha1.ResizeRefused, z.Status.Phase)
		requireCondition(t, z.Status.Conditions, v1alpha1.ResizeAccepted, metav1.ConditionFalse, "RoleDisputed", says)
		require.Empty(t, k.order)
	})
	t.Run("unless the answer is old", func(t *testing.T) {
		w := asked(t)
		w.says(2, "primary")
		w.after(answerCounts + time.Second)
		w.experiment(named("pg-1"))
		w.chaos("lag")
		require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
	})
	t.Run("unless all servers take writes", func(t *testing.T) {
		w := asked(t)
		w.says(1, "primary")
		w.says(2, "primary")
		w.experiment(named("pg-1"))
		w.chaos("lag")
		require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
	})
}

func TestAServerThatDoesNotAnswerIsLost(t *testing.T) {
	w := asked(t)
	w.says(2, "")
	w.after(time.Hour) // its agent asks less and less often
	w.experiment(named("pg-1"))
	w.chaos("lag")
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, "TooManyAffected",
		"1 targets (pg-1), 1 not responding (pg-2)")
	require.Zero(t, w.agents.called("fault"))
}
