package node

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/resources/profile"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

func (c *client) profileCommand() *cobra.Command {
	var names []string
	for r := range profile.ResourceCount {
		names = append(names, r.String())
	}

	var resource string
	cmd := &cobra.Command{
		Use:   "profile INSTANCE",
		Short: "Chart an instance's resource usage by hour of the week",
		Long: "profile charts one resource over a week, one line per day. Each hour shows the 95th percentile of\n" +
			"its per-minute usage. Older weeks have less weight, with a half-life of two weeks. Hours are in UTC\n" +
			"on every node.",
		Example: "  mooringctl profile orders-db\n  mooringctl profile orders-db --resource statements\n  mooringctl profile orders-db -o json",
		Args:    exactArgs("INSTANCE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !slices.Contains(names, resource) {
				return fmt.Errorf("invalid --resource %q: use one of %s", resource, strings.Join(names, ", "))
			}

			return c.callWithTimeout(cmd.Context(), func(ctx context.Context, a agentpb.AgentClient) error {
				r, err := a.Profile(ctx, &agentpb.ProfileRequest{Instance: args[0]})
				if err != nil {
					return err
				}
				if c.format == "json" {
					return c.json(r)
				}
				return screen.WriteWeek(c.out, r, resource)
			})
		},
	}
	cmd.Flags().StringVar(&resource, "resource", profile.CPU.String(), "resource to chart: "+strings.Join(names, ", "))
	return cmd
}

func (c *client) adviseCommand() *cobra.Command {
	var early bool
	cmd := &cobra.Command{
		Use:   "advise [INSTANCE]",
		Short: "Recommend CPU and memory limits, and instances that can share CPUs",
		Long: "advise compares a week of each instance's usage with its limits and with the other instances on this\n" +
			"node, and shows the calculation. It never recommends shrinking an instance that a policy declares a\n" +
			"replica, because a replica may have to take over from its primary. Recommendations are not applied\n" +
			"automatically.",
		Example: "  mooringctl advise\n  mooringctl advise orders-db --early",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.callWithTimeout(cmd.Context(), func(ctx context.Context, a agentpb.AgentClient) error {
				r, err := a.Advise(ctx, &agentpb.AdviseRequest{Instance: strings.Join(args, ""), Early: early})
				if err != nil {
					return err
				}
				if c.format == "json" {
					return c.json(r)
				}
				return screen.WriteAdvice(c.out, r, screen.Columns(c.out, 110))
			})
		},
	}
	cmd.Flags().BoolVar(&early, "early", false, "also give recommendations based on less than a week of data")
	return cmd
}

func (c *client) poolCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "pool",
		Short: "Show committed resources against the thresholds of this node and its NUMA nodes",
		Long: "pool adds up the limits of the instances on this node. An instance without a limit counts with its\n" +
			"usage in its busiest hour. The agent's --pool-class, --pool-cpu and --pool-memory flags set three\n" +
			"thresholds:\n" +
			"  blue    above it, no new instances should be added\n" +
			"  yellow  above it, some instances should move away\n" +
			"  red     a resize that would exceed it is rejected\n\n" +
			"If a NUMA node is above yellow and another has capacity, pool recommends a move. A NodePool with\n" +
			"`rebalance: QuietHours` performs such moves automatically, and pool shows when, or why a move is\n" +
			"delayed.",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.withStatus(cmd.Context(), func(s *agentpb.StatusReply) *agentpb.StatusReply {
				return &agentpb.StatusReply{Pool: s.GetPool(), Time: s.GetTime(), NodeName: s.GetNodeName()}
			}, func(s *agentpb.StatusReply) error { return c.printPool(s.GetPool()) })
		},
	}
}

func (c *client) printPool(p *agentpb.Pool) error {
	if p == nil {
		fmt.Fprintln(c.out, "this node has no pool thresholds: set a density class in a NodePool, or start the agent with --pool-class")
		return nil
	}

	by := ""
	if p.GetNodePool() != "" {
		by = fmt.Sprintf(", set by NodePool %q", p.GetNodePool())
	}

	fmt.Fprintf(c.out, "density class %s%s\n\n", p.GetClass(), by)
	t := screen.Table(c.out, "SCOPE", "RESOURCE", "COMMITTED", "CAPACITY", "SHARE", "BLUE", "YELLOW", "RED", "ABOVE")
	for _, s := range p.GetPlaces() {
		where := "machine"
		text := cpu
		above := s.GetLevel()
		if s.NumaNode != nil {
			where = fmt.Sprintf("NUMA node %d", s.GetNumaNode())
		}
		if s.GetResource() != "cpu" {
			text = units.Size
		}

		if above == "free" {
			above = "-"
		}

		committed := "0"
		if s.GetCommitted() > 0 {
			committed = text(s.GetCommitted())
		}

		percent := func(share float64) string { return fmt.Sprintf("%.0f%%", 100*share) }
		screen.CleanRow(t, where, s.GetResource(), committed, text(s.GetCapacity()),
			percent(float64(s.GetCommitted())/float64(max(1, s.GetCapacity()))),
			percent(s.GetBlue()), percent(s.GetYellow()), percent(s.GetRed()), above)
	}

	if err := t.Flush(); err != nil {
		return err
	}

	for _, s := range p.GetPlaces() {
		if s.NumaNode == nil && s.GetReserved() > 0 {
			text := cpu
			if s.GetResource() != "cpu" {
				text = units.Size
			}
			fmt.Fprintf(c.out, "\n%s of %s is reserved for resizes in progress\n", text(s.GetReserved()), s.GetResource())
		}
	}

	mover := ""
	if p.GetRebalance() {
		mover = p.GetNodePool()
	}

	for _, m := range p.GetMoves() {
		fmt.Fprintf(c.out, "\nNUMA node %d is above its yellow threshold and node %d has capacity: mooringctl pin %s --node %d\n  %s of memory would move; %s\n",
			m.GetFrom(), m.GetTo(), m.GetInstance(), m.GetTo(), units.Size(m.GetBytes()), moveSchedule(mover, m))
	}
	if m := p.GetLast(); m != nil {
		came := "done"
		if m.GetMoving() {
			came = "memory is migrating"
		} else if m.GetError() != "" {
			came = "failed: " + m.GetError()
		}
		fmt.Fprintf(c.out, "\nlast NodePool move: %s from NUMA node %d to %d, %s: %s\n",
			m.GetInstance(), m.GetFrom(), m.GetTo(), m.GetBegan().AsTime().Format("2006-01-02 15:04 UTC"), came)
		if impact := latencyImpact(m.GetClients()); impact != "" {
			fmt.Fprintln(c.out, "  "+impact)
		}
	}
	return nil
}

// proposedMove is a NUMA move that the agent recommends.
type proposedMove interface {
	GetNow() bool
	GetNotNow() string
	GetQuietFrom() *timestamppb.Timestamp
}

// moveSchedule describes when the NodePool will start a move. Without a NodePool, it names the instance's
// next quiet hour.
func moveSchedule(nodePool string, m proposedMove) string {
	switch {
	case m.GetNow():
		return fmt.Sprintf("NodePool %q will start this move in the next few minutes", nodePool)
	case nodePool != "":
		return fmt.Sprintf("NodePool %q will start this move later: %s", nodePool, m.GetNotNow())
	case m.GetQuietFrom() != nil:
		return "the instance's next quiet hour starts on " + m.GetQuietFrom().AsTime().Format("Monday at 15:04 UTC")
	}
	return "the instance has no known quiet hour"
}
