package integration

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

func testCanary() *v1alpha1.Canary {
	return &v1alpha1.Canary{
		Service: "pg-rw", SecretRef: v1alpha1.SecretReference{Name: "login"},
		Objectives: &v1alpha1.Objectives{MaxLostCommits: new(int64(0))},
	}
}

func withCanary(e *v1alpha1.ChaosExperiment) { e.Spec.Canary = testCanary() }

func canaryPod() *corev1.Pod {
	return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Namespace: "mooring-system", Name: "canary", Labels: map[string]string{"app.kubernetes.io/name": "mooring-canary"},
	}}
}

// canaryWorld has the canary's Service, and a canary pod that is not ready.
func canaryWorld(t *testing.T) *world {
	w := newWorld(t)
	require.NoError(t, w.kube.Create(t.Context(), &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "pg-rw"}}))
	require.NoError(t, w.kube.Create(t.Context(), canaryPod()))
	return w
}

func (w *world) canaryReports(name string, s v1alpha1.CanaryStatus) {
	w.Helper()
	e := w.born()[name]
	before := e.DeepCopy()
	e.Status.Canary = &s
	require.NoError(w, w.kube.Status().Patch(w.Context(), e, client.MergeFrom(before)))
}

func lostCommits(n int64) v1alpha1.CanaryStatus {
	return v1alpha1.CanaryStatus{
		Phase: v1alpha1.CanaryCompleted, LostCommits: &v1alpha1.LostCommits{Count: n, Replication: v1alpha1.ReplicationSynchronous},
		Downtime: &v1alpha1.WriteDowntime{Total: metav1.Duration{Duration: 9 * time.Second}},
	}
}

// runWithCanary runs an experiment until its report would be due without a canary.
func (w *world) runWithCanary(name string) {
	w.chaos(name)
	w.canaryReports(name, v1alpha1.CanaryStatus{Phase: v1alpha1.CanaryWriting})
	w.chaos(name)
	w.agents.remember = past(w.clock, w.clock.Add(80*time.Second))
	w.after(time.Minute)
	for _, n := range w.agents.nodes {
		for _, f := range n.reply.Faults {
			f.Hits = 7
			w.agents.endFault(f, "deadline")
		}
	}

	w.chaos(name)
	require.Equal(w, v1alpha1.ExperimentRecovered, w.born()[name].Status.Phase)
	w.after(report.Watched)
}

func TestFaultWaitsForTheCanary(t *testing.T) {
	w := canaryWorld(t)
	w.experiment(withCanary)
	w.chaos("lag")
	w.after(2 * time.Minute)
	w.fresh()
	require.Positive(t, w.chaos("lag"))
	require.Empty(t, w.agents.inForce())
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.CanaryReady, metav1.ConditionFalse, "Starting")

	w.canaryReports("lag", v1alpha1.CanaryStatus{Phase: v1alpha1.CanaryWriting})
	w.chaos("lag")
	require.Len(t, w.agents.inForce(), 1)
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.CanaryReady, metav1.ConditionTrue, "Writing")
	require.Equal(t, v1alpha1.CanaryWriting, w.lag().Status.Canary.Phase)
}

func TestCanaryRejections(t *testing.T) {
	uninstall := func(w *world) { require.NoError(w, w.kube.Delete(w.Context(), canaryPod())) }
	for name, c := range map[string]struct {
		spec            change
		before, started func(*world)
		reason, message string
	}{
		"silent":                 {reason: "CanaryTimeout", message: "logs of Deployment"},
		"not installed":          {before: uninstall, reason: "CanaryNotInstalled", message: "install --canary"},
		"dry run, not installed": {spec: dryRun, before: uninstall, reason: "CanaryNotInstalled"},
		"dry run, not ready":     {spec: dryRun, reason: "CanaryNotReady"},
		"no Service":             {spec: func(e *v1alpha1.ChaosExperiment) { e.Spec.Canary.Service = "x" }, reason: "CanaryService"},
		"failed": {reason: "CanaryFailed", message: "wrong password", started: func(w *world) {
			w.canaryReports("lag", v1alpha1.CanaryStatus{Phase: v1alpha1.CanaryFailed, Message: "wrong password"})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			w := canaryWorld(t)
			changes := []change{withCanary}
			if c.spec != nil {
				changes = append(changes, c.spec)
			}
			if c.before != nil {
				c.before(w)
			}

			w.experiment(changes...)
			w.chaos("lag")
			if c.started != nil {
				c.started(w)
			}

			w.after(faultspec.CanaryStartWithin)
			w.chaos("lag")
			require.Equal(t, v1alpha1.ExperimentRefused, w.lag().Status.Phase)
			requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, c.reason, c.message)
			require.Empty(t, w.agents.inForce())
		})
	}
}

