package policy

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// addUndeclared tells the agent about a pod to which no policy applies. The privacy and audit settings of invalid or
// conflicting policies still count.
func addUndeclared(out *agentpb.Policy, policies []v1alpha1.DatabasePolicy, pod *corev1.Pod) {
	if kube.PodTerminated(pod) {
		return
	}

	conflict := &agentpb.PodPolicies{PodUid: string(pod.UID)}
	for i := range policies {
		p := &policies[i]
		if !maySelect(p, pod) {
			continue
		}
		conflict.Statements = append(conflict.Statements, statementsOf(cmp.Or(p.Spec.Statements, &v1alpha1.StatementsSpec{})))
		conflict.Sessions = append(conflict.Sessions, sessionsOf(cmp.Or(p.Spec.Sessions, &v1alpha1.SessionsSpec{})))
	}
	if len(conflict.Statements) > 0 {
		out.Conflicts = append(out.Conflicts, conflict)
		return
	}

	out.UnmatchedPods = append(out.UnmatchedPods, string(pod.UID))
	if owner := metav1.GetControllerOf(pod); owner != nil && owner.Kind == "Node" {
		out.UnmatchedPods = append(out.UnmatchedPods, pod.Namespace+"/"+pod.Name)
	}
}

// maySelect is inventory.Matches, except that it judges an invalid selector by its matchLabels.
func maySelect(p *v1alpha1.DatabasePolicy, pod *corev1.Pod) bool {
	if !labels.SelectorFromValidatedSet(p.Spec.Selector.MatchLabels).Matches(labels.Set(pod.Labels)) {
		return false
	}

	_, err := inventory.Selector(p)
	return err != nil || inventory.Matches(p, pod)
}

// hasNewPods reports whether want has unmatched pods that sent lacks. The digest omits them, because any pod's start
// would otherwise make the node's declarations look outdated.
func hasNewPods(want *agentpb.Policy, sent []string) bool {
	return slices.ContainsFunc(want.GetUnmatchedPods(), func(pod string) bool { return !slices.Contains(sent, pod) })
}
