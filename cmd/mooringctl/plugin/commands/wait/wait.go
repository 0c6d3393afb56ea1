// Package wait implements the wait command, and the plan command, which waits for a dry run.
package wait

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/progress"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/reports"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// goal is the state to wait for. The zero value waits until the resource finishes.
type goal struct {
	condition string
	status    metav1.ConditionStatus
	deleted   bool
}

// NewCommand returns the wait command.
func NewCommand(c *plugin.Client) *cobra.Command {
	var what string
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "wait TYPE NAME... [--for condition=NAME]",
		Short: "Wait for an experiment, resize or workflow to finish, or for a condition",
		Long: "wait returns when an experiment, resize or workflow finishes. The exit status is 0 if it succeeded,\n" +
			"1 if it did not, and 3 if --timeout expires first. A timeout does not affect the resource. For an\n" +
			"experiment, wait also waits for the verdict, and fails if that is unknown or the databases did not recover.\n\n" +
			"With --for condition=NAME, wait returns when that condition is true, and with condition=NAME=false\n" +
			"when it is false. With --for delete, it returns when the resource is deleted. The exit status is 1\n" +
			"if the resource finishes without reaching the condition.",
		Example: "  " + c.Name + " wait experiment slow-replica --timeout 10m\n" +
			"  " + c.Name + " wait policy orders --for condition=Applied\n" +
			"  " + c.Name + " wait $(" + c.Name + " resize grow.yaml -o name)",
		Args: func(cmd *cobra.Command, args []string) error {
			if err := resources.ValidateArgs(cmd, args); err != nil {
				return err
			}

			n, names, _ := resources.ParseArgs(args)
			g, err := parseGoal(what)
			switch {
			case err != nil:
				return err
			case n.List == nil:
				return errors.New("wait: instances have no conditions: wait for the policy with --for condition=Applied")
			case len(names) == 0:
				return errors.New("wait: specify a name")
			case g == goal{} && !n.RunsOnce:
				return fmt.Errorf("wait: a %s never finishes: specify --for, such as --for condition=Applied", n.Title())
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error { return run(cmd.Context(), c, args, what, timeout) },
	}
	cmd.Flags().StringVar(&what, "for", "", "condition=NAME, condition=NAME=false or delete (default: wait until it finishes)")
	cmd.Flags().DurationVar(&timeout, "timeout", 0, "how long to wait (default: no limit)")
	return cmd
}

// parseGoal parses --for.
func parseGoal(text string) (goal, error) {
	switch text {
	case "":
		return goal{}, nil
	case "delete":
		return goal{deleted: true}, nil
	}

	name, isCondition := strings.CutPrefix(text, "condition=")
	name, status, given := strings.Cut(name, "=")
	g := goal{condition: name, status: metav1.ConditionTrue}
	if given {
		g.status = map[string]metav1.ConditionStatus{
			"true":    metav1.ConditionTrue,
			"false":   metav1.ConditionFalse,
			"unknown": metav1.ConditionUnknown,
		}[strings.ToLower(status)]
	}

	if !isCondition || name == "" || g.status == "" {
		return g, fmt.Errorf("invalid --for %q: use condition=NAME, condition=NAME=false or delete", text)
	}
	return g, nil
}

func run(ctx context.Context, c *plugin.Client, args []string, what string, timeout time.Duration) error {
	n, names, err := resources.ParseArgs(args)
	if err != nil {
		return err
	}

	g, err := parseGoal(what)
	if err != nil {
		return err
	}

	s, err := c.Open()
	if err != nil {
		return err
	}

	waitCtx := ctx
	if timeout > 0 {
		var cancel context.CancelFunc
		waitCtx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}

	var all []client.Object
	var errs []error
	for _, name := range names {
		o := n.Object.DeepCopyObject().(client.Object)
		err := resources.Get(ctx, c, s, n, name, o)
		if err == nil {
			o, err = await(waitCtx, c, s, n, o, g)
			if x, ok := o.(*v1alpha1.ChaosExperiment); ok && g == (goal{}) && x.Status.EndedAt != nil &&
				(err == nil || x.Spec.Canary != nil) {
				err = cmp.Or(err, progress.AwaitVerdict(waitCtx, c, s, x))
				reports.PrintCanary(c.Out, reports.CanaryOf(x))
			}
			all = append(all, o)
		}

		if g.deleted && (errors.Is(err, plugin.ErrNotFound) || errors.Is(err, plugin.ErrDeleted)) {
			err = nil
		}
		if err == nil {
			fmt.Fprintf(c.Out, "%s %s is %s\n", n.Title(), name, g)
		}
		errs = append(errs, err)
	}

	if c.Document != nil && len(all) > 0 && !g.deleted {
		errs = append(errs, resources.Print(c, s, n, all, len(names) == 1))
	}
	return errors.Join(errs...)
}

// await waits until a resource reaches the goal, and returns its last version. It fails on timeout, or
// if the goal can no longer be reached.
func await(ctx context.Context, c *plugin.Client, s *plugin.Session, n resources.Type, o client.Object, g goal) (client.Object, error) {
	if done, why := g.reached(o); done {
		return o, why
	}

	onUpdate := func(now client.Object) progress.State {
		if done, _ := g.reached(now); done {
			return progress.Finished
		}
		if len(resources.Conditions(now)) == 0 {
			return progress.Unprocessed
		}
		return progress.Running
	}

	last, err := progress.Watch(ctx, c, &progress.Watcher[client.Object]{
		Session:  s,
		Object:   o.DeepCopyObject().(client.Object),
		List:     n.List,
		OnUpdate: onUpdate,
	})
	if errors.Is(err, context.DeadlineExceeded) {
		err = plugin.Timeoutf("--timeout expired before %s %s was %s", n.Title(), o.GetName(), g)
	}
	if err == nil {
		_, err = g.reached(last)
	}
	return last, errors.Join(plugin.PrepareObject(s, last), err)
}

// reached reports whether the wait is complete. The error is set if the resource finished without
// reaching the goal.
func (g goal) reached(o client.Object) (done bool, why error) {
	over, wrong := resources.Finished(o)
	if g == (goal{}) {
		return over, wrong
	}

	x := meta.FindStatusCondition(resources.Conditions(o), g.condition)
	if x != nil && x.Status == g.status && (x.ObservedGeneration == 0 || x.ObservedGeneration >= o.GetGeneration()) {
		return true, nil
	}
	if over && !g.deleted {
		return true, plugin.Failf("%s finished without becoming %s", o.GetName(), g)
	}
	return false, nil
}

// String returns the goal as it appears in messages, such as "finished".
func (g goal) String() string {
	switch {
	case g.deleted:
		return "deleted"
	case g.condition == "":
		return "finished"
	case g.status == metav1.ConditionTrue:
		return g.condition
	}
	return g.condition + "=" + strings.ToLower(string(g.status))
}
