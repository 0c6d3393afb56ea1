package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

func (c *command) workflowCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "workflow",
		Short: "Run and manage multi-step chaos workflows",
		Args:  cobra.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(c.workflowRunCommand(), c.listCommand("workflows", "List workflows, oldest first"), c.workflowWatchCommand(), c.workflowApproveCommand(), c.workflowAbortCommand(), c.workflowReportCommand())
	return cmd
}

func (c *command) workflowRunCommand() *cobra.Command {
	var file string
	var watch bool
	cmd := &cobra.Command{
		Use:     "run FILE",
		Short:   "Run a ChaosWorkflow",
		Long:    "run creates a ChaosWorkflow from a file. With --watch, the exit status is 0 only if every step succeeded.",
		Example: "  " + c.name + " chaos workflow run payday-drill.yaml --watch",
		Args:    fileOf(&file),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if file == "" {
				return wrong("chaos workflow run: specify a FILE, or - for standard input")
			}
			w, err := readFile[*v1alpha1.ChaosWorkflow](file, "ChaosWorkflow")
			if err != nil {
				return err
			}
			s, err := c.open()
			if err != nil {
				return err
			}
			if err := c.place(s, w); err != nil {
				return err
			}
			if err := c.create(cmd.Context(), s, "chaosworkflows", w); err != nil {
				return err
			}
			fmt.Fprintf(c.out, "workflow %s/%s created\n", w.Namespace, w.Name)
			c.writing = false
			if !watch {
				return c.hand(s, w)
			}
			return c.followWorkflow(cmd.Context(), s, w)
		},
	}
	cmd.Flags().StringVarP(&file, "file", "f", "", "file with a ChaosWorkflow, or - for standard input")
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "print progress until the workflow finishes")
	return cmd
}

func (c *command) workflowWatchCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "watch NAME",
		Short: "Print progress until a workflow finishes",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, w, err := c.workflow(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return c.followWorkflow(cmd.Context(), s, w)
		},
	}
}

func (c *command) workflowApproveCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "approve NAME [STEP]",
		Short: "Approve the pending step of a workflow, or a specific step",
		Args:  cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			c.writing = true
			s, w, err := c.workflow(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			if w.Status.Phase.Over() {
				return failed("workflow %s has already finished: %s", w.Name, w.Status.Phase)
			}
			var step string
			if len(args) > 1 {
				step = args[1]
				if !slices.ContainsFunc(w.Spec.Steps, func(s v1alpha1.WorkflowStep) bool { return s.Name == step && s.Approval != nil }) {
					return wrong("workflow %s has no approval step %q", w.Name, step)
				}
			} else if n := len(w.Status.Steps); w.Status.Phase == v1alpha1.WorkflowWaiting && n > 0 {
				step = w.Status.Steps[n-1].Name
			} else {
				return failed("workflow %s is not waiting for approval: its phase is %s", w.Name, w.Status.Phase)
			}
			if slices.Contains(w.Spec.Approved, step) {
				fmt.Fprintf(c.out, "step %s is already approved\n", step)
				return c.hand(s, w)
			}
			after := w.DeepCopy()
			after.Spec.Approved = append(after.Spec.Approved, step)
			once, cancel := c.within(cmd.Context())
			defer cancel()
			// The optimistic lock prevents overwriting a concurrent approval of another step.
			if err := s.Patch(once, after, client.MergeFromWithOptions(w, client.MergeFromWithOptimisticLock{}), strict()); err != nil {
				return c.explain("patch chaosworkflows", err)
			}
			now := &v1alpha1.ChaosWorkflow{}
			if err := c.readBack(once, s, "chaosworkflows", w, now, func() bool { return slices.Contains(now.Spec.Approved, step) }); err != nil {
				return err
			}
			fmt.Fprintf(c.out, "step %s of workflow %s is approved\n", step, w.Name)
			return c.hand(s, now)
		},
	}
}

func (c *command) workflowAbortCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "abort NAME",
		Short: "Stop a workflow's running experiments and skip its remaining steps",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			c.writing = true
			s, w, err := c.workflow(cmd.Context(), args[0])
			if err != nil {
				return otherwise(err, byHand)
			}
			if w.Status.Phase.Over() {
				fmt.Fprintf(c.out, "workflow %s has already finished: %s\n", w.Name, w.Status.Phase)
				return c.hand(s, w)
			}
			patch, err := json.Marshal(map[string]any{"spec": map[string]any{"abort": true}})
			if err != nil {
				return fmt.Errorf("encode abort: %w", err)
			}
			once, cancel := c.within(cmd.Context())
			defer cancel()
			if err := s.Patch(once, w, client.RawPatch(types.MergePatchType, patch), strict()); err != nil {
				return otherwise(c.explain("patch chaosworkflows", err), byHand)
			}
			now := &v1alpha1.ChaosWorkflow{}
			if err := c.readBack(once, s, "chaosworkflows", w, now, func() bool { return now.Spec.Abort }); err != nil {
				return otherwise(err, byHand)
			}
			fmt.Fprintf(c.out, "abort requested for workflow %s\n", w.Name)
			err = c.takenUp(cmd.Context(), abortedWithin, "chaosworkflows", byHand, func(ctx context.Context) (bool, error) {
				again := &v1alpha1.ChaosWorkflow{}
				if err := s.Get(ctx, client.ObjectKeyFromObject(w), again); err != nil {
					return apierrors.IsNotFound(err), err
				}
				again.DeepCopyInto(now)
				return now.Status.ObservedGeneration >= now.Generation, nil
			})
			return errors.Join(c.hand(s, now), err)
		},
	}
}

