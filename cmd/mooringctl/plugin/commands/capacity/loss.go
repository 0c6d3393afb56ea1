package capacity

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func askLoss(ctx context.Context, c *plugin.Client, without, pool string) error {
	if without == "" {
		return plugin.Invalidf("--without is empty: use a node's name, LABEL=VALUE or each")
	}

	s, err := c.Open()
	if err != nil {
		return err
	}

	spec := v1alpha1.DiagnosticQuerySpec{
		Type:          v1alpha1.QueryLoss,
		Without:       without,
		Pool:          pool,
		AllNamespaces: c.AllNamespaces || pool != "" && c.Namespace == "",
	}

	namespace := c.QueryNamespace(ctx, s, spec.AllNamespaces)

	reply := &query.Losses{}

	err = ask(ctx, c, s, namespace, spec, reply)
	if err != nil {
		return err
	}

	err = c.Print(reply, func() error { return printLosses(c, reply, spec.AllNamespaces) })
	if err != nil {
		return err
	}

	return checkSurvives(reply)
}

func printLosses(c *plugin.Client, reply *query.Losses, qualify bool) error {
	p := newPrinter(c)
	if reply.Checked == 1 && len(reply.Losses) == 1 {
		printLoss(p, &reply.Losses[0], qualify)

		return p.err
	}

	p.paragraph(reply.Summary())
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

	if len(loss.Shards) == 0 {
		p.paragraph(fmt.Sprintf("Without %s: no database is affected.", screen.OneLine(loss.Without)))
	} else {
		p.paragraph(fmt.Sprintf("Without %s: %s.", screen.OneLine(loss.Without), loss.Verdict))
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

func checkSurvives(reply *query.Losses) error {
	failed := reply.Checked - reply.Survived()

	switch {
	case reply.Databases == 0:
		return plugin.Failf("no database was found: choose a namespace with -n, or all with -A")
	case failed > 0 && reply.Checked == 1:
		return plugin.Failf("the result is %q", reply.Losses[0].Verdict)
	case failed > 0:
		return plugin.Failf("%d of %d losses are not known to be survived: pass one to --without for its details", failed, reply.Checked)
	case len(reply.Unchecked) > 0:
		return plugin.Failf("not checked: %s", screen.OneLine(strings.Join(reply.Unchecked, "; ")))
	}

	return nil
}
