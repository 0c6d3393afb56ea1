package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

func (c *client) statusCommand() *cobra.Command {
	var watch bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the node: probe, collectors, NUMA nodes, instances, faults",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if watch {
				return c.call(cmd.Context(), func(ctx context.Context, a agentpb.AgentClient) error { return c.watchStatus(ctx, a) })
			}
			return c.callWithTimeout(cmd.Context(), func(ctx context.Context, a agentpb.AgentClient) error {
				s, err := a.Status(ctx, &agentpb.StatusRequest{})
				if err != nil {
					return err
				}
				return c.printStatus(s)
			})
		},
	}
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "print the status each time the agent refreshes it")
	return cmd
}

// watchStatus prints each status that the agent sends until the stream ends.
func (c *client) watchStatus(ctx context.Context, a agentpb.AgentClient) error {
	stream, err := a.Watch(ctx, &agentpb.WatchRequest{})
	if err != nil {
		return err
	}

	for {
		s, err := stream.Recv()
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		if c.format == "json" {
			err = screen.JSONLine(c.out, s)
		} else {
			err = c.printStatus(s)
		}

		if err != nil {
			return err
		}
	}
}

func (c *client) printStatus(s *agentpb.StatusReply) error {
	if c.format == "json" {
		return c.json(s)
	}

	fmt.Fprintf(c.out, "node %s  agent %s  probe %s  %s\n", s.GetNodeName(), s.GetVersion(), s.GetProbe().GetMode(),
		s.GetTime().AsTime().Local().Format(time.RFC3339))
	if d := s.GetProbe().GetDetail(); d != "" {
		fmt.Fprintln(c.out, "probe:", d)
	}
	if j := s.GetJournal(); j != "" {
		fmt.Fprintln(c.out, "journal:", j)
	}
	if line := controllerLine(s); line != "" {
		fmt.Fprintln(c.out, line)
	}

	for _, r := range s.GetCollectors() {
		if r.GetError() != "" {
			fmt.Fprintf(c.out, "collector %s: %s\n", r.GetName(), strings.ReplaceAll(r.GetError(), "\n", "; "))
		}
	}

	for _, u := range s.GetUnresolved() {
		fmt.Fprintln(c.out, "unresolved:", u)
	}

	fmt.Fprintf(c.out, "%d unrecognized listening processes ignored\n\n", s.GetUnknownListeners())
	t := screen.Table(c.out, "NUMA NODE", "CPUS", "MEMORY", "FREE", "DISTANCES")
	for _, n := range s.GetNodes() {
		screen.CleanRow(t, n.GetId(), n.GetCpus(), units.Size(n.GetTotalBytes()), units.Size(n.GetFreeBytes()),
			strings.Trim(fmt.Sprint(n.GetDistances()), "[]"))
	}
	if err := t.Flush(); err != nil {
		return err
	}

	fmt.Fprintln(c.out)
	if err := c.printInstances(s.GetInstances()); err != nil {
		return err
	}
	if len(s.GetFaults()) == 0 {
		return nil
	}

	fmt.Fprintln(c.out)
	return c.printFaults(s.GetFaults())
}

// controllerLine formats the active policy digest, the latest controller epoch and the component that writes
// pod limits. It returns "" if no controller has contacted the node.
func controllerLine(s *agentpb.StatusReply) string {
	var words []string
	if d := s.GetPolicyDigest(); d != "" {
		words = append(words, "policy "+d)
	}
	if e := s.GetEpoch(); e != 0 {
		words = append(words, fmt.Sprintf("controller epoch %d", e))
	}
	if w := s.GetLimitsWriter(); w != "" {
		words = append(words, "pod limits written by "+w)
	}
	return strings.Join(words, "  ")
}

// withStatus reads the agent's status and prints it with table. For JSON output, keep selects the
// fields.
func (c *client) withStatus(
	ctx context.Context, keep func(*agentpb.StatusReply) *agentpb.StatusReply, table func(*agentpb.StatusReply) error,
) error {
	return c.callWithTimeout(ctx, func(ctx context.Context, a agentpb.AgentClient) error {
		s, err := a.Status(ctx, &agentpb.StatusRequest{})
		if err != nil {
			return err
		}
		if c.format == "json" {
			return c.json(keep(s))
		}
		return table(s)
	})
}

