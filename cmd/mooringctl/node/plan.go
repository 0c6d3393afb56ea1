package node

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/units"
)

func (c *client) planCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "plan",
		Short: "Recommend moves between NUMA nodes, with their benefit and cost",
		Long: "plan recommends moves between the NUMA nodes of this machine. It changes nothing.\n\n" +
			"Moves that the pool thresholds require come first (see `mooringctl pool`). They are followed by\n" +
			"moves that reduce overcommitment, separate instances with a Spread or Apart policy, or free capacity\n" +
			"for a larger instance. No move takes a NUMA node above its blue threshold. Each move shows its\n" +
			"benefit, the amount of memory to copy and when it would run.\n\n" +
			"A NodePool with `rebalance: QuietHours` performs the required moves automatically. Apply the other\n" +
			"moves one at a time with `mooringctl pin`, and run plan again after each.",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.callWithTimeout(cmd.Context(), func(ctx context.Context, a agentpb.AgentClient) error {
				r, err := a.Plan(ctx, &agentpb.PlanRequest{})
				if err != nil {
					return err
				}
				if c.format == "json" {
					return c.json(r)
				}
				c.printPlan(r.GetMoves())
				return nil
			})
		},
	}
}

func (c *client) printPlan(moves []*agentpb.PlannedMove) {
	if len(moves) == 0 {
		fmt.Fprintln(c.out, "No moves are recommended.")
	}

	for _, m := range moves {
		when := moveSchedule(m.GetNodePool(), m)
		if m.GetNodePool() == "" {
			when = "manual; " + when
			if m.GetNotNow() != "" {
				when = "at the instance's next start, or with --force: " + m.GetNotNow()
			}
		}
		fmt.Fprintf(c.out, "mooringctl pin %s --node %d\n  gain: %s\n  cost: %s\n  when: %s\n", m.GetInstance(), m.GetTo(), m.GetGain(),
			cost(m), when)
	}
}

func cost(m *agentpb.PlannedMove) string {
	copied := fmt.Sprintf("copy %s of memory to NUMA node %d", units.Size(m.GetBytes()), m.GetTo())
	if m.Takes == nil {
		return copied + "; duration unknown until this agent has migrated memory once"
	}
	return fmt.Sprintf("%s, which takes about %v", copied,
		units.ExactDuration(max(time.Second, m.GetTakes().AsDuration().Round(time.Second))))
}
