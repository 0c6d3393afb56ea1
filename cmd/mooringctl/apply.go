package main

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

	"github.com/mooring-dev/mooring/agent/agentpb"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/mooringctl/kube"
)

// apply sends one request and prints what came of it.
func (c *client) apply(ctx context.Context, r *agentpb.ApplyRequest) error {
	return c.once(ctx, func(ctx context.Context, a agentpb.AgentClient) error {
		reply, err := a.Apply(ctx, r)
		if err != nil {
			return err
		}
		return c.answer(r, reply)
	})
}

// answer prints what came of a request.
func (c *client) answer(r *agentpb.ApplyRequest, reply *agentpb.ApplyReply) error {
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
		cpu(has.GetCpuMillicores()), burst, limit(has.GetMemoryLimitBytes()), size(has.GetMemoryInUseBytes()), has.GetCpus(), has.GetMemoryNodes())
}

func (c *client) pinCommand() *cobra.Command {
	var node, policy, cores string
	var dry bool
	cmd := &cobra.Command{
		Use:   "pin INSTANCE",
		Short: "Confine an instance to one NUMA node, its memory with it",
		Long: "pin confines an instance to one NUMA node and returns when its memory has followed. That is moved in small batches, which for a\n" +
			"large database takes minutes; `mooringctl status` shows how far it is, and `pin INSTANCE --node all` ends it. Where clients are at\n" +
			"work, pin goes on for ten to twenty seconds to say how long their statements take before, during and after the move.\n\n" +
			"An instance whose container is started again comes back to its node, until `pin INSTANCE --node all`.\n\n" +
			"An instance for which no node has room is refused, but by --policy minimal-nodes, which then takes as few as have room together,\n" +
			"the nearest to one another.\n\n" +
			"With --cores own it gets as many whole CPU cores as its CPU limit needs, and other instances that are confined to the node leave\n" +
			"these; with one-thread the second thread of each core stays idle, too. Programs and pods that nobody pins may still run there. The\n" +
			"others keep as many CPUs as their limits need, so that it is refused where one has no limit, or there are too few. Should they need\n" +
			"more later, it shares its cores again until there is room; `mooringctl status` says so.",
		Example: "  mooringctl pin orders-db --node 1\n" +
			"  mooringctl pin orders-db --node 1 --cores own\n" +
			"  mooringctl pin orders-db              # the policy chooses\n" +
			"  mooringctl pin ledger-db --policy minimal-nodes\n" +
			"  mooringctl pin orders-db --node all   # give the whole machine back",
		Args: exactly("an INSTANCE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			p := &agentpb.Placement{Policy: policy, Cores: cores}
			switch n, err := strconv.ParseInt(node, 10, 32); {
			case node == "":
			case node == "all":
				p.AllNodes = true
			case err != nil || n < 0:
				return fmt.Errorf("--node %q is neither a NUMA node number nor all", node)
			default:
				id := int32(n)
				p.Node = &id
			}
			return c.pin(cmd.Context(), &agentpb.ApplyRequest{
				Uid: newUID("pin"), Instance: args[0], DryRun: dry,
				Desired: &agentpb.ApplyRequest_Placement{Placement: p},
			})
		},
	}
	cmd.Flags().StringVar(&node, "node", "", "NUMA node, or all; the policy chooses when absent")
	cmd.Flags().StringVar(&cores, "cores", "", "CPU cores: own, one-thread or shared; as before when absent")
	cmd.Flags().StringVar(&policy, "policy", "single-node", "placement policy: single-node, minimal-nodes, spread, apart or pack")
	cmd.Flags().BoolVar(&dry, "dry-run", false, "show what would change and change nothing")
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
		Long: "resize gives an instance more CPU and memory at once. CPU is taken away in steps of a fifth, and after each the instance is\n" +
			"watched for ten seconds or a little more: it gets back what it had when its limit holds it back for more than a tenth of the time,\n" +
			"or its p99 is more than twice what it was. Before it has less memory page cache is taken back in small steps, and then it is watched\n" +
			"for two minutes in the same way. --soak with --guard sets other limits, and watches it at its new size for as long as you say.\n\n" +
			"The agent carries that on by itself, as does the next one after it: whoever interrupts mooringctl stops nothing. `resize INSTANCE`\n" +
			"alone shows how far it is, and `resize INSTANCE --abort` gives the instance back what it had.",
		Example: "  mooringctl resize orders-db --cpu 2 --memory 8Gi\n  mooringctl resize orders-db --cpu 1500m\n" +
			"  mooringctl resize orders-db --memory 4Gi --cache   # the buffer pool with it\n  mooringctl resize orders-db --cpu-burst 50%",
		Args: exactly("an INSTANCE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			s := &agentpb.Size{}
			if cmd.Flags().Changed("cpu-burst") {
				percent, err := strconv.ParseInt(strings.TrimSuffix(burst, "%"), 10, 64)
				if err != nil || percent != 0 && !strings.HasSuffix(burst, "%") {
					return fmt.Errorf("--cpu-burst %q is not a share of the CPU limit; write it such as 50%%, or 0", burst)
				}
				if cpuFlag != "" || memoryFlag != "" || abort {
					return errors.New("--cpu-burst is a request of its own: leave --cpu, --memory and --abort out")
				}
				return c.apply(cmd.Context(), &agentpb.ApplyRequest{
					Uid: newUID("burst"), Instance: args[0], DryRun: dry, Desired: &agentpb.ApplyRequest_Burst{Burst: &agentpb.Burst{Percent: percent}},
				})
			}
			if abort {
				if cpuFlag != "" || memoryFlag != "" || dry {
					return errors.New("--abort takes back what is under way: leave the other flags out")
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
				return c.takeUp(cmd.Context(), args[0])
			}
			r := &agentpb.ApplyRequest{
				Uid: newUID("resize"), Instance: args[0], DryRun: dry, Force: force, Raw: raw, AboveRed: aboveRed,
				Desired: &agentpb.ApplyRequest_Size{Size: s},
			}
			if cache && s.MemoryBytes == nil {
				return errors.New("--cache needs a new --memory")
			}
			soak, err := kube.Soak(length, guards)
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
			if err := watchedBy(z, soak); err != nil {
				return err
			}
			return c.resize(cmd.Context(), r)
		},
	}
	f := cmd.Flags()
	f.StringVar(&cpuFlag, "cpu", "", "CPU limit in cores, such as 2 or 1500m")
	f.StringVar(&burst, "cpu-burst", "", "share of its CPU limit that it may save up and use above that later, such as 50%; 0 for none")
	f.StringVar(&memoryFlag, "memory", "", "memory limit, such as 4Gi or 512Mi")
	f.BoolVar(&cache, "cache", false, "keep the share that the server's own cache has of the memory limit; but for TiKV it takes a login (--probe-logins of the agent, or the policy's spec.probe)")
	f.DurationVar(&length, "soak", 0, "watch it this long at its new size; takes --guard")
	f.StringArrayVar(&guards, "guard", nil, "with --soak: what it has to bear, or else it gets back what it had, such as max-p99=300%, min-rate=50% or max-memory-stall=10%; may be repeated")
	f.DurationVar(&within, "within", 0, "take it back unless it is over within this, beside its soak (default 30m)")
	f.BoolVar(&atOnce, "at-once", false, "take CPU and memory away in one step, and watch nothing unless --soak says so")
	f.BoolVar(&abort, "abort", false, "have the resize that is under way taken back")
	f.BoolVar(&force, "force", false, "allow less memory whatever the server has in use or is at; the kernel may kill or swap it out")
	f.BoolVar(&aboveRed, "above-red", false, "allow a limit that takes the node, or a NUMA node, above its red line; see mooringctl pool")
	f.BoolVar(&raw, "raw", false, "write a pod's limits although its kubelet is to write them and may write over them; for emergencies")
	f.BoolVar(&dry, "dry-run", false, "show what would change and change nothing")
	return cmd
}

