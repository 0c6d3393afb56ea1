package install

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/system"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

// printNodeCapabilities prints one line per node with what the node cannot do.
func printNodeCapabilities(ctx context.Context, c *plugin.Client, s *plugin.Session) error {
	agents, err := agentsByNode(ctx, c, s)
	if err != nil {
		return err
	}

	nodes := slices.Sorted(maps.Keys(agents))
	lines := make([]string, len(nodes))
	var group errgroup.Group
	group.SetLimit(16)
	for i, node := range nodes {
		group.Go(func() error {
			lines[i] = nodeCapabilities(ctx, c, s, agents[node])
			return ctx.Err()
		})
	}

	if err := group.Wait(); err != nil {
		return c.APIError("read the capabilities of the nodes", err)
	}

	for i, node := range nodes {
		fmt.Fprintf(c.Out, "%s: %s\n", node, screen.Clean(lines[i]))
	}
	return nil
}

// agentsByNode maps a node without an agent to nil.
func agentsByNode(ctx context.Context, c *plugin.Client, s *plugin.Session) (map[string]*corev1.Pod, error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	var nodes corev1.NodeList
	if err := s.List(ctx, &nodes); err != nil && !apierrors.IsForbidden(err) {
		return nil, c.APIError("list nodes", err)
	}

	pods, err := system.Pods(ctx, c, s, system.AgentName)
	if err != nil {
		return nil, c.APIError("list pods of "+c.SystemNamespace, err)
	}

	agents := map[string]*corev1.Pod{}
	for _, node := range nodes.Items {
		agents[node.Name] = nil
	}

	for i, pod := range pods {
		if pod.Spec.NodeName != "" && pod.DeletionTimestamp == nil {
			agents[pod.Spec.NodeName] = &pods[i]
		}
	}
	return agents, nil
}

func nodeCapabilities(ctx context.Context, c *plugin.Client, s *plugin.Session, agent *corev1.Pod) string {
	if agent == nil {
		return "no agent runs on this node"
	}

	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	metrics, err := system.ReadMetrics(ctx, c, s, agent, "mooring_capability")
	if err != nil {
		return "unknown: " + screen.OneLine(err.Error())
	}

	checkup := screen.Checkup{Capabilities: metrics.Capabilities()}
	doctor := fmt.Sprintf(" (details: %s doctor %s)", c.Name, agent.Spec.NodeName)
	if len(checkup.Capabilities) == 0 {
		return "unknown: the agent has not reported its capabilities yet" + doctor
	}

	missing, off := checkup.Gaps()
	switch {
	case missing == nil && off == nil:
		return "all capabilities available"
	case missing == nil:
		return "all capabilities available, except those switched off: " + strings.Join(off, ", ")
	case off == nil:
		return "unavailable: " + strings.Join(missing, ", ") + doctor
	}
	return "unavailable: " + strings.Join(missing, ", ") + "; switched off: " + strings.Join(off, ", ") + doctor
}
