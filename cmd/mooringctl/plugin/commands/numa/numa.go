// Package numa implements the numa command, which shows the placement of instances on NUMA nodes.
package numa

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// NewCommand returns the numa command.
func NewCommand(c *plugin.Client) *cobra.Command {
	var spec query.NUMARequest
	cmd := &cobra.Command{
		Use:   "numa [POD]",
		Short: "Show the instances and remote memory of each NUMA node, and the cost of a migration",
		Long: "numa shows the machines that run the namespace's instances, with the memory that each instance has on\n" +
			"each NUMA node. Remote memory is outside the NUMA nodes to which the instance is pinned. With POD, it\n" +
			"also estimates a migration to each NUMA node. It changes nothing.\n\n" +
			"It requires the ClusterRole mooring-diagnose in the namespace. With -A and --machine, it shows the\n" +
			"instances of all namespaces on one machine, and requires that role in Mooring's namespace.",
		Example: "  " + c.Name + " numa -n shop\n  " + c.Name + " numa orders-1 -n shop\n  " + c.Name + " numa -A --machine node1",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				spec.Pod = strings.TrimPrefix(args[0], "pod/")
			}
			spec.Node = strings.TrimPrefix(spec.Node, "node/")
			if c.AllNamespaces && (spec.Node == "" || spec.Pod != "" || spec.Policy != "") {
				return plugin.Invalidf("with --all-namespaces, numa shows one machine: specify --machine, and no pod or policy")
			}
			return run(cmd.Context(), c, spec)
		},
	}

	cmd.Flags().StringVar(&spec.Node, "machine", "", "only this Kubernetes node")
	cmd.Flags().StringVar(&spec.Policy, "policy", "", "only the machines of this DatabasePolicy or database")
	return cmd
}

func run(ctx context.Context, c *plugin.Client, spec query.NUMARequest) error {
	s, err := c.Open()
	if err != nil {
		return err
	}

	reply, err := query.KindNUMA.Ask(ctx, c.Queries(s), s.QueryScope(c.AllNamespaces), spec)
	if err != nil {
		return c.APIError("numa", err)
	}

	var unknown []error
	for _, m := range reply.Machines {
		if m.Error != "" {
			unknown = append(unknown, plugin.Failf("the placement on %s is unknown: %s", m.Name, m.Error))
		}
	}
	err = c.Print(reply, func() error { return printMachines(c.Out, reply.Machines) })
	return errors.Join(append(unknown, err)...)
}

func printMachines(out io.Writer, machines []query.Machine) error {
	separator := ""
	for _, m := range machines {
		if m.Error != "" {
			continue
		}

		fmt.Fprintf(out, "%sMachine %s\n", separator, screen.OneLine(m.Name))
		separator = "\n"
		if err := errors.Join(printNodes(out, m), printInstances(out, m)); err != nil {
			return fmt.Errorf("print: %w", err)
		}
		for _, in := range m.Instances {
			printMigrations(out, in)
		}
	}
	return nil
}

func printNodes(out io.Writer, m query.Machine) error {
	table := screen.Table(out, "NUMA NODE", "CPUS", "MEMORY", "SPARE CPU", "SPARE MEMORY")
	for _, n := range m.Nodes {
		screen.Row(table, n.ID, n.CPUs, units.Bytes(n.TotalBytes), units.Cores(n.RoomMillicores), units.Bytes(n.RoomBytes))
	}
	return table.Flush()
}

func printInstances(out io.Writer, m query.Machine) error {
	head := []string{"NAMESPACE", "POD", "ROLE", "PINNED TO"}
	for _, n := range m.Nodes {
		head = append(head, fmt.Sprintf("ON NODE %d", n.ID))
	}

	fmt.Fprintln(out)
	table := screen.Table(out, append(head, "REMOTE", "MESSAGE")...)
	for _, in := range m.Instances {
		row := []any{in.Namespace, in.Pod, in.Role, cmp.Or(in.PinnedTo, "any")}
		for _, n := range m.Nodes {
			row = append(row, in.MemoryOn(n.ID))
		}
		screen.Row(table, append(row, in.Remote(), in.Message)...)
	}
	return table.Flush()
}

func printMigrations(out io.Writer, in query.PlacedInstance) {
	for _, m := range in.Migrations {
		fmt.Fprintf(out, "\n%s to NUMA node %d: %s\n", screen.OneLine(in.Pod), m.To, screen.OneLine(cmp.Or(m.Error, m.Cost)))
		if m.Error == "" && in.Policy != "" {
			fmt.Fprintf(out, "  %s\n", screen.OneLine(m.Command(in)))
		}
	}
}
