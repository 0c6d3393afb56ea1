package requester

import (
	"cmp"
	"log/slog"
	"reflect"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/internal/kube"
	"github.com/mooring-dev/mooring/controller/internal/lifecycle"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// Trail reports each stored action with an event and a log line. It never waits for the API server.
type Trail struct {
	kube  *kube.Client
	users *Registry
	log   *slog.Logger
}

// NewTrail returns a Trail.
func NewTrail(users *Registry, log *slog.Logger) *Trail {
	return &Trail{kube: users.kube, users: users, log: log}
}

// Observe reports a watch event of a Mooring object. was is nil for a creation, and is is nil for a deletion.
func (t *Trail) Observe(was, is client.Object) {
	if was != nil && is != nil && was.GetUID() != is.GetUID() { // the object was replaced while the watch was down
		t.Observe(was, nil)
		was = nil
	}
	if from, to := generations(was, is); from != to {
		t.reportRequests(cmp.Or(is, was), actionsOf(was, is), from, to)
		remaining := controlsOf(is).approvals
		for name, n := range controlsOf(was).approvals {
			if remaining[name] != n { // other users must not restore a withdrawn approval
				t.users.forget(ApprovalKey(was, name), from)
			}
		}
	}
	if is == nil {
		t.users.forget(nameKey(was), was.GetGeneration()) // a user can take the name now
	}
	switch is := is.(type) {
	case *v1alpha1.ChaosExperiment:
		if was, ok := was.(*v1alpha1.ChaosExperiment); ok {
			t.observeExperiment(was, is)
		}
	case *v1alpha1.InstanceResize:
		if was, ok := was.(*v1alpha1.InstanceResize); ok {
			t.observeResize(was, is)
		}
	}
}

// CatchUp reports what happened to an object while no controller led, as far as its status shows that.
func (t *Trail) CatchUp(o client.Object) {
	was, finished := observedControls(o)
	if finished {
		return
	}
	from, to := observedGeneration(o), o.GetGeneration()
	actions := controlActions(was, o)
	switch {
	case from >= to:
		return
	case from == 0:
		actions = actionsOf(nil, o)
	case o.GetDeletionTimestamp() != nil:
		actions = append(actions, action{reason: reasonDeleted})
	case actions == nil:
		actions = []action{{reasonChanged, "no controller was leading", []string{ChangeKey(o)}}}
	}
	t.reportRequests(o, actions, from, to)
}

// observedControls returns the controls on which the last leader acted.
func observedControls(o client.Object) (c controls, finished bool) {
	c = controlsOf(o)
	switch o := o.(type) {
	case *v1alpha1.ChaosExperiment:
		c.abort, finished = o.Status.AbortedBy != "", lifecycle.Finished(o.Status.Phase)
	case *v1alpha1.ChaosWorkflow:
		c.abort, finished = false, o.Status.Phase.Over()
		if _, last := lifecycle.StepsStarted(o); last != nil && last.State == v1alpha1.StepRunning {
			delete(c.approvals, last.Name)
		}
	case *v1alpha1.InstanceResize:
		c.abort, finished = false, lifecycle.ResizeFinished(o.Status.Phase)
		delete(c.approvals, o.Status.Next)
	case *v1alpha1.MooringConfig:
		c.halt = o.Status.HaltedBy != ""
	}
	return c, finished
}

// observedGeneration also reads the conditions, because schedules and earlier releases record it only there.
func observedGeneration(o client.Object) int64 {
	type status struct {
		ObservedGeneration int64
		Conditions         []metav1.Condition
	}
	s := project[struct{ Status status }](o).Status
	for _, c := range s.Conditions {
		s.ObservedGeneration = max(s.ObservedGeneration, c.ObservedGeneration)
	}
	return s.ObservedGeneration
}

func (t *Trail) reportRequests(o client.Object, actions []action, from, to int64) {
	for _, a := range actions {
		who := t.users.confirm(a, from, to)
		if a.reason == reasonCreated {
			who = t.users.Creator(o)
		}
		t.report(o, a.reason, who, a.detail)
	}
}

func (t *Trail) report(o client.Object, reason, who, detail string) {
	t.writeLog(o, reason, who, detail)
	note := By(who)
	if detail != "" {
		note += ": " + detail
	}
	t.kube.Events.Eventf(o, nil, corev1.EventTypeNormal, reason, "Record", "%s", kube.Clip(note))
}

// LogAutomatic logs an action of the controller that changes no Mooring object and has an event of its own.
func (t *Trail) LogAutomatic(o client.Object, reason, detail string) {
	t.writeLog(o, reason, Automatic, detail)
}

func (t *Trail) writeLog(o client.Object, reason, who, detail string) {
	t.log.Info("action", "component", "trail", "action", reason, "user", cmp.Or(who, Unknown),
		"kind", reflect.TypeOf(o).Elem().Name(), "namespace", o.GetNamespace(), "name", o.GetName(),
		"uid", string(o.GetUID()), "generation", o.GetGeneration(), "detail", detail)
}

// By attributes an action in a message.
func By(who string) string {
	if who == Automatic {
		return "automatically"
	}
	return "by " + cmp.Or(who, Unknown)
}
