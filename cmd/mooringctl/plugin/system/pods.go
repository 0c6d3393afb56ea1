// Package system finds the pods of the agents and the controller, and reads the agents' metrics.
package system

import (
	"cmp"
	"context"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
)

// Names and ports from the installation manifests.
const (
	AgentName      = "mooring-agent"
	ControllerName = "mooring-controller"
	NameLabel      = "app.kubernetes.io/name"
	metricsPort    = "9750"
	controllerPort = "9752"
)

// Pods lists the pods of the agent or the controller.
func Pods(ctx context.Context, c *plugin.Client, s *plugin.Session, app string) ([]corev1.Pod, error) {
	c.FindSystemNamespace(ctx, s)
	var list corev1.PodList
	err := s.List(ctx, &list, client.InNamespace(c.SystemNamespace), client.MatchingLabels{NameLabel: app})
	return list.Items, err
}

// Agents returns the agent pods by node, and fails if there are none. If a node has several, as during a rollout, it
// returns the newest.
func Agents(ctx context.Context, c *plugin.Client, s *plugin.Session) (map[string]*corev1.Pod, error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	pods, err := Pods(ctx, c, s, AgentName)
	if err != nil {
		return nil, c.APIError("list pods of "+c.SystemNamespace, err)
	}
	if len(pods) == 0 {
		return nil, plugin.Failf("no agents found in namespace %q: check that Mooring is installed there, or set --system-namespace",
			c.SystemNamespace)
	}

	agents := map[string]*corev1.Pod{}
	for i := range pods {
		node := cmp.Or(pods[i].Spec.NodeName, "(unscheduled "+pods[i].Name+")")
		if old := agents[node]; old == nil || old.CreationTimestamp.Before(&pods[i].CreationTimestamp) {
			agents[node] = &pods[i]
		}
	}
	return agents, nil
}

// AgentOn returns the agent pod of a node.
func AgentOn(ctx context.Context, c *plugin.Client, s *plugin.Session, node string) (*corev1.Pod, error) {
	pods, err := Agents(ctx, c, s)
	if err != nil || pods[node] != nil {
		return pods[node], err
	}
	return nil, plugin.Failf("no agent on node %q (%d on other nodes): check the node name with `kubectl get nodes` and the DaemonSet with `kubectl -n %s describe daemonset %s`", node, len(pods), c.SystemNamespace, AgentName)
}
