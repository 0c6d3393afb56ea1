package chaos_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/chaos"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestRunExitsWellOnlyWhenTheExperimentRecovered(t *testing.T) {
	start := metav1.NowMicro()
	end := metav1.NewMicroTime(time.Now().Add(2 * time.Second))
	active := v1alpha1.ChaosTargetStatus{Pod: "orders-1", Node: "n1", State: v1alpha1.ChaosActive, StartedAt: &start, Hits: 7}
	ended := v1alpha1.ChaosTargetStatus{
		Pod:       "orders-1",
		Node:      "n1",
		State:     v1alpha1.ChaosEnded,
		StartedAt: &start,
		EndedAt:   &end,
		Hits:      7,
		Recovered: true,
		Reason:    "deadline",
	}
	residue := ended
	residue.Residue = []string{"cgroup.freeze: was 0, is 1"}
	planned := v1alpha1.ChaosTargetStatus{Pod: "orders-1", State: v1alpha1.ChaosPending, Changes: []string{"freeze cgroup"}}
	refused := plugintest.ExperimentStatus(v1alpha1.ExperimentRefused)
	refused.Conditions = []metav1.Condition{
		{Type: v1alpha1.TargetsResolved, Status: metav1.ConditionFalse, Reason: "NoMatch", Message: "no pod matches"},
	}
	for name, row := range map[string]struct {
		flags    []string
		statuses []v1alpha1.ChaosExperimentStatus
		status   int
		says     string
	}{
		"recovered": {
			[]string{"--watch"}, []v1alpha1.ChaosExperimentStatus{
				plugintest.ExperimentStatus("Active", active), plugintest.ExperimentStatus("Recovered", ended),
			}, 0, "orders-1: 7 hits, lasted 2s, recovered yes",
		},
		"refused": {[]string{"--watch"}, []v1alpha1.ChaosExperimentStatus{refused}, 1, "NoMatch: no pod matches"},
		"aborted": {
			[]string{"--watch"}, []v1alpha1.ChaosExperimentStatus{plugintest.ExperimentStatus("Aborted", ended)}, 1, "phase Aborted",
		},
		"failed": {
			[]string{"--watch"}, []v1alpha1.ChaosExperimentStatus{plugintest.ExperimentStatus("Failed", ended)}, 1, "phase Failed",
		},
		"left something": {
			[]string{"--watch"}, []v1alpha1.ChaosExperimentStatus{plugintest.ExperimentStatus("Recovered", residue)}, 1,
			"not rolled back: cgroup.freeze: was 0, is 1",
		},
		"dry run": {
			[]string{"--dry-run"}, []v1alpha1.ChaosExperimentStatus{plugintest.ExperimentStatus("DryRun", planned)}, 0,
			"orders-1 would change: freeze cgroup",
		},
		"dry run, refused": {[]string{"--dry-run"}, []v1alpha1.ChaosExperimentStatus{refused}, 1, "NoMatch"},
		"not waited for":   {nil, nil, 0, "created"},
		"not over in time": {
			[]string{"--watch", "--timeout", "50ms"}, []v1alpha1.ChaosExperimentStatus{plugintest.ExperimentStatus("Active", active)}, 3,
			"created",
		},
		"nobody takes care": {[]string{"--watch", "--timeout", "50ms"}, nil, 3, "created"},
	} {
		t.Run(name, func(t *testing.T) {
			c := plugintest.NewCluster(t, plugintest.Controller(t, row.statuses...))
			args := append([]string{"chaos", "run", "--name", "x", "--policy", "orders", "--fault", "freeze", "--duration", "2s"},
				row.flags...)
			out, _, err := c.Run(t.Context(), args...)
			require.Equal(t, row.status, plugintest.ExitStatus(err), "%v\n%s", err, out)
			if err != nil {
				out += err.Error()
			}
			require.Contains(t, out, row.says)
		})
	}
}

func TestInterruptedWatchExplainsHowToAbort(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	hooks := interceptor.Funcs{Watch: func(ctx context.Context, w client.WithWatch, l client.ObjectList,
		o ...client.ListOption) (watch.Interface, error) {
		defer cancel()
		return w.Watch(ctx, l, o...)
	}}
	c := plugintest.NewCluster(t, hooks)
	_, _, err := c.Run(ctx, "chaos", "run", "--name", "x", "--policy", "orders", "--fault", "freeze", "--duration", "2s", "--watch")
	require.Equal(t, 1, plugintest.ExitStatus(err))
	require.ErrorContains(t, err, "kubectl mooring chaos abort x -n shop")
	var x v1alpha1.ChaosExperiment
	require.NoError(t, c.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "x"}, &x))
	require.False(t, x.Spec.Abort, "to stop watching must change nothing")
}

func TestWatchingOutlastsAnAPIServerThatGoesAway(t *testing.T) {
	tries := 0
	hooks := plugintest.Controller(t, plugintest.ExperimentStatus(v1alpha1.ExperimentRecovered))
	hooks.Watch = func(ctx context.Context, w client.WithWatch, l client.ObjectList, o ...client.ListOption) (watch.Interface, error) {
		tries++
		if tries <= 3 {
			return nil, errors.New("connection refused")
		}

		return w.Watch(ctx, l, o...)
	}
	_, errs, err := plugintest.NewCluster(t, hooks).Run(t.Context(), "chaos", "run", "--name", "x", "--policy", "orders", "--fault",
		"freeze", "--duration", "2s", "--watch")
	require.NoError(t, err)
	require.Equal(t, 4, tries)
	require.Equal(t, "cannot reach the API server (connection refused); retrying\n", errs)
}

