package diagnose

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// NewQueryPlanCommand returns the query-plan command.
func NewQueryPlanCommand(c *plugin.Client) *cobra.Command {
	return &cobra.Command{
		Use:   "query-plan POD DIGEST",
		Short: "Show the execution plan of a statement, its earlier plans and index advice",
		Long: "query-plan asks the server for the plan of a digest from diagnose or top, and compares it with that of\n" +
			"another shard. It never executes the statement, and creates no index.\n\n" +
			"It needs spec.probe.plans in the policy, and the ClusterRole mooring-diagnose in the namespace. The exit\n" +
			"status is 1 if there is no current plan.",
		Example: "  " + c.Name + " query-plan -n shop orders-0 3f1c9a0b7d2e4c56",
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			r := &request{Client: c, spec: query.PeriodRequest{Digest: args[1]}}
			r.spec.Pod = strings.TrimPrefix(args[0], "pod/")
			switch {
			case c.AllNamespaces:
				return plugin.Invalidf("query-plan does not support --all-namespaces: select one with -n")
			case r.spec.Pod == "" || strings.Contains(r.spec.Pod, "/"):
				return plugin.Invalidf("%q is not a pod name: use -n for a namespace", args[0])
			case !agentpb.IsStatement(r.spec.Digest): // SQL must not reach the API server
				return plugin.Invalidf("DIGEST must be the 16 hexadecimal digits that diagnose shows for a statement, not SQL")
			}

			r.session, err = c.Open()
			if err != nil {
				return err
			}

			reply, err := ask(cmd.Context(), r, query.KindPlan, query.PlanRequest{Pod: r.spec.Pod, Digest: r.spec.Digest})
			if err != nil {
				return err
			}
			return r.showPlans(reply)
		},
	}
}

// showPlans succeeds if any server of the pod has a current plan. The others may be gateways, or gone.
func (r *request) showPlans(reply *query.Reply) error {
	view := screen.QueryPlan{Columns: screen.Columns(r.Out, 110), Now: time.Now()}
	var sections []string
	missing := failures(reply)
	found := false
	for _, in := range reply.Instances {
		own := in.Plan.Value
		if own == nil {
			continue
		}
		if own.GetUnavailable() != "" {
			missing = append(missing, in.Name+": no current plan: "+own.GetUnavailable())
		}
		if len(own.GetPlans()) == 0 {
			continue
		}

		found = found || own.GetUnavailable() == ""
		if len(reply.Instances) > 1 {
			sections = append(sections, in.Name)
		}

		sections = append(sections, view.Sections(own)...)
		if peer := in.PeerPlan; peer != nil && peer.Differs(own.GetPlans()[0]) {
			sections = append(sections, view.Tree("Different plan on "+peer.Name+" of shard "+peer.Shard, peer.Plan.Value))
		} else if peer != nil {
			sections = append(sections, peer.Comparison(own.GetPlans()[0])+".")
		}
	}

	err := r.Print(reply, func() error {
		_, err := fmt.Fprint(r.Out, screen.Sections(sections...))
		return err
	})
	if err != nil || found {
		return err
	}
	return incomplete(missing)
}
