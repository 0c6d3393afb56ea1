// Package capacity implements the capacity command, and the advise command, which shows a part of its result.
package capacity

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/agent/api/forecast"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/specflags"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const help = `capacity shows CPU, memory and storage as requested, as limited and as used at the peak. It says what fills
first and when, which limits are too large or too small, and which databases are busy at the same or at different
hours. It changes nothing.

In a namespace, it shows the instances and volumes of that namespace. -A and --pool cover all namespaces, and add
pools, nodes and NUMA nodes. Each table has the first 10 entries, or all of them with -o wide.

` + whatIfHelp + `

The command requires the ClusterRole mooring-diagnose in the namespace. For -A and --pool, it requires that role in
Mooring's own namespace.`

type options struct {
	pool       string
	failWithin specflags.Duration
}

// NewCommand returns the capacity command.
func NewCommand(c *plugin.Client) *cobra.Command {
	var o options
	var question whatIf

	cmd := &cobra.Command{
		Use:   "capacity [POD]",
		Short: "Show what runs out, what fits, and what survives a loss",
		Long:  help,
		Example: "  " + c.Name + " capacity -n shop\n" +
			"  " + c.Name + " capacity --pool databases -o wide\n" +
			"  " + c.Name + " capacity -A --fail-within 30d\n" +
			"  " + c.Name + " capacity orders-1 --memory 64Gi\n" +
			"  " + c.Name + " capacity -f statefulset.yaml\n" +
			"  " + c.Name + " capacity -A --without zone=each",
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if asksWhatIf(cmd, args) {
				return question.run(cmd, c, args, o.pool)
			}

			return o.run(cmd.Context(), c)
		},
	}

	cmd.Flags().StringVar(&o.pool, "pool", "", "only the nodes of this NodePool, with the databases of all namespaces")
	cmd.Flags().Var(&o.failWithin, "fail-within",
		"exit with status 1 if something can fill within this time, such as 30d, or has no forecast")
	question.addFlags(cmd.Flags())

	return cmd
}

func (o options) run(ctx context.Context, c *plugin.Client) error {
	if o.failWithin.Given && (o.failWithin.Duration <= 0 || o.failWithin.Duration > forecast.Horizon) {
		return plugin.Invalidf("invalid --fail-within: use a positive duration of at most 365d")
	}

	s, err := c.Open()
	if err != nil {
		return err
	}

	// A namespace that the user names still applies to a pool.
	allNamespaces := c.AllNamespaces || o.pool != "" && c.Namespace == ""

	result, err := fetch(ctx, c, s, o.pool, allNamespaces)
	if err != nil {
		return queryError(c, err)
	}

	lasts := result.Conclude(scopeOf(s, allNamespaces, o.pool), cmp.Or(o.failWithin.Duration, forecast.Horizon))

	err = c.Print(result, func() error { return printCapacity(c, result) })
	if err != nil || !o.failWithin.Given {
		return err
	}

	return plugin.Conclude(lasts)
}

func fetch(ctx context.Context, c *plugin.Client, s *plugin.Session, pool string, allNamespaces bool) (*query.Capacity, error) {
	return query.KindCapacity.Ask(ctx, c.Queries(s), s.QueryScope(allNamespaces), query.CapacityRequest{Pool: pool})
}

func queryError(c *plugin.Client, err error) error {
	return c.APIError("read the capacity", fmt.Errorf("%w%s", err, c.NamespaceHint()))
}

func scopeOf(s *plugin.Session, allNamespaces bool, pool string) string {
	if allNamespaces {
		return query.ScopeOf("", pool)
	}

	return query.ScopeOf(s.Namespace, pool)
}
