package commands_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const dryRun = "chaos run --policy orders --fault freeze --duration 2s --dry-run"

// storedNames returns the names of all experiments and resizes.
func storedNames(t *testing.T, c *plugintest.Cluster) []string {
	out, _, err := c.Run(t.Context(), "get", "experiments", "-A", "-o", "name")
	require.NoError(t, err)
	more, _, err := c.Run(t.Context(), "get", "resizes", "-A", "-o", "name")
	require.NoError(t, err)
	return strings.Fields(out + more)
}

func TestDryRunLeavesNoObject(t *testing.T) {
	past := plugintest.Experiment("past")
	past.Status.Phase = v1alpha1.ExperimentRecovered
	for _, command := range []string{
		dryRun, dryRun + " --name x", "chaos rerun past --dry-run", "resize --policy orders --cpu 2 --dry-run",
		"plan " + plugintest.DeployDir + "examples/slow-replica.yaml",
		"chaos run " + plugintest.DeployDir + "examples/failing-disk.yaml", // has spec.dryRun
	} {
		for outcome, want := range map[string]struct {
			status  int
			message string
		}{
			"planned":       {0, ""},
			"rejected":      {1, rejection},
			"timeout":       {3, "the dry run had no result within --timeout"},
			"interrupt":     {1, "the dry run was interrupted"},
			"lost response": {1, "connection reset"},
		} {
			t.Run(command+"/"+outcome, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					ctx, interrupt := context.WithCancel(t.Context())
					defer interrupt()
					c := plugintest.NewCluster(t, interceptor.Funcs{
						Create: func(ctx context.Context, w client.WithWatch, o client.Object, opts ...client.CreateOption) error {
							switch outcome {
							case "planned":
								return finishImmediately().Create(ctx, w, o, opts...)
							case "rejected":
								return rejectAll(ctx, w, o, opts...)
							case "lost response":
								return errors.Join(w.Create(ctx, o.DeepCopyObject().(client.Object)), errors.New("connection reset"))
							case "interrupt":
								interrupt()
							}
							return errors.Join(w.Create(ctx, o), ctx.Err())
						},
						Delete: func(ctx context.Context, w client.WithWatch, o client.Object, opts ...client.DeleteOption) error {
							require.NoError(t, ctx.Err())
							return w.Delete(ctx, o, opts...)
						},
					}, past.DeepCopy())
					_, _, err := c.Run(ctx, strings.Fields(command+" --timeout 5s")...)
					require.Equal(t, want.status, plugintest.ExitStatus(err), "%v", err)
					if err != nil {
						require.ErrorContains(t, err, want.message)
					}
					require.Equal(t, []string{"chaosexperiment.mooring.dev/past"}, storedNames(t, c))
				})
			})
		}
	}
}

func TestDryRunKeepsAnExperimentWithTheSameName(t *testing.T) {
	c := plugintest.NewCluster(t, interceptor.Funcs{}, plugintest.Experiment("x"))
	_, _, err := c.Run(t.Context(), strings.Fields(dryRun+" --name x")...)
	require.ErrorContains(t, err, "choose another name")
	require.Equal(t, []string{"chaosexperiment.mooring.dev/x"}, storedNames(t, c))
}

func TestDryRunThatCannotBeDeletedIsReported(t *testing.T) {
	var preconditions *metav1.Preconditions
	c := plugintest.NewCluster(t, interceptor.Funcs{Create: rejectAll,
		Delete: func(_ context.Context, _ client.WithWatch, _ client.Object, opts ...client.DeleteOption) error {
			preconditions = (&client.DeleteOptions{}).ApplyOptions(opts).Preconditions
			return errors.New("connection refused")
		}})
	_, stderr, err := c.Run(t.Context(), strings.Fields(dryRun+" --name x")...)
	require.ErrorContains(t, err, rejection)
	require.Contains(t, stderr, "connection refused; run `kubectl delete chaosexperiments x -n shop`")
	require.Equal(t, metav1.NewUIDPreconditions("uid"), preconditions)
}
