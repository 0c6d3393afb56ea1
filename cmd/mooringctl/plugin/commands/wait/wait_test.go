package wait_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestWaitExitStatus(t *testing.T) {
	named := func(name string, s v1alpha1.ChaosExperimentStatus) *v1alpha1.ChaosExperiment {
		x := plugintest.Experiment(name)
		x.Status = s
		return x
	}
	live := plugintest.ExperimentStatus(v1alpha1.ExperimentActive)
	live.Conditions = []metav1.Condition{{Type: v1alpha1.FaultActive, Status: metav1.ConditionTrue, Reason: "Active"}}
	c := plugintest.NewCluster(t, interceptor.Funcs{}, plugintest.Policy(), named("live", live), named("well",
		plugintest.ExperimentStatus(v1alpha1.ExperimentRecovered)), named("ill", plugintest.ExperimentStatus(v1alpha1.ExperimentFailed)))
	for args, row := range map[string]struct {
		status int
		says   string
	}{
		"experiment well":                                      {0, "experiment well is finished"},
		"experiment/ill":                                       {1, "ill ended as Failed"},
		"experiment well ill":                                  {1, "ill ended as Failed"},
		"experiment live --timeout 50ms":                       {3, "before experiment live was finished"},
		"experiment live well --timeout 50ms":                  {3, "experiment well is finished"},
		"chaos/live --for condition=Active":                    {0, "experiment live is Active"},
		"chaos/ill --for condition=Active":                     {1, "ill finished without becoming Active"},
		"policy orders --for condition=Applied=false":          {0, "policy orders is Applied=false"},
		"policy orders --for condition=Applied --timeout 50ms": {3, "before policy orders was Applied"},
		"experiment ghost":                                     {1, `no experiment "ghost"`},
		"experiment ghost -A":                                  {1, `no experiment "ghost" in namespace`},
		"experiment ghost --for delete":                        {0, "ghost is deleted"},
		"policy orders":                                        {2, "never finishes"},
		"instance orders-0":                                    {2, "wait for the policy"},
		"experiment well --for Active":                         {2, "condition=NAME"},
		"experiment":                                           {2, "specify a name"},
		"pods x":                                               {2, `unknown type "pods"`},
		"experiment/well policy/orders":                        {2, "one type"},
	} {
		t.Run(args, func(t *testing.T) {
			out, _, err := c.Run(t.Context(), append([]string{"wait"}, strings.Fields(args)...)...)
			require.Equal(t, row.status, plugintest.ExitStatus(err), "%v", err)
			if err != nil {
				out += err.Error()
			}
			require.Contains(t, out, row.says)
		})
	}
}

func TestWaitEndsWhenAnObjectIsDeleted(t *testing.T) {
	c := plugintest.NewCluster(t, interceptor.Funcs{}, plugintest.Experiment("x"))
	go func() {
		time.Sleep(50 * time.Millisecond)
		_ = c.Delete(context.WithoutCancel(t.Context()), plugintest.Experiment("x"))
	}()
	out, _, err := c.Run(t.Context(), "wait", "experiment", "x", "--for", "delete")
	require.NoError(t, err)
	require.Contains(t, out, "x is deleted")
}
