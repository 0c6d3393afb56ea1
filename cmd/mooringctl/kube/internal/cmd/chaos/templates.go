package chaos

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/cmd/mooringctl/kube/internal/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/kube/internal/resources"
	"github.com/mooring-dev/mooring/cmd/mooringctl/kube/internal/scenario"
)

func newTemplatesCommand(c *plugin.Client) *cobra.Command {
	return &cobra.Command{
		Use:   "templates [NAME]",
		Short: "List experiment templates, or show one in detail",
		Args:  cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := c.Open()
			if err != nil {
				return err
			}
			if len(args) == 0 {
				n := resources.Known("templates")
				all, err := resources.List(cmd.Context(), c, s, n)
				if err != nil {
					return err
				}
				err = resources.Print(c, s, n, all, false)
				if len(all) == 0 {
					fmt.Fprintln(c.ErrOut, scenario.LibraryHint(s))
				}
				return err
			}
			t, err := scenario.Get(cmd.Context(), c, s, args[0])
			if err != nil {
				return err
			}
			if err := plugin.PrepareObject(s, t); err != nil {
				return err
			}
			return c.Print(t, func() error { return scenario.Print(c, t) })
		},
	}
}
