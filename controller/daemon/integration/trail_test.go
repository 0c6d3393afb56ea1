package integration

import (
	"cmp"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const controllerUser = "system:serviceaccount:mooring-system:mooring-controller"

// submit records the user of a request. An object that the test has already created is stored again.
func (w *world) submit(user string, was, is client.Object) {
	w.stamp(user, was, is)
	if was == nil && is.GetResourceVersion() != "" {
		w.update(is)
	}
}

// stamp applies the patch of the webhook that records users. For the user "", the webhook is unreachable.
func (w *world) stamp(user string, was, is client.Object) {
	if user == "" {
		return
	}

	kind := v1alpha1.GroupVersion().WithKind(reflect.TypeOf(cmp.Or(is, was)).Elem().Name())
	q := &admissionv1.AdmissionRequest{Kind: metav1.GroupVersionKind(kind), Operation: admissionv1.Update}
	q.UserInfo.Username = user
	q.Object.Raw = encode(w, is)
	q.OldObject.Raw = encode(w, was)
	if was == nil {
		q.Operation = admissionv1.Create
		q.OldObject.Raw = nil
	} else if is == nil {
		q.Operation = admissionv1.Delete
		q.Object.Raw = nil
	}

	response := w.r.Users.Review(w.Context(), q)
	require.True(w, response.Allowed)
	if response.Patch != nil {
		var patch []struct{ Value map[string]string }
		require.NoError(w, json.Unmarshal(response.Patch, &patch))
		is.SetAnnotations(patch[0].Value)
	}
}

// attemptAs submits a change that the API server does not store.
func attemptAs[T client.Object](w *world, user string, was T, change func(T)) T {
	is := was.DeepCopyObject().(T)
	change(is)
	is.SetGeneration(was.GetGeneration() + 1)
	w.submit(user, was, is)
	return is
}

// changeAs stores a user's change, and returns the trail's events.
func changeAs[T client.Object](w *world, user string, was T, change func(T)) []string {
	is := attemptAs(w, user, was, change)
	w.update(is)
	return w.trailOf(was, is)
}

func (w *world) trailOf(was, is any) []string {
	w.takeEvents()
	w.r.Observe(was, is)
	return w.takeEvents()
}

func abortExperiment(e *v1alpha1.ChaosExperiment) { e.Spec.Abort = true }

func TestTrailOfAnExperiment(t *testing.T) {
	w := newWorld(t)
	created := w.experiment()
	w.submit("alice", nil, created)
	require.Equal(t, []string{"Normal Created by alice: policy pg"}, w.trailOf(nil, created))
	w.chaos("lag")
	fault := w.lag().Status.Fault
	pod := w.lag().Status.Targets[0].Pod
	require.Equal(t, []string{
		"Warning FaultStarted " + fault + " (ChaosExperiment db/lag), requested by alice",
		"Normal Started by alice: " + fault + " for " + created.Spec.Duration.Duration.String() + " on " + pod,
	}, w.trailOf(created, w.lag()))
	require.Empty(t, w.trailOf(w.lag(), w.lag()))

	require.Equal(t, []string{"Normal AbortRequested by bob"}, changeAs(w, "bob", w.lag(), abortExperiment))
	active := w.lag()
	w.chaos("lag")
	require.Equal(t, "bob", w.lag().Status.AbortedBy)
	require.Equal(t, []string{"Normal FaultEnded " + fault + " (ChaosExperiment db/lag), requested by alice"},
		w.trailOf(active, w.lag()))

	deleting := w.lag()
	deleting.Generation = deleting.Generation + 1
	deleting.DeletionTimestamp = new(metav1.Now())
	w.submit("carol", w.lag(), nil)
	require.Equal(t, []string{"Normal Deleted by carol"}, w.trailOf(w.lag(), deleting))
	require.Empty(t, w.trailOf(deleting, nil))
}

func TestTrailNeverGuessesAUser(t *testing.T) {
	for name, test := range map[string]struct{ earlier, rival, user, want string }{
		"no webhook":                    {want: "by unknown user"},
		"anonymous":                     {user: "system:anonymous", want: "by unknown user"},
		"the controller":                {user: controllerUser, want: "automatically"},
		"concurrent users":              {rival: "bob", user: "alice", want: "by alice"},
		"unseen after a direct call":    {rival: "bob", want: "by unknown user"},
		"a retry":                       {rival: "alice", user: "alice", want: "by alice"},
		"after a failed request":        {earlier: "bob", user: "alice", want: "by alice"},
		"unseen after a failed request": {earlier: "bob", want: "by unknown user"},
	} {
		w := newWorld(t)
		attemptAs(w, test.earlier, w.experiment(), abortExperiment)
		require.Equal(t, []string{"Normal Changed by carol: spec.priority"},
			changeAs(w, "carol", w.lag(), func(e *v1alpha1.ChaosExperiment) { e.Spec.Priority = 3 }))
		attemptAs(w, test.rival, w.lag(), abortExperiment)
		require.Equal(t, []string{"Normal AbortRequested " + test.want}, changeAs(w, test.user, w.lag(), abortExperiment), name)
		require.Equal(t, v1alpha1.ExperimentAborted, w.phase("lag"), name)
	}
}

func TestTrailMarksSafetyStopsAsAutomatic(t *testing.T) {
	w := newWorld(t)
	was := w.experiment()
	e := was.DeepCopy()
	e.Status.Conditions = []metav1.Condition{{Type: v1alpha1.SteadyState, Status: metav1.ConditionFalse, Message: "too slow"}}
	require.Equal(t, []string{"Normal Stopped automatically: too slow"}, w.trailOf(was, e))
}

func TestTrailOfAResize(t *testing.T) {
	w := newWorld(t)
	newKubelets(w)
	w.newResize()
	created := w.resized("grow")
	w.submit(controllerUser, nil, created)
	w.resizeTurn("grow")
	z := w.resized("grow")
	require.Equal(t, []string{"Normal Started automatically: policy pg, memory 2Gi on pg-1, pg-2, pg-0"}, w.trailOf(created, z))
	z.Status.Targets[0].State = crdtypes.TargetRollingBack
	require.Contains(t, w.trailOf(w.resized("grow"), z)[0], "Stopped automatically")
}

func TestNodeFaultLeavesEventsOnAllPods(t *testing.T) {
	w := nodeWorld(t)
	created := w.experiment(ofNode(restart()))
	w.chaos("lag")
	require.Contains(t, w.trailOf(created, w.lag()), "Warning FaultStarted a chaos experiment affects the whole node")
}

func TestTrailOfTheKillSwitch(t *testing.T) {
	w := newWorld(t)
	w.configured(v1alpha1.ChaosConfig{})
	set := func(halt bool) func(*v1alpha1.MooringConfig) {
		return func(c *v1alpha1.MooringConfig) { c.Spec.Chaos.Halt = halt }
	}
	haltedBy := func() string {
		w.config()
		return w.configObject().Status.HaltedBy
	}
	nextLeader := func() []string {
		w.takeEvents()
		w.fresh()
		w.r.Missed(t.Context())()
		return slices.DeleteFunc(w.takeEvents(), func(e string) bool { return strings.Contains(e, "Created") }) // the policy
	}
	require.Equal(t, []string{"Normal HaltRequested by alice"}, changeAs(w, "alice", w.configObject(), set(true)))
	require.Equal(t, "alice", haltedBy())
	require.Empty(t, nextLeader())
	require.Equal(t, "alice", haltedBy())
	require.Equal(t, []string{"Normal HaltLifted by bob"}, changeAs(w, "bob", w.configObject(), set(false)))
	require.Empty(t, haltedBy())

	w.update(attemptAs(w, "", w.configObject(), set(true)))
	require.Equal(t, []string{"Normal HaltRequested by unknown user"}, nextLeader())
	require.Equal(t, "unknown user", haltedBy())
}

func TestUnseenChangeOfAScheduleIsNotBlamedOnItsAuthor(t *testing.T) {
	w := newWorld(t)
	w.drills()
	s, _, _ := w.drill()
	for _, user := range []string{"alice", ""} {
		changeAs(w, user, s, func(s *v1alpha1.ChaosSchedule) { s.Spec.Experiment.Priority++ })
		s, _, _ = w.drill()
		require.Equal(t, user, s.Status.RequestedBy)
	}
}

func TestOwnWritesAreAutomaticWithoutTheWebhook(t *testing.T) {
	w := newWorld(t)
	w.experiment()
	w.halt()
	w.config()
	w.chaos("lag")
	require.Equal(t, "automatic", w.lag().Status.AbortedBy)

	z := &v1alpha1.InstanceResize{ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "reapply"}}
	require.NoError(t, w.r.Kube.Create(t.Context(), z))
	z.Generation = 1
	require.Contains(t, w.trailOf(nil, z)[0], "Created automatically")
	require.NoError(t, w.r.Kube.Delete(t.Context(), z))
	require.Equal(t, []string{"Normal Deleted automatically"}, w.trailOf(z, nil))
	require.Contains(t, w.trailOf(nil, z)[0], "Created by unknown user")
}
