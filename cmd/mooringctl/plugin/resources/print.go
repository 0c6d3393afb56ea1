package resources

import (
	"fmt"

	"github.com/spf13/cobra"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

// PrintTable prints resources of one type as a table.
func PrintTable(c *plugin.Client, n Type, all []client.Object) error {
	head := n.Columns
	if c.Format != "wide" {
		head = head[:len(head)-n.wideColumns]
	}

	t := screen.Table(c.Out, head...)
	for _, o := range all {
		screen.Row(t, n.Row(c, o)[:len(head)]...)
	}
	if err := t.Flush(); err != nil {
		return fmt.Errorf("print: %w", err)
	}
	return nil
}

// Print prints resources of one type. If alone is true, the user named one resource, which is
// printed without a List around it.
func Print(c *plugin.Client, s *plugin.Session, n Type, all []client.Object, alone bool) error {
	if alone {
		return c.Print(all[0], func() error { return PrintTable(c, n, all) })
	}
	return c.Print(plugin.ListOf(all), func() error {
		if WarnIfEmpty(c, s, n, len(all)) {
			return nil
		}
		return PrintTable(c, n, all)
	})
}

// WarnIfEmpty reports whether found is 0. If so, it prints which namespace was searched, so that the user does
// not assume that the whole cluster has none.
func WarnIfEmpty(c *plugin.Client, s *plugin.Session, n Type, found int) bool {
	if found == 0 {
		fmt.Fprintf(c.ErrOut, "no %s found%s\n", n.Names[0], searchScope(c, s, n))
	}
	return found == 0
}

// NewListCommand returns a list subcommand that prints the same as `get TYPE`.
func NewListCommand(c *plugin.Client, what, short string) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: short, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := c.Open()
			if err != nil {
				return err
			}
			n := Known(what)
			all, err := List(cmd.Context(), c, s, n)
			if err != nil {
				return err
			}
			return Print(c, s, n, all, false)
		},
	}
}
