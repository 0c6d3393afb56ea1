// Package system finds the pods of the agents and the controller, and reads the agents' metrics.
package system

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/mooringctl/kube/internal/plugin"
)

// Names and ports from the installation manifests.
const (
	AgentName      = "mooring-agent"
	ControllerName = "mooring-controller"
	NameLabel      = "app.kubernetes.io/name"
	metricsPort    = "9750"
)

// Pods lists the pods of the agent or the controller.
func Pods(ctx context.Context, c *plugin.Client, s *plugin.Session, app string) ([]corev1.Pod, error) {
	var list corev1.PodList
	err := s.List(ctx, &list, client.InNamespace(c.SystemNamespace), client.MatchingLabels{NameLabel: app})
	return list.Items, err
}

// AgentOn returns the agent pod of a node. If there are several, as during a rollout, it returns the
// newest.
func AgentOn(ctx context.Context, c *plugin.Client, s *plugin.Session, node string) (*corev1.Pod, error) {
	pods, err := Pods(ctx, c, s, AgentName)
	if err != nil {
		return nil, c.APIError("list pods of "+c.SystemNamespace, err)
	}
	var found *corev1.Pod
	for i := range pods {
		if pods[i].Spec.NodeName == node && (found == nil || found.CreationTimestamp.Before(&pods[i].CreationTimestamp)) {
			found = &pods[i]
		}
	}
	if found != nil {
		return found, nil
	}
	if len(pods) == 0 {
		return nil, plugin.Failf("no agents found in namespace %q: check that Mooring is installed there, or set --system-namespace", c.SystemNamespace)
	}
	return nil, plugin.Failf("no agent on node %q (%d on other nodes): check the node name with `kubectl get nodes` and the DaemonSet with `kubectl -n %s describe daemonset %s`", node, len(pods), c.SystemNamespace, AgentName)
}
