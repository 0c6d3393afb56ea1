package requester

import (
	"cmp"
	"log/slog"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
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
	if was == nil || is == nil || was.GetGeneration() != is.GetGeneration() {
		t.reportRequests(cmp.Or(is, was), actionsOf(was, is))
	}
	if is == nil {
		t.users.unstored.Remove(memoryKey(was, keyCreated)) // a user can take the name now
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
	was, finished := observedRecord(o)
	if finished || was.Metadata.Generation >= o.GetGeneration() {
		return
	}

	is := recordOf(o)
	actions := controlActions(was, is)
	switch {
	case was.Metadata.Generation == 0:
		actions = actionsOf(nil, o)
	case o.GetDeletionTimestamp() != nil:
		actions = append(actions, action{reason: reasonDeleted})
	case actions == nil:
		actions = []action{{reasonChanged, "no controller was leading", is.changeKey()}}
	}
	t.reportRequests(o, actions)
}

// observedRecord returns the version of an object on which the last leader acted.
func observedRecord(o client.Object) (r *record, finished bool) {
	r = recordOf(o)
	awaited := ""
	r.Metadata.Generation = observedGeneration(o)
	switch o := o.(type) {
	case *v1alpha1.ChaosExperiment:
		r.Spec.Abort = o.Status.AbortedBy != ""
		finished = lifecycle.Finished(o.Status.Phase)
	case *v1alpha1.ChaosWorkflow:
		r.Spec.Abort = false
		finished = o.Status.Phase.Over()
		if _, last := lifecycle.StepsStarted(o); last != nil && last.State == v1alpha1.StepRunning {
			awaited = last.Name
		}
	case *v1alpha1.InstanceResize:
		r.Spec.Abort = false
		finished = lifecycle.ResizeFinished(o.Status.Phase)
		awaited = o.Status.Next
	case *v1alpha1.MooringConfig:
		r.Spec.Chaos.Halt = o.Status.HaltedBy != ""
	}

	r.Spec.Approved = slices.DeleteFunc(r.Spec.Approved, func(name string) bool { return name == awaited })
	return r, finished
}

// observedGeneration also reads the conditions, because schedules and some stored objects have it only there.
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

func (t *Trail) reportRequests(o client.Object, actions []action) {
	for _, a := range actions {
		who := t.users.user(o, a.key)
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

// LogExpansion logs the expansion of a volume, which has an event of its own. If it was requested, its user is the one
// who set spec.volume.size.
func (t *Trail) LogExpansion(p *v1alpha1.DatabasePolicy, requested bool, detail string) {
	who := Automatic
	if requested {
		who = t.users.user(p, recordOf(p).volumeKey())
	}
	t.writeLog(p, "ExpandingVolume", who, detail)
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
