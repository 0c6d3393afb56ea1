package nodepool

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/resources/fit"
)

// Filter determines which nodes of a pool can accept a pod.
type Filter struct {
	kube      *kube.Client
	agents    Agents
	inventory *inventory.Inventory
}

// NewFilter returns a Filter.
func NewFilter(c *kube.Client, agents Agents, inv *inventory.Inventory) *Filter {
	return &Filter{kube: c, agents: agents, inventory: inv}
}

// Exclude returns the nodes whose pools do not accept a pod, with the reasons. result is the label for
// the extender's metric. If no node would remain for an existing instance, Exclude allows all nodes,
// because the instance has data and clients. A node is never excluded because information is missing.
func (f *Filter) Exclude(ctx context.Context, pod *corev1.Pod, nodes []string) (closed map[string]string, result string, err error) {
	policy, err := f.policyFor(ctx, pod)
	if policy == nil {
		return nil, "undeclared", err
	}

	closed = map[string]string{}
	for _, node := range nodes {
		why, err := f.whyExcluded(ctx, node, pod, policy)
		if err != nil {
			return nil, "", err
		}
		if why != "" {
			closed[node] = why
		}
	}

	if len(closed) == 0 || len(closed) < len(nodes) {
		return closed, "open", nil
	}
	if isNew, err := f.isNew(ctx, pod); !isNew {
		return nil, "let_in", err
	}
	return closed, "stopped", nil
}

// policyFor returns the policy that applies to a pod, or nil. The caller must not modify it.
func (f *Filter) policyFor(ctx context.Context, pod *corev1.Pod) (*v1alpha1.DatabasePolicy, error) {
	all, err := f.inventory.Policies(ctx, pod.Namespace, kube.NoCopy)
	return inventory.PolicyOf(all, pod), err
}

// whyExcluded explains why a node does not accept the pod, or returns "". The text omits the node's
// usage, so that the scheduler can group nodes with the same reason.
func (f *Filter) whyExcluded(ctx context.Context, node string, pod *corev1.Pod, policy *v1alpha1.DatabasePolicy) (string, error) {
	pool, err := f.inventory.PoolOf(ctx, node)
	if pool == nil {
		return "", err
	}
	why := fit.NotAdmitted(pool, policy, labels.Merge(pod.Labels, nil))
	if why != "" {
		return fmt.Sprintf("node(s) of NodePool %s do not admit this pod (%s)", pool.Name, why), nil
	}
	s, err := inventory.Connected(f.agents.Status(node))
	if err != nil {
		return "", nil // scheduling must not depend on the agents
	}
	usage := fit.NewPool(pool, s.Reply)
	if !usage.Reported {
		return "", nil
	}

	err = f.commitInbound(ctx, usage, node, s.Reply.GetInstances(), pod)
	if err != nil {
		return "", err
	}
	usage.Commit(fit.SizeOf(pod, policy))
	resource, blue := usage.Above((*agentpb.PoolPlace).GetBlue, usage.Committed)
	if resource == "" {
		return "", nil
	}
	return fmt.Sprintf("node(s) of NodePool %s would exceed the blue threshold for %s (%.0f %%): add nodes, or annotate the pod with %s=true",
		pool.Name, resource, 100*blue, v1alpha1.LetInAnnotation), nil
}

// PodsByDestination is the index of pods that are not ready, by their assigned or nominated node.
const PodsByDestination = "goal"

// Destination is the index function for PodsByDestination. The scheduler nominates a node while it
// evicts pods from that node and, since Kubernetes 1.35, while volumes are provisioned there.
func Destination(o client.Object) []string {
	pod, ok := o.(*corev1.Pod)
	if !ok || len(pod.Spec.Containers) == 0 { // see wiring.Strip
		return nil
	}
	if node := cmp.Or(pod.Spec.NodeName, pod.Status.NominatedNodeName); node != "" {
		return []string{node}
	}
	return nil
}

// commitInbound adds the instances that are assigned to a node but not yet reported by its agent. It excludes the pod
// that is being scheduled.
func (f *Filter) commitInbound(ctx context.Context, usage *fit.Pool, node string, reported []*agentpb.Instance, but *corev1.Pod) error {
	var pods corev1.PodList
	err := f.kube.List(ctx, &pods, client.MatchingFields{PodsByDestination: node}, kube.NoCopy)
	if err != nil {
		return fmt.Errorf("list pods of node %q: %w", node, err)
	}

	for i := range pods.Items {
		pod := &pods.Items[i]
		counted := func(in *agentpb.Instance) bool { return in.GetPodUid() == string(pod.UID) && in.GetPolicy() != "" }
		if pod.UID == but.UID || slices.ContainsFunc(reported, counted) {
			continue
		}
		policy, err := f.policyFor(ctx, pod)
		if err != nil {
			return err
		}
		if policy != nil {
			usage.Commit(fit.SizeOf(pod, policy))
		}
	}
	return nil
}

// isNew reports whether a pod is a new instance without data: it has volume claims, and none is bound or
// has a data source. A pod with LetInAnnotation never counts as new.
func (f *Filter) isNew(ctx context.Context, pod *corev1.Pod) (bool, error) {
	if pod.Annotations[v1alpha1.LetInAnnotation] == "true" {
		return false, nil
	}

	claims := false
	for _, v := range pod.Spec.Volumes {
		if v.PersistentVolumeClaim == nil {
			continue
		}

		var claim corev1.PersistentVolumeClaim
		if err := f.kube.Live.Get(ctx, types.NamespacedName{Namespace: pod.Namespace, Name: v.PersistentVolumeClaim.ClaimName},
			&claim); err != nil {
			return false, fmt.Errorf("read claim %q of pod %q: %w", v.PersistentVolumeClaim.ClaimName, pod.Name, err)
		}
		if claim.Spec.VolumeName != "" || claim.Spec.DataSourceRef != nil { // the API server copies dataSource to dataSourceRef
			return false, nil
		}
		claims = true
	}
	return claims, nil
}
