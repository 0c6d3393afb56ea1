package experiment

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/safety/disruption"
)

// maxPeers is the number of peer addresses that a fault supports.
const maxPeers = 64

// peersOf returns the peer addresses that a network fault on m is limited to. It returns nil if the
// fault has no peers for the controller to resolve.
func (pl *Planner) peersOf(
	ctx context.Context, e *v1alpha1.ChaosExperiment, m inventory.Member, own []inventory.Member,
) ([]string, *kube.Rejection, error) {
	t := faultspec.Traffic(&e.Spec.Fault)
	who := faultspec.Peers(&e.Spec.Fault)
	if who == "" {
		return nil, nil, nil
	}
	namespace := cmp.Or(t.PeerNamespace, e.Namespace)
	var out []string
	var no *kube.Rejection
	var err error
	switch {
	case t.PeerPods != nil:
		var s labels.Selector

		s, err = metav1.LabelSelectorAsSelector(t.PeerPods)
		if err != nil {
			return nil, kube.Reject("InvalidSelector", "invalid peerPods: %s", err), nil
		}

		if s.Empty() {
			return nil, kube.Reject("InvalidSelector", "invalid peerPods: the selector must specify at least one label"), nil
		}
		out, err = pl.podAddresses(ctx, namespace, s)
	case t.PeerService != "":
		out, no, err = pl.serviceAddresses(ctx, namespace, t.PeerService)
	case t.Replication && e.Spec.Fault.NetworkBandwidth != nil && isSolePrimary(m, own):
		return nil, kube.Reject("WrongEnd",
			"networkBandwidth limits incoming traffic, and primary %q receives only replication acknowledgements: target a replica",
			m.Pod.Name), nil
	default:
		out, err = pl.instanceAddresses(ctx, m, own, t.PeerRole)
	}
	if no != nil || err != nil {
		return nil, no, err
	}
	// Remove the target's own addresses, which are included if the Service selects it.
	out = slices.DeleteFunc(out, func(a string) bool { return slices.Contains(kube.AllPodIPs(m.Pod), a) })
	slices.Sort(out)
	out = slices.Compact(out)
	switch {
	case len(out) == 0:
		return nil, kube.RejectTransient("NoPeers", "pod %q of database cluster %q has no peer with an IP address (%s)", m.Pod.Name,
			m.Cluster, who), nil
	case len(out) > maxPeers:
		return nil, kube.Reject("TooManyPeers",
			"pod %q has %d peer addresses (%s), but a fault supports at most %d: list their networks in peers instead", m.Pod.Name,
			len(out), who, maxPeers), nil
	}
	return out, nil, nil
}

// isSolePrimary reports whether m is a primary and all other members of its shard are replicas.
func isSolePrimary(m inventory.Member, own []inventory.Member) bool {
	return m.Role == v1alpha1.Primary && !slices.ContainsFunc(own, func(o inventory.Member) bool {
		return o.MayShareShard(m) && o.Pod.UID != m.Pod.UID && o.Role != v1alpha1.Replica
	})
}

func (pl *Planner) podAddresses(ctx context.Context, namespace string, s labels.Selector) (all []string, err error) {
	var pods corev1.PodList
	if err := pl.kube.List(ctx, &pods, client.InNamespace(namespace), client.MatchingLabelsSelector{Selector: s}); err != nil {
		return nil, fmt.Errorf("list peers: %w", err)
	}
	for i := range pods.Items {
		if pod := &pods.Items[i]; !kube.PodTerminated(pod) && !pod.Spec.HostNetwork {
			all = append(all, kube.AllPodIPs(pod)...)
		}
	}
	return all, nil
}

// serviceAddresses returns the cluster IPs of a Service and the addresses of its pods. It skips pods on
// the host network.
func (pl *Planner) serviceAddresses(ctx context.Context, namespace, name string) ([]string, *kube.Rejection, error) {
	var s corev1.Service
	err := pl.kube.Live.Get(ctx, types.NamespacedName{Namespace: namespace, Name: name}, &s)
	if apierrors.IsNotFound(err) {
		return nil, kube.Reject("NoPeers", "Service %q not found in namespace %q", name, namespace), nil
	}
	if err != nil {
		return nil, nil, fmt.Errorf("read service %q: %w", name, err)
	}

	all := slices.DeleteFunc(slices.Clone(s.Spec.ClusterIPs), func(ip string) bool { return ip == "" || ip == corev1.ClusterIPNone })
	if len(s.Spec.Selector) == 0 {
		return all, nil, nil
	}

	pods, err := pl.podAddresses(ctx, namespace, labels.SelectorFromSet(s.Spec.Selector))
	return append(all, pods...), nil, err
}

// maxOtherPods is the MaxItems of ChaosTargetStatus.OtherPods.
const maxOtherPods = 256

