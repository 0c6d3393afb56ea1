package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/specflags"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

// apply sends one request and prints the result.
func (c *client) apply(ctx context.Context, r *agentpb.ApplyRequest) error {
	return c.callWithTimeout(ctx, func(ctx context.Context, a agentpb.AgentClient) error {
		reply, err := a.Apply(ctx, r)
		if err != nil {
			return err
		}
		return c.printResult(r, reply)
	})
}

// printResult prints the reply to a request in the selected output format.
func (c *client) printResult(r *agentpb.ApplyRequest, reply *agentpb.ApplyReply) error {
	if c.format == "json" {
		return c.json(reply)
	}
	return c.printReply(r, reply)
}

func (c *client) printReply(r *agentpb.ApplyRequest, reply *agentpb.ApplyReply) error {
	verb := "changed"
	if r.GetDryRun() {
		verb = "would change"
	}

	for _, why := range reply.GetReasons() {
		fmt.Fprintln(c.out, why)
	}

	for _, l := range reply.GetChanges() {
		fmt.Fprintf(c.out, "%s: %s\n", verb, l)
	}
	if f := reply.GetFault(); f != nil {
		return c.printFaults([]*agentpb.Fault{f})
	}
	if len(reply.GetChanges()) == 0 {
		fmt.Fprintln(c.out, "nothing to change")
	}

	c.printResources(reply.GetInstance(), reply.GetResources())
	return nil
}

func (c *client) printResources(instance string, has *agentpb.Resources) {
	burst := ""
	if b := has.GetCpuBurstMillicores(); b > 0 {
		burst = " (burst " + cpu(b) + ")"
	}
	fmt.Fprintf(c.out, "%s: CPU %s%s, memory %s (in use %s), cpus %s, memory nodes %s\n", instance,
		cpu(has.GetCpuMillicores()), burst, limit(has.GetMemoryLimitBytes()), units.Size(has.GetMemoryInUseBytes()), has.GetCpus(),
		has.GetMemoryNodes())
}

func (c *client) pinCommand() *cobra.Command {
	var node, policy, cores string
	var dry, force bool
	cmd := &cobra.Command{
		Use:   "pin INSTANCE",
		Short: "Pin an instance and its memory to one NUMA node",
		Long: "pin restricts an instance to one NUMA node and returns when its memory has migrated. Memory migrates\n" +
			"in small batches, and pin and `mooringctl status` show the progress. If clients are active, pin runs\n" +
			"for another 10 to 20 seconds to report statement latency before, during and after the migration.\n\n" +
			"The duration grows with the shared memory and with the number of processes, and can be hours for a\n" +
			"large database. --dry-run shows an estimate. If it exceeds 10 minutes, the agent chooses the NUMA node\n" +
			"that already has the memory, or saves the pin for the instance's next start. --force migrates anyway.\n\n" +
			"The pin survives container restarts. To remove it, or to stop a migration, use --node all.\n\n" +
			"If no NUMA node has enough capacity, the request is rejected. With --policy minimal-nodes, the agent\n" +
			"instead uses the smallest set of nearby nodes that has enough capacity.\n\n" +
			"With --cores own, the instance gets as many dedicated physical cores as its CPU limit needs, and\n" +
			"other pinned instances leave those cores. With --cores one-thread, the second thread of each core\n" +
			"also stays idle. Processes and pods that are not pinned can still run on these cores.\n\n" +
			"The other pinned instances keep as many CPUs as their limits need. A request for dedicated cores is\n" +
			"rejected if one of them has no limit, or if there are too few CPUs. If they need more CPUs later,\n" +
			"the instance shares its cores until there is capacity again. `mooringctl status` reports this.",
		Example: "  mooringctl pin orders-db --node 1\n" +
			"  mooringctl pin orders-db --node 1 --cores own\n" +
			"  mooringctl pin orders-db              # the policy chooses\n" +
			"  mooringctl pin ledger-db --policy minimal-nodes\n" +
			"  mooringctl pin orders-db --node all   # remove the pin",
		Args: exactArgs("INSTANCE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			p := &agentpb.Placement{Policy: policy, Cores: cores}
			switch n, err := strconv.ParseInt(node, 10, 32); {
			case node == "":
			case node == "all":
				p.AllNodes = true
			case err != nil || n < 0:
				return fmt.Errorf("invalid --node %q: use a NUMA node number or all", node)
			default:
				id := int32(n)
				p.Node = &id
			}

			return c.pin(cmd.Context(), &agentpb.ApplyRequest{
				Uid: newUID("pin"), Instance: args[0], DryRun: dry, Force: force,
				Desired: &agentpb.ApplyRequest_Placement{Placement: p},
			})
		},
	}
	cmd.Flags().StringVar(&node, "node", "", "NUMA node number, or all to remove the pin (default: chosen by --policy)")
	cmd.Flags().StringVar(&cores, "cores", "", "use of physical cores: own, one-thread or shared (default: unchanged)")
	cmd.Flags().StringVar(&policy, "policy", "single-node", "placement policy: single-node, minimal-nodes, spread, apart or pack")
	cmd.Flags().BoolVar(&force, "force", false, "migrate the memory now, however long that takes")
	cmd.Flags().BoolVar(&dry, "dry-run", false, "show the changes without applying them")
	return cmd
}

