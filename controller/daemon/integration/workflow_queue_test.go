package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/leader"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// busy has an experiment be at work in database cluster "orders". The third instance is one of "ledger",
// which the workflow's experiment "slow" is for.
func busy(t *testing.T, steps ...v1alpha1.WorkflowStep) *world {
	w := twoClusters(t, steps...)
	w.experiment(named("pg-1"), lasts(10*time.Minute))
	w.chaos("lag")
	require.Len(t, w.agents.inForce(), 1)
	return w
}

func twoClusters(t *testing.T, steps ...v1alpha1.WorkflowStep) *world {
	w := newWorld(t)
	mayHitTwo(w)
	p := w.pod(2)
	p.Labels["cluster"] = "ledger"
	w.update(p)
	w.addMember(3) // a replica target needs a recognizable primary
	w.instance(3).Configured = configuredAs(0)
	primary := w.pod(3)
	primary.Labels["cluster"] = "ledger"
	primary.Labels["role"] = "primary"
	w.update(primary)
	w.workflow(steps, func(s *v1alpha1.ChaosWorkflowSpec) { s.Experiments[0].Cluster = "ledger" })
	return w
}

// lagEnds ends the experiment that is at work.
func (w *world) lagEnds() {
	w.Helper()
	w.agents.endFault(w.agents.fault("n1"), "deadline")
	require.Equal(w, v1alpha1.ExperimentRecovered, w.phase("lag"))
}

// requireStepWaits checks that nothing of a step was created for others who are at work.
func (w *world) requireStepWaits(says string) {
	w.Helper()
	o, after := w.march()
	require.Equal(w, waitAgain, after)
	requireCondition(w.T, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, "Running", says)
	require.NotNil(w, o.Status.WaitsSince)
	for name := range w.born() {
		require.NotContains(w, name, "payday.")
	}
}

func hit(names ...string) v1alpha1.WorkflowStep {
	return v1alpha1.WorkflowStep{Name: "hit", Run: names}
}

const lagIsAtWork = `step "hit" waits: experiment "db/lag" is in progress in database cluster "orders"`

func TestStepWaitsForARunningExperiment(t *testing.T) {
	minute := crdtypes.Duration("1m")
	for name, step := range map[string]v1alpha1.WorkflowStep{
		"one experiment": hit("frozen"),
		"with another one whose database cluster is free": hit("slow", "frozen"),
		"with steps in parallel": {Name: "hit", Parallel: []v1alpha1.ParallelStep{
			{Name: "rest", Pause: &minute}, {Name: "one", Run: []string{"slow"}}, {Name: "other", Run: []string{"frozen"}},
		}},
	} {
		t.Run(name, func(t *testing.T) {
			w := busy(t, step)
			for range 3 {
				w.requireStepWaits(lagIsAtWork)
				w.fresh()
				w.after(3 * time.Minute)
			}

			w.lagEnds()
			o, _ := w.march()
			require.Equal(t, w.clock, o.Status.Steps[0].StartedAt.UTC())
			all := w.born()
			delete(all, "lag")
			require.NotEmpty(t, all)
			for name := range all {
				require.Equal(t, v1alpha1.ExperimentActive, w.phase(name))
				w.over(w.born()[name])
			}

			w.after(time.Minute)
			o, _ = w.march()
			require.Equal(t, v1alpha1.WorkflowSucceeded, o.Status.Phase)
			require.Nil(t, o.Status.WaitsSince)
		})
	}
}

func TestAStepWaitsForAResize(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	w.halfDone(k)
	w.workflow([]v1alpha1.WorkflowStep{hit("frozen")})
	w.requireStepWaits(`step "hit" waits: resize "first" is in progress in database cluster "orders"`)
	for range 130 { // it times out and is taken back
		w.after(time.Second)
		w.resizeTurn("first")
	}
	w.march()
	require.Equal(t, v1alpha1.ExperimentActive, w.phase("payday.hit.frozen"))
}

