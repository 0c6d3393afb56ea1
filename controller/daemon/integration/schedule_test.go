package integration

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/report"
)

// drills makes a schedule at noon, which is when the clock of a world begins.
func (w *world) drills(change ...func(*v1alpha1.ChaosScheduleSpec)) {
	w.Helper()
	s := &v1alpha1.ChaosSchedule{
		ObjectMeta: metav1.ObjectMeta{
			Namespace:         "db",
			Name:              "nightly",
			UID:               "ssssssss",
			Generation:        1,
			CreationTimestamp: metav1.NewTime(w.clock),
		},
		Spec: v1alpha1.ChaosScheduleSpec{
			Schedule: "0 * * * *", TimeZone: "UTC",
			Experiment: &v1alpha1.ChaosExperimentSpec{
				Target:   v1alpha1.ChaosTarget{Policy: "pg", Role: v1alpha1.Replica},
				Fault:    v1alpha1.Fault{Freeze: &v1alpha1.Freeze{}},
				Duration: metav1.Duration{Duration: time.Minute},
			},
		},
	}
	for _, c := range change {
		c(&s.Spec)
	}
	require.NoError(w, w.kube.Create(w.Context(), s))
}

// drill gives the schedule a turn, and returns it with its experiments.
func (w *world) drill() (*v1alpha1.ChaosSchedule, []v1alpha1.ChaosExperiment, time.Duration) {
	w.Helper()
	after, err := w.r.reconcile(w.Context(), key{kindSchedule, "db", "nightly"})
	require.NoError(w, err)
	var s v1alpha1.ChaosSchedule
	require.NoError(w, w.kube.Get(w.Context(), types.NamespacedName{Namespace: "db", Name: "nightly"}, &s))
	var all v1alpha1.ChaosExperimentList
	require.NoError(w, w.kube.List(w.Context(), &all))
	own := slices.DeleteFunc(all.Items, func(e v1alpha1.ChaosExperiment) bool { return !metav1.IsControlledBy(&e, &s) })
	return &s, own, after
}

// over ends an experiment.
func (w *world) over(e *v1alpha1.ChaosExperiment) {
	w.Helper()
	before := e.DeepCopy()
	e.Status.Phase = v1alpha1.ExperimentRecovered
	e.Status.Verdict = &v1alpha1.ExperimentVerdict{Outcome: v1alpha1.OutcomeUndisturbed}
	require.NoError(w, w.kube.Status().Patch(w.Context(), e, client.MergeFrom(before)))
}

func TestAScheduleCreatesOneExperimentEachTime(t *testing.T) {
	w := newWorld(t)
	w.drills()
	s, own, after := w.drill()
	require.Empty(t, own)
	require.Equal(t, scheduleRecheck, after)
	requireCondition(t, s.Status.Conditions, v1alpha1.Scheduled, metav1.ConditionTrue, reasonWaiting, "2026-03-01T13:00:00Z")

	w.after(time.Hour + 2*time.Second)
	s, own, after = w.drill()
	require.Len(t, own, 1)
	require.Equal(t, "nightly-20260301-1300", own[0].Name)
	require.Equal(t, s.Spec.Experiment.Fault, own[0].Spec.Fault)
	require.Equal(t, own[0].Name, s.Status.LastExperiment)
	require.Equal(t, time.Hour-2*time.Second, after)
	w.fresh()
	_, own, _ = w.drill()
	require.Len(t, own, 1, "another controller makes no second one")

	w.after(time.Hour)
	s, own, _ = w.drill()
	require.Len(t, own, 1)
	requireCondition(t, s.Status.Conditions, v1alpha1.Scheduled, metav1.ConditionTrue, reasonStillRuns, "nightly-20260301-1300")
	w.over(&own[0])
	_, own, _ = w.drill()
	require.Len(t, own, 2, "it was due a moment ago")
}

func TestAScheduleEndsTheExperimentBeforeWhereItIsToReplaceIt(t *testing.T) {
	w := newWorld(t)
	w.drills(func(s *v1alpha1.ChaosScheduleSpec) {
		s.Concurrency = v1alpha1.ConcurrencyReplace
		s.Blackouts = []v1alpha1.Blackout{
			{From: metav1.NewTime(w.clock.Add(2 * time.Hour)), To: metav1.NewTime(w.clock.Add(2*time.Hour + time.Minute))},
		}
	})
	w.after(time.Hour)
	_, own, _ := w.drill()
	require.Len(t, own, 1)
	w.after(time.Hour)
	_, own, _ = w.drill()
	require.False(t, own[0].Spec.Abort, "nothing may take its place yet")
	w.after(time.Minute)
	for range 2 {
		s, own, _ := w.drill()
		require.Len(t, own, 1, "it is not over")
		require.True(t, own[0].Spec.Abort)
		requireCondition(t, s.Status.Conditions, v1alpha1.Scheduled, metav1.ConditionTrue, reasonStillRuns,
			"previous run is aborted: experiment db/nightly-20260301-1300")
	}

	w.over(&own[0])
	_, own, _ = w.drill()
	require.Len(t, own, 2)
	require.False(t, own[1].Spec.Abort)
}

