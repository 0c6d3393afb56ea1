// Package chaos implements the chaos commands, which run, stop, import and report on experiments.
package chaos

import (
	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/workflow"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
)

// NewCommand returns the chaos command.
func NewCommand(c *plugin.Client) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "chaos",
		Short: "Run and manage chaos experiments",
		Args:  cobra.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(
		newRunCommand(c),
		newRerunCommand(c),
		resources.NewListCommand(c, "experiments", "List experiments, oldest first"),
		newAbortCommand(c),
		newReportCommand(c),
		newCompareCommand(c),
		newHaltCommand(c),
		newImportCommand(c),
		newTemplatesCommand(c),
		workflow.NewCommand(c),
	)
	return cmd
}
