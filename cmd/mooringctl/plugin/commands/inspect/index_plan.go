package inspect

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const indexPlanHelp = `index-plan weighs the tracked statements of all members and shards of a database. It lists the indexes
to add, by the time that they save against their cost to writes, and those to drop, with the statements that undo each
step. All statements of a plan are valid together. The command changes nothing.

Additions need spec.probe.plans in the policy, and drops spec.probe.inspect. -o wide also lists every statement that an
index helps or slows, and every undecided index.

The command requires the ClusterRole mooring-diagnose in the namespace. The exit status is 1 if a member could not be read.`

// NewIndexPlanCommand returns the index-plan command.
func NewIndexPlanCommand(c *plugin.Client) *cobra.Command {
	var policy string
	var cached bool
	cmd := &cobra.Command{
		Use:     "index-plan",
		Short:   "Show which indexes a database should gain and lose",
		Long:    indexPlanHelp,
		Example: "  " + c.Name + " index-plan -n shop --policy orders",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if c.AllNamespaces {
				return plugin.Invalidf("index-plan does not support --all-namespaces: select one with -n")
			}

			spec := query.AuditRequest{Policy: policy, Refresh: !cached}
			plans, err := fetchIndexPlans(cmd.Context(), c, spec)
			if err != nil {
				return err
			}

			err = c.Print(plans, func() error { return printIndexPlans(c, plans) })
			if err != nil {
				return err
			}
			return checkMembers(plans)
		},
	}
	cmd.Flags().StringVar(&policy, "policy", "", "only this database, or the database of this DatabasePolicy")
	cmd.Flags().BoolVar(&cached, "cached", false, "use the agents' latest results, and do not wait for newer ones")
	return cmd
}

// fetchIndexPlans waits for the readings that it has requested. The agents end those after ten minutes.
func fetchIndexPlans(ctx context.Context, c *plugin.Client, spec query.AuditRequest) (*query.IndexPlans, error) {
	s, err := c.Open()
	if err != nil {
		return nil, err
	}

	notice := "waiting for the agents, which limit their load on the servers; --cached shows the latest results"
	return poll(ctx, c, spec, notice, func(spec query.AuditRequest) (*query.IndexPlans, bool, error) {
		plans, err := query.KindIndexes.Ask(ctx, c.Queries(s), s.Namespace, spec)
		if err != nil {
			return nil, false, c.APIError("index-plan", err)
		}
		return plans, plans.Running, nil
	})
}

func printIndexPlans(c *plugin.Client, plans *query.IndexPlans) error {
	view := screen.IndexPlan{Columns: screen.Columns(c.Out, 110), Wide: c.Format == "wide"}
	var sections []string
	for i := range plans.Databases {
		sections = append(sections, view.Sections(&plans.Databases[i])...)
	}

	_, err := fmt.Fprint(c.Out, screen.Sections(sections...))
	return err
}

// checkMembers fails, so that a script does not take an empty plan for a good one.
func checkMembers(plans *query.IndexPlans) error {
	var unread []string
	for _, plan := range plans.Databases {
		unread = append(unread, plan.Unread...)
	}

	if len(unread) == 0 {
		return nil
	}
	return plugin.Failf("the plan lacks both the indexes and the statements of %s", strings.Join(unread, ", "))
}
