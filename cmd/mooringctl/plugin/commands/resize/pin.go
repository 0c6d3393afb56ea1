package resize

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// pinOptions holds the flags of pin and unpin.
type pinOptions struct {
	options
	node string
	pin  v1alpha1.NUMAPin
}

const pinHelp = "It creates an InstanceResize, so it has the permissions, approvals, change windows and record of a resize."

// NewPinCommand returns the pin command.
func NewPinCommand(c *plugin.Client) *cobra.Command {
	f := &pinOptions{}
	cmd := f.command(c, &cobra.Command{
		Use:   "pin POD [--node N]",
		Short: "Pin an instance and its memory to one NUMA node",
		Long: "pin restricts a running instance to one NUMA node, and prints the progress while its memory migrates.\n" +
			pinHelp + "\n\n" +
			"--dry-run shows an estimate. A migration that would take more than 10 minutes requires --force. To stop\n" +
			"one, use `" + c.Name + " resize abort`, which leaves the instance unpinned. The pin survives container\n" +
			"restarts, and ends with the pod.",
		Example: "  " + c.Name + " pin orders-1 -n shop --node 1 --dry-run\n  " + c.Name + " pin orders-1 -n shop --node 1 --force",
	})

	cmd.Flags().StringVar(&f.node, "node", "", "number of the NUMA node (default: the one that fits best)")
	cmd.Flags().BoolVar(&f.pin.Force, "force", false, "migrate the memory, however long that takes")
	return cmd
}

// NewUnpinCommand returns the unpin command.
func NewUnpinCommand(c *plugin.Client) *cobra.Command {
	f := &pinOptions{pin: v1alpha1.NUMAPin{Unpin: true}}
	return f.command(c, &cobra.Command{
		Use:   "unpin POD",
		Short: "Let an instance use all NUMA nodes again",
		Long: "unpin removes the pin of an instance. No memory moves. A policy with spec.numa then places it again.\n" +
			pinHelp,
		Example: "  " + c.Name + " unpin orders-1 -n shop",
	})
}

// command adds what pin and unpin share.
func (f *pinOptions) command(c *plugin.Client, cmd *cobra.Command) *cobra.Command {
	cmd.Args = cobra.ExactArgs(1)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return f.run(cmd.Context(), c, strings.TrimPrefix(args[0], "pod/"))
	}

	fs := cmd.Flags()
	fs.StringVar(&f.policy, "policy", "", "DatabasePolicy of the pod (default: the one that lists it)")
	fs.Var(&f.acceptRisks, "accept-risk", "start despite this risk: maintenance (a rollout, drain or backup)")
	fs.BoolVar(&f.ignoreWindows, "ignore-windows", false, "start outside the policy's change windows, in an emergency")
	fs.BoolVar(&f.dry, "dry-run", false, "check and plan the request without applying it")
	fs.BoolVarP(&f.watch, "watch", "w", true, "print progress until the request finishes")
	fs.DurationVar(&f.timeout, "timeout", 0, "how long to wait for the request to finish (default: no limit)")
	return cmd
}

func (f *pinOptions) run(ctx context.Context, c *plugin.Client, pod string) error {
	if c.AllNamespaces {
		return plugin.Invalidf("--all-namespaces does not apply to one pod: select its namespace with -n")
	}
	if f.node != "" {
		node, err := strconv.ParseUint(strings.TrimSpace(f.node), 10, 10)
		if err != nil {
			return plugin.Invalidf("invalid --node %q: use the number of a NUMA node, as `%s numa` shows it; `%[2]s unpin` removes a pin",
				f.node, c.Name)
		}
		f.pin.Node = new(int32(node))
	}

	s, err := c.Open()
	if err != nil {
		return err
	}
	if f.policy == "" {
		f.policy, err = policyOfPod(ctx, c, s, pod)
		if err != nil {
			return err
		}
	}

	r := &v1alpha1.InstanceResize{Spec: v1alpha1.InstanceResizeSpec{
		Target:        v1alpha1.ResizeTarget{Policy: f.policy, Pods: []string{pod}},
		NUMA:          &f.pin,
		AcceptRisks:   f.acceptRisks,
		IgnoreWindows: f.ignoreWindows,
		DryRun:        f.dry,
	}}
	r.Namespace = s.Namespace
	r.GenerateName = fmt.Sprintf("%s-numa-", pod)
	return c.Submit(ctx, s, "instanceresizes", r, f.dry, func() error { return f.await(ctx, c, s, r) })
}

// policyOfPod reads the policies' status, because a requester may not read pods.
func policyOfPod(ctx context.Context, c *plugin.Client, s *plugin.Session, pod string) (string, error) {
	policies, err := resources.Policies(ctx, c, s)
	if err != nil {
		return "", err
	}

	isInstance := func(in v1alpha1.InstanceStatus) bool { return in.Pod == pod }
	isMember := func(m v1alpha1.ShardMember) bool { return m.Pod == pod }
	hasMember := func(shard v1alpha1.ShardStatus) bool { return slices.ContainsFunc(shard.Members, isMember) }
	for _, p := range policies {
		if slices.ContainsFunc(p.Status.Instances, isInstance) || slices.ContainsFunc(p.Status.ShardStates, hasMember) {
			return p.Name, nil
		}
	}
	return "", plugin.Failf("no policy lists pod %q%s: declare its database with `%s adopt`", pod, c.InNamespace(s), c.Name)
}