func TestAStepDoesNotWaitForEver(t *testing.T) {
	three := crdtypes.Duration("3m")
	short := crdtypes.Duration("30s")
	for name, c := range map[string]struct {
		timeout *crdtypes.Duration
		limit   time.Duration
	}{
		"without a timeout":                       {nil, faultspec.TurnWithin},
		"with one that has to do for a minute":    {&three, 2 * time.Minute},
		"with one that is too short for anything": {&short, 0},
	} {
		t.Run(name, func(t *testing.T) {
			step := hit("slow", "frozen")
			step.Timeout = c.timeout
			w := busy(t, step, v1alpha1.WorkflowStep{Name: "then", Run: []string{"slow"}})
			if c.limit > 0 {
				w.requireStepWaits(lagIsAtWork)
				w.after(c.limit - time.Second)
				_, after := w.march()
				require.Equal(t, time.Second, after)
				w.after(after)
			}

			o, _ := w.march()
			require.Equal(t, v1alpha1.WorkflowFailed, o.Status.Phase)
			requireCondition(t, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, "Failed",
				`step "hit": could not start within `+c.limit.String()+`: experiment "db/lag" is in progress in database cluster "orders"`)
			require.Len(t, w.born(), 1)
		})
	}
}

// TestStepWaitsOnceWithOlderCRDs is about a cluster that does not keep since when a step waits.
func TestStepWaitsOnceWithOlderCRDs(t *testing.T) {
	w := busy(t, hit("frozen"))
	o, _ := w.march()
	o.Status.WaitsSince = nil
	require.NoError(t, w.kube.Status().Update(t.Context(), o))
	o, _ = w.march()
	requireCondition(t, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, "Failed", `step "hit": could not start`,
		`"db/lag" is in progress`)
	require.Len(t, w.born(), 1)
}

func TestAStepThatWaitsCanBeStopped(t *testing.T) {
	t.Run("by abort", func(t *testing.T) {
		w := busy(t, hit("frozen"))
		o, _ := w.march()
		o.Spec.Abort = true
		w.update(o)
		o, _ = w.march()
		require.Equal(t, v1alpha1.WorkflowAborted, o.Status.Phase)
		require.Len(t, w.born(), 1)
	})
	t.Run("by suspend, and has all of its time afterwards", func(t *testing.T) {
		w := busy(t, hit("frozen"))
		o, _ := w.march()
		w.after(9 * time.Minute)
		o.Spec.Suspend = true
		w.update(o)
		o, _ = w.march()
		require.Equal(t, v1alpha1.WorkflowSuspended, o.Status.Phase)
		o.Spec.Suspend = false
		w.update(o)
		w.requireStepWaits(lagIsAtWork)
		w.after(9 * time.Minute)
		w.requireStepWaits(lagIsAtWork)
	})
	t.Run("by the kill switch", func(t *testing.T) {
		w := busy(t, hit("frozen"))
		w.march()
		w.configured(v1alpha1.ChaosConfig{Halt: true})
		w.lagEnds()
		o, _ := w.march()
		require.Equal(t, v1alpha1.WorkflowSuspended, o.Status.Phase, "nothing begins before the switch has its turn")
		w.config()
		o, _ = w.march()
		require.Equal(t, v1alpha1.WorkflowAborted, o.Status.Phase)
		require.Len(t, w.born(), 1)
	})
	t.Run("by days without a controller", func(t *testing.T) {
		w := busy(t, hit("frozen"))
		w.march()
		w.lagEnds()
		returns(w, weekend)
		o, _ := w.march()
		requireCondition(t, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, leader.ReasonTooLate, `step "hit"`,
			"if you still need it")
		require.Len(t, w.born(), 1)
	})
}