func TestADeletedExperimentEndsTheWatch(t *testing.T) {
	hooks := interceptor.Funcs{Watch: func(ctx context.Context, w client.WithWatch, l client.ObjectList,
		o ...client.ListOption) (watch.Interface, error) {
		require.NoError(t, w.Delete(ctx, plugintest.Experiment("x")))
		return w.Watch(ctx, l, o...)
	}}
	_, _, err := plugintest.NewCluster(t, hooks).Run(t.Context(), "chaos", "run", "--name", "x", "--policy", "orders", "--fault", "freeze",
		"--duration", "2s", "--watch")
	require.Equal(t, 1, plugintest.ExitStatus(err))
	require.ErrorContains(t, err, "x was deleted")
}

func TestAbortEndsALiveExperimentAndLeavesOneThatIsOver(t *testing.T) {
	live := plugintest.Experiment("live")
	over := plugintest.Experiment("over")
	live.Status.Phase = v1alpha1.ExperimentActive
	over.Status.Phase = v1alpha1.ExperimentRecovered
	c := plugintest.NewCluster(t, interceptor.Funcs{}, live, over)
	_, _, err := c.Run(t.Context(), "chaos", "abort", "live")
	require.NoError(t, err)
	var x v1alpha1.ChaosExperiment
	require.NoError(t, c.Get(t.Context(), client.ObjectKeyFromObject(live), &x))
	require.True(t, x.Spec.Abort)
	require.Equal(t, live.Spec.Target, x.Spec.Target)
	out, _, err := c.Run(t.Context(), "chaos", "abort", "over")
	require.NoError(t, err)
	require.Contains(t, out, "already finished: Recovered")
	_, _, err = c.Run(t.Context(), "chaos", "abort", "ghost")
	require.Equal(t, 1, plugintest.ExitStatus(err))
	require.ErrorContains(t, err, `no experiment "ghost" in namespace "shop" (use -n to choose another)`)
	out, _, err = c.Run(t.Context(), "chaos", "list")
	require.NoError(t, err)
	require.Contains(t, out, "live")
	require.Contains(t, out, "over")
}

func TestFilesAreReadStrictly(t *testing.T) {
	good := "apiVersion: mooring.dev/v1alpha1\nkind: ChaosExperiment\nmetadata: {name: f, namespace: bank}\nspec: {target: {policy: orders}, fault: {freeze: {}}, duration: 5s}\n"
	for name, row := range map[string]struct{ text, says string }{
		"good":         {good, ""},
		"typing error": {good + "extra: 1\n", "extra"},
		"other kind":   {"apiVersion: v1\nkind: Pod\n", `"Pod"`},
		"not YAML":     {"a:\n\tb: c", "invalid YAML"},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "x.yaml")
			require.NoError(t, os.WriteFile(path, []byte(row.text), 0o600))
			c := plugintest.NewCluster(t, interceptor.Funcs{})
			_, _, err := c.Run(t.Context(), "chaos", "run", "-f", path)
			if row.says == "" {
				require.NoError(t, err)
				require.NoError(t, c.Get(t.Context(), client.ObjectKey{Namespace: "bank", Name: "f"}, &v1alpha1.ChaosExperiment{}))
				_, _, err = c.Run(t.Context(), "chaos", "run", "-f", path, "-n", "shop")
				require.ErrorContains(t, err, "remove one of them")
				return
			}

			require.Equal(t, 2, plugintest.ExitStatus(err))
			require.ErrorContains(t, err, row.says)
		})
	}

	_, _, err := plugintest.NewCluster(t, interceptor.Funcs{}).Run(t.Context(), "chaos", "run", "-f", "/nonexistent")
	require.Equal(t, 2, plugintest.ExitStatus(err))
}

func TestTheBarOfAnExperimentGoesByItsTime(t *testing.T) {
	noon := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	c := &plugin.Client{Now: func() time.Time { return noon }}
	at := func(d time.Duration) *metav1.MicroTime { return &metav1.MicroTime{Time: noon.Add(d)} }
	x := plugintest.Experiment("x")
	require.Equal(t, "  0%  pending", chaos.ExperimentProgress(c, x).String())
	x.Status.Phase = v1alpha1.ExperimentActive
	x.Status.StartedAt = at(-30 * time.Second)
	x.Status.Deadline = at(90 * time.Second)
	require.Equal(t, " 25%  active, ends in 90s", chaos.ExperimentProgress(c, x).String())
	x.Status.Deadline = at(-time.Second)
	require.Equal(t, "100%  active", chaos.ExperimentProgress(c, x).String())
	x.Status.Phase = v1alpha1.ExperimentRecovered
	require.Equal(t, "100%  recovered", chaos.ExperimentProgress(c, x).String())
}
