// Package get implements the get, instances and describe commands.
package get

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
)

// NewCommand returns the get command.
func NewCommand(c *plugin.Client) *cobra.Command {
	var selector string
	cmd := &cobra.Command{
		Use:   "get TYPE [NAME]...",
		Short: "List instances, policies, experiments, resizes or other resources",
		Long: "get lists all resources of a type, or the ones you name. Instances are the database servers in\n" +
			"pods, with or without a policy. For each instance, get shows its role, placement, readiness and the\n" +
			"operations in progress. With -o wide, it also shows CPU and memory limits.\n\n" +
			resources.TypesHelp(),
		Example: "  " + c.Name + " get instances -A\n" +
			"  " + c.Name + " get instances -l app=orders -o wide\n" +
			"  " + c.Name + " get experiment slow-replica -o yaml",
		Args: resources.ValidateArgs,
		RunE: func(cmd *cobra.Command, args []string) error { return run(cmd.Context(), c, args, selector) },
	}
	cmd.Flags().StringVarP(&selector, "selector", "l", "", "label selector, such as app=orders; for instances, it matches pod labels")
	return cmd
}

func run(ctx context.Context, c *plugin.Client, args []string, selector string) error {
	n, names, err := resources.ParseArgs(args)
	if err != nil {
		return err
	}

	with, err := labels.Parse(selector)
	switch {
	case err != nil:
		return fmt.Errorf("--selector %q: %w", selector, err)
	case selector != "" && len(names) > 0:
		return errors.New("names cannot be combined with --selector")
	}

	s, err := c.Open()
	if err != nil {
		return err
	}
	if n.List == nil {
		return getInstances(ctx, c, s, names, with)
	}

	var all []client.Object
	if len(names) > 0 {
		all, err = resources.GetAll(ctx, c, s, n, names)
	} else {
		all, err = resources.List(ctx, c, s, n, client.MatchingLabelsSelector{Selector: with})
	}
	if len(all) == 0 && err != nil {
		return err
	}
	return errors.Join(resources.Print(c, s, n, all, len(names) == 1), err)
}
