package inventory

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// FormerInstances returns, by node, the instances of a namespace that no longer run there but have a history.
func (inv *Inventory) FormerInstances(ctx context.Context, namespace string) (map[string][]*agentpb.FormerInstance, error) {
	nodes := &metav1.PartialObjectMetadataList{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "NodeList"}}
	if err := inv.kube.List(ctx, nodes, kube.NoCopy); err != nil {
		return nil, fmt.Errorf("list nodes: %w", err)
	}
	all := map[string][]*agentpb.FormerInstance{}
	for i := range nodes.Items {
		node := nodes.Items[i].Name
		s, err := Connected(inv.agents.Status(node))
		if err != nil {
			continue // answers name the node if it runs a pod of the namespace or has one of its incidents
		}
		for _, in := range s.Reply.GetFormerInstances() {
			if in.GetNamespace() == namespace {
				all[node] = append(all[node], in)
			}
		}
	}
	return all, nil
}

// NamespaceCreated returns when a namespace was created, or the current time if it does not exist.
func (inv *Inventory) NamespaceCreated(ctx context.Context, name string) (time.Time, error) {
	ns := corev1.Namespace{ObjectMeta: metav1.ObjectMeta{CreationTimestamp: metav1.Now()}}
	if err := inv.kube.Live.Get(ctx, client.ObjectKey{Name: name}, &ns); client.IgnoreNotFound(err) != nil {
		return time.Time{}, fmt.Errorf("get namespace %q, which requires the roles of this release: %w", name, err)
	}
	return ns.CreationTimestamp.Time, nil
}
