package chaos

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func newRerunCommand(c *plugin.Client) *cobra.Command {
	var f runOptions
	cmd := &cobra.Command{
		Use:   "rerun NAME",
		Short: "Run a finished experiment again",
		Long: "rerun creates a new experiment with the spec of a finished one, without abort, suspend and startAt.\n" +
			"Labels, annotations and owners are not copied. The new experiment must pass the same checks as any other,\n" +
			"and selects its targets again. The output and exit status are those of `chaos run`.",
		Example: "  " + c.Name + " chaos rerun slow-replica --watch",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			s, err := c.Open()
			if err != nil {
				return err
			}

			past, err := getFinished(ctx, c, s, args[0])
			if err != nil {
				return err
			}

			x := copyForRerun(past, f.name)
			x.Spec.DryRun = x.Spec.DryRun || f.dry
			return c.Submit(ctx, s, "chaosexperiments", x, x.Spec.DryRun, func() error { return f.await(ctx, c, s, x) })
		},
	}
	fs := cmd.Flags()
	fs.StringVar(&f.name, "name", "", "name of the new experiment (default: generated)")
	fs.BoolVar(&f.dry, "dry-run", false, "check and plan the experiment without injecting the fault, then delete it")
	fs.BoolVarP(&f.watch, "watch", "w", false, "print progress until the report is ready")
	fs.DurationVar(&f.timeout, "timeout", 0, "with --watch, how long to wait for the experiment to finish (default: no limit)")
	return cmd
}

// getFinished reads an experiment that can be copied.
func getFinished(ctx context.Context, c *plugin.Client, s *plugin.Session, name string) (*v1alpha1.ChaosExperiment, error) {
	stored := &unstructured.Unstructured{}
	stored.SetGroupVersionKind(v1alpha1.GroupVersion().WithKind("ChaosExperiment"))
	if err := resources.Get(ctx, c, s, resources.Known("experiments"), name, stored); err != nil {
		return nil, err
	}

	x := &v1alpha1.ChaosExperiment{}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(stored.Object, x); err != nil {
		return nil, plugin.Failf("read experiment %s: %w", name, err)
	}
	if !resources.ExperimentFinished(x) {
		wait := fmt.Sprintf("%s wait experiment %s -n %s", c.Name, name, x.Namespace)
		return nil, plugin.Failf("experiment %s is still %s: run `%s` first", name, resources.ExperimentPhase(x), wait)
	}

	// The copy would silently lose a field that this version does not know, such as a new kind of guard.
	spec, _ := stored.Object["spec"].(map[string]any)
	if err := runtime.DefaultUnstructuredConverter.FromUnstructuredWithValidation(spec, &v1alpha1.ChaosExperimentSpec{}, true); err != nil {
		return nil, plugin.Failf("cannot copy the spec of experiment %s: %w; upgrade this CLI", name, err)
	}
	return x, nil
}

// copyForRerun returns a new experiment with the spec of past, without the fields that applied only to that run. A
// dry run stays a dry run. If name is empty, the API server generates one.
func copyForRerun(past *v1alpha1.ChaosExperiment, name string) *v1alpha1.ChaosExperiment {
	x := &v1alpha1.ChaosExperiment{ObjectMeta: metav1.ObjectMeta{Namespace: past.Namespace, Name: name}, Spec: *past.Spec.DeepCopy()}
	if name == "" {
		x.GenerateName = cmp.Or(past.GenerateName, past.Name+"-")
	}
	x.Spec.Abort = false
	x.Spec.Suspend = false
	x.Spec.StartAt = nil
	return x
}
