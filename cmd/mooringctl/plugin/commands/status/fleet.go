package status

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/system"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

// FleetHealth is the output of doctor for all nodes that run an agent or a declared database.
type FleetHealth struct {
	Items []*Health `json:"items"`
}

func doctorAll(ctx context.Context, c *plugin.Client, s *plugin.Session, fail failOnProblems) error {
	agents, err := system.Agents(ctx, c, s)
	if err != nil {
		return err
	}

	messages, messagesErr := statusMessages(ctx, c, s)
	nodes := slices.AppendSeq(slices.Collect(maps.Keys(agents)), maps.Keys(messages))
	slices.Sort(nodes)
	var all FleetHealth
	for _, node := range slices.Compact(nodes) {
		all.Items = append(all.Items, newHealth(node, messages))
	}
	if err := all.checkAgents(ctx, c, s, agents); err != nil {
		return err
	}

	problems := slices.ContainsFunc(all.Items, func(h *Health) bool { return len(h.checkup().AllProblems()) > 0 })
	return errors.Join(c.Print(all, func() error { return all.print(c) }), messagesErr,
		fail.check(problems, messages == nil || len(all.Items) == 0))
}

func (all FleetHealth) checkAgents(ctx context.Context, c *plugin.Client, s *plugin.Session, agents map[string]*corev1.Pod) error {
	var answered, silent atomic.Int32
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(system.MaxConcurrentQueries)
	for _, h := range all.Items {
		group.Go(func() error {
			if agents[h.Node] == nil {
				h.Problems = append(h.Problems, "no agent runs on the node")
				return nil
			}

			switch err := checkAgent(ctx, c, s, agents[h.Node], h); {
			case err == nil:
				answered.Add(1)
				if len(h.Capabilities) == 0 {
					h.Problems = append(h.Problems, "the agent reports no capability, so the node was not checked")
				}
			case apierrors.IsForbidden(err), ctx.Err() != nil:
				return err
			case h.Agent.Ready && silent.Add(1) > system.MaxConcurrentQueries && answered.Load() == 0:
				// Behind a firewall, each of a thousand agents would take the whole timeout.
				return plugin.Failf("none of the first %d agents responded: %w", system.MaxConcurrentQueries, err)
			default:
				h.Error = err.Error()
				h.Problems = append(h.Problems, "the agent's metrics cannot be read, so the node was not checked")
			}
			return nil
		})
	}
	return group.Wait()
}

// print lists each problem once, with the nodes that have it.
func (all FleetHealth) print(c *plugin.Client) error {
	nodes := map[screen.Problem][]string{}
	affected := 0
	for _, h := range all.Items {
		problems := h.checkup().AllProblems()
		affected += min(1, len(problems))
		for _, p := range problems {
			nodes[p] = append(nodes[p], h.Node)
		}
	}

	if len(all.Items) == 0 {
		_, err := fmt.Fprintln(c.Out, "Verdict: unknown, because no node runs an agent")
		return err
	}
	if affected == 0 {
		_, err := fmt.Fprintf(c.Out, "Verdict: no problems found on %d of %[1]d nodes\n", len(all.Items))
		return err
	}

	t := screen.Table(c.Out, "NODES", "SUBJECT", "PROBLEM")
	for _, p := range slices.SortedFunc(maps.Keys(nodes), func(a, b screen.Problem) int {
		return strings.Compare(a.Subject+" "+a.Detail, b.Subject+" "+b.Detail)
	}) {
		screen.Row(t, abbreviate(nodes[p]), p.Subject, p.Detail)
	}

	fmt.Fprintf(t, "\nVerdict: problems found on %d of %d nodes; for details, run `%s doctor NODE`\n",
		affected, len(all.Items), c.Name)
	return t.Flush()
}
