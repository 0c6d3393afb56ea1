package install

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/cmd/mooringctl/install"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
)

const uninstallHelp = `Restore the nodes, then remove Mooring from the cluster. The command aborts running experiments, stops the agents,
and runs a cleanup pod on each node. That pod reverts CPU and memory pinning and deletes the agent's state. If the command
is interrupted, run it again.

Resized databases keep their size only until they restart or are recreated. The command therefore changes nothing while
a pod uses more memory than its template allows, or while its agent cannot tell. It prints the patches for the templates.

The history and the records on the nodes, the CRDs, your custom resources, the reports and the namespace remain unless
you specify --purge.`

// NewUninstallCommand returns the uninstall command.
func NewUninstallCommand(c *plugin.Client, version string) *cobra.Command {
	r := install.UninstallRequest{Request: install.Request{Version: version}}
	cmd := &cobra.Command{
		Use:     "uninstall",
		Short:   "Restore the nodes and remove Mooring from the cluster",
		Long:    uninstallHelp,
		Example: "  " + c.Name + " uninstall\n  " + c.Name + " uninstall --purge",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return installFailure(uninstall(cmd.Context(), c, r))
		},
	}
	flags := cmd.Flags()
	flags.BoolVar(&r.Purge, "purge", false,
		"also delete the history and the records, the CRDs, all Mooring custom resources and reports, and the namespace")
	flags.BoolVar(&r.SkipNodeCleanup, "skip-node-cleanup", false, "do not restore the nodes")
	flags.BoolVar(&r.AcceptTemplateSizes, "accept-template-sizes", false,
		"uninstall even if pods need more memory than their templates allow, and may then be OOM-killed at every start")
	flags.StringVar(&r.Registry, "registry", "", "`REGISTRY` of the cleanup image (default: use the installed agent image)")
	flags.StringVar(&r.Tag, "tag", "", "`TAG` of the cleanup image (default with --registry: the version of this program)")
	flags.DurationVar(&r.Timeout, "timeout", 10*time.Minute, "how long to wait for the nodes")
	return cmd
}

func uninstall(ctx context.Context, c *plugin.Client, r install.UninstallRequest) error {
	if err := checkTimeout(r.Timeout); err != nil {
		return err
	}
	if c.Document != nil {
		return plugin.Invalidf("uninstall prints no objects; omit -o %s", c.Format)
	}

	s, cluster, err := openInstaller(ctx, c)
	if err != nil {
		return err
	}

	r.Namespace = c.SystemNamespace
	r.MeasureMemory = func(ctx context.Context) map[string]install.NodeMemory { return measureMemory(ctx, c, s) }
	found, err := cluster.Uninstall(ctx, r)
	switch {
	case err != nil:
		return err
	case found:
		fmt.Fprintln(c.Out, "Mooring is uninstalled.")
	default:
		fmt.Fprintln(c.Out, "Mooring is not installed.")
	}
	return nil
}
