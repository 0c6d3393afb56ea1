package commands

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/adopt"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/capacity"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/chaos"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/diagnose"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/explain"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/get"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/inspect"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/install"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/login"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/numa"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/resize"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/status"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/ui"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/wait"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/reports"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Command returns the root command. name is how the user invokes it, such as "kubectl mooring". Tables
// and progress go to out, and warnings to errOut. No connection is made until a command runs.
func Command(name, version string, out, errOut io.Writer) *cobra.Command {
	return New(plugin.NewClient(name, out, errOut), version)
}

// New returns the root command with all subcommands.
func New(c *plugin.Client, version string) *cobra.Command {
	cmd := &cobra.Command{
		Use:         "kubectl-mooring",
		Annotations: map[string]string{cobra.CommandDisplayNameAnnotation: c.Name},
		Short:       "Inspect and manage the databases of a cluster",
		Long: "Place, resize, monitor and inject faults into the database pods of a cluster, using Mooring's custom\n" +
			"resources.\n\n" +
			outputHelp + "\n\n" +
			plugin.ConnectionHelp + "\n\n" +
			"Exit status: 0 success, 1 rejected or failed, 2 invalid command or request, 3 not finished within\n" +
			"--timeout.",
		Version:           version,
		Args:              cobra.NoArgs,
		SilenceErrors:     true,
		SilenceUsage:      true,
		PersistentPreRunE: func(cmd *cobra.Command, args []string) error { return selectOutput(c, cmd, args) },
		RunE:              func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	f := cmd.PersistentFlags()
	f.StringVar(&c.Kubeconfig, "kubeconfig", "", "path to the kubeconfig file (default: same as kubectl)")
	f.StringVar(&c.KubeContext, "context", "", "kubeconfig context to use (default: the current context)")
	f.StringVarP(&c.Namespace, "namespace", "n", "", "namespace of the databases (default: from the context)")
	f.BoolVarP(&c.AllNamespaces, "all-namespaces", "A", false, "list in all namespaces")
	c.AddSystemNamespaceFlag(f)
	f.StringVarP(&c.Format, "output", "o", "", "output format: json, yaml, name or wide")
	f.DurationVar(&c.RequestTimeout, "request-timeout", 30*time.Second, "timeout for each request to the API server")
	c.AddConnectionFlags(f)
	cmd.AddCommand(
		status.NewCommand(c),
		get.NewCommand(c),
		get.NewDescribeCommand(c),
		wait.NewCommand(c),
		wait.NewPlanCommand(c),
		explain.NewCommand(c),
		get.NewInstancesCommand(c),
		diagnose.NewTopCommand(c),
		diagnose.NewSessionsCommand(c),
		diagnose.NewIncidentsCommand(c),
		diagnose.NewCommand(c),
		diagnose.NewCompareCommand(c),
		diagnose.NewQueryPlanCommand(c),
		diagnose.NewRecordsCommand(c),
		ui.NewCommand(c),
		adopt.NewCommand(c),
		login.NewCommand(c),
		chaos.NewCommand(c),
		resize.NewCommand(c),
		capacity.NewCommand(c),
		capacity.NewAdviseCommand(c),
		numa.NewCommand(c),
		resize.NewPinCommand(c),
		resize.NewUnpinCommand(c),
		status.NewDoctorCommand(c),
		inspect.NewCommand(c),
		inspect.NewIndexPlanCommand(c),
		install.NewCommand(c, version),
		install.NewUninstallCommand(c, version),
	)
	registerCompletions(c, cmd)
	cmd.SetOut(c.Out)
	cmd.SetErr(c.ErrOut)
	return cmd
}

// outputHelp documents -o for all commands.
const outputHelp = `With -o json or -o yaml, a command prints exactly one document on standard output when it finishes:
the resource as stored in the API server, a List of resources, or the command's result. -o name prints
TYPE/NAME, which get, describe and wait accept. Progress messages then go to standard error.
For pipelines, compare, chaos run, chaos rerun, chaos report and wait experiment also support -o junit.`

// selectOutput validates -o. With a machine-readable format, it redirects all other output to standard error.
func selectOutput(c *plugin.Client, cmd *cobra.Command, args []string) error {
	if c.Format == "html" && (cmd.Name() == "inspect" || cmd.Name() == "diagnose") {
		return nil
	}
	if c.Format == "csv" && cmd.Name() == "records" {
		return nil
	}

	switch c.Format {
	case "", "wide":
	case "json", "yaml", "name":
		c.Document = c.Out
		c.Out = c.ErrOut
	case reports.FormatJUnit:
		c.Document = c.Out
		c.Out = c.ErrOut
		c.Encode = reports.EncodeJUnit
		return checkJUnit(cmd, args)
	default:
		return fmt.Errorf("invalid --output %q: use json, yaml, name or wide", c.Format)
	}
	return nil
}

// checkJUnit rejects -o junit for commands that have no test result, before they change anything.
func checkJUnit(cmd *cobra.Command, args []string) error {
	if (cmd.Name() == "run" || cmd.Name() == "rerun") && cmd.Parent().Name() == "chaos" {
		return nil
	}
	if cmd.Name() == "wait" && !cmd.Flags().Changed("for") {
		if n, _, err := resources.ParseArgs(args); err == nil {
			if _, ok := n.Object.(*v1alpha1.ChaosExperiment); ok {
				return nil
			}
		}
	}
	return errors.New("-o junit is supported only by compare, chaos run, chaos rerun, chaos report, chaos workflow report, and wait experiment without --for")
}
