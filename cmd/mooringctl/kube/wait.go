package kube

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

	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// goal is the state to wait for. The zero value waits until the resource finishes.
type goal struct {
	condition string
	status    metav1.ConditionStatus
	deleted   bool
}

func (c *command) waitCommand() *cobra.Command {
	var what string
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "wait TYPE NAME... [--for condition=NAME]",
		Short: "Wait for an experiment, resize or workflow to finish, or for a condition",
		Long: "wait returns when an experiment, resize or workflow finishes. The exit status is 0 if it succeeded,\n" +
			"1 if it did not, and 3 if --timeout expires first. A timeout does not affect the resource. For an\n" +
			"experiment with a canary, wait also waits for the verdict, and fails unless the canary passed.\n\n" +
			"With --for condition=NAME, wait returns when that condition is true, and with condition=NAME=false\n" +
			"when it is false. With --for delete, it returns when the resource is deleted. The exit status is 1\n" +
			"if the resource finishes without reaching the condition.",
		Example: "  " + c.name + " wait experiment slow-replica --timeout 10m\n" +
			"  " + c.name + " wait policy orders --for condition=Applied\n" +
			"  " + c.name + " wait $(" + c.name + " resize grow.yaml -o name)",
		Args: func(cmd *cobra.Command, args []string) error {
			if err := typeAndNames(cmd, args); err != nil {
				return err
			}
			n, names, _ := asked(args)
			g, err := goalOf(what)
			switch {
			case err != nil:
				return err
			case n.list == nil:
				return errors.New("wait: instances have no conditions: wait for the policy with --for condition=Applied")
			case len(names) == 0:
				return errors.New("wait: specify a name")
			case g == goal{} && !n.once:
				return fmt.Errorf("wait: a %s never finishes: specify --for, such as --for condition=Applied", n.title())
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error { return c.wait(cmd.Context(), args, what, timeout) },
	}
	cmd.Flags().StringVar(&what, "for", "", "condition=NAME, condition=NAME=false or delete (default: wait until it finishes)")
	cmd.Flags().DurationVar(&timeout, "timeout", 0, "how long to wait (default: no limit)")
	return cmd
}

// goalOf parses --for.
func goalOf(text string) (goal, error) {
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
		g.status = map[string]metav1.ConditionStatus{"true": metav1.ConditionTrue, "false": metav1.ConditionFalse, "unknown": metav1.ConditionUnknown}[strings.ToLower(status)]
	}
	if !isCondition || name == "" || g.status == "" {
		return g, fmt.Errorf("invalid --for %q: use condition=NAME, condition=NAME=false or delete", text)
	}
	return g, nil
}

func (c *command) wait(ctx context.Context, args []string, what string, timeout time.Duration) error {
	n, names, err := asked(args)
	if err != nil {
		return err
	}
	g, err := goalOf(what)
	if err != nil {
		return err
	}
	s, err := c.open()
	if err != nil {
		return err
	}
	patient := ctx
	if timeout > 0 {
		var cancel context.CancelFunc
		patient, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	var all []client.Object
	var errs []error
	for _, name := range names {
		o := n.one.DeepCopyObject().(client.Object)
		err := c.read(ctx, s, n, name, o)
		if err == nil {
			o, err = c.await(patient, s, n, o, g)
			if x, ok := o.(*v1alpha1.ChaosExperiment); ok && g == (goal{}) && x.Spec.Canary != nil && x.Status.EndedAt != nil {
				err = cmp.Or(err, c.awaitVerdict(patient, s, x))
				printCanary(c.out, canaryOf(x))
			}
			all = append(all, o)
		}
		if g.deleted && (errors.Is(err, errNone) || errors.Is(err, errDeleted)) {
			err = nil
		}
		if err == nil {
			fmt.Fprintf(c.out, "%s %s is %s\n", n.title(), name, g)
		}
		errs = append(errs, err)
	}
	if c.document != nil && len(all) > 0 && !g.deleted {
		errs = append(errs, c.showObjects(s, n, all, len(names) == 1))
	}
	return errors.Join(errs...)
}

// await waits until a resource reaches the goal, and returns its last version. It fails on timeout, or
// if the goal can no longer be reached.
func (c *command) await(ctx context.Context, s *session, n noun, o client.Object, g goal) (client.Object, error) {
	if done, why := g.reached(o); done {
		return o, why
	}
	last := o
	err := c.follow(ctx, &follower{session: s, object: o.DeepCopyObject().(client.Object), list: n.list, seen: func(now client.Object) progress {
		last = now.DeepCopyObject().(client.Object)
		if done, _ := g.reached(last); done {
			return over
		}
		if len(conditionsOf(last)) == 0 {
			return untouched
		}
		return going
	}})
	if errors.Is(err, context.DeadlineExceeded) {
		err = late("--timeout expired before %s %s was %s", n.title(), o.GetName(), g)
	}
	if err == nil {
		_, err = g.reached(last)
	}
	return last, errors.Join(tidy(s, last), err)
}

// reached reports whether the wait is complete. The error is set if the resource finished without
// reaching the goal.
func (g goal) reached(o client.Object) (done bool, why error) {
	over, wrong := ended(o)
	if g == (goal{}) {
		return over, wrong
	}
	x := meta.FindStatusCondition(conditionsOf(o), g.condition)
	if x != nil && x.Status == g.status && (x.ObservedGeneration == 0 || x.ObservedGeneration >= o.GetGeneration()) {
		return true, nil
	}
	if over && !g.deleted {
		return true, failed("%s finished without becoming %s", o.GetName(), g)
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
