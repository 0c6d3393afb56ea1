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

func fourEyesWorld(t *testing.T) *world {
	w := newWorld(t)
	w.changePolicy(func(s *v1alpha1.DatabasePolicySpec) {
		s.Chaos.FourEyes = true
		s.Resize = &v1alpha1.ResizeDefaults{FourEyes: true}
	})
	return w
}

func TestFourEyesResize(t *testing.T) {
	w := fourEyesWorld(t)
	k := newKubelets(w)
	w.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.Approved = []string{"pg-0", "pg-1", "pg-2"} })
	w.submit("alice", nil, w.resized("grow"))
	requireCondition(t, w.turnsOf("grow").Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse,
		reasonApproval, `"alice" is the requester, so another user must approve`)

	again := func(z *v1alpha1.InstanceResize) { z.Spec.Reapproved = append(z.Spec.Reapproved, "pg-1") }
	for _, user := range []string{"", "alice", controllerUser, "system:anonymous"} {
		changeAs(w, user, w.resized("grow"), again)
		require.Equal(t, "pg-1", w.turnsOf("grow").Status.Next, user)
	}
	attemptAs(w, "bob", w.resized("grow"), again)
	w.turnsOf("grow")
	require.Empty(t, k.order)

	w.fresh()
	require.Equal(t, []string{"Normal Approved by bob: pg-1"}, changeAs(w, "bob", w.resized("grow"), again))
	require.Equal(t, "pg-2", w.turnsOf("grow").Status.Next)
	require.Equal(t, []string{"pg-1"}, k.order)
	changeAs(w, "alice", w.resized("grow"), again)
	require.Equal(t, "bob", w.turnsOf("grow").Status.Targets[0].ApprovedBy)
}

func TestFourEyesRejectsWhatNobodyCanApprove(t *testing.T) {
	w := fourEyesWorld(t)
	newKubelets(w)
	w.newResize()
	requireCondition(t, w.turnsOf("grow").Status.Conditions, v1alpha1.ResizeAccepted, metav1.ConditionFalse,
		"FourEyes", "the requester is unknown")
	w.experiment()
	require.Equal(t, v1alpha1.ExperimentRefused, w.phase("lag"))
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, "FourEyes", "ChaosWorkflow")
	w.workflow([]v1alpha1.WorkflowStep{approvedSteps[1], approvedSteps[0]})
	o, _ := w.march()
	require.Contains(t, o.Status.Conditions[0].Message, "add an approval step before")
}

var approvedSteps = []v1alpha1.WorkflowStep{
	{Name: "look", Approval: &v1alpha1.Approval{Question: "Well?"}}, {Name: "go", Run: []string{"slow"}},
}

func TestFourEyesWorkflow(t *testing.T) {
	for _, test := range []struct {
		requester, approver string
		want                v1alpha1.ExperimentPhase
	}{
		{"alice", "bob", v1alpha1.ExperimentActive},
		{"alice", "alice", v1alpha1.ExperimentRefused},
		{"alice", "", v1alpha1.ExperimentRefused},
		{"", "bob", v1alpha1.ExperimentRefused},
		{"ChaosSchedule nightly of alice", "bob", v1alpha1.ExperimentActive},
		{"ChaosSchedule nightly of alice", "alice", v1alpha1.ExperimentRefused},
		{"ChaosSchedule nightly of alice", controllerUser, v1alpha1.ExperimentRefused},
		{"ChaosSchedule nightly", "bob", v1alpha1.ExperimentRefused},
	} {
		w := fourEyesWorld(t)
		// This workflow also reaches its experiment after the approval step has failed.
		w.workflow(approvedSteps, func(s *v1alpha1.ChaosWorkflowSpec) { s.OnFailure = v1alpha1.FailureContinue })
		w.submit(test.requester, nil, w.payday())
		o, _ := w.march()
		changeAs(w, test.approver, o, func(o *v1alpha1.ChaosWorkflow) { o.Spec.Approved = []string{"look"} })

		o, _ = w.march()
		if o.Status.Phase == v1alpha1.WorkflowWaiting {
			w.after(24 * time.Hour)
			w.march()
		}

		e := w.born()["payday.go.slow"]
		e.UID = experimentUID
		e.CreationTimestamp = metav1.NewTime(w.clock)
		w.update(e)
		require.Equal(t, test.want, w.phase(e.Name), test)
		if test.want == v1alpha1.ExperimentRefused {
			requireCondition(t, w.born()[e.Name].Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, "FourEyes")
		}
	}
}

func TestFourEyesCoversNodeFaultsOfOtherPolicies(t *testing.T) {
	w := nodeWorld(t)
	var p v1alpha1.DatabasePolicy
	require.NoError(t, w.kube.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "pg"}, &p))
	p.Spec.Chaos.FourEyes = true
	w.update(&p)
	w.experiment(ofNode(restart()))
	w.chaos("lag")
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, "NotAllowed", "second user")
}

func TestFourEyesAppliesToAResizeThatAlreadyWaits(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	w.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.Suspend = true })
	w.submit("alice", nil, w.resized("grow"))
	z := w.turnsOf("grow")
	w.changePolicy(func(s *v1alpha1.DatabasePolicySpec) { s.Resize = &v1alpha1.ResizeDefaults{FourEyes: true} })
	changeAs(w, "alice", z, func(z *v1alpha1.InstanceResize) { z.Spec.Suspend = false })
	require.Equal(t, "pg-1", w.turnsOf("grow").Status.Next)
	require.Empty(t, k.order)
}

