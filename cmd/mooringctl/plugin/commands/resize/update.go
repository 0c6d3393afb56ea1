package resize

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func newApproveCommand(c *plugin.Client) *cobra.Command {
	return &cobra.Command{
		Use:   "approve NAME [POD]",
		Short: "Approve the next instance of a resize, or a specific pod",
		Args:  cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			c.Approving = true

			var pod string
			return changeResize(cmd.Context(), c, args[0], func(r *v1alpha1.InstanceResize) (string, error) {
				if len(args) > 1 {
					pod = args[1]
					if !slices.ContainsFunc(r.Status.Targets, func(t v1alpha1.ResizeTargetStatus) bool { return t.Pod == pod }) {
						return "", plugin.Invalidf("resize %s has no instance %q", r.Name, pod)
					}
				} else {
					pod = r.Status.Next
					if pod == "" {
						return "", plugin.Failf("resize %s is not waiting for approval: to approve a pod in advance, run `%s resize approve %s POD`", r.Name, c.Name, r.Name)
					}
				}
				switch {
				case !slices.Contains(r.Spec.Approved, pod):
					r.Spec.Approved = append(r.Spec.Approved, pod)
				case lacksSecondUser(r, pod):
					r.Spec.Reapproved = append(r.Spec.Reapproved, pod)
				default:
					return fmt.Sprintf("%s is already approved", pod), nil
				}
				if r.Status.FourEyes {
					return fmt.Sprintf("approval of %s submitted: it counts unless you requested resize %s", pod, r.Name), nil
				}
				return fmt.Sprintf("%s is approved: resize %s will process it in order", pod, r.Name), nil
			}, func(s *v1alpha1.InstanceResizeSpec) bool { return slices.Contains(s.Approved, pod) })
		},
	}
}

// lacksSecondUser reports whether the approval of a pod does not satisfy the policy's fourEyes.
func lacksSecondUser(r *v1alpha1.InstanceResize, pod string) bool {
	return r.Status.FourEyes && (r.Status.Next == pod ||
		slices.ContainsFunc(r.Status.Targets, func(t v1alpha1.ResizeTargetStatus) bool {
			return t.Pod == pod && (t.ApprovedBy == "" || t.ApprovedBy == r.Status.RequestedBy)
		}))
}

// newSetCommand returns a subcommand that sets one field of a resize.
func newSetCommand(c *plugin.Client, use, short, message string, set func(*v1alpha1.InstanceResizeSpec)) *cobra.Command {
	return &cobra.Command{
		Use:   use + " NAME",
		Short: short,
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return changeResize(cmd.Context(), c, args[0], func(r *v1alpha1.InstanceResize) (string, error) {
				set(&r.Spec)
				return fmt.Sprintf("resize %s %s", r.Name, message), nil
			}, func(s *v1alpha1.InstanceResizeSpec) bool {
				after := s.DeepCopy()
				set(after)
				return equality.Semantic.DeepEqual(s, after)
			})
		},
	}
}

// changeResize patches the spec of an unfinished resize and verifies the patch. It then prints the
// message that change returned, and the controller's response.
func changeResize(
	ctx context.Context, c *plugin.Client, name string, change func(*v1alpha1.InstanceResize) (string, error),
	stored func(*v1alpha1.InstanceResizeSpec) bool,
) error {
	c.Writing = true
	s, err := c.Open()
	if err != nil {
		return err
	}

	r := &v1alpha1.InstanceResize{}
	err = resources.Get(ctx, c, s, resources.Known("resizes"), name, r)
	if err != nil {
		return err
	}
	if resources.ResizeFinished(r) {
		return plugin.Failf("resize %s has already finished: %s", name, r.Status.Phase)
	}
	after := r.DeepCopy()
	message, err := change(after)
	if err != nil {
		return err
	}

	requestCtx, cancel := c.WithTimeout(ctx)
	defer cancel()

	// The optimistic lock prevents overwriting a concurrent approval of another instance.
	if err := s.Patch(requestCtx, after, client.MergeFromWithOptions(r, client.MergeFromWithOptimisticLock{}),
		plugin.Strict()); err != nil {
		return c.APIError("patch instanceresizes", err)
	}
	now := &v1alpha1.InstanceResize{}
	if err := c.VerifyChange(requestCtx, s, "instanceresizes", r, now, func() bool { return stored(&now.Spec) }); err != nil {
		return err
	}
	fmt.Fprintln(c.Out, message)
	ackErr := awaitAck(ctx, c, s, now)
	return errors.Join(c.PrintObject(s, now), ackErr)
}

// awaitAck waits for the controller to observe a change to the resize. It updates r and prints its
// phase.
func awaitAck(ctx context.Context, c *plugin.Client, s *plugin.Session, r *v1alpha1.InstanceResize) error {
	err := c.AwaitController(ctx, plugin.AckTimeout, "instanceresizes",
		"the change takes effect only when a controller is running; check `"+c.Name+" status`", func(ctx context.Context) (bool, error) {
			now := &v1alpha1.InstanceResize{}
			if err := s.Get(ctx, client.ObjectKeyFromObject(r), now); err != nil {
				return false, err
			}
			now.DeepCopyInto(r)
			return observed(r), nil
		})
	if err != nil {
		return err
	}

	summary := string(cmp.Or(r.Status.Phase, v1alpha1.ResizePending))
	if x := meta.FindStatusCondition(r.Status.Conditions, v1alpha1.ResizeComplete); x != nil {
		summary += ", " + x.Message
	}

	fmt.Fprintf(c.Out, "acknowledged by the controller: %s\n", summary)
	return nil
}

// observed reports whether the controller has observed the current spec.
func observed(r *v1alpha1.InstanceResize) bool {
	return r.Status.ObservedGeneration >= r.Generation
}
