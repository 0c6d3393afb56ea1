package resize

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// ownerObservation is how long the controller watches for an operator's reaction to the first resized
// pod. Many operators poll every 30 seconds.
const ownerObservation = time.Minute

// acceptedRisks returns the reactions of an operator that do not reject a resize. No user watches a resize that the
// controller creates, and it may start with the primary.
func acceptedRisks(z *v1alpha1.InstanceResize) []operators.ResizeEffect {
	if unattended(z) {
		return nil
	}
	risks := []operators.ResizeEffect{operators.ResizeUnknown, operators.ResizeRestartsLater}
	if z.Spec.IgnoreOperator {
		risks = append(risks, operators.ResizeRestarts)
	}
	return risks
}

// observedOwner returns the kind of an owner whose reaction is uncertain, or "".
func observedOwner(w inventory.LimitsWriter) string {
	if !w.Agent && (w.Effect == operators.ResizeRestarts || w.Effect == operators.ResizeUnknown) {
		return w.OwnerKind
	}
	return ""
}

var conflictReasons = map[operators.ResizeEffect]string{
	operators.ResizeRestarts: "MayRestart", operators.ResizeRestartsLater: "RestartsLater",
}

// warnOfOwners sets the OperatorConflict condition. Members and targets correspond by index.
func warnOfOwners(
	z *v1alpha1.InstanceResize, p *v1alpha1.DatabasePolicy, members []inventory.Member, targets []v1alpha1.ResizeTargetStatus,
) {
	var reason string
	var messages []string
	for i, m := range members {
		w := inventory.WriterOf(p, m.Pod, nil)
		if why := conflictReasons[w.Effect]; why != "" && targets[i].Method == methodKubelet {
			reason = why
			messages = append(messages, w.Conflict())
		}
	}

	if reason == "" {
		meta.RemoveStatusCondition(&z.Status.Conditions, v1alpha1.ResizeOperatorConflict)
		return
	}

	message := strings.Join(kube.ClipList(messages, 3), "; ")
	setCondition(z, v1alpha1.ResizeOperatorConflict, metav1.ConditionTrue, reason, message)
}

// observesOwner reports whether the resize must pause after x to see how the pod's owner reacts. This
// applies to the first resized pod for each kind of owner, if more pods are pending. The result depends
// only on the status, so a new leader continues the pause.
func observesOwner(z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) bool {
	pending := func(t v1alpha1.ResizeTargetStatus) bool { return t.State == crdtypes.TargetPending }
	observed := func(t v1alpha1.ResizeTargetStatus) bool {
		return t.State == crdtypes.TargetVerified && t.ObservedOwner == x.ObservedOwner
	}
	return x.ObservedOwner != "" && slices.ContainsFunc(z.Status.Targets, pending) &&
		!slices.ContainsFunc(z.Status.Targets, observed)
}

func ownerUID(pod *corev1.Pod) string {
	if owner := metav1.GetControllerOf(pod); owner != nil {
		return string(owner.UID)
	}
	return ""
}
