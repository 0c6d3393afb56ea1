package disruption

import (
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// OutsideWindows explains why a policy's change windows allow no change now, or returns "".
func OutsideWindows(p *v1alpha1.DatabasePolicy, now time.Time) string {
	if p.Spec.Resize == nil || p.Spec.Resize.ChangeWindows == nil {
		return ""
	}

	windows := p.Spec.Resize.ChangeWindows
	var next time.Time
	for _, w := range windows.Weekly {
		switch from, _, err := w.Next(now, windows.TimeZone); {
		case err != nil:
			return fmt.Sprintf("spec.resize.changeWindows of policy %q is invalid: %s", p.Name, err)
		case !from.After(now):
			return ""
		case next.IsZero() || from.Before(next):
			next = from
		}
	}
	return fmt.Sprintf("the next change window of policy %q opens at %s", p.Name, next.Format(time.RFC3339))
}

// WindowBlocker explains why a target must wait for a change window, or returns "". Increases that the controller
// starts do not wait.
func WindowBlocker(p *v1alpha1.DatabasePolicy, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, now time.Time) string {
	closed := OutsideWindows(p, now)
	if closed == "" || z.Spec.IgnoreWindows || lifecycle.AutomaticGrowth(z) || lifecycle.Reapplies(z) && lifecycle.Grows(z, x) {
		return ""
	}
	return closed + "; in an emergency, set ignoreWindows (--ignore-windows)"
}