func TestVerdictWaitsForTheCanary(t *testing.T) {
	w := canaryWorld(t)
	w.experiment(withCanary)
	w.runWithCanary("lag")
	w.fresh()
	left := w.chaos("lag")
	require.Equal(t, faultspec.CanaryResultWithin(testCanary())-report.Watched, left)
	require.Nil(t, w.lag().Status.Verdict)

	w.after(left)
	w.chaos("lag")
	v := w.lag().Status.Verdict
	require.Equal(t, v1alpha1.OutcomeUnknown, v.Outcome)
	require.Equal(t, v1alpha1.ObjectiveUnknown, v.Objectives[0].Result)
}

func TestStaleCacheDoesNotOverwriteTheCanary(t *testing.T) {
	w := canaryWorld(t)
	w.experiment(withCanary)
	stale := w.lag()
	w.canaryReports("lag", v1alpha1.CanaryStatus{Phase: v1alpha1.CanaryWriting})
	w.hooks.Get = func(ctx context.Context, c client.WithWatch, k client.ObjectKey, o client.Object, opts ...client.GetOption) error {
		if e, ok := o.(*v1alpha1.ChaosExperiment); ok {
			stale.DeepCopyInto(e)
			return nil
		}
		return c.Get(ctx, k, o, opts...)
	}
	_, err := w.r.reconcile(t.Context(), key{kindChaos, "db", "lag"})
	require.True(t, apierrors.IsConflict(err), err)
	w.hooks.Get = nil
	require.Equal(t, v1alpha1.CanaryWriting, w.lag().Status.Canary.Phase)
}

func TestWorkflowStepNeedsAPassedCanary(t *testing.T) {
	const name = "payday.first.slow"
	for result, status := range map[v1alpha1.CanaryResult]v1alpha1.CanaryStatus{
		v1alpha1.CanaryResultPassed: lostCommits(0), v1alpha1.CanaryResultFailed: lostCommits(3),
		v1alpha1.CanaryResultUnknown: {Phase: v1alpha1.CanaryFailed},
	} {
		t.Run(string(result), func(t *testing.T) {
			w := canaryWorld(t)
			w.workflow([]v1alpha1.WorkflowStep{{Name: "first", Run: []string{"slow"}}}, func(s *v1alpha1.ChaosWorkflowSpec) {
				s.Experiments[0].Canary = testCanary()
				s.Rights = &v1alpha1.WorkflowRights{GetSecrets: []string{"login"}}
			})
			w.march()
			w.runWithCanary(name)
			w.after(faultspec.VerdictWithin)
			o, _ := w.march()
			require.Equal(t, v1alpha1.StepRunning, o.Status.Steps[0].State)
			w.canaryReports(name, status)
			w.chaos(name)
			o, _ = w.march()
			require.Equal(t, result, o.Status.Steps[0].Experiments[0].Canary)
			require.Equal(t, result == v1alpha1.CanaryResultPassed, o.Status.Steps[0].State == v1alpha1.StepDone)
			require.True(t, o.Status.Phase.Over())
		})
	}
}

func TestCanaryRequiresPermissionToGetItsSecret(t *testing.T) {
	w := canaryWorld(t)
	e := w.unwritten(withCanary)
	require.Contains(t, w.ask(e, nil).Result.Message, `Secret "login", and alice has no permission`)
	require.True(t, w.ask(e, nil, func(q *admissionv1.AdmissionRequest) { q.UserInfo.Username = "root" }).Allowed)

	w.workflow([]v1alpha1.WorkflowStep{{Name: "first", Run: []string{"slow"}}}, func(s *v1alpha1.ChaosWorkflowSpec) {
		s.Experiments[0].Canary = testCanary()
	})
	o, _ := w.march()
	requireCondition(t, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, "Failed", "rights.getSecrets")
}

func TestScheduleWaitsForThePreviousCanary(t *testing.T) {
	w := canaryWorld(t)
	w.drills(func(s *v1alpha1.ChaosScheduleSpec) {
		s.Schedule = "*/2 * * * *"
		s.Experiment.Canary = testCanary()
	})
	w.after(2 * time.Minute)
	_, own, _ := w.drill()
	require.Equal(t, testCanary(), own[0].Spec.Canary)
	w.runWithCanary(own[0].Name)
	_, own, _ = w.drill()
	require.Len(t, own, 1)
	w.canaryReports(own[0].Name, lostCommits(0))
	_, own, _ = w.drill()
	require.Len(t, own, 2)
}

func TestFaultWaitsForAnEarlierCanary(t *testing.T) {
	w := canaryWorld(t)
	w.experiment(withCanary)
	w.runWithCanary("lag")
	w.experiment(func(e *v1alpha1.ChaosExperiment) {
		e.Name = "next"
		e.UID = "next"
		e.Spec.StartingDeadline = new(crdtypes.Duration("1h"))
	})
	w.fresh()
	w.chaos("next")
	requireCondition(t, w.born()["next"].Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, "ClusterBusy")

	w.canaryReports("lag", lostCommits(0))
	w.chaos("next")
	require.Equal(t, v1alpha1.ExperimentActive, w.born()["next"].Status.Phase)
}