func (c *client) instancesCommand() *cobra.Command {
	var long bool
	cmd := &cobra.Command{
		Use:     "instances",
		Aliases: []string{"instance", "in"},
		Short:   "List the database instances on this node",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.withStatus(cmd.Context(), func(s *agentpb.StatusReply) *agentpb.StatusReply {
				return &agentpb.StatusReply{Instances: s.GetInstances(), Time: s.GetTime(), NodeName: s.GetNodeName()}
			}, func(s *agentpb.StatusReply) error {
				if err := c.printInstances(s.GetInstances()); err != nil || !long {
					return err
				}
				if err := c.printDeclared(s.GetInstances()); err != nil {
					return err
				}
				if err := c.printActive(s.GetInstances()); err != nil {
					return err
				}

				if err := c.printTLS(s.GetInstances()); err != nil {
					return err
				}

				c.printMoves(s.GetInstances())
				return c.printOperations(s.GetInstances())
			})
		},
	}
	cmd.Flags().BoolVarP(&long, "long", "l", false,
		"also show policy settings, active probe results, TLS methods and statements by operation")
	return cmd
}

func (c *client) printInstances(in []*agentpb.Instance) error {
	t := screen.Table(c.out, "INSTANCE", "ID", "ENGINE", "PORTS", "CPU", "MEMORY", "IN USE", "NUMA", "LOCAL", "STATEMENTS", "MEAN", "NOTE")
	for _, i := range in {
		r := i.GetResources()
		var n uint64
		var sum time.Duration
		for _, o := range i.GetOperations() {
			if o.GetName() != "auth" {
				n += o.GetCount()
				sum += o.GetSum().AsDuration()
			}
		}

		mean := "-"
		if n > 0 {
			mean = units.RoundedDuration(sum / time.Duration(n))
		}

		note := i.GetShared()
		if note == "" {
			note = i.GetError()
		}
		if note == "" && i.GetPolicy() == "" {
			note = placementNote(i) // instances with a policy show this in the policy table
		}
		if z := i.GetResizing(); note == "" && z != nil && z.GetEnded() == nil {
			note = fmt.Sprintf("resizing, %d%%: %s", z.GetPercent(), z.GetStep())
		}

		note = cmp.Or(note, driftNote(i.GetRuntimeSpec()), tlsNote(i.GetTlsText()))
		statements := fmt.Sprint(n)
		if f, known := state.Engine(i.GetEngine()).Facts(); known && f.Wire == "" {
			statements = "-"
			note = cmp.Or(note, "statements are not timed or audited for this engine")
		}

		screen.CleanRow(t, i.GetName(), i.GetId(), i.GetEngine(), strings.Trim(fmt.Sprint(i.GetPorts()), "[]"), cpu(r.GetCpuMillicores()),
			limit(r.GetMemoryLimitBytes()), units.Size(r.GetMemoryInUseBytes()), numaNode(i), share(i), statements, mean, note)
	}

	if err := t.Flush(); err != nil {
		return err
	}

	c.printWarnings(in)
	return nil
}

// driftNote lists where the kernel differs from the container's OCI spec.
func driftNote(spec *agentpb.RuntimeSpec) string {
	var notes []string
	for _, d := range spec.GetDrift() {
		notes = append(notes, state.Drift{Field: d.GetField(), Runtime: d.GetRuntime(), Kernel: d.GetKernel()}.String())
	}
	return strings.Join(notes, "; ")
}

// placementNote returns the problem with an instance's NUMA placement, or "".
func placementNote(i *agentpb.Instance) string {
	note := i.GetPlacementError()
	if shares := i.GetCoresError(); note == "" && shares != "" {
		note = "dedicated cores are currently shared: " + shares
	}
	return strings.ReplaceAll(note, "\n", "; ")
}