func (c *client) resizeCommand() *cobra.Command {
	var cpuFlag, memoryFlag, burst string
	var dry, force, raw, cache, aboveRed, atOnce, abort bool
	var length, within time.Duration
	var guards []string
	cmd := &cobra.Command{
		Use:   "resize INSTANCE",
		Short: "Change the CPU and memory limits of a running instance",
		Long: "resize applies increases of CPU and memory immediately.\n\n" +
			"It reduces CPU in steps of 20% and monitors the instance for at least 10s after each step. The\n" +
			"resize is rolled back if the new limit throttles the instance for more than 10% of the time, or if\n" +
			"its p99 latency more than doubles. Before it reduces memory, the agent reclaims page cache in small\n" +
			"steps. It then monitors the instance for 2m in the same way. Use --soak with --guard to set your own\n" +
			"thresholds and monitoring period.\n\n" +
			"The agent performs the resize and resumes it after a restart. Interrupting mooringctl does not stop\n" +
			"it. Run resize without a new size to see the progress, or with --abort to restore the original\n" +
			"limits.",
		Example: "  mooringctl resize orders-db --cpu 2 --memory 8Gi\n  mooringctl resize orders-db --cpu 1500m\n" +
			"  mooringctl resize orders-db --memory 4Gi --cache   # also resize the buffer pool\n  mooringctl resize orders-db --cpu-burst 50%",
		Args: exactArgs("INSTANCE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			s := &agentpb.Size{}
			if cmd.Flags().Changed("cpu-burst") {
				percent, err := strconv.ParseInt(strings.TrimSuffix(burst, "%"), 10, 64)
				if err != nil || percent != 0 && !strings.HasSuffix(burst, "%") {
					return fmt.Errorf("invalid --cpu-burst %q: use a percentage of the CPU limit, such as 50%%, or 0", burst)
				}
				if cpuFlag != "" || memoryFlag != "" || abort {
					return errors.New("--cpu-burst cannot be combined with --cpu, --memory or --abort")
				}

				return c.apply(cmd.Context(), &agentpb.ApplyRequest{
					Uid:      newUID("burst"),
					Instance: args[0],
					DryRun:   dry,
					Desired:  &agentpb.ApplyRequest_Burst{Burst: &agentpb.Burst{Percent: percent}},
				})
			}

			if abort {
				if cpuFlag != "" || memoryFlag != "" || dry {
					return errors.New("--abort cannot be combined with --cpu, --memory or --dry-run")
				}
				return c.resize(cmd.Context(), &agentpb.ApplyRequest{
					Uid: newUID("resize"), Instance: args[0], Desired: &agentpb.ApplyRequest_Resize{Resize: &agentpb.Resize{Abort: true}},
				})
			}
			if cmd.Flags().Changed("cpu") {
				m, err := quantity("--cpu", cpuFlag, `such as 2 or 1500m`, resource.Milli)
				if err != nil {
					return err
				}
				s.CpuMillicores = &m
			}

			if cmd.Flags().Changed("memory") {
				b, err := quantity("--memory", memoryFlag, `such as 4Gi or 512Mi`, 0)
				if err != nil {
					return err
				}
				s.MemoryBytes = &b
			}
			if s.CpuMillicores == nil && s.MemoryBytes == nil {
				return c.watchLatestResize(cmd.Context(), args[0])
			}

			r := &agentpb.ApplyRequest{
				Uid: newUID("resize"), Instance: args[0], DryRun: dry, Force: force, Raw: raw, AboveRed: aboveRed,
				Desired: &agentpb.ApplyRequest_Size{Size: s},
			}
			if cache && s.MemoryBytes == nil {
				return errors.New("--cache requires --memory")
			}

			soak, err := specflags.ParseSoak(length, guards)
			if err != nil {
				return err
			}
			if atOnce && !cache && soak == nil {
				return c.resize(cmd.Context(), r)
			}

			z := &agentpb.Resize{Size: s, Cache: cache, AtOnce: atOnce}
			if cmd.Flags().Changed("within") {
				z.Timeout = durationpb.New(within)
			}

			r.Desired = &agentpb.ApplyRequest_Resize{Resize: z}
			if err := setSoak(z, soak); err != nil {
				return err
			}
			return c.resize(cmd.Context(), r)
		},
	}
	f := cmd.Flags()
	f.StringVar(&cpuFlag, "cpu", "", "CPU limit in cores, such as 2 or 1500m")
	f.StringVar(&burst, "cpu-burst", "",
		"unused CPU time that the instance can save and use later, as a percentage of its limit, such as 50%; 0 disables it")
	f.StringVar(&memoryFlag, "memory", "", "memory limit, such as 4Gi or 512Mi")
	f.BoolVar(&cache, "cache", false,
		"resize the database cache in proportion to the memory limit; except for TiKV, this requires a login (the agent's --probe-logins or the policy's spec.probe)")
	f.DurationVar(&length, "soak", 0, "how long to monitor the instance at its new size; requires --guard")
	f.StringArrayVar(&guards, "guard", nil,
		"threshold that triggers a rollback during --soak, such as max-p99=300%, min-rate=50% or max-memory-stall=10%; can be repeated")
	f.DurationVar(&within, "within", 0, "roll back if the resize takes longer than this, not counting --soak (default 30m)")
	f.BoolVar(&atOnce, "at-once", false, "reduce CPU and memory in one step, with no monitoring unless --soak is set")
	f.BoolVar(&abort, "abort", false, "roll back the resize that is in progress")
	f.BoolVar(&force, "force", false,
		"reduce memory regardless of the server's usage or activity; the kernel may kill the server or swap it out")
	f.BoolVar(&aboveRed, "above-red", false,
		"allow a limit that takes the node or a NUMA node above its red threshold; see mooringctl pool")
	f.BoolVar(&raw, "raw", false,
		"emergency use only: write a pod's limits directly, although the kubelet manages them and may overwrite them")
	f.BoolVar(&dry, "dry-run", false, "show the changes without applying them")
	return cmd
}

