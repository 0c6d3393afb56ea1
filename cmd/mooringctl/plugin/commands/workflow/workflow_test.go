package workflow_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// workflowController writes the given statuses into each workflow that is created, as a controller would.
func workflowController(statuses ...v1alpha1.ChaosWorkflowStatus) interceptor.Funcs {
	return interceptor.Funcs{Create: func(ctx context.Context, w client.WithWatch, o client.Object, opts ...client.CreateOption) error {
		if err := w.Create(ctx, o, opts...); err != nil {
			return err
		}

		x, ok := o.DeepCopyObject().(*v1alpha1.ChaosWorkflow)
		if !ok {
			return nil
		}

		go func() {
			for _, s := range statuses {
				x.Status = s
				if w.Status().Update(context.WithoutCancel(ctx), x) != nil {
					return
				}
			}
		}()
		return nil
	}}
}

func workflowStatus(
	phase v1alpha1.WorkflowPhase, progress, says string, steps ...v1alpha1.WorkflowStepStatus,
) v1alpha1.ChaosWorkflowStatus {
	return v1alpha1.ChaosWorkflowStatus{Phase: phase, Progress: progress, Steps: steps, Conditions: []metav1.Condition{
		{Type: v1alpha1.WorkflowComplete, Status: metav1.ConditionFalse, Reason: string(phase), Message: says},
	}}
}

func TestAWorkflowIsFollowedToItsEnd(t *testing.T) {
	begun := metav1.NowMicro()
	ended := metav1.NewMicroTime(time.Now().Add(time.Minute))
	step := v1alpha1.WorkflowStepStatus{Name: "one-slow-replica", State: v1alpha1.StepDone, StartedAt: &begun, EndedAt: &ended,
		Experiments: []v1alpha1.StepExperiment{{Name: "payday-drill.one-slow-replica.slow", Phase: v1alpha1.ExperimentRecovered}}}
	file := plugintest.DeployDir + "examples/payday-drill.yaml"
	c := plugintest.NewCluster(t, workflowController(workflowStatus(v1alpha1.WorkflowSucceeded, "5/5", "all 5 steps went as asked", step)))
	out, _, err := c.Run(t.Context(), "chaos", "workflow", "run", "-f", file, "--watch")
	require.NoError(t, err)
	for _, says := range []string{
		"workflow shop/payday-drill created", "step one-slow-replica done after 1m\n", "payday-drill.one-slow-replica.slow recovered",
		"5/5 Succeeded", "chaos report NAME",
	} {
		require.Contains(t, out, says)
	}

	c = plugintest.NewCluster(t,
		workflowController(workflowStatus(v1alpha1.WorkflowFailed, "1/5", "step \"one-slow-replica\": nobody is meant")))
	_, _, err = c.Run(t.Context(), "chaos", "workflow", "run", "-f", file, "--watch")
	require.Equal(t, 1, plugintest.ExitStatus(err))
	require.ErrorContains(t, err, "nobody is meant")
	_, _, err = c.Run(t.Context(), "chaos", "workflow", "run")
	require.Equal(t, 2, plugintest.ExitStatus(err))
}

func TestAnApprovalThatDidNotCountIsRepeated(t *testing.T) {
	w := &v1alpha1.ChaosWorkflow{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "drill"}}
	w.Spec.Approved = []string{"look"}
	w.Status = workflowStatus(v1alpha1.WorkflowWaiting, "0/3", "Well?",
		v1alpha1.WorkflowStepStatus{Name: "look", State: v1alpha1.StepRunning, Message: `"alice" is the requester`})
	c := plugintest.NewCluster(t, interceptor.Funcs{}, w)
	out, _, err := c.Run(t.Context(), "chaos", "workflow", "approve", "drill")
	require.NoError(t, err)
	require.Contains(t, out, "it counts unless you requested")
	require.NoError(t, c.Get(t.Context(), client.ObjectKeyFromObject(w), w))
	require.Equal(t, []string{"look"}, w.Spec.Reapproved)
}

func TestAStepIsApprovedByName(t *testing.T) {
	w := &v1alpha1.ChaosWorkflow{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "drill"},
		Spec: v1alpha1.ChaosWorkflowSpec{Steps: []v1alpha1.WorkflowStep{
			{Name: "look", Approval: &v1alpha1.Approval{Question: "Well?"}}, {Name: "go", Run: []string{"x"}},
			{Name: "again", Approval: &v1alpha1.Approval{Question: "Well?"}},
		}}}
	w.Status = workflowStatus(v1alpha1.WorkflowWaiting, "0/3", "Well?",
		v1alpha1.WorkflowStepStatus{Name: "look", State: v1alpha1.StepRunning})
	done := w.DeepCopy()
	done.Name = "done"
	done.Status = workflowStatus(v1alpha1.WorkflowFailed, "1/3", "nobody approved")
	c := plugintest.NewCluster(t, interceptor.Funcs{}, w, done)
	approved := func() []string {
		var now v1alpha1.ChaosWorkflow
		require.NoError(t, c.Get(t.Context(), client.ObjectKeyFromObject(w), &now))
		return now.Spec.Approved
	}
	for _, row := range []struct {
		args   []string
		status int
		says   string
		then   []string
	}{
		{[]string{"approve", "drill"}, 0, "step look of workflow drill is approved", []string{"look"}},
		{[]string{"approve", "drill"}, 0, "already", []string{"look"}},
		{[]string{"approve", "drill", "go"}, 2, `no approval step "go"`, []string{"look"}},
		{[]string{"approve", "drill", "again"}, 0, "step again", []string{"look", "again"}},
		{[]string{"approve", "done", "again"}, 1, "workflow done has already finished: Failed", []string{"look", "again"}},
		{[]string{"approve", "other"}, 1, `no workflow "other"`, []string{"look", "again"}},
		{[]string{"list"}, 0, "0/3", []string{"look", "again"}},
		{[]string{"abort", "drill"}, 0, "abort requested for workflow drill", []string{"look", "again"}},
	} {
		out, _, err := c.Run(t.Context(), append([]string{"chaos", "workflow"}, row.args...)...)
		text := out
		if err != nil {
			text += err.Error()
		}
		require.Equal(t, row.status, plugintest.ExitStatus(err), "%v: %s", row.args, text)
		require.Contains(t, text, row.says)
		require.Equal(t, row.then, approved())
	}

	var now v1alpha1.ChaosWorkflow
	require.NoError(t, c.Get(t.Context(), client.ObjectKeyFromObject(w), &now))
	require.True(t, now.Spec.Abort)
}
