package wiring

import (
	"context"
	"net"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// FindAgents passes the addresses of the agent DaemonSet's pods to the fleet.
func (r *Reconcilers) FindAgents(ctx context.Context) error {
	pods, err := r.Inventory.AgentPods(ctx)
	if err != nil {
		return err
	}

	best := map[string]*corev1.Pod{}
	for i := range pods {
		pod := &pods[i]
		if pod.Spec.NodeName == "" || pod.Status.PodIP == "" || kube.PodTerminated(pod) {
			continue
		}
		if old := best[pod.Spec.NodeName]; old == nil || newer(pod, old) {
			best[pod.Spec.NodeName] = pod
		}
	}

	var all []fleet.Endpoint
	for node, pod := range best {
		all = append(all, fleet.Endpoint{
			Node: node, Address: net.JoinHostPort(pod.Status.PodIP, strconv.Itoa(r.Place.Port)),
			PodUID: string(pod.UID), Ready: kube.PodReady(pod),
		})
	}

	r.Endpoints(all)
	return nil
}

// newer reports whether to prefer pod a to pod b. During an upgrade, a node can briefly have two agent
// pods.
func newer(a, b *corev1.Pod) bool {
	if deleting := a.DeletionTimestamp != nil; deleting != (b.DeletionTimestamp != nil) {
		return !deleting
	}
	return b.CreationTimestamp.Before(&a.CreationTimestamp)
}

// NodesUnderFault returns the nodes that may have active faults. A new leader must connect to them
// before the faults' leases expire.
func (r *Reconcilers) NodesUnderFault(ctx context.Context) map[string]bool {
	all, err := lifecycle.UnfinishedExperiments(ctx, r.Kube, metav1.NamespaceAll)
	if err != nil {
		return nil // the fleet then connects to all agents with equal priority
	}

	nodes := map[string]bool{}
	for i := range all {
		e := &all[i]
		if lifecycle.Admitted(e) {
			for _, t := range e.Status.Targets {
				nodes[t.Node] = true
			}
		}
	}
	return nodes
}