// quantity parses a Kubernetes quantity that must be positive.
func quantity(flag, s, form string, scale resource.Scale) (int64, error) {
	q, err := resource.ParseQuantity(s)
	if err != nil {
		return 0, fmt.Errorf("invalid %s %q: use a quantity %s", flag, s, form)
	}
	if q.Sign() <= 0 {
		return 0, fmt.Errorf("%s %q must be greater than zero", flag, s)
	}
	return q.ScaledValue(scale), nil
}

func (c *client) faultCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "fault",
		Short: "Start, list and stop faults on this node",
		Args:  cobra.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(c.faultStartCommand(), c.faultListCommand(), c.faultStopCommand(), c.faultKindsCommand("kinds"), c.faultExplainCommand())
	return cmd
}

// oneShotDeadline is the default deadline for injecting a one-shot fault.
const oneShotDeadline = 10 * time.Second

func (c *client) faultStartCommand() *cobra.Command {
	var duration time.Duration
	var uid string
	var set []string
	var dry bool
	cmd := &cobra.Command{
		Use:   "start KIND INSTANCE --duration D [--set NAME=VALUE]...",
		Short: "Start a fault on one instance",
		Long: "start injects a fault into one instance and returns when the fault is active. The fault ends\n" +
			"automatically after its duration, even if the agent is not running.\n\n" +
			"A fault that cannot be rolled back finishes immediately and needs no duration. A fault that ends\n" +
			"with its container is not injected again after a container restart. For that, run an experiment with\n" +
			"`kubectl mooring chaos run --on-container-restart resume`.\n\n" +
			kindsHelp(),
		Example: "  mooringctl fault start net-delay orders-db --duration 10s --set delay=100ms",
		Args:    exactArgs("KIND", "INSTANCE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !cmd.Flags().Changed("duration") && !recoverable(args[0]) {
				duration = oneShotDeadline
			} else if !cmd.Flags().Changed("duration") {
				return errors.New("--duration is required, such as --duration 10s")
			}
			if duration <= 0 {
				return fmt.Errorf("--duration %v must be greater than zero", duration)
			}

			p, err := parseParams(set)
			if err != nil {
				return err
			}
			if uid == "" {
				uid = newUID(args[0])
			}

			return c.apply(cmd.Context(), &agentpb.ApplyRequest{
				Uid: uid, Instance: args[1], DryRun: dry,
				Desired: &agentpb.ApplyRequest_Fault{Fault: &agentpb.FaultSpec{
					Kind: args[0], Params: p, Duration: durationpb.New(duration),
					NotAfter: timestamppb.New(time.Now().Add(duration + c.timeout)),
				}},
			})
		},
	}
	f := cmd.Flags()
	f.DurationVar(&duration, "duration", 0, "how long the fault lasts, such as 10s (required except for one-shot faults)")
	f.StringArrayVar(&set, "set", nil, "fault parameter as NAME=VALUE; can be repeated")
	f.StringVar(&uid, "uid", "", "name of the fault; repeating a request with the same name has no effect (default: generated)")
	f.BoolVar(&dry, "dry-run", false, "show the changes without applying them")
	return cmd
}

