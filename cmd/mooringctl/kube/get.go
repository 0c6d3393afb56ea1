package kube

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

func (c *command) getCommand() *cobra.Command {
	var selector string
	cmd := &cobra.Command{
		Use:   "get TYPE [NAME]...",
		Short: "List instances, policies, experiments, resizes or other resources",
		Long: "get lists all resources of a type, or the ones you name. Instances are the database servers in\n" +
			"pods, with or without a policy. For each instance, get shows its role, placement, readiness and the\n" +
			"operations in progress. With -o wide, it also shows CPU and memory limits.\n\n" +
			typesHelp(),
		Example: "  " + c.name + " get instances -A\n" +
			"  " + c.name + " get instances -l app=orders -o wide\n" +
			"  " + c.name + " get experiment slow-replica -o yaml",
		Args: typeAndNames,
		RunE: func(cmd *cobra.Command, args []string) error { return c.get(cmd.Context(), args, selector) },
	}
	cmd.Flags().StringVarP(&selector, "selector", "l", "", "label selector, such as app=orders; for instances, it matches pod labels")
	return cmd
}

// listCommand returns a list subcommand that prints the same as `get TYPE`.
func (c *command) listCommand(what, short string) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: short, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.get(cmd.Context(), []string{what}, "") },
	}
}

// typesHelp lists the names of types for --help.
func typesHelp() string {
	var b strings.Builder
	b.WriteString("Types and their aliases:\n")
	for _, n := range nouns() {
		fmt.Fprintf(&b, "  %-18s %s\n", n.names[0], strings.Join(n.names[1:], ", "))
	}
	return strings.TrimSuffix(b.String(), "\n")
}

func typeAndNames(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return fmt.Errorf("%s: specify a type, such as instances or experiments", cmd.Name())
	}
	_, _, err := asked(args)
	return err
}

func (c *command) get(ctx context.Context, args []string, selector string) error {
	n, names, err := asked(args)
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
	s, err := c.open()
	if err != nil {
		return err
	}
	if n.list == nil {
		return c.getInstances(ctx, s, names, with)
	}
	var all []client.Object
	if len(names) > 0 {
		all, err = c.named(ctx, s, n, names)
	} else {
		all, err = c.objects(ctx, s, n, client.MatchingLabelsSelector{Selector: with})
	}
	if len(all) == 0 && err != nil {
		return err
	}
	return errors.Join(c.showObjects(s, n, all, len(names) == 1), err)
}

// showObjects prints resources of one type. If alone is true, the user named one resource, which is
// printed without a List around it.
func (c *command) showObjects(s *session, n noun, all []client.Object, alone bool) error {
	if alone {
		return c.show(all[0], func() error { return c.printObjects(n, all) })
	}
	return c.show(listOf(all), func() error {
		if c.none(s, n, len(all)) {
			return nil
		}
		return c.printObjects(n, all)
	})
}

// none reports whether found is 0. If so, it prints which namespace was searched, so that the user does
// not assume that the whole cluster has none.
func (c *command) none(s *session, n noun, found int) bool {
	if found == 0 {
		fmt.Fprintf(c.errOut, "no %s found%s\n", n.names[0], c.where(s, n))
	}
	return found == 0
}