// practised are the workflows of a schedule that runs one of two steps, the oldest first.
func (w *world) practised(s *v1alpha1.ChaosSchedule) (all []*v1alpha1.ChaosWorkflow) {
	w.Helper()
	var list v1alpha1.ChaosWorkflowList
	require.NoError(w, w.kube.List(w.Context(), &list))
	for i := range list.Items {
		if metav1.IsControlledBy(&list.Items[i], s) {
			all = append(all, &list.Items[i])
		}
	}
	return all
}

// practises has the schedule run a workflow that takes up to 16 minutes, a pause of 10 and 16 more.
func practises(s *v1alpha1.ChaosScheduleSpec) {
	rest := crdtypes.Duration("10m")
	s.Experiment = nil
	s.Workflow = &v1alpha1.ChaosWorkflowSpec{
		Experiments: []v1alpha1.WorkflowExperiment{{Name: "slow", Template: "slow", Policy: "pg"}},
		Steps: []v1alpha1.WorkflowStep{
			{Name: "first", Run: []string{"slow"}}, {Name: "rest", Pause: &rest}, {Name: "again", Run: []string{"slow"}},
		},
	}
}

func (w *world) workflowOver(x *v1alpha1.ChaosWorkflow) {
	w.Helper()
	x.Status.Phase = v1alpha1.WorkflowFailed
	require.NoError(w, w.kube.Status().Update(w.Context(), x))
}

func TestAScheduleRunsWorkflowsByTheSameRules(t *testing.T) {
	w := newWorld(t)
	one := int32(1)
	w.drills(practises, func(s *v1alpha1.ChaosScheduleSpec) { s.History = &one })
	w.after(time.Hour)
	s, _, _ := w.drill()
	all := w.practised(s)
	require.Len(t, all, 1)
	require.Equal(t, "nightly-20260301-1300", all[0].Name)
	require.Equal(t, all[0].Name, s.Status.LastExperiment)
	require.Equal(t, s.Spec.Workflow.Steps, all[0].Spec.Steps)

	w.after(time.Hour)
	s, _, _ = w.drill()
	require.Len(t, w.practised(s), 1)
	requireCondition(t, s.Status.Conditions, v1alpha1.Scheduled, metav1.ConditionTrue, reasonStillRuns,
		"is waiting for workflow nightly-20260301-1300 to finish")
	w.workflowOver(all[0])
	s, _, _ = w.drill()
	require.Len(t, w.practised(s), 2)

	s.Spec.Concurrency = v1alpha1.ConcurrencyReplace
	w.update(s)
	w.after(time.Hour)
	s, _, _ = w.drill()
	all = w.practised(s)
	require.Len(t, all, 2)
	require.True(t, all[1].Spec.Abort)
	w.workflowOver(all[1])
	s, _, _ = w.drill()
	all = w.practised(s)
	require.Len(t, all, 2, "the oldest is deleted")
	require.Equal(t, "nightly-20260301-1500", all[1].Name)
	require.False(t, all[1].Spec.Abort)
}

func TestAWorkflowHasToBeOverByTheEndOfItsWindow(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*v1alpha1.ChaosScheduleSpec)
		reason string
		begins int
	}{
		"a window with room": {
			func(s *v1alpha1.ChaosScheduleSpec) { s.Windows = []v1alpha1.Window{{From: "13:00", To: "13:42"}} }, reasonWaiting, 1,
		},
		"a window without": {
			func(s *v1alpha1.ChaosScheduleSpec) { s.Windows = []v1alpha1.Window{{From: "13:00", To: "13:41"}} }, reasonBadSchedule, 0,
		},
		"a blackout soon after": {blackout(10 * time.Minute), reasonBlackout, 0},
		"a blackout much later": {blackout(50 * time.Minute), reasonWaiting, 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.workflow([]v1alpha1.WorkflowStep{{Name: "first", Run: []string{"slow"}}}) // for its templates
			w.drills(practises, c.change)
			w.after(time.Hour)
			s, _, _ := w.drill()
			require.Len(t, w.practised(s), c.begins)
			require.Equal(t, c.reason, s.Status.Conditions[0].Reason, s.Status.Conditions[0].Message)
		})
	}
}

