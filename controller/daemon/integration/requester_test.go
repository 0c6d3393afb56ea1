package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestRequesterIsRecorded(t *testing.T) {
	w := newWorld(t)
	e := w.unwritten()
	w.submit("bob", nil, e) // as in an export
	w.submit("alice", nil, e)
	require.NoError(t, w.kube.Create(t.Context(), e))
	w.chaos("lag")
	require.Equal(t, "alice", w.lag().Status.RequestedBy)
}

func TestStepApproverIsRecorded(t *testing.T) {
	w := newWorld(t)
	o := &v1alpha1.ChaosWorkflow{
		ObjectMeta: metav1.ObjectMeta{
			Namespace:         "db",
			Name:              "payday",
			UID:               "wwwwwwww",
			Generation:        1,
			CreationTimestamp: metav1.NewTime(w.clock),
		},
		Spec: v1alpha1.ChaosWorkflowSpec{
			Steps: []v1alpha1.WorkflowStep{{Name: "look", Approval: &v1alpha1.Approval{Question: "Well?"}}},
		},
	}
	require.NoError(t, w.kube.Create(t.Context(), o))
	turn := func() {
		_, err := w.r.reconcile(t.Context(), key{kindWorkflow, "db", "payday"})
		require.NoError(t, err)
		require.NoError(t, w.kube.Get(t.Context(), client.ObjectKeyFromObject(o), o))
	}
	turn()
	after := o.DeepCopy()
	after.Spec.Approved = []string{"look"}
	w.submit("alice", o, after)
	w.update(after)
	turn()
	require.Equal(t, "alice", o.Status.Steps[0].ApprovedBy)
}

func TestReportsNameWorkflowRequesterAndApprover(t *testing.T) {
	for name, c := range map[string]struct {
		webhook        bool
		by, approvedBy string
	}{
		"with the webhook": {true, "ChaosWorkflow payday of alice", "alice (step look)"},
		"without it":       {false, "ChaosWorkflow payday", "unknown user (step look)"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.workflow([]v1alpha1.WorkflowStep{
				{Name: "look", Approval: &v1alpha1.Approval{Question: "Well?"}}, {Name: "go", Run: []string{"slow"}},
			})
			o := w.payday()
			if c.webhook {
				w.submit("alice", nil, o)
			}

			turn := func() {
				_, err := w.r.reconcile(t.Context(), key{kindWorkflow, "db", "payday"})
				require.NoError(t, err)
			}
			turn()
			after := w.payday()
			after.Spec.Approved = []string{"look"}
			if c.webhook {
				w.submit("alice", o, after)
			}

			w.update(after)
			w.march()
			e := w.born()["payday.go.slow"]
			e.UID = experimentUID
			w.update(e)
			w.chaos(e.Name)
			e = w.born()["payday.go.slow"]
			require.Equal(t, c.by, e.Status.RequestedBy)
			require.Equal(t, []string{c.approvedBy}, e.Status.ApprovedBy)
		})
	}
}

func TestLastScheduleEditorIsTheRequester(t *testing.T) {
	w := newWorld(t)
	w.drills()
	s, _, _ := w.drill()
	w.submit("alice", nil, s)
	s, _, _ = w.drill()
	require.Equal(t, "alice", s.Status.RequestedBy)
	reschedule := func(s *v1alpha1.ChaosSchedule) { s.Spec.Schedule = "5 * * * *" }
	attemptAs(w, "carol", s, reschedule)
	changeAs(w, "bob", s, reschedule)
	w.drill()
	w.after(time.Hour + 5*time.Minute)
	_, own, _ := w.drill()
	require.Len(t, own, 1)
	own[0].UID = experimentUID
	w.update(&own[0])
	w.chaos(own[0].Name)
	require.Equal(t, "ChaosSchedule nightly of bob", w.born()[own[0].Name].Status.RequestedBy)
}

func TestEarlyStepApproverSurvivesFailover(t *testing.T) {
	w := newWorld(t)
	rest := crdtypes.Duration("1m")
	w.workflow([]v1alpha1.WorkflowStep{{Name: "rest", Pause: &rest}, {Name: "look", Approval: &v1alpha1.Approval{Question: "Well?"}}})
	o, _ := w.march()
	after := o.DeepCopy()
	after.Spec.Approved = []string{"look"}
	w.submit("alice", o, after)
	w.update(after)
	w.march()
	w.fresh()
	w.after(2 * time.Minute)
	o, _ = w.march()
	require.Equal(t, v1alpha1.WorkflowSucceeded, o.Status.Phase)
	require.Equal(t, "alice", o.Status.Steps[1].ApprovedBy)
}