// TestStepFailsAfterLosingARace has an experiment begin between the last look of a workflow and the
// first turn of its own.
func TestStepFailsAfterLosingARace(t *testing.T) {
	w := twoClusters(t, hit("frozen"))
	w.march()
	w.experiment(named("pg-1"), lasts(10*time.Minute))
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentRefused, w.phase("payday.hit.frozen"))
	o, _ := w.march()
	requireCondition(t, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, "Failed", `"db/lag" is in progress`)
}

// TestOfTwoStepsOneBegins has two drills find everything free at the same moment.
func TestOfTwoStepsOneBegins(t *testing.T) {
	one := int32(1)
	for name, c := range map[string]struct {
		first, second v1alpha1.WorkflowStep
		config        v1alpha1.ChaosConfig
		says          string
	}{
		"in the same database clusters": {
			hit("slow", "frozen"), hit("frozen", "slow"), v1alpha1.ChaosConfig{}, "is also waiting for database cluster",
		},
		"in the last place": {
			hit("slow"), hit("frozen"), v1alpha1.ChaosConfig{MaxActive: &one}, "and 1 others are ahead in the queue",
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := twoClusters(t, c.first)
			w.configured(c.config)
			other := w.payday()
			other.Name = "other"
			other.UID = "vvvvvvvv"
			other.ResourceVersion = ""
			other.Spec.Steps = []v1alpha1.WorkflowStep{c.second}
			require.NoError(t, w.kube.Create(t.Context(), other))
			turn := func(name string) time.Duration {
				after, err := w.r.reconcile(t.Context(), key{kindWorkflow, "db", name})
				require.NoError(t, err)
				return after
			}
			waits := func(says string) {
				require.Equal(t, waitAgain, turn("other"))
				require.NoError(t, w.kube.Get(t.Context(), client.ObjectKeyFromObject(other), other))
				requireCondition(t, other.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, "Running",
					`step "hit" waits`, says)
			}
			require.Equal(t, atOnce, turn("payday"))
			require.Empty(t, w.born())
			waits(c.says)
			turn("payday")
			require.Len(t, w.born(), len(c.first.Run))
			w.fresh()
			waits(c.says)
			for name := range w.born() {
				require.Equal(t, v1alpha1.ExperimentActive, w.phase(name))
			}

			waits("in progress")
			for _, e := range w.born() {
				w.over(e)
			}
			require.Equal(t, atOnce, turn("other"))
		})
	}
}

// TestClaimExpires is about a workflow that is gone before it has created anything.
func TestClaimExpires(t *testing.T) {
	w := twoClusters(t, hit("frozen"))
	_, err := w.r.reconcile(t.Context(), key{kindWorkflow, "db", "payday"})
	require.NoError(t, err)
	again := w.payday()
	require.NoError(t, w.kube.Delete(t.Context(), w.payday()))
	again.UID = "wwwwwww2"
	again.ResourceVersion = ""
	again.Status = v1alpha1.ChaosWorkflowStatus{}
	again.Annotations = nil
	require.NoError(t, w.kube.Create(t.Context(), again))
	w.requireStepWaits("is ahead in the queue")
	w.after(lifecycle.StartGrace + time.Second)
	w.march()
	require.Equal(t, v1alpha1.ExperimentActive, w.phase("payday.hit.frozen"))
}

func TestAStepThatWaitsRunsNoTemplateThatWasChangedMeanwhile(t *testing.T) {
	w := busy(t, hit("frozen"))
	w.requireStepWaits(lagIsAtWork)
	var template v1alpha1.ChaosTemplate
	require.NoError(t, w.kube.Get(t.Context(), client.ObjectKey{Namespace: "db", Name: "frozen"}, &template))
	template.Generation++
	w.update(&template)
	o, _ := w.march()
	requireCondition(t, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, "Failed",
		`"frozen" changed after the workflow started`)
}

