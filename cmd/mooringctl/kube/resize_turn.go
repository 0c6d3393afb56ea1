package kube

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

func (c *command) resizeApproveCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "approve NAME [POD]",
		Short: "Approve the next instance of a resize, or a specific pod",
		Args:  cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			var pod string
			return c.changeResize(cmd.Context(), args[0], func(r *v1alpha1.InstanceResize) (string, error) {
				if len(args) > 1 {
					pod = args[1]
					if !slices.ContainsFunc(r.Status.Targets, func(t v1alpha1.ResizeTargetStatus) bool { return t.Pod == pod }) {
						return "", wrong("resize %s has no instance %q", r.Name, pod)
					}
				} else if pod = r.Status.Next; pod == "" {
					return "", failed("resize %s is not waiting for approval: to approve a pod in advance, run `%s resize approve %s POD`", r.Name, c.name, r.Name)
				}
				if slices.Contains(r.Spec.Approved, pod) {
					return fmt.Sprintf("%s is already approved", pod), nil
				}
				r.Spec.Approved = append(r.Spec.Approved, pod)
				return fmt.Sprintf("%s is approved: resize %s will process it in order", pod, r.Name), nil
			}, func(s *v1alpha1.InstanceResizeSpec) bool { return slices.Contains(s.Approved, pod) })
		},
	}
}

// resizeSetCommand returns a subcommand that sets one field of a resize.
func (c *command) resizeSetCommand(use, short, says string, set func(*v1alpha1.InstanceResizeSpec)) *cobra.Command {
	return &cobra.Command{
		Use:   use + " NAME",
		Short: short,
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.changeResize(cmd.Context(), args[0], func(r *v1alpha1.InstanceResize) (string, error) {
				set(&r.Spec)
				return fmt.Sprintf("resize %s %s", r.Name, says), nil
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
func (c *command) changeResize(ctx context.Context, name string, change func(*v1alpha1.InstanceResize) (string, error), taken func(*v1alpha1.InstanceResizeSpec) bool) error {
	c.writing = true
	s, err := c.open()
	if err != nil {
		return err
	}
	once, cancel := c.within(ctx)
	defer cancel()
	r := &v1alpha1.InstanceResize{}
	err = s.Get(once, client.ObjectKey{Namespace: s.namespace, Name: name}, r)
	if apierrors.IsNotFound(err) {
		return failed("there is no resize %q%s", name, c.inside(s))
	}
	if err != nil {
		return c.explain("get instanceresizes", err)
	}
	if resizeOver(r) {
		return failed("resize %s has already finished: %s", name, r.Status.Phase)
	}
	after := r.DeepCopy()
	says, err := change(after)
	if err != nil {
		return err
	}
	// The optimistic lock prevents overwriting a concurrent approval of another instance.
	if err := s.Patch(once, after, client.MergeFromWithOptions(r, client.MergeFromWithOptimisticLock{}), strict()); err != nil {
		return c.explain("patch instanceresizes", err)
	}
	now := &v1alpha1.InstanceResize{}
	if err := c.readBack(once, s, "instanceresizes", r, now, func() bool { return taken(&now.Spec) }); err != nil {
		return err
	}
	fmt.Fprintln(c.out, says)
	unanswered := c.answered(ctx, s, now)
	return errors.Join(c.hand(s, now), unanswered)
}

// answered waits for the controller to observe a change to the resize. It updates r and prints its
// phase.
func (c *command) answered(ctx context.Context, s *session, r *v1alpha1.InstanceResize) error {
	err := c.takenUp(ctx, takenUpWithin, "instanceresizes", "the change takes effect only when a controller is running; check `"+c.name+" status`", func(ctx context.Context) (bool, error) {
		now := &v1alpha1.InstanceResize{}
		if err := s.Get(ctx, client.ObjectKeyFromObject(r), now); err != nil {
			return false, err
		}
		now.DeepCopyInto(r)
		return known(r), nil
	})
	if err != nil {
		return err
	}
	stands := string(cmp.Or(r.Status.Phase, v1alpha1.ResizePending))
	if x := meta.FindStatusCondition(r.Status.Conditions, v1alpha1.ResizeComplete); x != nil {
		stands += ", " + x.Message
	}
	fmt.Fprintf(c.out, "acknowledged by the controller: %s\n", stands)
	return nil
}

// known reports whether the controller has observed the current spec. Older controllers set
// observedGeneration only in the condition.
func known(r *v1alpha1.InstanceResize) bool {
	x := meta.FindStatusCondition(r.Status.Conditions, v1alpha1.ResizeComplete)
	return r.Status.ObservedGeneration >= r.Generation || x != nil && x.ObservedGeneration >= r.Generation
}
