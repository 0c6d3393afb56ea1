package chaos_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/controller/answers/web/document"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

func TestAnExperimentThatWasCutShortDoesNotPass(t *testing.T) {
	const why = "the fault ended after 56s of 3m0s"
	x, stored := plugintest.MeasuredDrill(t, nil)
	x.Spec.Canary = nil
	x.Status.Verdict = nil
	x.Status.Conditions = []metav1.Condition{
		{Type: v1alpha1.CutShort, Status: metav1.ConditionTrue, Reason: "AgentRestarted", Message: why},
	}
	var err error
	_, stored.BinaryData, err = report.New(x, x.Status.EndedAt.Time, nil,
		func(*v1alpha1.ChaosTargetStatus) report.Memory { return report.Memory{} }).Pack(document.WriteExperiment)
	require.NoError(t, err)
	c := plugintest.NewCluster(t, interceptor.Funcs{}, x, stored)

	out, _, err := c.Run(t.Context(), "chaos", "list")
	require.NoError(t, err)
	require.Regexp(t, "Recovered .* cut short: "+why, out)

	_, _, err = c.Run(t.Context(), "wait", "experiment", "drill")
	require.Equal(t, 1, plugintest.ExitStatus(err))
	require.ErrorContains(t, err, "experiment drill was cut short: "+why)

	for _, args := range [][]string{{"chaos", "report"}, {"wait", "experiment"}} {
		out, _, err = c.Run(t.Context(), append(args, "drill", "-o", "junit")...)
		require.Equal(t, 1, plugintest.ExitStatus(err))
		require.Contains(t, out, `<failure message="phase Recovered: cut short: `+why)
	}
}

func TestListExplainsWhyAFaultIsNotActive(t *testing.T) {
	for want, c := range map[string]struct {
		phase     v1alpha1.ExperimentPhase
		condition metav1.Condition
	}{
		"NodeNotReady: n2 is down": {
			"Aborted", metav1.Condition{Type: v1alpha1.WithinBlastRadius, Status: "False", Reason: "NodeNotReady", Message: "n2 is down"},
		},
		"cut short: after 5s": {"Aborted", metav1.Condition{Type: v1alpha1.CutShort, Status: "True", Message: "after 5s"}},
		"starts at noon": {
			"Pending", metav1.Condition{Type: v1alpha1.TargetsResolved, Status: "Unknown", Message: "starts at noon"},
		},
	} {
		x := plugintest.Experiment("x")
		x.Status.Phase = c.phase
		x.Status.Conditions = []metav1.Condition{{Type: v1alpha1.EffectObserved, Status: "False"}, c.condition}
		out, _, err := plugintest.NewCluster(t, interceptor.Funcs{}, x).Run(t.Context(), "chaos", "list")
		require.NoError(t, err)
		require.Contains(t, out, want)
	}
}
