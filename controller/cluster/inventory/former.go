package inventory

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// FormerInstances returns, by node, the instances of a namespace that no longer run there but have a history.
func (inv *Inventory) FormerInstances(ctx context.Context, namespace string) (map[string][]*agentpb.FormerInstance, error) {
	nodes, err := inv.nodeNames(ctx)
	if err != nil {
		return nil, err
	}

	all := map[string][]*agentpb.FormerInstance{}
	for _, node := range nodes {
		s, err := Connected(inv.agents.Status(node))
		if err != nil {
			continue // see SilentNodes
		}
		for _, in := range s.Reply.GetFormerInstances() {
			if in.GetNamespace() == namespace {
				all[node] = append(all[node], in)
			}
		}
	}
	return all, nil
}

func (inv *Inventory) nodeNames(ctx context.Context) ([]string, error) {
	nodes := &metav1.PartialObjectMetadataList{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "NodeList"}}
	err := inv.kube.List(ctx, nodes, kube.NoCopy)
	if err != nil {
		return nil, fmt.Errorf("list nodes: %w", err)
	}

	names := make([]string, len(nodes.Items))
	for i := range nodes.Items {
		names[i] = nodes.Items[i].Name
	}
	return names, nil
}

// SilentNode is a node whose history cannot be asked for.
type SilentNode struct {
	Name string
	// HasAgent is false if the node or its agent's pod is gone.
	HasAgent bool
	// Roster is zero if this controller has never heard from it.
	Roster fleet.Roster
}

// rosterKeeper is an Agents that remembers the pods of each node, as fleet.Fleet does.
type rosterKeeper interface {
	Rosters() map[string]fleet.Roster
}

// SilentNodes returns them sorted. It omits those that are not known to have had an agent, because many clusters run
// agents only on their database nodes.
func (inv *Inventory) SilentNodes(ctx context.Context) ([]SilentNode, error) {
	names, err := inv.nodeNames(ctx)
	if err != nil {
		return nil, err
	}

	var rosters map[string]fleet.Roster
	if keeper, ok := inv.agents.(rosterKeeper); ok {
		rosters = keeper.Rosters()
	}
	names = slices.AppendSeq(names, maps.Keys(rosters))
	slices.Sort(names)

	var silent []SilentNode
	for _, name := range slices.Compact(names) {
		_, err := inv.StatusOf(name)
		if err == nil {
			continue
		}

		cause, known := errors.AsType[*fleet.Error](err)
		node := SilentNode{Name: name, HasAgent: !known || cause.Reason != fleet.Missing, Roster: rosters[name]}
		if node.HasAgent || !node.Roster.At.IsZero() {
			silent = append(silent, node)
		}
	}
	return silent, nil
}

// ClaimsCreated returns when each volume claim of a namespace was created.
func (inv *Inventory) ClaimsCreated(ctx context.Context, namespace string) (map[string]time.Time, error) {
	var claims corev1.PersistentVolumeClaimList
	err := inv.kube.Live.List(ctx, &claims, client.InNamespace(namespace))
	if err != nil {
		return nil, fmt.Errorf("list volume claims: %w", err)
	}

	created := make(map[string]time.Time, len(claims.Items))
	for i := range claims.Items {
		created[claims.Items[i].Name] = claims.Items[i].CreationTimestamp.Time
	}
	return created, nil
}

// NamespaceCreated returns when a namespace was created, or the current time if it does not exist.
func (inv *Inventory) NamespaceCreated(ctx context.Context, name string) (time.Time, error) {
	ns := corev1.Namespace{ObjectMeta: metav1.ObjectMeta{CreationTimestamp: metav1.Now()}}
	if err := inv.kube.Live.Get(ctx, client.ObjectKey{Name: name}, &ns); client.IgnoreNotFound(err) != nil {
		return time.Time{}, fmt.Errorf("get namespace %q, which requires the roles of this release: %w", name, err)
	}
	return ns.CreationTimestamp.Time, nil
}
