// Package resize implements the resize command, and its subcommands that control a running resize.
package resize

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/specflags"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// defaultInstanceTimeout is the API's default timeout for resizing one instance.
const defaultInstanceTimeout = 2 * time.Minute

// options holds the flags of resize.
type options struct {
	file, name, policy, role, cluster, cpu, memory, approval string
	pods, guards                                             []string
	instanceTimeout, timeout, soak                           time.Duration
	watch, dry, cache, aboveRed, ignoreOperator              bool
	ignoreWindows                                            bool

	acceptRisks specflags.Risks
}

// NewCommand returns the resize command.
func NewCommand(c *plugin.Client) *cobra.Command {
	var f options
	cmd := &cobra.Command{
		Use:   "resize FILE | --policy POLICY [--cpu CPU] [--memory MEMORY]",
		Short: "Change the CPU and memory limits of running instances, one at a time",
		Long: "resize creates an InstanceResize from a file or from flags. With --watch, it prints progress until\n" +
			"the resize finishes. The exit status is then 0 only if every instance has the new size, is verified\n" +
			"and was not restarted.\n\n" +
			"CPU is reduced in steps. After a memory reduction, the instance is monitored for 2m. The resize is\n" +
			"rolled back if a new limit throttles the instance for more than 10% of the time, or if its p99\n" +
			"latency doubles. Use --soak with --guard to set your own thresholds.",
		Example: "  " + c.Name + " resize --policy orders --cpu 2 --memory 8Gi --watch\n" +
			"  " + c.Name + " resize --policy orders --pods orders-1 --cpu 1500m --dry-run",
		Args: plugin.FileArg(&f.file),
		RunE: func(cmd *cobra.Command, _ []string) error { return run(cmd.Context(), c, cmd.Flags(), f) },
	}
	cmd.AddCommand(newApproveCommand(c),
		newSetCommand(c, "suspend", "Pause a resize before the next instance", "is suspended: the current instance will finish resizing",
			func(s *v1alpha1.InstanceResizeSpec) { s.Suspend = true }),
		newSetCommand(c, "resume", "Resume a suspended resize", "is resumed", func(s *v1alpha1.InstanceResizeSpec) { s.Suspend = false }),
		newSetCommand(c, "abort", "Abort a resize in progress and restore the original limits", "will be rolled back in reverse order",
			func(s *v1alpha1.InstanceResizeSpec) { s.Abort = true }))
	fs := cmd.Flags()
	fs.StringVarP(&f.file, "file", "f", "", "file with an InstanceResize, or - for standard input")
	fs.StringVar(&f.approval, "approval", "",
		"which instances wait for "+c.Name+" resize approve: none, primary or each (default: from the policy)")
	fs.StringVar(&f.name, "name", "", "name of the resize (default: generated)")
	fs.StringVar(&f.policy, "policy", "", "DatabasePolicy whose instances are resized")
	fs.StringVar(&f.role, "role", "", "only instances with this role: primary or replica")
	fs.StringVar(&f.cluster, "cluster", "", "only instances of this database cluster")
	fs.StringSliceVar(&f.pods, "pods", nil, "only these pods")
	fs.StringVar(&f.cpu, "cpu", "", "CPU limit in cores, such as 2 or 1500m")
	fs.StringVar(&f.memory, "memory", "", "memory limit, such as 4Gi or 512Mi")
	fs.BoolVar(&f.cache, "cache", false,
		"resize the database cache in proportion to the memory limit; except for TiKV, this requires a login (the policy's spec.probe)")
	fs.BoolVar(&f.aboveRed, "above-red", false,
		"allow the resize even if it takes a node above its NodePool's red threshold, unless the NodePool forbids that")
	fs.BoolVar(&f.ignoreOperator, "ignore-operator", false,
		"resize even if the pods' operator is known to delete resized pods; only for an operator that is configured not to")
	fs.Var(&f.acceptRisks, "accept-risk", "decrease despite these risks: maintenance (a rollout, drain or backup) or\n"+
		"unknown-cache (the server's full cache is not known to fit)")
	fs.BoolVar(&f.ignoreWindows, "ignore-windows", false, "resize outside the policy's change windows, in an emergency")
	fs.DurationVar(&f.soak, "soak", 0, "how long to monitor each instance at its new size before resizing the next; requires --guard")
	fs.StringArrayVar(&f.guards, "guard", nil,
		"threshold that rolls back all instances during --soak, such as max-p99=300%, min-rate=50% or max-memory-stall=10%; can be repeated")
	fs.DurationVar(&f.instanceTimeout, "instance-timeout", defaultInstanceTimeout, "time limit for each instance before it is rolled back")
	fs.BoolVar(&f.dry, "dry-run", false, "check and plan the resize without applying it, then delete it")
	fs.BoolVarP(&f.watch, "watch", "w", false, "print progress until the resize finishes")
	fs.DurationVar(&f.timeout, "timeout", 0, "with --watch, how long to wait for the resize to finish (default: no limit)")
	return cmd
}

