package disruption

import (
	"context"
	"slices"

	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// A node fault needs the consent of every database on the node, and a requester whom their namespaces trust.

// checkNodeAllowed checks that a policy with a pod on the node of a node fault allows it.
func (ch *Checker) checkNodeAllowed(
	ctx context.Context, c *v1alpha1.ChaosConfig, e *v1alpha1.ChaosExperiment, policy *v1alpha1.DatabasePolicy, pod *corev1.Pod,
) (*kube.Rejection, error) {
	if !policy.Spec.Chaos.Allow || !policy.Spec.Chaos.AllowNode {
		return kube.Reject("NotAllowed", "policy %q, whose pod %q also runs on node %q, does not allow node faults: "+
			"set spec.chaos.allowNode in that policy", policy.Namespace+"/"+policy.Name, pod.Name, pod.Spec.NodeName), nil
	}
	if policy.Spec.Chaos.FourEyes {
		if no, err := ch.checkFourEyesShared(ctx, e, policy); no != nil || err != nil {
			return no, err
		}
	}
	return CheckAllowed(c, e, policy)
}

// checkUndeclared rejects a node fault that would affect a database in a pod without a policy.
func (ch *Checker) checkUndeclared(policies []v1alpha1.DatabasePolicy, pod *corev1.Pod) *kube.Rejection {
	name := pod.Namespace + "/" + pod.Name
	node := pod.Spec.NodeName
	if slices.ContainsFunc(policies, func(p v1alpha1.DatabasePolicy) bool { return inventory.Matches(&p, pod) }) {
		return kube.Reject("Conflict", "pod %q also runs on node %q and matches several policies, so it is unclear "+
			"whether node faults are allowed: make the policies' selectors distinct", name, node)
	}

	found, _ := ch.inventory.InstancesIn(pod) // without its agent, the fault is rejected anyway
	if kube.PodTerminated(pod) || len(found) == 0 && inventory.ImpliedPolicy(pod) == nil {
		return nil
	}

	return kube.Reject("NotAllowed", "the database in pod %q also runs on node %q, and no policy allows node faults on it: "+
		"declare it in a DatabasePolicy with spec.chaos.allow and spec.chaos.allowNode", name, node)
}

// checkOutsidePods rejects a fault on a node that also runs a database outside Kubernetes, which no policy can declare.
func (ch *Checker) checkOutsidePods(node string) *kube.Rejection {
	status, _ := ch.inventory.StatusOf(node) // without its agent, the fault is rejected anyway
	for _, in := range status.GetInstances() {
		if in.GetPodUid() == "" {
			return kube.Reject("NotAllowed", "the database %q also runs on node %q, outside a pod, so no policy can allow "+
				"node faults on it: choose another node", kube.Clip(in.GetId()), node)
		}
	}
	return nil
}

// checkRequester rejects a node fault unless its requester may run experiments in each other namespace that it affects.
// The API server has checked the experiment's own namespace.
func (ch *Checker) checkRequester(ctx context.Context, e *v1alpha1.ChaosExperiment, colocated []*Claim) (*kube.Rejection, error) {
	var namespaces []string
	for _, p := range colocated {
		if p.Policy.Namespace != e.Namespace && !p.later { // a later run has no requester yet
			namespaces = appendOnce(namespaces, p.Policy.Namespace)
		}
	}
	if namespaces == nil {
		return nil, nil
	}

	user, err := ch.requesters.Responsible(ctx, e)
	if err != nil {
		return nil, err
	}
	if user.Username == "" {
		return kube.Reject("NotAllowed", "the fault also affects databases in namespace %q, and its requester is unknown: "+
			"turn on the option record-users, then repeat the request, or suspend and resume its schedule", namespaces[0]), nil
	}
	for _, namespace := range namespaces {
		allowed, err := ch.kube.Allows(ctx, user, authorizationv1.ResourceAttributes{
			Namespace: namespace, Verb: "create", Group: v1alpha1.GroupVersion().Group, Resource: "chaosexperiments",
		})
		if err != nil {
			return nil, err
		}
		if !allowed {
			return kube.Reject("NotAllowed", "the fault also affects databases in namespace %q, and %s has no permission to create "+
				"experiments there: bind the role mooring-chaos in that namespace", namespace, user.Username), nil
		}
	}
	return nil, nil
}

// checkFourEyesShared rejects a node fault that needs no second user under its own policy, although it also affects
// a policy that requires one.
func (ch *Checker) checkFourEyesShared(
	ctx context.Context, e *v1alpha1.ChaosExperiment, affected *v1alpha1.DatabasePolicy,
) (*kube.Rejection, error) {
	var own v1alpha1.DatabasePolicy
	_, err := ch.kube.Fetch(ctx, "policy", types.NamespacedName{Namespace: e.Namespace, Name: e.Spec.Target.Policy}, &own)
	if err != nil || own.Spec.Chaos.FourEyes {
		return nil, err
	}
	return kube.Reject("NotAllowed", "policy %q has a pod on the same node and requires approval by a second user: "+
		"set spec.chaos.fourEyes in policy %q too", affected.Namespace+"/"+affected.Name, e.Spec.Target.Policy), nil
}