func TestFourEyesProtectsAPrimaryWithAStaleLabel(t *testing.T) {
	w := fourEyesWorld(t)
	k := newKubelets(w)
	w.changePolicy(func(s *v1alpha1.DatabasePolicySpec) { s.Resize.Approval = v1alpha1.ApprovalPrimary })
	primary := w.pod(0)
	primary.Labels["role"] = "replica"
	w.update(primary)
	w.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.Approved = []string{"pg-0", "pg-1", "pg-2"} })
	w.submit("alice", nil, w.resized("grow"))
	require.Equal(t, v1alpha1.ResizeRefused, w.turnsOf("grow").Status.Phase)
	require.Empty(t, k.order)
}

func TestApprovalCoversOnlyWhatWasApproved(t *testing.T) {
	type settings struct{ suspend, ignoreWindows bool }
	for name, test := range map[string]struct {
		approved settings
		later    []settings
		starts   bool
	}{
		"ignoreWindows is set":     {later: []settings{{ignoreWindows: true}}},
		"approved while suspended": {approved: settings{suspend: true}, later: []settings{{}}},
		"ignoreWindows is unset":   {settings{ignoreWindows: true}, []settings{{}}, true},
		"paused and resumed":       {settings{}, []settings{{suspend: true}, {}}, true},
	} {
		for _, user := range []string{"alice", ""} {
			w := fourEyesWorld(t)
			k := newKubelets(w)
			set := func(s settings) func(*v1alpha1.InstanceResize) {
				return func(z *v1alpha1.InstanceResize) {
					z.Spec.Suspend = s.suspend
					z.Spec.IgnoreWindows = s.ignoreWindows
				}
			}
			w.newResize(set(test.approved))
			w.submit("alice", nil, w.resized("grow"))
			changeAs(w, "bob", w.turnsOf("grow"), func(z *v1alpha1.InstanceResize) { z.Spec.Approved = []string{"pg-1"} })
			for _, s := range test.later {
				changeAs(w, user, w.resized("grow"), set(s))
			}

			w.fresh()
			z := w.turnsOf("grow")
			require.Equal(t, test.starts, len(k.order) > 0, name)
			changeAs(w, "bob", z, func(z *v1alpha1.InstanceResize) { z.Spec.Reapproved = []string{"pg-1"} })
			w.turnsOf("grow")
			require.Equal(t, []string{"pg-1"}, k.order, name)
		}
	}
}

func TestUserWhoWidensAResizeCannotApproveIt(t *testing.T) {
	w := fourEyesWorld(t)
	newKubelets(w)
	w.newResize()
	w.submit("alice", nil, w.resized("grow"))
	changeAs(w, "bob", w.resized("grow"), func(z *v1alpha1.InstanceResize) { z.Spec.IgnoreWindows = true })
	changeAs(w, "bob", w.resized("grow"), func(z *v1alpha1.InstanceResize) { z.Spec.Approved = []string{"pg-1"} })
	require.Equal(t, "pg-1", w.turnsOf("grow").Status.Next)
	changeAs(w, "carol", w.resized("grow"), func(z *v1alpha1.InstanceResize) { z.Spec.Reapproved = []string{"pg-1"} })
	require.Equal(t, "pg-2", w.turnsOf("grow").Status.Next)
}

func TestWidenedWorkflowWaitsForANewApproval(t *testing.T) {
	w := fourEyesWorld(t)
	w.workflow([]v1alpha1.WorkflowStep{approvedSteps[0], {Name: "rest", Pause: new(crdtypes.Duration("1m"))}, approvedSteps[1]})
	w.submit("alice", nil, w.payday())
	changeAs(w, "bob", w.payday(), func(o *v1alpha1.ChaosWorkflow) { o.Spec.Approved = []string{"look"} })
	o, _ := w.march()
	require.Equal(t, "1/3", o.Status.Progress)
	changeAs(w, "alice", o, func(o *v1alpha1.ChaosWorkflow) { o.Spec.OnFailure = v1alpha1.FailureContinue })
	w.after(time.Minute)
	for _, user := range []string{"alice", "carol"} {
		o, _ = w.march()
		require.Equal(t, v1alpha1.WorkflowWaiting, o.Status.Phase)
		require.Empty(t, w.born())
		changeAs(w, user, o, func(o *v1alpha1.ChaosWorkflow) { o.Spec.Reapproved = append(o.Spec.Reapproved, "look") })
	}

	o, _ = w.march()
	require.Equal(t, "carol", o.Status.Steps[0].ApprovedBy)
	require.Len(t, w.born(), 1)
}

func TestNamesThatAreOnlyInTheStatusSurviveAnUpgrade(t *testing.T) {
	for widened, next := range map[bool]string{false: "pg-2", true: "pg-1"} {
		w := fourEyesWorld(t)
		newKubelets(w)
		w.newResize()
		w.submit("alice", nil, w.resized("grow"))
		z := w.turnsOf("grow")
		z.Annotations = nil
		z.Spec.Approved = []string{"pg-1"}
		z.Spec.IgnoreWindows = widened
		w.update(z)
		z.Status.Targets[0].ApprovedBy = "bob"
		require.NoError(t, w.kube.Status().Update(t.Context(), z))
		w.fresh()
		require.Equal(t, next, w.turnsOf("grow").Status.Next)
		changeAs(w, "carol", w.resized("grow"), func(z *v1alpha1.InstanceResize) {
			z.Spec.Approved = []string{"pg-0", "pg-1", "pg-2"}
			z.Spec.Reapproved = []string{"pg-1"}
		})
		require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
	}
}