// workflow opens a session and reads the named workflow.
func (c *command) workflow(ctx context.Context, name string) (*session, *v1alpha1.ChaosWorkflow, error) {
	s, err := c.open()
	if err != nil {
		return nil, nil, err
	}
	once, cancel := c.within(ctx)
	defer cancel()
	w := &v1alpha1.ChaosWorkflow{}
	err = s.Get(once, client.ObjectKey{Namespace: s.namespace, Name: name}, w)
	if apierrors.IsNotFound(err) {
		return nil, nil, failed("%w workflow %q%s", errNone, name, c.inside(s))
	}
	return s, w, c.explain("get chaosworkflows", err)
}

func workflowMessage(w *v1alpha1.ChaosWorkflow) string {
	if c := meta.FindStatusCondition(w.Status.Conditions, v1alpha1.WorkflowComplete); c != nil {
		return c.Message
	}
	return ""
}

// workflow prints the changes in the status of a workflow.
func (r *reporter) workflow(w *v1alpha1.ChaosWorkflow) {
	for _, s := range w.Status.Steps {
		text := fmt.Sprintf("step %s %s", s.Name, strings.ToLower(string(s.State)))
		if s.EndedAt != nil {
			text += fmt.Sprintf(" after %s", screen.Duration(s.EndedAt.Sub(s.StartedAt.Time).Round(time.Second)))
		}
		r.tellMessage("step "+s.Name, text, s.Message)
		for _, e := range s.Experiments {
			if e.Phase != "" {
				r.tell("experiment "+e.Name, fmt.Sprintf("experiment %s %s", e.Name, strings.ToLower(string(e.Phase))))
			}
		}
	}
	r.tellMessage("phase", fmt.Sprintf("%s %s", w.Status.Progress, w.Status.Phase), workflowMessage(w))
}

// workflowWrong returns an error if a finished workflow did not succeed.
func workflowWrong(w *v1alpha1.ChaosWorkflow) error {
	if w.Status.Phase == v1alpha1.WorkflowSucceeded {
		return nil
	}
	return failed("workflow %s ended as %s: %s", w.Name, w.Status.Phase, workflowMessage(w))
}

// followWorkflow prints the progress of a workflow, and finally the resource if -o requests it. It
// returns nil only if every step succeeded.
func (c *command) followWorkflow(ctx context.Context, s *session, w *v1alpha1.ChaosWorkflow) error {
	above, r, bar := c.withBar()
	defer bar.Close()
	last := w.DeepCopy()
	err := above.follow(ctx, &follower{session: s, object: w, list: &v1alpha1.ChaosWorkflowList{}, seen: func(o client.Object) progress {
		now, ok := o.(*v1alpha1.ChaosWorkflow)
		if !ok {
			return going
		}
		last = now.DeepCopy()
		if now.Status.Phase == "" {
			return untouched
		}
		if now.Status.Phase.Over() {
			r.expectError(workflowWrong(now))
		}
		r.workflow(now)
		bar.Show(workflowProgress(now))
		if now.Status.Phase.Over() {
			return over
		}
		return going
	}})
	bar.Close()
	if err != nil {
		err = c.stopped(err, "workflow "+w.Name, fmt.Sprintf("stop it with `%s chaos workflow abort %s -n %s`", c.name, w.Name, w.Namespace))
	} else {
		fmt.Fprintf(c.out, "workflow report: `%s chaos workflow report %s -n %s`; experiment reports: `%s chaos report NAME -n %s`\n", c.name, w.Name, w.Namespace, c.name, w.Namespace)
		err = r.withoutRepeat(workflowWrong(last))
	}
	return errors.Join(c.hand(s, last), err)
}

// workflowProgress returns the percentage of finished steps.
func workflowProgress(w *v1alpha1.ChaosWorkflow) screen.Progress {
	p := screen.Progress{Step: workflowMessage(w)}
	var done, all int
	if n, _ := fmt.Sscanf(w.Status.Progress, "%d/%d", &done, &all); n == 2 && all > 0 {
		p.Percent = 100 * done / all
	}
	return p
}
