package requester

import (
	"cmp"
	"context"
	"fmt"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/controller/internal/kube"
	"github.com/mooring-dev/mooring/controller/internal/lifecycle"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// maxEntries and maxNameLength bound the memory of a Registry.
const maxEntries, maxNameLength = 4096, 512

// Registry maps actions to the users who requested them. The key for creating an object is the object's
// UID. Functions such as StepApprovalKey return the keys for other actions. Registry is safe for
// concurrent use.
type Registry struct {
	kube *kube.Client

	mu    sync.Mutex
	users map[string]string
}

// NewRegistry returns an empty Registry.
func NewRegistry(c *kube.Client) *Registry { return &Registry{kube: c} }

// Record remembers the user who requested an action.
func (reg *Registry) Record(what, who string) {
	if len(who) > maxNameLength {
		return
	}
	reg.mu.Lock()
	defer reg.mu.Unlock()
	if reg.users == nil || len(reg.users) >= maxEntries {
		reg.users = map[string]string{}
	}
	reg.users[what] = who
}

// User returns the user who requested an action, or "" if unknown.
func (reg *Registry) User(what string) string {
	reg.mu.Lock()
	defer reg.mu.Unlock()
	return reg.users[what]
}

// StepApprovalKey identifies the approval of a workflow step.
func StepApprovalKey(w *v1alpha1.ChaosWorkflow, step string) string {
	return string(w.UID) + "/" + step
}

// ResizeApprovalKey identifies the approval of one pod's resize.
func ResizeApprovalKey(z *v1alpha1.InstanceResize, pod string) string {
	return string(z.UID) + "/resize/" + pod
}

// ResizeAbortKey identifies the abort of a resize.
func ResizeAbortKey(z *v1alpha1.InstanceResize) string { return string(z.UID) + "/abort" }

// ScheduleKey identifies the current generation of a schedule. The user who last changed a schedule is responsible
// for its runs.
func ScheduleKey(s *v1alpha1.ChaosSchedule) string { return fmt.Sprintf("%s/%d", s.UID, s.Generation) }

// StepApprovers returns the users who approved a workflow's steps, by step name. The caller writes them
// to the status even before the steps start, because the Registry is lost when the leader changes.
func (reg *Registry) StepApprovers(w *v1alpha1.ChaosWorkflow) map[string]string {
	by := map[string]string{}
	for _, step := range w.Spec.Approved {
		if who := cmp.Or(reg.User(StepApprovalKey(w, step)), w.Status.Approvals[step]); who != "" {
			by[step] = who
		}
	}
	return by
}

// Attribute sets the requester and the approvers in an experiment's status.
func (reg *Registry) Attribute(ctx context.Context, e *v1alpha1.ChaosExperiment) {
	owner, approved := reg.Owner(ctx, e)
	e.Status.RequestedBy = cmp.Or(reg.User(string(e.UID)), owner, e.Status.RequestedBy)
	e.Status.ApprovedBy = approved
}

// Owner names the schedule or workflow that owns o, and the user who requested that owner. For a
// workflow, it also lists the users who approved its completed steps.
func (reg *Registry) Owner(ctx context.Context, o metav1.Object) (owner string, approved []string) {
	by := metav1.GetControllerOf(o)
	if by == nil {
		return "", nil
	}
	name, who := types.NamespacedName{Namespace: o.GetNamespace(), Name: by.Name}, ""
	switch by.Kind {
	case "ChaosSchedule":
		var s v1alpha1.ChaosSchedule
		if reg.kube.Get(ctx, name, &s) == nil && s.UID == by.UID {
			who = s.Status.RequestedBy
		}
	case "ChaosWorkflow":
		var w v1alpha1.ChaosWorkflow
		if reg.kube.Get(ctx, name, &w) == nil && w.UID == by.UID {
			who, approved = w.Status.RequestedBy, approvals(&w)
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
			all = append(all, fmt.Sprintf("%s (step %s)", cmp.Or(x.ApprovedBy, "unknown user"), x.Name))
		}
	}
	return all
}
