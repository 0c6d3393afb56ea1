package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/agentpb"
	"github.com/mooring-dev/mooring/agent/profile"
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
		Short: "Draw what an instance needs at which hour of the week",
		Long: "profile draws a week of one resource, a line a day. Each hour shows what 95 % of its minutes needed at most; past weeks\n" +
			"count for less, half after two. Hours are those of UTC on every node.",
		Example: "  mooringctl profile orders-db\n  mooringctl profile orders-db --resource statements\n  mooringctl profile orders-db -o json",
		Args:    exactly("an INSTANCE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !slices.Contains(names, resource) {
				return fmt.Errorf("--resource %q is none of %s", resource, strings.Join(names, ", "))
			}
			return c.once(cmd.Context(), func(ctx context.Context, a agentpb.AgentClient) error {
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
	cmd.Flags().StringVar(&resource, "resource", profile.CPU.String(), "what to draw: "+strings.Join(names, ", "))
	return cmd
}

func (c *client) adviseCommand() *cobra.Command {
	var early bool
	cmd := &cobra.Command{
		Use:   "advise [INSTANCE]",
		Short: "Say which limits are too large or too small, and whose peaks complement each other",
		Long: "advise compares a week of each instance with its limits and with the other instances of this node, and shows the\n" +
			"arithmetic. What a policy declares a replica is not told to shrink, as it may have to do its primary's work.\n" +
			"Nothing acts upon advice.",
		Example: "  mooringctl advise\n  mooringctl advise orders-db --early",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.once(cmd.Context(), func(ctx context.Context, a agentpb.AgentClient) error {
				r, err := a.Advise(ctx, &agentpb.AdviseRequest{Instance: strings.Join(args, ""), Early: early})
				if err != nil {
					return err
				}
				if c.format == "json" {
					return c.json(r)
				}
				return screen.WriteAdvice(c.out, r, columns(c.out, 110))
			})
		},
	}
	cmd.Flags().BoolVar(&early, "early", false, "also from less than a week")
	return cmd
}

func (c *client) poolCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "pool",
		Short: "Show what instances may use against the lines of this node and its NUMA nodes",
		Long: "pool adds up the limits of this node's instances; who has none counts for what it needs at its busiest hour. Above the\n" +
			"blue line a place should take no new instances, above yellow some should move away, and a resize that would end above\n" +
			"red is refused. The agent's --pool-class, --pool-cpu and --pool-memory set the lines.\n\n" +
			"Where a NUMA node is above yellow and another has room, pool proposes a move. A NodePool with `rebalance: QuietHours` has\n" +
			"such moves carried out; pool says when, or why not now.",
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
		fmt.Fprintln(c.out, "this node has no lines: name a density class in a NodePool, or start its agent with --pool-class")
		return nil
	}
	by := ""
	if p.GetNodePool() != "" {
		by = fmt.Sprintf(", by NodePool %q", p.GetNodePool())
	}
	fmt.Fprintf(c.out, "density class %s%s\n\n", p.GetClass(), by)
	t := c.table("PLACE", "RESOURCE", "COMMITTED", "OF", "SHARE", "BLUE", "YELLOW", "RED", "ABOVE")
	for _, s := range p.GetPlaces() {
		where, text, above := "machine", cpu, s.GetLevel()
		if s.NumaNode != nil {
			where = fmt.Sprintf("NUMA node %d", s.GetNumaNode())
		}
		if s.GetResource() != "cpu" {
			text = size
		}
		if above == "free" {
			above = "-"
		}
		committed := "0"
		if s.GetCommitted() > 0 {
			committed = text(s.GetCommitted())
		}
		percent := func(share float64) string { return fmt.Sprintf("%.0f%%", 100*share) }
		row(t, where, s.GetResource(), committed, text(s.GetCapacity()), percent(float64(s.GetCommitted())/float64(max(1, s.GetCapacity()))),
			percent(s.GetBlue()), percent(s.GetYellow()), percent(s.GetRed()), above)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	for _, s := range p.GetPlaces() {
		if s.NumaNode == nil && s.GetReserved() > 0 {
			text := cpu
			if s.GetResource() != "cpu" {
				text = size
			}
			fmt.Fprintf(c.out, "\n%s of %s are kept for instances whose resize is not over\n", text(s.GetReserved()), s.GetResource())
		}
	}
	mover := ""
	if p.GetRebalance() {
		mover = p.GetNodePool()
	}
	for _, m := range p.GetMoves() {
		fmt.Fprintf(c.out, "\nNUMA node %d is above its yellow line and node %d has room: mooringctl pin %s --node %d\n  %s of memory would move; %s\n",
			m.GetFrom(), m.GetTo(), m.GetInstance(), m.GetTo(), size(m.GetBytes()), whenMoved(mover, m))
	}
	if m := p.GetLast(); m != nil {
		came := "done"
		if m.GetMoving() {
			came = "its memory is on its way"
		} else if m.GetError() != "" {
			came = "nothing came of it: " + m.GetError()
		}
		fmt.Fprintf(c.out, "\nlast moved for a NodePool: %s from NUMA node %d to %d, %s: %s\n",
			m.GetInstance(), m.GetFrom(), m.GetTo(), m.GetBegan().AsTime().Format("2006-01-02 15:04 UTC"), came)
		if felt := felt(m.GetClients()); felt != "" {
			fmt.Fprintln(c.out, "  "+felt)
		}
	}
	return nil
}

// proposed is a move that the agent proposes.
type proposed interface {
	GetNow() bool
	GetNotNow() string
	GetQuietFrom() *timestamppb.Timestamp
}

// whenMoved says when a move comes about by itself, for a NodePool, or would be least felt where
// none has it carried out.
func whenMoved(nodePool string, m proposed) string {
	switch {
	case m.GetNow():
		return fmt.Sprintf("NodePool %q has that done in the next minutes, when its turn comes", nodePool)
	case nodePool != "":
		return fmt.Sprintf("NodePool %q has that done, but not now: %s", nodePool, m.GetNotNow())
	case m.GetQuietFrom() != nil:
		return "its next quiet hour begins on " + m.GetQuietFrom().AsTime().Format("Monday at 15:04 UTC")
	}
	return "no quiet hour of it is known"
}
