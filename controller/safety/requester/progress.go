package requester

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

const (
	reasonStarted = "Started"
	reasonStopped = "Stopped"
)

// observeExperiment reports the start of an experiment and a stop by its guards.
func (t *Trail) observeExperiment(was, e *v1alpha1.ChaosExperiment) {
	before := map[string]v1alpha1.ChaosTargetStatus{}
	for _, x := range was.Status.Targets {
		before[x.UID] = x
	}

	var pods []string
	for _, x := range e.Status.Targets {
		pods = append(pods, x.Pod)
		if x.StartedAt == nil {
			continue
		}
		old := before[x.UID]
		if old.StartedAt == nil {
			t.notifyPods(e, &x, corev1.EventTypeWarning, "FaultStarted")
		}
		if x.State == v1alpha1.ChaosEnded && old.State != x.State {
			t.notifyPods(e, &x, corev1.EventTypeNormal, "FaultEnded")
		}
	}

	if lifecycle.Admitted(e) && !lifecycle.Admitted(was) {
		who := e.Status.RequestedBy
		detail := fmt.Sprintf("%s for %v on %s", e.Status.Fault, e.Spec.Duration.Duration, strings.Join(pods, ", "))
		if ownedByDrill(e) {
			detail = detail + "; requested " + By(who)
			who = Automatic
		}
		if len(e.Status.ApprovedBy) > 0 {
			detail += "; approved by " + strings.Join(e.Status.ApprovedBy, ", ")
		}
		t.report(e, reasonStarted, who, detail)
	}

	if lifecycle.SafetyStop(e) && !lifecycle.SafetyStop(was) {
		cause := cmp.Or(lifecycle.WiderOutage(e), meta.FindStatusCondition(e.Status.Conditions, v1alpha1.SteadyState))
		t.report(e, reasonStopped, Automatic, messageOf(cause))
	}
}

// notifyPods leaves an event on a target. A node fault also leaves one on the node's other pods, without names,
// because they can belong to other tenants.
func (t *Trail) notifyPods(e *v1alpha1.ChaosExperiment, x *v1alpha1.ChaosTargetStatus, kind, reason string) {
	note := fmt.Sprintf("%s (ChaosExperiment %s/%s), requested %s", e.Status.Fault, e.Namespace, e.Name, By(e.Status.RequestedBy))
	target := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: e.Namespace, Name: x.Pod, UID: types.UID(x.UID)}}
	t.kube.Events.Eventf(target, e, kind, reason, "Experiment", "%s", kube.Clip(note))
	if !lifecycle.NodeFault(&e.Spec.Fault) {
		return
	}

	var pods corev1.PodList
	if err := t.kube.List(context.Background(), &pods, client.MatchingFields{kube.PodsByNode: x.Node}); err != nil {
		t.log.Warn("cannot leave events on the pods of a node", "component", "chaos", "node", x.Node, "err", err)
	}

	for i := range pods.Items {
		if pod := &pods.Items[i]; pod.UID != target.UID && !kube.PodTerminated(pod) {
			t.kube.Events.Eventf(pod, nil, kind, reason, "Experiment", "a chaos experiment affects the whole node")
		}
	}
}

// observeResize reports the start of a resize, and a rollback or failure that no user asked for.
func (t *Trail) observeResize(was, z *v1alpha1.InstanceResize) {
	if lifecycle.ResizeInProgress(z) && !lifecycle.ResizeInProgress(was) {
		var pods []string
		for _, x := range z.Status.Targets {
			pods = append(pods, x.Pod)
		}
		t.report(z, reasonStarted, z.Status.RequestedBy, summary(z)+" on "+strings.Join(pods, ", "))
	}
	if lifecycle.ResizeAbandoned(z) && !lifecycle.ResizeAbandoned(was) && !z.Spec.Abort {
		t.report(z, reasonStopped, Automatic, messageOf(meta.FindStatusCondition(z.Status.Conditions, v1alpha1.ResizeComplete)))
	}
}

func messageOf(c *metav1.Condition) string {
	if c == nil {
		return ""
	}
	return c.Message
}
