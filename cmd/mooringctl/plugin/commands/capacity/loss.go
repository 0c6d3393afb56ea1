package capacity

import (
	"context"
	"io"
	"strings"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/query"
)

func askLoss(ctx context.Context, c *plugin.Client, without, pool string) error {
	if without == "" {
		return plugin.Invalidf("--without is empty: use a node's name, LABEL=VALUE or each")
	}

	s, err := c.Open()
	if err != nil {
		return err
	}

	allNamespaces := c.AllNamespaces || pool != "" && c.Namespace == ""
	reply, err := query.KindLoss.Ask(ctx, c.Queries(s), s.QueryScope(allNamespaces), query.LossRequest{Without: without, Pool: pool})
	if err != nil {
		return queryError(c, err)
	}

	result := reply.Conclude(scopeOf(s, allNamespaces, pool), c.Namespace != "")

	err = c.Print(reply, func() error { return printLosses(c, reply, allNamespaces) })
	if err != nil {
		return err
	}

	return plugin.Conclude(result)
}

func printLosses(c *plugin.Client, reply *query.Losses, qualify bool) error {
	p := newPrinter(c)
	p.paragraph(reply.Summary())

	only := reply.Only()
	if only != nil {
		printLoss(p, only, qualify)
		return p.err
	}

	section(p, "Losses", []string{"WITHOUT", "RESULT", "SHARDS", "FAILOVERS", "PODS", "FIRST PROBLEM"}, reply.Losses,
		func(table io.Writer, loss query.Loss) {
			screen.Row(table, loss.Without, loss.Verdict, len(loss.Shards), loss.Failovers(), len(loss.Pods), loss.FirstProblem())
		})

	return p.err
}

func printLoss(p *printer, loss *query.Loss, qualify bool) {
	name := func(namespace, name string) string {
		if qualify && namespace != "" {
			return namespace + "/" + name
		}

		return name
	}

	section(p, "Shards", []string{"SHARD", "LOST", "WRITES", "SUCCESSORS", "PEAK", "REASON"}, loss.Shards,
		func(table io.Writer, shard query.ShardLoss) {
			var peak query.FitVerdict
			if shard.Peak != nil {
				peak = shard.Peak.Verdict
			}

			screen.Row(table, name(shard.Namespace, shard.Title()), strings.Join(shard.Lost, ","), shard.Writes,
				strings.Join(shard.Successors, ","), peak, shard.Problem())
		})
	section(p, "Pods to recreate", []string{"POD", "NODE", "RESULT", "REASON"}, loss.Pods,
		func(table io.Writer, pod query.PodFit) {
			screen.Row(table, name(pod.Namespace, pod.Pod), pod.Node, pod.Verdict, pod.Reason)
		})
}
