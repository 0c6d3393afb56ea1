package wait_test

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/wait"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestPlanAsksAndLeavesNothingBehind(t *testing.T) {
	planned := plugintest.ExperimentStatus(v1alpha1.ExperimentDryRun,
		v1alpha1.ChaosTargetStatus{Pod: "orders-1", Node: "n1", State: v1alpha1.ChaosPending, Changes: []string{"freeze cgroup"}})
	refused := plugintest.ExperimentStatus(v1alpha1.ExperimentRefused)
	refused.Conditions = []metav1.Condition{
		{Type: v1alpha1.TargetsResolved, Status: metav1.ConditionFalse, Reason: "NoMatch", Message: "no pod matches"},
	}
	for _, row := range []struct {
		answer []v1alpha1.ChaosExperimentStatus
		status int
		says   string
	}{
		{[]v1alpha1.ChaosExperimentStatus{planned}, 0, "orders-1 would change: freeze cgroup"},
		{[]v1alpha1.ChaosExperimentStatus{refused}, 1, "NoMatch: no pod matches"},
		{nil, 3, "--timeout"},
	} {
		hooks := plugintest.Controller(t, row.answer...)
		asked := []*v1alpha1.ChaosExperiment{}
		create := hooks.Create
		hooks.Create = func(ctx context.Context, w client.WithWatch, o client.Object, opts ...client.CreateOption) error {
			asked = append(asked, o.DeepCopyObject().(*v1alpha1.ChaosExperiment))
			return create(ctx, w, o, opts...)
		}
		c := plugintest.NewCluster(t, hooks)
		out, _, err := c.Run(t.Context(), "plan", plugintest.TempFile(t, plugintest.SuspendedExperiment), "--timeout", "500ms")
		require.Equal(t, row.status, plugintest.ExitStatus(err), "%v\n%s", err, out)
		if err != nil {
			out += err.Error()
		}

		require.Contains(t, out, row.says)
		require.Len(t, asked, 1)
		require.True(t, asked[0].Spec.DryRun)
		require.False(t, asked[0].Spec.Suspend, "it would wait for ever")
		require.Nil(t, asked[0].Spec.StartingDeadline)
		require.Equal(t, "plan-f-", asked[0].GenerateName)
		var left v1alpha1.ChaosExperimentList
		require.NoError(t, c.List(t.Context(), &left))
		require.Empty(t, left.Items)
	}

	_, _, err := plugintest.NewCluster(t, interceptor.Funcs{}).Run(t.Context(), "plan", plugintest.DeployDir+"examples/databasepolicy.yaml")
	require.Equal(t, 2, plugintest.ExitStatus(err))
	require.ErrorContains(t, err, "ChaosSchedule or InstanceResize")
}

func TestPlanOfAResizeHasEachNodesAnswer(t *testing.T) {
	c := plugintest.NewCluster(t,
		interceptor.Funcs{Create: func(ctx context.Context, w client.WithWatch, o client.Object, opts ...client.CreateOption) error {
			if err := w.Create(ctx, o, opts...); err != nil {
				return err
			}
			r := o.DeepCopyObject().(*v1alpha1.InstanceResize)
			r.Status = v1alpha1.InstanceResizeStatus{
				Phase: v1alpha1.ResizeDryRun,
				Targets: []v1alpha1.ResizeTargetStatus{
					{Pod: "orders-1", Node: "n1", State: crdtypes.TargetPending, Message: "from CPU 4 to CPU 2 in 4 steps"},
				},
			}
			return w.Status().Update(ctx, r)
		}})
	out, _, err := c.Run(t.Context(), "plan", plugintest.DeployDir+"examples/instanceresize.yaml", "-o", "json")
	require.NoError(t, err)
	var r v1alpha1.InstanceResize
	require.NoError(t, json.Unmarshal([]byte(out), &r))
	require.Equal(t, "InstanceResize", r.Kind)
	require.Equal(t, "from CPU 4 to CPU 2 in 4 steps", r.Status.Targets[0].Message)
}

func TestPlanNeedsNoName(t *testing.T) {
	for _, omitted := range []string{"name: x, ", "metadata: {name: x, namespace: shop}\n"} {
		o, _, err := wait.ReadDryRun(plugintest.TempFile(t,
			strings.Replace(plugintest.ExperimentText("x", "replica", "freeze: {}"), omitted, "", 1)))
		require.NoError(t, err)
		require.Equal(t, "plan-unnamed-", o.GetGenerateName())
	}
}