func (c *client) faultListCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List active and recently ended faults",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.withStatus(cmd.Context(), func(s *agentpb.StatusReply) *agentpb.StatusReply {
				return &agentpb.StatusReply{Faults: s.GetFaults(), Time: s.GetTime(), NodeName: s.GetNodeName()}
			}, func(s *agentpb.StatusReply) error { return c.printFaults(s.GetFaults()) })
		},
	}
}

// kindsHelp lists the faults and their parameters for --help.
func kindsHelp() string {
	var b strings.Builder
	b.WriteString("Kinds:\n")
	for _, k := range chaos.Kinds() {
		fmt.Fprintf(&b, "  %-15s %s\n", k.Name, k.Help)
		for _, p := range k.Params {
			note := ""
			switch {
			case p.Required:
				note = " (required)"
			case p.Default != "":
				note = " (default " + p.Default + ")"
			}
			fmt.Fprintf(&b, "      %s  %s%s\n", screen.SetFlag(p.Name, p.Example), p.Help, note)
		}
	}
	return b.String()
}

// parseParams splits NAME=VALUE arguments.
func parseParams(set []string) (map[string]string, error) {
	m := map[string]string{}
	for _, s := range set {
		k, v, ok := strings.Cut(s, "=")
		if !ok || k == "" {
			return nil, fmt.Errorf("invalid --set %q: use NAME=VALUE", s)
		}
		if _, dup := m[k]; dup {
			return nil, fmt.Errorf("--set specifies %q twice", k)
		}
		m[k] = v
	}
	return m, nil
}

// exactArgs requires one argument for each name. Its error names the missing argument.
func exactArgs(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) < len(names) {
			return fmt.Errorf("%s: missing argument %s", cmd.Name(), names[len(args)])
		}
		if len(args) > len(names) {
			return fmt.Errorf("%s: unexpected argument %q", cmd.Name(), args[len(names)])
		}
		return nil
	}
}

// newUID returns a random request ID with the given prefix.
func newUID(what string) string {
	return what + "-" + strings.ToLower(rand.Text()[:8])
}
