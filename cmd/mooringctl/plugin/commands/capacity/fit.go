package capacity

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/pflag"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// namesPerRow limits the nodes that a row of equal answers names.
const namesPerRow = 3

func requestedSize(flags *pflag.FlagSet) (*v1alpha1.FitRequest, error) {
	request := &v1alpha1.FitRequest{}
	for _, size := range query.SizesOf(request) {
		flag := flags.Lookup(size.Name)
		if !flag.Changed {
			continue
		}

		err := size.Set(flag.Value.String())
		if err != nil {
			return nil, plugin.Invalidf("invalid --%s %q: %w", size.Name, flag.Value, err)
		}
	}

	return request, nil
}

func askPod(ctx context.Context, c *plugin.Client, pod string, size *v1alpha1.FitRequest, pool string) error {
	if pod == "" {
		return plugin.Invalidf("the name of the POD is empty")
	}

	s, err := c.Open()
	if err != nil {
		return err
	}

	reply, err := query.KindFit.Ask(ctx, c.Queries(s), s.Namespace, query.FitRequest{Pod: pod, Pool: pool, Fit: size})
	if err != nil {
		return queryError(c, err)
	}

	result := reply.Conclude(query.ScopeOf(s.Namespace, pool), "pod "+screen.OneLine(pod))

	err = c.Print(reply, func() error { return printNodes(c, pod, reply) })
	if err != nil {
		return err
	}

	return plugin.Conclude(result)
}

func printNodes(c *plugin.Client, pod string, reply *query.Fit) error {
	fmt.Fprintf(c.Out, "%s\n\n", screen.OneLine(reply.Summary(pod)))

	table := screen.Table(c.Out, "NODE", "POOL", "RESULT", "REASON")
	own := reply.InPlace
	if own != nil {
		screen.Row(table, own.Node+" (in place)", own.Pool, own.Verdict, own.Reason)
	}

	for _, group := range groupNodes(reply.Nodes, c.Format == "wide") {
		screen.Row(table, nodeNames(group), group[0].Pool, group[0].Verdict, group[0].Reason)
	}

	return table.Flush()
}

// groupNodes puts the nodes with the same pool and answer together, unless each gets a row.
func groupNodes(nodes []query.NodeFit, rowForEach bool) [][]query.NodeFit {
	var groups [][]query.NodeFit
	for _, n := range nodes {
		i := slices.IndexFunc(groups, func(group []query.NodeFit) bool {
			return !rowForEach && group[0].Pool == n.Pool && group[0].FitAnswer == n.FitAnswer
		})
		if i < 0 {
			groups = append(groups, []query.NodeFit{n})
		} else {
			groups[i] = append(groups[i], n)
		}
	}

	return groups
}

func nodeNames(group []query.NodeFit) string {
	var names []string
	for _, n := range group {
		names = append(names, n.Node)
	}

	return units.Abbreviate(names, namesPerRow)
}