// podsLosingWrites lists the other pods on the target's node if the fault restarts the node without
// flushing its disks. It includes completed pods, whose output might not have been flushed yet.
func podsLosingWrites(ctx context.Context, reader client.Reader, f *v1alpha1.Fault, target *corev1.Pod) ([]string, error) {
	if f.NodeRestart == nil || f.NodeRestart.Sync == nil || *f.NodeRestart.Sync {
		return nil, nil
	}

	var pods corev1.PodList
	if err := reader.List(ctx, &pods, client.MatchingFields{kube.PodsByNode: target.Spec.NodeName}); err != nil {
		return nil, fmt.Errorf("list pods of node %q: %w", target.Spec.NodeName, err)
	}

	var names []string
	for i := range pods.Items {
		if pod := &pods.Items[i]; pod.UID != target.UID {
			names = append(names, pod.Namespace+"/"+pod.Name)
		}
	}

	slices.Sort(names)
	if len(names) > maxOtherPods {
		names = append(names[:maxOtherPods-1], fmt.Sprintf("and %d more", len(names)-maxOtherPods+1))
	}
	return names, nil
}

// budgetWarnings returns a warning for each PodDisruptionBudget that is violated if the targets become
// unavailable. A fault is not an eviction, so Kubernetes does not enforce these budgets. The reader must
// not be the cache, which would block forever if the controller has no permission to list them.
func budgetWarnings(ctx context.Context, reader client.Reader, p *resolution) []string {
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()
	plans := p.Colocated
	if plans == nil {
		plans = []*disruption.Claim{&p.Claim}
	}

	var namespaces, warnings []string
	targets := map[string][]inventory.Member{}
	for _, plan := range plans {
		namespace := plan.Policy.Namespace
		if targets[namespace] == nil {
			namespaces = append(namespaces, namespace)
		}
		targets[namespace] = append(targets[namespace], plan.Selected...)
	}

	for _, namespace := range namespaces {
		budgets, err := listBudgets(ctx, reader, namespace)
		if err != nil {
			why := err.Error()
			if apierrors.IsForbidden(err) {
				why = "grant the controller permission to list poddisruptionbudgets"
			}
			warnings = append(warnings, fmt.Sprintf("the effect on PodDisruptionBudgets in namespace %q is unknown: %s", namespace, why))
			continue
		}

		for i := range budgets {
			if warning := budgetWarning(&budgets[i], targets[namespace]); warning != "" {
				warnings = append(warnings, warning)
			}
		}
	}
	return kube.ClipList(warnings, 8)
}

// listBudgets falls back to policy/v1beta1, the only version before Kubernetes 1.21.
func listBudgets(ctx context.Context, reader client.Reader, namespace string) ([]policyv1.PodDisruptionBudget, error) {
	var budgets policyv1.PodDisruptionBudgetList
	if err := reader.List(ctx, &budgets, client.InNamespace(namespace)); !meta.IsNoMatchError(err) {
		return budgets.Items, err
	}

	beta := &unstructured.UnstructuredList{}
	beta.SetGroupVersionKind(schema.GroupVersionKind{Group: "policy", Version: "v1beta1", Kind: "PodDisruptionBudgetList"})
	if err := reader.List(ctx, beta, client.InNamespace(namespace)); err != nil {
		return nil, err
	}

	err := runtime.DefaultUnstructuredConverter.FromUnstructured(beta.UnstructuredContent(), &budgets)
	// In this version, an empty selector matches no pod.
	return slices.DeleteFunc(budgets.Items, func(b policyv1.PodDisruptionBudget) bool {
		return b.Spec.Selector == nil || len(b.Spec.Selector.MatchLabels)+len(b.Spec.Selector.MatchExpressions) == 0
	}), err
}

func budgetWarning(budget *policyv1.PodDisruptionBudget, targets []inventory.Member) string {
	selector, err := metav1.LabelSelectorAsSelector(budget.Spec.Selector)
	if err != nil {
		return "" // Kubernetes ignores such a budget too.
	}

	var pods []string
	for _, m := range targets {
		if kube.PodReady(m.Pod) && selector.Matches(labels.Set(m.Pod.Labels)) {
			pods = append(pods, m.Pod.Name)
		}
	}

	name := budget.Namespace + "/" + budget.Name
	switch {
	case len(pods) == 0:
	case budget.Status.ObservedGeneration < budget.Generation:
		return fmt.Sprintf("the effect on PodDisruptionBudget %q is unknown: its status is outdated", name)
	case len(pods) > int(budget.Status.DisruptionsAllowed):
		return fmt.Sprintf("the fault violates PodDisruptionBudget %q if it makes %s unavailable (allowed disruptions: %d)",
			name, strings.Join(kube.ClipList(pods, 8), ", "), budget.Status.DisruptionsAllowed)
	}
	return ""
}

// withWarnings appends the plan's remarks and warnings to a condition's message.
func (p *resolution) withWarnings(message string) string {
	message = strings.Join(append([]string{message}, p.Remarks...), "; ")
	return strings.Join(append([]string{message}, p.warnings...), "; warning: ")
}
