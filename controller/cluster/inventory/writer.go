package inventory

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// LimitsWriter says who writes the limits of one pod.
type LimitsWriter struct {
	// Agent is false for the kubelet.
	Agent bool
	// ByPolicy is true if the agent writes the limits whether or not the kubelet could.
	ByPolicy bool
	// Effect is the reaction of the pod's operator to a resize by the kubelet.
	Effect operators.ResizeEffect
	// OwnerKind is the kind of the owner that may react.
	OwnerKind string

	pod *corev1.Pod
	// declared is true if Effect comes from the policy.
	declared bool
	// bypassed is true while the agent keeps limits that the pod's spec does not show.
	bypassed bool
}

var declaredEffects = map[v1alpha1.OperatorReaction]operators.ResizeEffect{
	v1alpha1.ReactionIgnore: operators.ResizeIgnored, v1alpha1.ReactionRestart: operators.ResizeRestarts,
	v1alpha1.ReactionRevert: operators.ResizeReverts, v1alpha1.ReactionFail: operators.ResizeStalls,
}

// reactions complete a sentence whose subject is an operator.
var reactions = map[operators.ResizeEffect]string{
	operators.ResizeRestarts:      "deletes a pod whose resources differ from its template",
	operators.ResizeReverts:       "reverts the size of a resized pod",
	operators.ResizeStalls:        "fails to reconcile a resized pod",
	operators.ResizeRestartsLater: "recreates a resized pod at its next rolling restart",
	operators.ResizeUnknown:       "might recreate it after every resize",
}

// WriterOf chooses the writer of a pod's limits. agent is the status of the pod's agent.
func WriterOf(p *v1alpha1.DatabasePolicy, pod *corev1.Pod, agent *agentpb.StatusReply) LimitsWriter {
	settings := cmp.Or(p.Spec.Resize, &v1alpha1.ResizeDefaults{})
	effect, _, owner := operators.OnResize(pod)
	w := LimitsWriter{Effect: effect, OwnerKind: "operator", pod: pod}
	if owner != nil {
		w.OwnerKind = owner.Kind
	}
	// An operator that applies its whole template fails under any configuration.
	if declared, ok := declaredEffects[settings.OperatorReaction]; ok && effect != operators.ResizeStalls {
		w.Effect = declared
		w.declared = true
	}

	w.bypassed = slices.Contains(agent.GetKubeletBypass().GetPodUids(), string(pod.UID))
	oldKubelet := agent.GetLimitsWriter() == "agent"
	w.ByPolicy = settings.AllowAgent && (w.bypassed || w.Effect != operators.ResizeIgnored)
	w.Agent = w.ByPolicy || oldKubelet
	return w
}

// Check rejects a writer that would harm the pod. risks are the reactions that the caller accepts.
func (w LimitsWriter) Check(risks ...operators.ResizeEffect) *kube.Rejection {
	switch {
	case w.Agent:
		return nil
	case w.bypassed:
		return kube.Reject("SizedByAgent", "pod %q has limits from its agent, which the kubelet would overwrite: "+
			"set spec.resize.allowAgent in the policy until the pod is recreated or has its original size", w.pod.Name)
	case w.Effect == operators.ResizeIgnored || slices.Contains(risks, w.Effect):
		return nil
	}

	no := kube.Reject("WouldRestart", "%s", w.Conflict())
	if !w.declared && w.Effect != operators.ResizeStalls {
		no.Message += ". If the operator ignores in-place resizes, set spec.resize.operatorReaction to Ignore, " +
			"or ignoreOperator in a manual resize"
	}
	return no
}

// Conflict describes an operator's reaction and how to avoid it.
func (w LimitsWriter) Conflict() string {
	_, op, owner := operators.OnResize(w.pod)
	subject := fmt.Sprintf("the policy declares that the operator of pod %q", w.pod.Name)
	if !w.declared && owner != nil {
		subject = fmt.Sprintf("pod %q is owned by %s %q, and %s",
			w.pod.Name, owner.Kind, owner.Name, cmp.Or(op.Name, "its operator"))
	}
	return fmt.Sprintf("%s %s. Set spec.resize.allowAgent in the policy to leave the pod's spec unchanged, or %s",
		subject, reactions[w.Effect], cmp.Or(op.ResizeThrough, "resize it through its operator"))
}
