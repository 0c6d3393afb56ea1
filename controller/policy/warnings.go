package policy

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// warningDelay is how long a condition with one of passingReasons must last to cause a warning.
const warningDelay = time.Minute

// passingReasons also occur while an agent restarts, a pod starts or a primary switches over.
var passingReasons = []string{
	string(fleet.Missing), string(fleet.NotReady), string(fleet.Connecting), string(fleet.Unreachable), string(fleet.Stale),
	"Unresolved", "ProbeFailing", "NoPrimary", inventory.ReasonRoleUnknown, reasonMayBeDead, reasonUnconfirmed,
}

// delayedWarnings has the time at which a policy's warning is due, by the type of its condition.
type delayedWarnings map[string]time.Time

func (r *Reconciler) delayWarning(p *v1alpha1.DatabasePolicy, condition string) {
	stored, _ := r.warnings.LoadOrStore(types.NamespacedName{Namespace: p.Namespace, Name: p.Name}, delayedWarnings{})
	if due := stored.(delayedWarnings); due[condition].IsZero() {
		due[condition] = r.now().Add(warningDelay)
	}
}

// emitWarnings emits the delayed warnings that are due and still apply. It returns when the next one is due.
func (r *Reconciler) emitWarnings(p *v1alpha1.DatabasePolicy) (again time.Duration) {
	stored, _ := r.warnings.Load(types.NamespacedName{Namespace: p.Namespace, Name: p.Name})
	due, _ := stored.(delayedWarnings)
	for condition, at := range due {
		c := meta.FindStatusCondition(p.Status.Conditions, condition)
		switch left := at.Sub(r.now()); {
		case c == nil || !slices.Contains(passingReasons, c.Reason):
			delete(due, condition)
		case left > 0:
			again = sooner(again, left)
		default:
			delete(due, condition)
			r.kube.Events.Eventf(p, nil, corev1.EventTypeWarning, c.Reason, c.Type, "%s", kube.Clip(c.Message))
		}
	}
	return again
}