func run(ctx context.Context, c *plugin.Client, fs *pflag.FlagSet, f options) error {
	r, err := f.resize(fs)
	if err != nil {
		return err
	}

	s, err := c.Open()
	if err != nil {
		return err
	}
	if err := c.SetNamespace(s, r); err != nil {
		return err
	}
	return c.Submit(ctx, s, "instanceresizes", r, r.Spec.DryRun, func() error { return f.await(ctx, c, s, r) })
}

// await prints a new resize and, if the flags request it, waits for its result.
func (f options) await(ctx context.Context, c *plugin.Client, s *plugin.Session, r *v1alpha1.InstanceResize) error {
	fmt.Fprintf(c.Out, "resize %s/%s created\n", r.Namespace, r.Name)
	// From here on, the command only reads.
	c.Writing = false
	if !f.watch && !r.Spec.DryRun {
		return c.PrintObject(s, r)
	}
	if f.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, f.timeout)
		defer cancel()
	}

	err := watchResize(ctx, c, s, r)
	if r.Spec.DryRun {
		err = c.DryRunError(ctx, err)
	}
	return errors.Join(c.PrintObject(s, r), err)
}

// resize builds the InstanceResize from the file or the flags.
func (f options) resize(fs *pflag.FlagSet) (*v1alpha1.InstanceResize, error) {
	r := &v1alpha1.InstanceResize{}
	if f.file != "" {
		if err := plugin.OnlyFlags(fs, "file", "dry-run", "watch", "timeout", "ignore-windows"); err != nil {
			return nil, err
		}
		r, err := plugin.ReadFile[*v1alpha1.InstanceResize](f.file, "InstanceResize")
		if err != nil {
			return nil, err
		}
		r.Spec.DryRun = r.Spec.DryRun || f.dry
		r.Spec.IgnoreWindows = r.Spec.IgnoreWindows || f.ignoreWindows
		return r, nil
	}
	switch {
	case f.policy == "":
		return nil, errors.New("resize: specify a FILE, or --policy and the new size")
	case f.cpu == "" && f.memory == "":
		return nil, errors.New("resize: specify --cpu, --memory or both")
	}
	var size v1alpha1.ResizeResources
	for _, q := range []struct {
		flag, text string
		into       **resource.Quantity
	}{{"--cpu", f.cpu, &size.CPU}, {"--memory", f.memory, &size.Memory}} {
		if q.text == "" {
			continue
		}
		n, err := resource.ParseQuantity(q.text)
		if err != nil || n.Sign() <= 0 {
			return nil, fmt.Errorf("invalid %s %q: use a positive quantity such as 1500m or 4Gi", q.flag, q.text)
		}
		*q.into = &n
	}
	r.Name = f.name
	if f.name == "" {
		r.GenerateName = f.policy + "-"
	}
	r.Spec = v1alpha1.InstanceResizeSpec{
		Target:    v1alpha1.ResizeTarget{Policy: f.policy, Role: v1alpha1.Role(f.role), Cluster: f.cluster, Pods: f.pods},
		Resources: size,
		Timeout:   crdtypes.DurationOf(f.instanceTimeout),
		DryRun:    f.dry,
	}
	r.Spec.AcceptRisks = f.acceptRisks
	var err error

	r.Spec.Soak, err = specflags.ParseSoak(f.soak, f.guards)
	if err != nil {
		return nil, err
	}

	switch f.approval {
	case "":
	case "none", "primary", "each":
		r.Spec.Approval = v1alpha1.ResizeApproval(strings.ToUpper(f.approval[:1]) + f.approval[1:])
	default:
		return nil, fmt.Errorf("invalid --approval %q: use none, primary or each", f.approval)
	}
	r.Spec.AboveRed = f.aboveRed
	r.Spec.IgnoreOperator = f.ignoreOperator
	r.Spec.IgnoreWindows = f.ignoreWindows
	if f.cache {
		if size.Memory == nil {
			return nil, errors.New("resize: --cache requires --memory")
		}
		r.Spec.Cache = v1alpha1.CacheFollow
	}
	return r, nil
}