// blackout is one of an hour that begins so long after one o'clock.
func blackout(after time.Duration) func(*v1alpha1.ChaosScheduleSpec) {
	return func(s *v1alpha1.ChaosScheduleSpec) {
		from := time.Date(2026, 3, 1, 13, 0, 0, 0, time.UTC).Add(after)
		s.Blackouts = []v1alpha1.Blackout{{From: metav1.NewTime(from), To: metav1.NewTime(from.Add(time.Hour))}}
	}
}

func TestScheduleSkipsLateRuns(t *testing.T) {
	w := newWorld(t)
	w.drills()
	w.after(26*time.Hour + 6*time.Minute)
	_, own, after := w.drill()
	require.Empty(t, own)
	require.Equal(t, scheduleRecheck, after)
	w.after(56 * time.Minute)
	_, own, _ = w.drill()
	require.Len(t, own, 1, "one, whatever else was missed")
}

func TestASchedulesTimeIsThatOfItsZone(t *testing.T) {
	w := newWorld(t)
	w.drills(func(s *v1alpha1.ChaosScheduleSpec) {
		s.Schedule = "30 2 * * *"
		s.TimeZone = "Europe/Berlin"
	})
	s, _, _ := w.drill()
	require.Equal(t, "2026-03-02T01:30:00Z", s.Status.NextTime.UTC().Format(time.RFC3339))
	w.clock = time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC)
	s, _, _ = w.drill()
	require.Equal(t, "2026-06-02T00:30:00Z", s.Status.NextTime.UTC().Format(time.RFC3339), "in summer")
}

func TestAScheduleThatIsResumedWaitsForItsNextTime(t *testing.T) {
	w := newWorld(t)
	w.drills(func(s *v1alpha1.ChaosScheduleSpec) { s.Suspend = true })
	s, _, _ := w.drill()
	w.after(time.Hour + time.Minute)
	s.Spec.Suspend = false
	s.Generation = 2
	require.NoError(t, w.kube.Update(t.Context(), s))
	_, own, _ := w.drill()
	require.Empty(t, own)
	w.after(time.Hour)
	_, own, _ = w.drill()
	require.Len(t, own, 1)
}

func TestWhenAScheduleCreatesNothing(t *testing.T) {
	noon := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for reason, c := range map[string]struct {
		change func(*v1alpha1.ChaosScheduleSpec)
		says   string
	}{
		lifecycle.ReasonSuspended: {func(s *v1alpha1.ChaosScheduleSpec) { s.Suspend = true }, "the schedule is suspended"},
		reasonBlackout: {func(s *v1alpha1.ChaosScheduleSpec) {
			s.Blackouts = []v1alpha1.Blackout{
				{From: metav1.NewTime(noon), To: metav1.NewTime(noon.Add(2 * time.Hour)), Reason: "closing of the books"},
			}
		}, "closing of the books"},
		reasonBadSchedule: {func(s *v1alpha1.ChaosScheduleSpec) { s.Schedule = "61 * * * *" }, "invalid schedule"},
	} {
		t.Run(reason, func(t *testing.T) {
			w := newWorld(t)
			w.drills(c.change)
			w.after(time.Hour + time.Second)
			s, own, _ := w.drill()
			require.Empty(t, own)
			requireCondition(t, s.Status.Conditions, v1alpha1.Scheduled, metav1.ConditionFalse, reason, c.says)
		})
	}

	for change, says := range map[string]func(*v1alpha1.ChaosScheduleSpec){
		"time zone":   func(s *v1alpha1.ChaosScheduleSpec) { s.TimeZone = "Europe/Atlantis" },
		"no time":     func(s *v1alpha1.ChaosScheduleSpec) { s.Schedule = "0 0 30 2 *" },
		"no duration": func(s *v1alpha1.ChaosScheduleSpec) { late := crdtypes.Duration("soon"); s.StartingDeadline = &late },
	} {
		t.Run(change, func(t *testing.T) {
			w := newWorld(t)
			w.drills(says)
			s, _, _ := w.drill()
			requireCondition(t, s.Status.Conditions, v1alpha1.Scheduled, metav1.ConditionFalse, reasonBadSchedule)
		})
	}

	t.Run("the API server refuses it", func(t *testing.T) {
		w := newWorld(t)
		w.drills()
		w.after(time.Hour)
		w.r.Kube.Client = refusing{w.kube}
		s, own, after := w.drill()
		require.Empty(t, own)
		require.Nil(t, s.Status.LastTime)
		require.LessOrEqual(t, after, maxBackoff, "and it is tried again")
		requireCondition(t, s.Status.Conditions, v1alpha1.Scheduled, metav1.ConditionFalse, reasonNotCreated, "no more experiments")
	})
}