// printDeclared prints the policy settings of the instances that have a policy.
func (c *client) printDeclared(in []*agentpb.Instance) error {
	in = slices.DeleteFunc(slices.Clone(in), func(i *agentpb.Instance) bool { return i.GetPolicy() == "" })
	if len(in) == 0 {
		return nil
	}
	fmt.Fprintln(c.out)
	t := screen.Table(c.out, "INSTANCE", "POLICY", "CLUSTER", "ROLE", "WANTED", "NOTE")
	for _, i := range in {
		screen.CleanRow(t, i.GetName(), i.GetPolicy(), i.GetCluster(), i.GetRole(), i.GetNuma(), placementNote(i))
	}
	return t.Flush()
}

func (c *client) printOperations(in []*agentpb.Instance) error {
	fmt.Fprintln(c.out)
	t := screen.Table(c.out, "INSTANCE", "OPERATION", "OUTCOME", "COUNT", "MEAN")
	for _, i := range in {
		for _, o := range i.GetOperations() {
			outcome := "ok"
			if o.GetError() {
				outcome = "error"
			}

			var mean time.Duration
			if o.GetCount() > 0 {
				mean = o.GetSum().AsDuration() / time.Duration(o.GetCount())
			}

			unknown := unknownOutcomes(i, o)
			if unknown == 0 || unknown < o.GetCount() {
				screen.CleanRow(t, i.GetName(), o.GetName(), outcome, o.GetCount()-unknown, units.RoundedDuration(mean))
			}
			if unknown > 0 {
				screen.CleanRow(t, i.GetName(), o.GetName(), "unknown", unknown, units.RoundedDuration(mean))
			}
		}
	}
	return t.Flush()
}

func (c *client) printFaults(faults []*agentpb.Fault) error {
	t := screen.Table(c.out, "FAULT", "KIND", "INSTANCE", "PARAMETERS", "PHASE", "STARTED", "ENDS", "HITS", "NOTE")
	for _, f := range faults {
		ends := f.GetDeadline().AsTime().Local().Format(time.TimeOnly)
		if f.GetEnded() != nil {
			ends = "ended " + f.GetEnded().AsTime().Local().Format(time.TimeOnly)
		}

		note := strings.TrimSpace(f.GetReason() + " " + f.GetError())
		if !recoverable(f.GetKind()) {
			note += "; cannot be rolled back"
		}
		// Check the reason, because the hit count is incomplete if the fault ended when its agent
		// exited.
		if f.GetPhase() == "ended" && f.GetHits() == 0 && slices.Contains([]string{"deadline", "lease", "stopped"}, f.GetReason()) {
			note += "; no hits"
		}

		screen.CleanRow(t, f.GetUid(), f.GetKind(), f.GetInstance(), params(f.GetParams()), f.GetPhase(),
			f.GetStarted().AsTime().Local().Format(time.TimeOnly), ends, f.GetHits(), note)
	}
	return t.Flush()
}

func (c *client) doctorCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "doctor",
		Short: "Check this node's capabilities and report problems",
		Long: "doctor lists the capabilities that are available, the options that are switched off and the problems\n" +
			"on this node, and ends with a verdict. The agent tests each capability when it starts, and a\n" +
			"capability is available only if that test succeeded.\n\n" +
			"On Kubernetes, limits-of-pods and places-of-pods show which component sets the limits and the CPUs\n" +
			"of pods, with any caveats. numa-balancing is a problem if the kernel's automatic NUMA balancing\n" +
			"interferes with pinning.",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.callWithTimeout(cmd.Context(), func(ctx context.Context, a agentpb.AgentClient) error {
				r, err := a.Capabilities(ctx, &agentpb.CapabilitiesRequest{})
				if err != nil {
					return err
				}
				if c.format == "json" {
					return c.json(r)
				}

				var found screen.Checkup
				for _, k := range r.GetCapabilities() {
					found.Capabilities = append(found.Capabilities,
						screen.Capability{Name: k.GetName(), OK: k.GetOk(), Detail: k.GetDetail()})
				}
				return screen.WriteCheckup(c.out, found)
			})
		},
	}
}
