package wait

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/progress"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// NewPlanCommand returns the plan command.
func NewPlanCommand(c *plugin.Client) *cobra.Command {
	var file string
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "plan FILE",
		Short: "Check an experiment, workflow, schedule or resize against the cluster without running it",
		Long: "plan asks the controller and the agents to check a ChaosExperiment or an InstanceResize as if it\n" +
			"started now, and shows the result for each instance. It creates a temporary dry-run resource and\n" +
			"deletes it afterwards. No fault is injected and nothing is resized. The exit status is 0 only if the\n" +
			"request would be accepted.\n\n" +
			"For a ChaosWorkflow or a ChaosSchedule, it runs the checks of each experiment, except for passing\n" +
			"conditions such as a backup. It creates and deletes a suspended schedule for that.",
		Example: "  " + c.Name + " plan experiment.yaml\n  " + c.Name + " plan resize.yaml -o json",
		Args:    plugin.FileArg(&file),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if file == "" {
				return errors.New("plan: specify a FILE with an experiment, workflow, schedule or resize, or - for standard input")
			}
			return plan(cmd.Context(), c, file, timeout)
		},
	}
	cmd.Flags().StringVarP(&file, "file", "f", "", "alternative to the FILE argument")
	cmd.Flags().DurationVar(&timeout, "timeout", 2*time.Minute, "how long to wait for the result")
	return cmd
}

func plan(ctx context.Context, c *plugin.Client, file string, timeout time.Duration) error {
	o, n, err := readDryRun(file)
	if err != nil {
		return err
	}
	s, err := c.Open()
	if err != nil {
		return err
	}
	if err := c.SetNamespace(s, o); err != nil {
		return err
	}
	return c.Submit(ctx, s, n.Names[0], o, true, func() error {
		waitCtx, stop := context.WithTimeout(ctx, timeout)
		defer stop()
		if schedule, ok := o.(*v1alpha1.ChaosSchedule); ok {
			return awaitPreflight(waitCtx, c, s, schedule)
		}

		planned, err := await(waitCtx, c, s, n, o, goal{})
		err = c.DryRunError(waitCtx, err)
		return errors.Join(c.Print(planned, func() error {
			r := progress.NewReporter(c.Out, nil)
			r.ExpectError(err)
			progress.PrintStatus(c, r, planned)
			return nil
		}), err)
	})
}

// readDryRun reads a resource and converts it to a dry run. The dry run gets a generated
// name, and the fields that would delay it are cleared.
func readDryRun(file string) (client.Object, resources.Type, error) {
	d, err := plugin.ReadOne(file, "ChaosExperiment", "ChaosWorkflow", "ChaosSchedule", "InstanceResize")
	if err != nil {
		return nil, resources.Type{}, err
	}
	// The dry run gets a generated name, so the file does not need one.
	if meta := (unstructured.Unstructured{Object: d.Object}); meta.GetName() == "" && meta.GetGenerateName() == "" {
		meta.SetGenerateName("unnamed-")
	}

	object, err := d.Decode()
	if err != nil {
		return nil, resources.Type{}, plugin.Invalidf("%w", err)
	}
	if r, ok := object.(*v1alpha1.InstanceResize); ok {
		r.ObjectMeta = dryRunMeta(&r.ObjectMeta)
		r.Spec.DryRun = true
		r.Spec.Suspend = false
		return r, resources.Known("resizes"), nil
	}

	x, ok := object.(*v1alpha1.ChaosExperiment)
	if !ok {
		return suspendedSchedule(object), resources.Known("schedules"), nil
	}

	x.ObjectMeta = dryRunMeta(&x.ObjectMeta)
	x.Spec.DryRun = true
	x.Spec.Suspend = false
	x.Spec.Abort = false
	x.Spec.StartingDeadline = nil
	return x, resources.Known("experiments"), nil
}

// dryRunMeta returns metadata with a generated name, so that the dry run does not conflict with the real
// resource.
func dryRunMeta(m *metav1.ObjectMeta) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: m.Namespace, GenerateName: "plan-" + strings.TrimSuffix(cmp.Or(m.Name, m.GenerateName), "-") + "-"}
}
