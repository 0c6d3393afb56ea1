// Package workflow implements the `chaos workflow` commands, which run and manage multi-step drills.
package workflow

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// NewCommand returns the workflow command.
func NewCommand(c *plugin.Client) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "workflow",
		Short: "Run and manage multi-step chaos workflows",
		Args:  cobra.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(
		newRunCommand(c),
		resources.NewListCommand(c, "workflows", "List workflows, oldest first"),
		newWatchCommand(c),
		newApproveCommand(c),
		newAbortCommand(c),
		newReportCommand(c),
	)
	return cmd
}

func newRunCommand(c *plugin.Client) *cobra.Command {
	var file string
	var watch bool
	cmd := &cobra.Command{
		Use:     "run FILE",
		Short:   "Run a ChaosWorkflow",
		Long:    "run creates a ChaosWorkflow from a file. With --watch, the exit status is 0 only if every step succeeded.",
		Example: "  " + c.Name + " chaos workflow run payday-drill.yaml --watch",
		Args:    plugin.FileArg(&file),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if file == "" {
				return plugin.Invalidf("chaos workflow run: specify a FILE, or - for standard input")
			}

			w, err := plugin.ReadFile[*v1alpha1.ChaosWorkflow](file, "ChaosWorkflow")
			if err != nil {
				return err
			}

			s, err := c.Open()
			if err != nil {
				return err
			}
			if err := c.SetNamespace(s, w); err != nil {
				return err
			}
			if err := c.Create(cmd.Context(), s, "chaosworkflows", w); err != nil {
				return err
			}

			fmt.Fprintf(c.Out, "workflow %s/%s created\n", w.Namespace, w.Name)
			c.Writing = false
			if !watch {
				return c.PrintObject(s, w)
			}
			return watchWorkflow(cmd.Context(), c, s, w)
		},
	}
	cmd.Flags().StringVarP(&file, "file", "f", "", "file with a ChaosWorkflow, or - for standard input")
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "print progress until the workflow finishes")
	return cmd
}

func newApproveCommand(c *plugin.Client) *cobra.Command {
	return &cobra.Command{
		Use:   "approve NAME [STEP]",
		Short: "Approve the pending step of a workflow, or a specific step",
		Args:  cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			c.Writing = true
			c.Approving = true
			s, w, err := getWorkflow(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			if w.Status.Phase.Over() {
				return plugin.Failf("workflow %s has already finished: %s", w.Name, w.Status.Phase)
			}

			var step string
			if len(args) > 1 {
				step = args[1]
				if !slices.ContainsFunc(w.Spec.Steps, func(s v1alpha1.WorkflowStep) bool { return s.Name == step && s.Approval != nil }) {
					return plugin.Invalidf("workflow %s has no approval step %q", w.Name, step)
				}
			} else if w.Status.Phase == v1alpha1.WorkflowWaiting && len(w.Status.Steps) > 0 {
				step = awaitedStep(w)
			} else {
				return plugin.Failf("workflow %s is not waiting for approval: its phase is %s", w.Name, w.Status.Phase)
			}

			after := w.DeepCopy()
			fourEyes := needsSecondUser(w, step)
			switch {
			case !slices.Contains(w.Spec.Approved, step):
				after.Spec.Approved = append(after.Spec.Approved, step)
			case fourEyes, mayNeedSecondUser(w, step):
				after.Spec.Reapproved = append(after.Spec.Reapproved, step)
			default:
				fmt.Fprintf(c.Out, "step %s is already approved\n", step)
				return c.PrintObject(s, w)
			}

			requestCtx, cancel := c.WithTimeout(cmd.Context())
			defer cancel()
			// The optimistic lock prevents overwriting a concurrent approval of another step.
			if err := s.Patch(requestCtx, after, client.MergeFromWithOptions(w, client.MergeFromWithOptimisticLock{}),
				plugin.Strict()); err != nil {
				return c.APIError("patch chaosworkflows", err)
			}

			now := &v1alpha1.ChaosWorkflow{}
			if err := c.VerifyChange(requestCtx, s, "chaosworkflows", w, now, func() bool {
				return slices.Contains(now.Spec.Approved, step)
			}); err != nil {
				return err
			}
			if fourEyes {
				fmt.Fprintf(c.Out, "approval of step %s submitted: it counts unless you requested workflow %s\n", step, w.Name)
			} else {
				fmt.Fprintf(c.Out, "step %s of workflow %s is approved\n", step, w.Name)
			}
			return c.PrintObject(s, now)
		},
	}
}

// awaitedStep returns the last approval step that a waiting workflow has reached. If the workflow was widened, other
// steps can have run since.
func awaitedStep(w *v1alpha1.ChaosWorkflow) string {
	name := w.Status.Steps[len(w.Status.Steps)-1].Name
	for _, step := range w.Spec.Steps {
		reached := slices.ContainsFunc(w.Status.Steps, func(s v1alpha1.WorkflowStepStatus) bool { return s.Name == step.Name })
		if reached && step.Approval != nil {
			name = step.Name
		}
	}
	return name
}

// needsSecondUser reports whether an approval step waits under a policy's fourEyes. Only then does it have a message
// without having failed.
func needsSecondUser(w *v1alpha1.ChaosWorkflow, step string) bool {
	return slices.ContainsFunc(w.Status.Steps, func(s v1alpha1.WorkflowStepStatus) bool {
		return s.Name == step && s.State != v1alpha1.StepFailed && s.Message != ""
	})
}

// mayNeedSecondUser reports whether a later step was approved by the requester or an unknown user.
func mayNeedSecondUser(w *v1alpha1.ChaosWorkflow, step string) bool {
	started := slices.ContainsFunc(w.Status.Steps, func(s v1alpha1.WorkflowStepStatus) bool { return s.Name == step })
	return !started && w.Status.RequestedBy != "" && strings.HasSuffix(w.Status.RequestedBy, w.Status.Approvals[step])
}

func newAbortCommand(c *plugin.Client) *cobra.Command {
	return &cobra.Command{
		Use:   "abort NAME",
		Short: "Stop a workflow's running experiments and skip its remaining steps",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			c.Writing = true
			s, w, err := getWorkflow(cmd.Context(), c, args[0])
			if err != nil {
				return plugin.WithHint(err, plugin.ManualStopHint)
			}
			if w.Status.Phase.Over() {
				fmt.Fprintf(c.Out, "workflow %s has already finished: %s\n", w.Name, w.Status.Phase)
				return c.PrintObject(s, w)
			}

			kind := resources.Known("workflows")
			err = resources.RequestAbort(cmd.Context(), c, s, kind, w)
			if err != nil {
				return err
			}

			err = resources.AwaitAbort(cmd.Context(), c, s, kind, w)
			return errors.Join(c.PrintObject(s, w), err)
		},
	}
}

// getWorkflow opens a session and reads the named workflow.
func getWorkflow(ctx context.Context, c *plugin.Client, name string) (*plugin.Session, *v1alpha1.ChaosWorkflow, error) {
	s, err := c.Open()
	if err != nil {
		return nil, nil, err
	}

	w := &v1alpha1.ChaosWorkflow{}
	err = resources.Get(ctx, c, s, resources.Known("workflows"), name, w)
	return s, w, err
}