// refusing is an API server that creates nothing.
type refusing struct{ client.Client }

func (refusing) Create(context.Context, client.Object, ...client.CreateOption) error {
	return errors.New("no more experiments")
}

func TestScheduleDeletesOldExperiments(t *testing.T) {
	w := newWorld(t)
	two := int32(2)
	w.drills(func(s *v1alpha1.ChaosScheduleSpec) { s.History = &two })
	foreign := w.experiment()
	w.over(foreign)
	for i := range 5 {
		w.after(time.Hour)
		_, own, _ := w.drill()
		last := &own[len(own)-1]
		require.Equal(t, fmt.Sprintf("nightly-20260301-%d00", 13+i), last.Name)
		w.over(last)
	}

	_, _, _ = w.drill()
	_, own, _ := w.drill()
	require.Len(t, own, 2)
	require.Equal(t, "nightly-20260301-1700", own[1].Name)
	require.NoError(t, w.kube.Get(t.Context(), client.ObjectKeyFromObject(foreign), foreign), "others are left alone")
}

func TestDrillsKeepToTheirWindows(t *testing.T) {
	// What is due at 13:00 waits for the window that opens three minutes later.
	w := newWorld(t)
	hours := crdtypes.Duration("8h")
	w.drills(func(s *v1alpha1.ChaosScheduleSpec) {
		s.Windows = []v1alpha1.Window{{From: "13:03", To: "13:30"}}
		s.Experiment.StartingDeadline = &hours
	})
	w.drill()
	w.after(time.Hour)
	s, own, after := w.drill()
	require.Empty(t, own)
	require.Equal(t, 3*time.Minute, after)
	requireCondition(t, s.Status.Conditions, v1alpha1.Scheduled, metav1.ConditionFalse, reasonOutside, "2026-03-01T13:03:00Z")
	w.after(3 * time.Minute)
	_, own, _ = w.drill()
	require.Len(t, own, 1)
	require.EqualValues(t, "26m0s", *own[0].Spec.StartingDeadline, "it does not wait for others beyond the window")
}

func TestARunStaysUntilItHasItsReport(t *testing.T) {
	w := newWorld(t)
	w.drills(func(s *v1alpha1.ChaosScheduleSpec) { s.History = new(int32) })
	w.after(time.Hour)
	_, own, _ := w.drill()
	require.Len(t, own, 1)
	run := own[0].Name
	w.chaos(run)
	w.after(time.Minute)
	for _, n := range w.agents.nodes {
		for _, f := range n.reply.Faults {
			w.agents.endFault(f, "deadline")
		}
	}

	w.chaos(run)
	_, own, _ = w.drill()
	require.Equal(t, v1alpha1.ExperimentRecovered, own[0].Status.Phase)
	_, own, _ = w.drill()
	require.Len(t, own, 1, "its report is due")
	w.after(report.Watched)
	w.chaos(run)
	require.Len(t, w.reports(), 1)
	w.drill()
	_, own, _ = w.drill()
	require.Empty(t, own)
}

func TestAScheduleOutsideItsWindowsGetsAWarning(t *testing.T) {
	const warning = `no run can start in the next 12 months, because no time of schedule "0 3 * * *"`
	w := newWorld(t)
	w.drills(func(s *v1alpha1.ChaosScheduleSpec) {
		s.Schedule = "0 3 * * *"
		s.Windows = []v1alpha1.Window{{From: "22:00", To: "23:00"}}
	})
	s, _, after := w.drill()
	requireCondition(t, s.Status.Conditions, v1alpha1.Scheduled, metav1.ConditionFalse, "NeverInWindow", warning)
	w.after(after)
	s, own, _ := w.drill()
	require.Empty(t, own)
	requireCondition(t, s.Status.Conditions, v1alpha1.Scheduled, metav1.ConditionFalse, "NeverInWindow", warning)

	review := w.ask(s, nil)
	require.True(t, review.Allowed)
	require.Len(t, review.Warnings, 1)
	require.Contains(t, review.Warnings[0], warning)
	s.Spec.Experiment.Fault = v1alpha1.Fault{PodKill: &v1alpha1.PodKill{}}
	require.False(t, w.ask(s, nil).Allowed, "the warning does not hide a missing permission")
}
