package get

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/progress"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/templates"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// seeMessage replaces a message that the table row already shows.
const seeMessage = "see MESSAGE above"

// NewDescribeCommand returns the describe command.
func NewDescribeCommand(c *plugin.Client) *cobra.Command {
	return &cobra.Command{
		Use:   "describe TYPE NAME...",
		Short: "Show details of an instance, policy, experiment or other resource",
		Long: "describe shows the spec, status and events of a resource. Instances are named by their pod. For an\n" +
			"instance, describe also shows measurements from the node's agent, if you have permission to read\n" +
			"them.\n\n" +
			resources.TypesHelp(),
		Example: "  " + c.Name + " describe instance orders-1\n  " + c.Name + " describe experiment slow-replica",
		Args: func(cmd *cobra.Command, args []string) error {
			if err := resources.ValidateArgs(cmd, args); err != nil {
				return err
			}
			if _, names, _ := resources.ParseArgs(args); len(names) == 0 {
				return errors.New("describe: specify a name, or use get to list resources")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			n, names, err := resources.ParseArgs(args)
			if err != nil {
				return err
			}

			s, err := c.Open()
			if err != nil {
				return err
			}
			if n.List == nil {
				return describeInstances(cmd.Context(), c, s, names)
			}

			all, err := resources.GetAll(cmd.Context(), c, s, n, names)
			if len(all) == 0 {
				return err
			}
			if c.Document != nil {
				return errors.Join(resources.Print(c, s, n, all, len(names) == 1), err)
			}

			for i, o := range all {
				if i > 0 {
					fmt.Fprintln(c.Out)
				}
				err = errors.Join(err, describe(cmd.Context(), c, s, n, o))
			}
			return err
		},
	}
}

// describe prints the table row, spec, status and events of a resource.
func describe(ctx context.Context, c *plugin.Client, s *plugin.Session, n resources.Type, o client.Object) error {
	wide := *c
	wide.Format = "wide"
	if err := resources.PrintTable(&wide, n, []client.Object{o}); err != nil {
		return err
	}
	if t, ok := o.(*v1alpha1.ChaosTemplate); ok {
		return templates.Print(c, t)
	}

	m, err := plugin.WithoutStatus(o)
	if err != nil {
		return err
	}

	spec, err := yaml.Marshal(m.Object["spec"])
	if err != nil {
		return fmt.Errorf("print: %w", err)
	}

	fmt.Fprintf(c.Out, "\nSpec:\n  %s\n\nStatus:\n", strings.ReplaceAll(strings.TrimSpace(string(spec)), "\n", "\n  "))
	r := progress.NewReporter(c.Out, nil)
	if i := slices.Index(n.Columns, "MESSAGE"); i >= 0 {
		r.ReferTo(fmt.Sprint(n.Row(c, o)[i]), seeMessage)
	}

	progress.PrintStatus(c, r, o)
	return printEvents(ctx, c, s, r, o)
}

// printEvents prints the events of a resource, oldest first. If it cannot read them, it prints a
// warning.
func printEvents(ctx context.Context, c *plugin.Client, s *plugin.Session, r *progress.Reporter, o client.Object) error {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	var list corev1.EventList
	// The events of cluster-scoped resources are in the default namespace.
	in := client.InNamespace(cmp.Or(o.GetNamespace(), "default"))
	if err := s.List(ctx, &list, in, client.MatchingFields{"involvedObject.uid": string(o.GetUID())}); err != nil {
		fmt.Fprintf(c.ErrOut, "cannot show events: %v\n", c.ReadError("list events", string(in), err))
		return nil
	}

	if len(list.Items) == 0 {
		return nil
	}

	at := func(e corev1.Event) time.Time {
		if e.LastTimestamp.IsZero() {
			return e.EventTime.Time
		}
		return e.LastTimestamp.Time
	}
	slices.SortFunc(list.Items, func(a, b corev1.Event) int { return at(a).Compare(at(b)) })
	fmt.Fprintln(c.Out)
	t := screen.Table(c.Out, "AGE", "EVENT", "REASON", "MESSAGE")
	for _, e := range list.Items {
		if e.Message != "" && r.ShownElsewhere(e.Message) {
			e.Message = seeMessage
		}
		screen.Row(t, screen.Age(c.Now(), at(e)), e.Type, e.Reason, e.Message)
	}

	if err := t.Flush(); err != nil {
		return fmt.Errorf("print: %w", err)
	}
	return nil
}
