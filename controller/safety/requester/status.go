package requester

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// approver returns who last approved a step or pod, or "" if unknown. With fourEyes, the approval must cover the
// current spec, and not come from the user who widened it. inStatus is the previous result.
func (reg *Registry) approver(r *record, name, inStatus string, fourEyes bool) string {
	key, approved := r.storedApproval(name)
	who := reg.display(r.Metadata.Annotations[key])
	if key == "" && r.Metadata.Annotations[keyCreated] == "" && r.approvals(name) > 0 {
		// An object stored without annotations has the name only in its status, and no scope.
		who = inStatus
		approved = notSuspended
		if r.Status.ObservedGeneration == r.Metadata.Generation {
			approved |= continuesAfterFailure
		}
	}

	selfApproved := !notSuspended.covers(r.scope()) && who == reg.display(r.Metadata.Annotations[keyWidened]) &&
		who != r.Status.RequestedBy // Objection has a clearer message for the requester
	if fourEyes && (selfApproved || !approved.covers(r.scope())) {
		return ""
	}
	return who
}

// AttributeTargets sets the approvers of a resize's pending targets, and reports whether one has changed.
func (reg *Registry) AttributeTargets(z *v1alpha1.InstanceResize) (changed bool) {
	r := recordOf(z)
	for i := range z.Status.Targets {
		if x := &z.Status.Targets[i]; x.State == crdtypes.TargetPending {
			who := reg.approver(r, x.Pod, x.ApprovedBy, z.Status.FourEyes)
			changed = changed || who != x.ApprovedBy
			x.ApprovedBy = who
		}
	}
	return changed
}

// Aborter returns the user who set spec.abort, Automatic, or "" if unknown.
func (reg *Registry) Aborter(o client.Object) string { return reg.user(o, keyAborted) }

// Attribute sets the requester and the approvers in an experiment's status.
func (reg *Registry) Attribute(ctx context.Context, e *v1alpha1.ChaosExperiment) {
	owner, approved := reg.Owner(ctx, e)
	e.Status.RequestedBy = cmp.Or(person(reg.user(e, keyCreated)), owner, e.Status.RequestedBy)
	e.Status.ApprovedBy = approved
}

// AttributeWorkflow sets the requester and the approvers in a workflow's status. Call it before observedGeneration is
// updated.
func (reg *Registry) AttributeWorkflow(ctx context.Context, w *v1alpha1.ChaosWorkflow, fourEyes bool) {
	owner, _ := reg.Owner(ctx, w)
	w.Status.RequestedBy = cmp.Or(w.Status.RequestedBy, person(reg.user(w, keyCreated)), owner)
	r := recordOf(w)
	approvers := map[string]string{}
	for _, step := range w.Spec.Approved {
		if who := reg.approver(r, step, w.Status.Approvals[step], fourEyes); who != "" {
			approvers[step] = who
		}
	}
	w.Status.Approvals = approvers
}

// AttributeSchedule sets the user who last changed a schedule, and is therefore responsible for its runs.
func (reg *Registry) AttributeSchedule(s *v1alpha1.ChaosSchedule) {
	if who := reg.user(s, recordOf(s).changeKey()); who != "" || observedGeneration(s) != s.Generation {
		s.Status.RequestedBy = person(who)
	}
}

// AttributeHalt sets the user who turned the kill switch on. Call it before observedGeneration is updated.
func (reg *Registry) AttributeHalt(c *v1alpha1.MooringConfig) {
	// After several changes, someone else may have turned the switch off and on again.
	if !c.Spec.Chaos.Halt || c.Generation > c.Status.ObservedGeneration+1 {
		c.Status.HaltedBy = ""
	}
	if c.Spec.Chaos.Halt {
		c.Status.HaltedBy = cmp.Or(c.Status.HaltedBy, reg.user(c, recordOf(c).haltKey()), Unknown)
	}
}

// Creator returns the user who created an object, Automatic, or "" if that is unknown.
func (reg *Registry) Creator(o client.Object) string {
	who := reg.user(o, keyCreated)
	if who != "" {
		return who
	}

	// Only the controller can set these owners; see deploy/base/guard.yaml.
	switch o := o.(type) {
	case *v1alpha1.InstanceResize:
		if lifecycle.Automatic(o) {
			return Automatic
		}
	case *v1alpha1.ChaosExperiment, *v1alpha1.ChaosWorkflow:
		if ownedByDrill(o) {
			return Automatic
		}
	}
	return ""
}

func ownedByDrill(o metav1.Object) bool {
	by := metav1.GetControllerOfNoCopy(o)
	return by != nil && (by.Kind == "ChaosSchedule" || by.Kind == "ChaosWorkflow")
}

// Owner names the schedule or workflow that owns o, and the user who requested that owner. For a
// workflow, it also lists the users who approved its completed steps.
func (reg *Registry) Owner(ctx context.Context, o metav1.Object) (owner string, approved []string) {
	by := metav1.GetControllerOf(o)
	// Users can write other owners, and the name of any owner, so neither may look like a user.
	if by == nil || !ownedByDrill(o) || strings.Contains(by.Name, " ") {
		return "", nil
	}

	name := types.NamespacedName{Namespace: o.GetNamespace(), Name: by.Name}
	who := ""
	switch by.Kind {
	case "ChaosSchedule":
		var s v1alpha1.ChaosSchedule
		if reg.kube.Get(ctx, name, &s) == nil && s.UID == by.UID {
			who = s.Status.RequestedBy
		}
	case "ChaosWorkflow":
		var w v1alpha1.ChaosWorkflow
		if reg.kube.Get(ctx, name, &w) == nil && w.UID == by.UID {
			who = w.Status.RequestedBy
			approved = approvals(&w)
		}
	}

	owner = by.Kind + " " + by.Name
	if who != "" {
		owner += " of " + who
	}
	return kube.Truncate(owner, maxNameLength), approved
}

// approvals lists the approvers of a workflow's completed steps.
func approvals(w *v1alpha1.ChaosWorkflow) []string {
	var all []string
	for i := range w.Spec.Steps {
		if x := lifecycle.StepStatus(w, w.Spec.Steps[i].Name); x != nil && w.Spec.Steps[i].Approval != nil && x.State == v1alpha1.StepDone {
			all = append(all, fmt.Sprintf("%s (step %s)", cmp.Or(x.ApprovedBy, Unknown), x.Name))
		}
	}
	return all
}
