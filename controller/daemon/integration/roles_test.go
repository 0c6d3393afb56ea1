package integration

import (
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

// cnpgWorld returns a CloudNativePG cluster whose policy has no spec.role.
func cnpgWorld(t *testing.T, roles ...string) *world {
	return operated(t, "postgresql", "", cnpgLabels+",cnpg.io/cluster=orders", withLabel("cnpg.io/instanceRole", roles...)...)
}

func TestResizeWaitsWhileTheOperatorsRoleLabelIsMissing(t *testing.T) {
	w := cnpgWorld(t, "primary", "replica", "replica")
	k := newKubelets(w)
	w.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.Target.Role = v1alpha1.Replica })
	w.resizeTurn("grow")
	pod := w.pod(2)
	delete(pod.Labels, "cnpg.io/instanceRole")
	w.update(pod)
	z := w.turnsOf("grow")
	require.Equal(t, []string{"pg-1"}, k.order)
	require.Contains(t, meta.FindStatusCondition(z.Status.Conditions, v1alpha1.ResizeComplete).Message, "role is now unknown")
}

func TestTheLeaderOfAStandbyClusterIsNotDisputed(t *testing.T) {
	w := cnpgWorld(t, "primary", "replica", "replica")
	policyWith(func(p *v1alpha1.DatabasePolicy) {
		p.Spec.Probe = &v1alpha1.ActiveProbe{SecretRef: &v1alpha1.SecretReference{Name: "mooring"}}
	})(w)
	for i := range 3 {
		w.says(i, "replica")
	}
	w.requirePlan(w.planFor(v1alpha1.Replica, 1), "DryRun")
	w.requirePlan(w.planFor(v1alpha1.Replica, 0), "PodMissing")
	w.says(2, "primary")
	w.requirePlan(w.planFor(v1alpha1.Replica, 1), "RoleDisputed")
}

func TestAClusterIsNotSettledUntilItsOperatorLabelsAPrimary(t *testing.T) {
	for first, want := range map[string]string{"primary": "", "replica": `database cluster "pg" has no primary`} {
		w := cnpgWorld(t, first, "replica", "replica")
		w.workflow([]v1alpha1.WorkflowStep{{Name: "well", Settled: &v1alpha1.Settled{Policy: "pg"}}},
			func(s *v1alpha1.ChaosWorkflowSpec) { s.Experiments = nil })
		o, _ := w.march()
		require.Equal(t, want == "", o.Status.Steps[0].SettledSince != nil)
		require.Contains(t, o.Status.Conditions[0].Message, want)
	}
}

func TestAFaultDoesNotStartOnAReplicaThatLostItsRole(t *testing.T) {
	w := cnpgWorld(t, "primary", "replica", "replica")
	w.experiment(func(e *v1alpha1.ChaosExperiment) {
		e.Spec.Target.Role = v1alpha1.Replica
		e.Spec.Target.Pods = []string{"pg-1"}
	})
	w.chaos("lag")
	pod := w.pod(1)
	delete(pod.Labels, "cnpg.io/instanceRole")
	w.update(pod)
	_, own, _, err := w.r.Inventory.AcceptedPolicy(t.Context(), "db", "pg")
	require.NoError(t, err)
	e := w.lag()
	require.Equal(t, v1alpha1.ChaosActive, e.Status.Targets[0].State)
	require.Nil(t, inventory.CheckStillReplica(e, e.Status.Targets, own))
	e.Status.Targets[0].State = v1alpha1.ChaosPending
	no := inventory.CheckStillReplica(e, e.Status.Targets, own)
	require.NotNil(t, no)
	require.Equal(t, inventory.ReasonRoleUnknown, no.Reason)
}