// quantity parses a Kubernetes quantity that must be positive.
func quantity(flag, s, form string, scale resource.Scale) (int64, error) {
	q, err := resource.ParseQuantity(s)
	if err != nil {
		return 0, fmt.Errorf("%s %q is not a size; write it %s", flag, s, form)
	}
	if q.Sign() <= 0 {
		return 0, fmt.Errorf("%s %q must be more than zero", flag, s)
	}
	return q.ScaledValue(scale), nil
}

func (c *client) faultCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "fault",
		Short: "Start, list and stop faults; each ends by itself",
		Args:  cobra.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(c.faultStartCommand(), c.faultListCommand(), c.faultStopCommand(), c.faultKindsCommand("kinds"), c.faultExplainCommand())
	return cmd
}

// oneShotWithin is how late a fault that is over at once may happen.
const oneShotWithin = 10 * time.Second

func (c *client) faultStartCommand() *cobra.Command {
	var duration time.Duration
	var uid string
	var set []string
	var dry bool
	cmd := &cobra.Command{
		Use:   "start KIND INSTANCE --duration D [--set NAME=VALUE]...",
		Short: "Start a fault on one instance",
		Long: "start begins a fault on one instance and returns when it is in force. It ends by itself after the duration, with or without the agent.\n" +
			"A fault that cannot be taken back is over at once and needs no duration. One that ends with its container does not begin again on the\n" +
			"next: for that make an experiment, with `kubectl mooring chaos run --on-container-restart resume`.\n\n" + kinds(),
		Example: "  mooringctl fault start net-delay orders-db --duration 10s --set delay=100ms",
		Args:    exactly("a KIND", "an INSTANCE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !cmd.Flags().Changed("duration") && !recoverable(args[0]) {
				duration = oneShotWithin
			} else if !cmd.Flags().Changed("duration") {
				return errors.New("a fault needs an end: give --duration, such as --duration 10s")
			}
			if duration <= 0 {
				return fmt.Errorf("--duration %v must be more than zero", duration)
			}
			p, err := pairs(set)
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
	f.DurationVar(&duration, "duration", 0, "how long the fault lasts, such as 10s (required where the fault lasts)")
	f.StringArrayVar(&set, "set", nil, "a parameter of the fault, NAME=VALUE; may be repeated")
	f.StringVar(&uid, "uid", "", "name of the fault; starting the same again changes nothing (default: made up)")
	f.BoolVar(&dry, "dry-run", false, "show what would change and change nothing")
	return cmd
}

func (c *client) faultListCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List active faults and those that ended lately",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.withStatus(cmd.Context(), func(s *agentpb.StatusReply) *agentpb.StatusReply {
				return &agentpb.StatusReply{Faults: s.GetFaults(), Time: s.GetTime(), NodeName: s.GetNodeName()}
			}, func(s *agentpb.StatusReply) error { return c.printFaults(s.GetFaults()) })
		},
	}
}

// kinds lists the faults and their parameters for --help.
func kinds() string {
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
			fmt.Fprintf(&b, "      --set %s=%s  %s%s\n", p.Name, p.Example, p.Help, note)
		}
	}
	return b.String()
}

// pairs splits NAME=VALUE arguments.
func pairs(set []string) (map[string]string, error) {
	m := map[string]string{}
	for _, s := range set {
		k, v, ok := strings.Cut(s, "=")
		if !ok || k == "" {
			return nil, fmt.Errorf("--set %q is not NAME=VALUE", s)
		}
		if _, dup := m[k]; dup {
			return nil, fmt.Errorf("--set names %q twice", k)
		}
		m[k] = v
	}
	return m, nil
}

// exactly wants one argument for each name, and says which is missing.
func exactly(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) < len(names) {
			return fmt.Errorf("%s: %s is missing", cmd.CommandPath(), names[len(args)])
		}
		if len(args) > len(names) {
			return fmt.Errorf("%s: %q is one argument too many", cmd.CommandPath(), args[len(names)])
		}
		return nil
	}
}

// newUID makes up a name that no other request has.
func newUID(what string) string {
	return what + "-" + strings.ToLower(rand.Text()[:8])
}