func TestAStepDoesNotWaitForItself(t *testing.T) {
	one := int32(1)
	minute := crdtypes.Duration("1m")
	for limit, c := range map[string]v1alpha1.ChaosConfig{"maxActive": {MaxActive: &one}, "maxPerHour": {MaxPerHour: &one}} {
		says := "2 experiments must start together, but spec.chaos." + limit
		t.Run(limit, func(t *testing.T) {
			w := busy(t, v1alpha1.WorkflowStep{Name: "rest", Pause: &minute}, hit("slow", "frozen"))
			w.configured(c)
			o, _ := w.march()
			requireCondition(t, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, "Failed",
				`not started: step "hit"`, says)
			require.Empty(t, o.Status.Steps)
		})
		t.Run(limit+" that was set meanwhile", func(t *testing.T) {
			w := busy(t, v1alpha1.WorkflowStep{Name: "rest", Pause: &minute}, hit("slow", "frozen"))
			w.march()
			w.configured(c)
			w.after(time.Minute)
			o, _ := w.march()
			requireCondition(t, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, "Failed", says)
			require.Len(t, w.born(), 1)
		})
	}
}

func TestStepWaitsForSlotsForAllItsExperiments(t *testing.T) {
	two := int32(2)
	w := busy(t, hit("slow", "slower"))
	o := w.payday()
	o.Spec.Experiments[1] = o.Spec.Experiments[0]
	o.Spec.Experiments[1].Name = "slower"
	w.update(o)
	w.configured(v1alpha1.ChaosConfig{MaxActive: &two})
	w.requireStepWaits("1 experiments are in progress, and 2 must start together: spec.chaos.maxActive of MooringConfig allows 2")
	w.lagEnds()
	w.march()
	require.Len(t, w.born(), 3)
}

// TestWorkflowResolvesItsTargets is for policies of several database clusters, of which one is hit by lot.
func TestWorkflowResolvesItsTargets(t *testing.T) {
	waited := 0
	for _, step := range []string{"a", "b", "c", "d", "e", "f", "g", "h"} {
		w := busy(t, v1alpha1.WorkflowStep{Name: step, Run: []string{"slow"}})
		o := w.payday()
		o.Spec.Experiments[0].Cluster = ""
		w.update(o)
		if _, after := w.march(); after == waitAgain {
			waited++
			w.lagEnds()
			w.march()
		}
		require.Equal(t, v1alpha1.ExperimentActive, w.phase("payday."+step+".slow"))
	}

	require.NotZero(t, waited)
	require.Less(t, waited, 8)
}

func TestOfTwoStepsOneBreaksAWholeNode(t *testing.T) {
	w := nodeWorld(t)
	mayHitTwo(w)
	p := w.pod(2)
	p.Labels["cluster"] = "ledger"
	w.update(p)
	w.workflow([]v1alpha1.WorkflowStep{hit("slow")}, func(s *v1alpha1.ChaosWorkflowSpec) { s.Experiments[0].Cluster = "ledger" })
	for _, name := range []string{"slow", "frozen"} {
		var template v1alpha1.ChaosTemplate
		require.NoError(t, w.kube.Get(t.Context(), client.ObjectKey{Namespace: "db", Name: name}, &template))
		template.Spec.Experiment.Fault = restart()
		w.update(&template)
	}

	other := w.payday()
	other.Name = "other"
	other.UID = "vvvvvvvv"
	other.ResourceVersion = ""
	other.Spec.Steps = []v1alpha1.WorkflowStep{hit("frozen")}
	require.NoError(t, w.kube.Create(t.Context(), other))
	for _, c := range []struct {
		name  string
		after time.Duration
	}{{"payday", atOnce}, {"other", waitAgain}} {
		after, err := w.r.reconcile(t.Context(), key{kindWorkflow, "db", c.name})
		require.NoError(t, err)
		require.Equal(t, c.after, after, c.name)
	}

	require.NoError(t, w.kube.Get(t.Context(), client.ObjectKeyFromObject(other), other))
	requireCondition(t, other.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, "Running",
		"is also waiting to run a node fault and is ahead in the queue")
}
