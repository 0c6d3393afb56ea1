package workflow

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/progress"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func newWatchCommand(c *plugin.Client) *cobra.Command {
	return &cobra.Command{
		Use:   "watch NAME",
		Short: "Print progress until a workflow finishes",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, w, err := getWorkflow(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			return watchWorkflow(cmd.Context(), c, s, w)
		},
	}
}

// watchWorkflow prints the progress of a workflow, and finally the resource if -o requests it. It
// returns nil only if every step succeeded.
func watchWorkflow(ctx context.Context, c *plugin.Client, s *plugin.Session, w *v1alpha1.ChaosWorkflow) error {
	above, r, bar := progress.WithBar(c)
	defer bar.Close()

	onUpdate := func(now *v1alpha1.ChaosWorkflow) progress.State {
		if now.Status.Phase == "" {
			return progress.Unprocessed
		}
		if now.Status.Phase.Over() {
			r.ExpectError(resources.WorkflowError(now))
		}
		r.Workflow(now)
		bar.Show(workflowProgress(now))
		if now.Status.Phase.Over() {
			return progress.Finished
		}
		return progress.Running
	}

	last, err := progress.Watch(ctx, above, &progress.Watcher[*v1alpha1.ChaosWorkflow]{
		Session:  s,
		Object:   w,
		List:     &v1alpha1.ChaosWorkflowList{},
		OnUpdate: onUpdate,
	})
	bar.Close()
	if err != nil {
		err = progress.StoppedError(c, err, "workflow "+w.Name,
			fmt.Sprintf("stop it with `%s chaos workflow abort %s -n %s`", c.Name, w.Name, w.Namespace))
	} else {
		fmt.Fprintf(c.Out, "workflow report: `%s chaos workflow report %s -n %s`; experiment reports: `%s chaos report NAME -n %s`\n",
			c.Name, w.Name, w.Namespace, c.Name, w.Namespace)
		err = r.WithoutRepeat(resources.WorkflowError(last))
	}
	return errors.Join(c.PrintObject(s, last), err)
}

// workflowProgress returns the percentage of finished steps.
func workflowProgress(w *v1alpha1.ChaosWorkflow) screen.Progress {
	p := screen.Progress{Step: resources.WorkflowMessage(w)}
	var done, all int
	if n, _ := fmt.Sscanf(w.Status.Progress, "%d/%d", &done, &all); n == 2 && all > 0 {
		p.Percent = 100 * done / all
	}
	return p
}
