package chaos

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func newAbortCommand(c *plugin.Client) *cobra.Command {
	var watch bool
	cmd := &cobra.Command{
		Use:     "abort NAME",
		Short:   "Stop an experiment immediately",
		Example: "  " + c.Name + " chaos abort slow-replica --watch",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := c.Open()
			if err != nil {
				return plugin.WithHint(err, plugin.ManualStopHint)
			}
			return abort(cmd.Context(), c, s, args[0], watch)
		},
	}
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "print progress until the experiment finishes")
	return cmd
}

func abort(ctx context.Context, c *plugin.Client, s *plugin.Session, name string, watch bool) error {
	c.Writing = true
	kind := resources.Known("experiments")
	x := &v1alpha1.ChaosExperiment{}
	err := resources.Get(ctx, c, s, kind, name, x)
	if err != nil {
		return plugin.WithHint(err, plugin.ManualStopHint)
	}
	if resources.ExperimentFinished(x) {
		fmt.Fprintf(c.Out, "experiment %s has already finished: %s\n", name, x.Status.Phase)
		return c.PrintObject(s, x)
	}

	err = resources.RequestAbort(ctx, c, s, kind, x)
	if err != nil {
		return err
	}

	err = resources.AwaitAbort(ctx, c, s, kind, x)
	if err != nil || !watch {
		return errors.Join(c.PrintObject(s, x), err)
	}
	// The experiment may finish normally before the abort takes effect.
	err = watchExperiment(ctx, c, s, x, v1alpha1.ExperimentAborted, v1alpha1.ExperimentRecovered)
	return errors.Join(c.PrintObject(s, x), err)
}
