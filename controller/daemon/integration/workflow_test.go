package integration

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// workflow makes a workflow of two experiments, and the templates for them.
func (w *world) workflow(steps []v1alpha1.WorkflowStep, change ...func(*v1alpha1.ChaosWorkflowSpec)) {
	w.Helper()
	for _, name := range []string{"slow", "frozen"} {
		t := &v1alpha1.ChaosTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: name}, Spec: v1alpha1.ChaosTemplateSpec{
			Guidance: v1alpha1.Guidance{Proves: "x", Expect: "x", Emergency: []string{"x"}},
			Experiment: v1alpha1.TemplateExperiment{
				Target:   v1alpha1.TemplateTarget{Role: v1alpha1.Replica},
				Fault:    v1alpha1.Fault{Freeze: &v1alpha1.Freeze{}},
				Duration: metav1.Duration{Duration: time.Minute},
			},
		}}
		require.NoError(w, w.kube.Create(w.Context(), t))
	}

	o := &v1alpha1.ChaosWorkflow{
		ObjectMeta: metav1.ObjectMeta{
			Namespace:         "db",
			Name:              "payday",
			UID:               "wwwwwwww",
			Generation:        1,
			CreationTimestamp: metav1.NewTime(w.clock),
		},
		Spec: v1alpha1.ChaosWorkflowSpec{Steps: steps, OnFailure: v1alpha1.FailureStop, Experiments: []v1alpha1.WorkflowExperiment{
			{Name: "slow", Template: "slow", Policy: "pg"}, {Name: "frozen", Template: "frozen", Policy: "pg", Cluster: "orders"},
		}},
	}
	for _, c := range change {
		c(&o.Spec)
	}
	require.NoError(w, w.kube.Create(w.Context(), o))
}

// march gives the workflow turns until it waits for something, and returns it.
func (w *world) march() (*v1alpha1.ChaosWorkflow, time.Duration) {
	w.Helper()
	for range 20 {
		after, err := w.r.reconcile(w.Context(), key{kindWorkflow, "db", "payday"})
		require.NoError(w, err)
		if after != atOnce {
			return w.payday(), after
		}
		w.fresh() // each turn may be another controller's
	}
	w.Fatal("the workflow goes round and round")
	return nil, 0
}

func (w *world) payday() *v1alpha1.ChaosWorkflow {
	w.Helper()
	var o v1alpha1.ChaosWorkflow
	require.NoError(w, w.kube.Get(w.Context(), types.NamespacedName{Namespace: "db", Name: "payday"}, &o))
	return &o
}

// born are the experiments there are, by name.
func (w *world) born() map[string]*v1alpha1.ChaosExperiment {
	w.Helper()
	var all v1alpha1.ChaosExperimentList
	require.NoError(w, w.kube.List(w.Context(), &all))
	out := map[string]*v1alpha1.ChaosExperiment{}
	for i := range all.Items {
		out[all.Items[i].Name] = &all.Items[i]
	}
	return out
}

func TestAWorkflowTakesItsStepsOneAfterAnother(t *testing.T) {
	w := newWorld(t)
	minute := crdtypes.Duration("1m")
	w.workflow([]v1alpha1.WorkflowStep{
		{Name: "first", Run: []string{"slow"}}, {Name: "rest", Pause: &minute},
		{Name: "look", Approval: &v1alpha1.Approval{Question: "Well?"}},
		{Name: "both", Run: []string{"slow", "frozen"}},
	})
	o, _ := w.march()
	require.Equal(t, v1alpha1.WorkflowRunning, o.Status.Phase)
	all := w.born()
	require.Len(t, all, 1)
	e := all["payday.first.slow"]
	require.Equal(t, "slow", e.Spec.Scenario.Template)
	require.True(t, metav1.IsControlledBy(e, o))
	w.march()
	require.Len(t, w.born(), 1, "nothing begins while one is under way")

	w.over(e)
	o, after := w.march()
	require.Equal(t, time.Minute, after)
	require.Equal(t, "1/4", o.Status.Progress)
	w.after(time.Minute)
	o, after = w.march()
	require.Equal(t, faultspec.ApprovedWithin, after)
	require.Equal(t, v1alpha1.WorkflowWaiting, o.Status.Phase)
	requireCondition(t, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, "Waiting", "look", "Well?")

	o.Spec.Approved = []string{"look"}
	require.NoError(t, w.kube.Update(t.Context(), o))
	w.march()
	all = w.born()
	require.Len(t, all, 3)
	require.Equal(t, "orders", all["payday.both.frozen"].Spec.Target.Cluster)
	w.over(all["payday.both.frozen"])
	o, _ = w.march()
	require.Equal(t, "3/4", o.Status.Progress)
	w.over(all["payday.both.slow"])
	o, _ = w.march()
	require.Equal(t, v1alpha1.WorkflowSucceeded, o.Status.Phase)
	requireCondition(t, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionTrue, "Succeeded", "all 4 steps")
	_, after = w.march()
	require.Zero(t, after)
}

func TestAWorkflowStopsWhereAStepFails(t *testing.T) {
	steps := []v1alpha1.WorkflowStep{{Name: "first", Run: []string{"slow"}}, {Name: "second", Run: []string{"frozen"}}}
	fail := func(w *world, name string) {
		e := w.born()[name]
		before := e.DeepCopy()
		e.Status.Phase = v1alpha1.ExperimentRefused
		e.Status.Conditions = []metav1.Condition{
			kube.Condition(v1alpha1.TargetsResolved, metav1.ConditionFalse, 1, "NoMatch", "nobody is meant"),
		}
		require.NoError(w, w.kube.Status().Patch(w.Context(), e, client.MergeFrom(before)))
	}
	t.Run("by default", func(t *testing.T) {
		w := newWorld(t)
		w.workflow(steps)
		w.march()
		fail(w, "payday.first.slow")
		o, _ := w.march()
		require.Equal(t, v1alpha1.WorkflowFailed, o.Status.Phase)
		requireCondition(t, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, "Failed", `"first"`, "nobody is meant")
		require.Len(t, w.born(), 1)
	})
	t.Run("not where it is to go on", func(t *testing.T) {
		w := newWorld(t)
		w.workflow(steps, func(s *v1alpha1.ChaosWorkflowSpec) { s.OnFailure = v1alpha1.FailureContinue })
		w.march()
		fail(w, "payday.first.slow")
		w.march()
		w.over(w.born()["payday.second.frozen"])
		o, _ := w.march()
		require.Equal(t, v1alpha1.WorkflowFailed, o.Status.Phase, "it has not gone as asked all the same")
		require.Equal(t, "2/2", o.Status.Progress)
	})
	t.Run("when somebody deletes an experiment", func(t *testing.T) {
		w := newWorld(t)
		w.workflow(steps)
		w.march()
		require.NoError(t, w.kube.Delete(t.Context(), w.born()["payday.first.slow"]))
		o, _ := w.march()
		requireCondition(t, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, "Failed", "the experiment was deleted")
		require.Empty(t, w.born())
	})
	t.Run("and takes nobody else's experiment for its own", func(t *testing.T) {
		// The API server lets nobody name a ChaosWorkflow, but anything else with its uid.
		for _, owners := range [][]metav1.OwnerReference{
			nil, {{APIVersion: "v1", Kind: "ConfigMap", Name: "payday", UID: "wwwwwwww", Controller: new(true)}},
		} {
			w := newWorld(t)
			w.workflow(steps)
			w.experiment(func(e *v1alpha1.ChaosExperiment) {
				e.Name = "payday.first.slow"
				e.OwnerReferences = owners
			})
			o, _ := w.march()
			requireCondition(t, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, "Failed",
				"another experiment with this name")
		}
	})
}

func TestWorkflowIsValidatedBeforeItStarts(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*v1alpha1.ChaosWorkflowSpec)
		says   string
	}{
		"no such template": {
			func(s *v1alpha1.ChaosWorkflowSpec) { s.Experiments[1].Template = "frosen" }, `ChaosTemplate "frosen" not found`,
		},
		"no such policy": {func(s *v1alpha1.ChaosWorkflowSpec) { s.Experiments[1].Policy = "my" }, `DatabasePolicy "my" not found`},
		"too long": {
			func(s *v1alpha1.ChaosWorkflowSpec) { d := crdtypes.Duration("1h"); s.Experiments[1].Duration = &d },
			"exceeds spec.chaos.maxDuration of policy",
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.workflow([]v1alpha1.WorkflowStep{{Name: "first", Run: []string{"slow"}}, {Name: "second", Run: []string{"frozen"}}}, c.change)
			w.march()
			w.after(lifecycle.StartGrace + time.Second) // it may have been on its way
			o, _ := w.march()
			requireCondition(t, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, "Failed", "not started: ", c.says)
			require.Empty(t, w.born())
		})
	}

	t.Run("a template that asks", func(t *testing.T) {
		w := newWorld(t)
		w.workflow([]v1alpha1.WorkflowStep{{Name: "first", Run: []string{"slow"}}})
		var tpl v1alpha1.ChaosTemplate
		require.NoError(t, w.kube.Get(t.Context(), types.NamespacedName{Namespace: "db", Name: "slow"}, &tpl))
		tpl.Spec.Ask = []string{"statement"}
		require.NoError(t, w.kube.Update(t.Context(), &tpl))
		o, _ := w.march()
		requireCondition(t, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, "Failed",
			"requires a value for statement")
	})
}

func TestExperimentsThatTakeTooLongAreAborted(t *testing.T) {
	w := newWorld(t)
	limit := crdtypes.Duration("10m")
	w.workflow([]v1alpha1.WorkflowStep{
		{Name: "first", Run: []string{"slow", "frozen"}, Timeout: &limit}, {Name: "second", Run: []string{"slow"}},
	})
	_, after := w.march()
	require.Equal(t, 10*time.Minute, after)
	w.over(w.born()["payday.first.frozen"])
	w.after(after)
	o, _ := w.march()
	require.Equal(t, v1alpha1.WorkflowRunning, o.Status.Phase, "what was begun has to end first")
	e := w.born()["payday.first.slow"]
	require.True(t, e.Spec.Abort)
	require.False(t, o.Spec.Abort)
	e.Status.Phase = v1alpha1.ExperimentAborted
	require.NoError(t, w.kube.Status().Update(t.Context(), e))
	o, _ = w.march()
	requireCondition(t, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, "Failed",
		`step "first": not finished within 10m0s: payday.first.slow is Aborted`)
	require.Len(t, w.born(), 2)
}

func TestStepsInParallelBeginTogether(t *testing.T) {
	rest := crdtypes.Duration("5m")
	short := crdtypes.Duration("1m")
	steps := []v1alpha1.WorkflowStep{
		{Name: "all", Parallel: []v1alpha1.ParallelStep{
			{Name: "break", Run: []string{"slow"}}, {Name: "rest", Pause: &rest},
			{Name: "well", Settled: &v1alpha1.Settled{Policy: "pg", For: &short}},
		}},
		{Name: "then", Run: []string{"frozen"}},
	}
	w := newWorld(t)
	w.workflow(steps)
	o, after := w.march()
	require.Equal(t, settledAgain, after)
	require.Equal(t, "0/2", o.Status.Progress)
	require.Len(t, o.Status.Steps, 4, "each can be seen")
	requireCondition(t, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, "Running", "3 of 3 parallel steps")
	w.over(w.born()["payday.break.slow"])
	w.after(time.Minute)
	_, after = w.march()
	require.Equal(t, 4*time.Minute, after)
	require.Len(t, w.born(), 1, "the next step waits for all")
	w.after(after)
	o, _ = w.march()
	require.Equal(t, "1/2", o.Status.Progress)
	w.over(w.born()["payday.then.frozen"])
	o, _ = w.march()
	require.Equal(t, v1alpha1.WorkflowSucceeded, o.Status.Phase)

	t.Run("and one that fails ends none of the others", func(t *testing.T) {
		w := newWorld(t)
		w.workflow(steps)
		w.march()
		require.NoError(t, w.kube.Delete(t.Context(), w.born()["payday.break.slow"]))
		o, _ := w.march()
		require.Equal(t, v1alpha1.WorkflowRunning, o.Status.Phase)
		w.after(5 * time.Minute)
		o, _ = w.march()
		requireCondition(t, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, "Failed",
			`step "all": break: payday.break.slow is Failed: the experiment was deleted`)
	})
	t.Run("and end together when it is aborted", func(t *testing.T) {
		w := newWorld(t)
		w.workflow(steps)
		o, _ := w.march()
		o.Spec.Abort = true
		w.update(o)
		w.march()
		e := w.born()["payday.break.slow"]
		e.Status.Phase = v1alpha1.ExperimentAborted
		require.NoError(t, w.kube.Status().Update(t.Context(), e))
		o, _ = w.march()
		require.Equal(t, v1alpha1.WorkflowAborted, o.Status.Phase)
	})
}

func TestAWorkflowGivesTemplatesTheirParameters(t *testing.T) {
	w := newWorld(t)
	w.workflow([]v1alpha1.WorkflowStep{{Name: "first", Run: []string{"slow"}}}, func(s *v1alpha1.ChaosWorkflowSpec) {
		s.Experiments[0].Set = map[string]v1alpha1.FaultValue{"statement": "select 2"}
	})
	var template v1alpha1.ChaosTemplate
	require.NoError(t, w.kube.Get(t.Context(), types.NamespacedName{Namespace: "db", Name: "slow"}, &template))
	template.Spec.Ask = []string{"statement"}
	template.Spec.Experiment.Fault = v1alpha1.Fault{
		StatementDelay: &v1alpha1.StatementDelay{Statement: "select 1", Delay: metav1.Duration{Duration: time.Second}},
	}
	w.update(&template)
	w.march()
	require.Equal(t, "select 2", w.born()["payday.first.slow"].Spec.Fault.StatementDelay.Statement)
}

func TestAWorkflowRunsNoTemplateThatWasChangedMeanwhile(t *testing.T) {
	for name, c := range map[string]struct {
		older bool
		born  int
	}{
		"after somebody approved it":              {false, 0},
		"unless an older controller has begun it": {true, 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.workflow([]v1alpha1.WorkflowStep{
				{Name: "look", Approval: &v1alpha1.Approval{Question: "Well?"}}, {Name: "go", Run: []string{"slow"}},
			})
			o, _ := w.march()
			if c.older {
				o.Status.Templates = nil
				require.NoError(t, w.kube.Status().Update(t.Context(), o))
			}

			o.Spec.Approved = []string{"look"}
			w.update(o)
			var template v1alpha1.ChaosTemplate
			require.NoError(t, w.kube.Get(t.Context(), types.NamespacedName{Namespace: "db", Name: "slow"}, &template))
			template.Generation = 2
			template.Spec.Experiment.Target.Role = v1alpha1.Primary
			w.update(&template)
			o, _ = w.march()
			require.Len(t, w.born(), c.born)
			if c.born == 0 {
				requireCondition(t, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, "Failed",
					`"slow" changed after the workflow started`)
			}
		})
	}
}

func TestAWorkflowThatIsMadeAgainWaitsForTheOneBefore(t *testing.T) {
	w := newWorld(t)
	steps := []v1alpha1.WorkflowStep{{Name: "first", Run: []string{"slow"}}}
	w.workflow(steps)
	o, _ := w.march()
	old := w.born()["payday.first.slow"]
	again := o.DeepCopy()
	require.NoError(t, w.kube.Delete(t.Context(), o))
	again.UID = "wwwwwww2"
	again.ResourceVersion = ""
	again.Status = v1alpha1.ChaosWorkflowStatus{}
	again.Annotations = nil
	require.NoError(t, w.kube.Create(t.Context(), again))
	_, after := w.march()
	require.Equal(t, waitAgain, after, "its experiment is about to begin")
	w.over(old)
	o, after = w.march()
	require.Equal(t, time.Second, after, "its experiment has the name")
	require.Equal(t, v1alpha1.WorkflowRunning, o.Status.Phase)
	require.NoError(t, w.kube.Delete(t.Context(), old))
	w.march()
	require.True(t, metav1.IsControlledBy(w.born()["payday.first.slow"], again))
}

func TestTheKillSwitchEndsWorkflows(t *testing.T) {
	w := newWorld(t)
	w.workflow([]v1alpha1.WorkflowStep{{Name: "first", Run: []string{"slow"}}, {Name: "second", Run: []string{"frozen"}}},
		func(s *v1alpha1.ChaosWorkflowSpec) { s.OnFailure = v1alpha1.FailureContinue })
	w.march()
	require.NoError(t, w.kube.Create(t.Context(), &v1alpha1.MooringConfig{
		ObjectMeta: metav1.ObjectMeta{Name: v1alpha1.ConfigName},
		Spec:       v1alpha1.MooringConfigSpec{Chaos: v1alpha1.ChaosConfig{Halt: true}},
	}))
	_, err := w.r.reconcile(t.Context(), key{kindConfig, "", v1alpha1.ConfigName})
	require.NoError(t, err)
	require.True(t, w.payday().Spec.Abort)
	e := w.born()["payday.first.slow"]
	require.True(t, e.Spec.Abort)
	e.Status.Phase = v1alpha1.ExperimentAborted
	require.NoError(t, w.kube.Status().Update(t.Context(), e))
	o, _ := w.march()
	require.Equal(t, v1alpha1.WorkflowAborted, o.Status.Phase)
	require.Len(t, w.born(), 1)
}

// slowReader answers, and something happens before the answer is there.
type slowReader struct {
	client.Reader
	meanwhile func()
}

func (s slowReader) Get(ctx context.Context, k client.ObjectKey, o client.Object, opts ...client.GetOption) error {
	err := s.Reader.Get(ctx, k, o, opts...)
	s.meanwhile()
	return err
}

func TestTheKillSwitchSparesWhatIsCreatedAfterIt(t *testing.T) {
	w := newWorld(t)
	w.configured(v1alpha1.ChaosConfig{Halt: true})
	w.r.Kube.Live = slowReader{w.kube, func() {
		c := w.configObject()
		c.Spec.Chaos.Halt = false
		w.update(c)
		w.workflow([]v1alpha1.WorkflowStep{{Name: "first", Run: []string{"slow"}}})
		w.experiment(lasts(time.Minute))
	}}
	_, _ = w.r.reconcile(t.Context(), key{kind: kindConfig, name: v1alpha1.ConfigName}) // its status may be in conflict
	require.False(t, w.payday().Spec.Abort)
	require.False(t, w.lag().Spec.Abort)
}

func TestAWorkflowCanBeStoppedByPeople(t *testing.T) {
	steps := []v1alpha1.WorkflowStep{{Name: "first", Run: []string{"slow"}}, {Name: "second", Run: []string{"frozen"}}}
	t.Run("abort ends what runs", func(t *testing.T) {
		w := newWorld(t)
		w.workflow(steps)
		o, _ := w.march()
		o.Spec.Abort = true
		require.NoError(t, w.kube.Update(t.Context(), o))
		o, _ = w.march()
		require.Equal(t, v1alpha1.WorkflowRunning, o.Status.Phase)
		e := w.born()["payday.first.slow"]
		require.True(t, e.Spec.Abort)
		e.Status.Phase = v1alpha1.ExperimentAborted
		require.NoError(t, w.kube.Status().Update(t.Context(), e))
		o, _ = w.march()
		require.Equal(t, v1alpha1.WorkflowAborted, o.Status.Phase)
		require.Len(t, w.born(), 1)
	})
	t.Run("suspend has no further step begin", func(t *testing.T) {
		w := newWorld(t)
		w.workflow(steps)
		o, _ := w.march()
		o.Spec.Suspend = true
		require.NoError(t, w.kube.Update(t.Context(), o))
		w.over(w.born()["payday.first.slow"])
		o, _ = w.march()
		require.Equal(t, v1alpha1.WorkflowSuspended, o.Status.Phase)
		require.Len(t, w.born(), 1)
		o.Spec.Suspend = false
		require.NoError(t, w.kube.Update(t.Context(), o))
		w.march()
		require.Len(t, w.born(), 2)
	})
	t.Run("what nobody approves is given up", func(t *testing.T) {
		w := newWorld(t)
		hour := crdtypes.Duration("1h")
		w.workflow([]v1alpha1.WorkflowStep{{Name: "look", Approval: &v1alpha1.Approval{Question: "Well?", Timeout: &hour}}})
		_, after := w.march()
		require.Equal(t, time.Hour, after)
		w.after(after)
		o, _ := w.march()
		requireCondition(t, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, "Failed", "not approved within 1h0m0s")
	})
}

func TestAWorkflowWaitsUntilDatabasesAreWell(t *testing.T) {
	behind := crdtypes.Duration("5s")
	settled := []v1alpha1.WorkflowStep{{Name: "well", Settled: &v1alpha1.Settled{Policy: "pg", MaxReplicationDelay: &behind}}}
	w := newWorld(t)
	probed := func() {
		var p v1alpha1.DatabasePolicy
		require.NoError(t, w.kube.Get(t.Context(), types.NamespacedName{Namespace: "db", Name: "pg"}, &p))
		p.Spec.Probe = &v1alpha1.ActiveProbe{}
		require.NoError(t, w.kube.Update(t.Context(), &p))
	}
	probed()
	w.workflow(settled)
	lag := func(node string, d time.Duration) {
		w.agents.nodes[node].reply.Instances[0].Load = &agentpb.Load{ReplicationDelay: durationpb.New(d)}
	}
	waits := func(says string) {
		t.Helper()
		o, after := w.march()
		require.Equal(t, settledAgain, after)
		requireCondition(t, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, "Running", says)
	}
	lag("n1", time.Minute)
	waits(`replication lag of pod "pg-1" exceeds 5s`)
	lag("n1", time.Second)
	waits(`the replication lag of pod "pg-2" is unknown`)
	lag("n2", time.Second)
	p := w.pod(2)
	p.Status.Conditions[0].Status = corev1.ConditionFalse
	w.update(p)
	waits(`"pg-2" is not ready`)
	p = w.pod(2)
	p.Status.Conditions[0].Status = corev1.ConditionTrue
	w.update(p)
	p = w.pod(0)
	p.Labels["role"] = "replica"
	w.update(p)
	lag("n0", 0)
	waits(`"orders" has no primary`)
	p = w.pod(0)
	p.Labels["role"] = "primary"
	w.update(p)
	waits("must remain so for 30s")
	w.after(29 * time.Second)
	waits("must remain so for 30s")
	lag("n2", time.Minute)
	waits(`replication lag of pod "pg-2" exceeds 5s`)
	lag("n2", 0)
	waits("must remain so for 30s")
	w.after(faultspec.SettledFor)
	o, _ := w.march()
	require.Equal(t, v1alpha1.WorkflowSucceeded, o.Status.Phase)

	// Redis tells in seconds only for how long it has no primary.
	w = newWorld(t)
	probed()
	w.workflow(settled)
	for _, n := range w.agents.nodes {
		n.reply.Instances[0].Engine = "redis"
		n.reply.Instances[0].Active = &agentpb.Active{}
	}
	waits(`the replication lag of pod "pg-1" is unknown`)
	for _, n := range w.agents.nodes {
		n.reply.Instances[0].Active.LagBytes = new(int64(0))
	}
	waits("must remain so for 30s")

	w = newWorld(t)
	w.workflow(settled)
	o, _ = w.march()
	requireCondition(t, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, "Failed", "has no spec.probe")

	w = newWorld(t)
	probed()
	w.workflow(settled)
	lag("n1", time.Minute)
	waits("replication lag")
	w.after(faultspec.SettledWithin)
	o, _ = w.march()
	requireCondition(t, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, "Failed", "not healthy within 15m0s")
}

// TestWorkflowNeedsDeclaredRights has no webhook, and an API server that does not
// look into templates.
func TestWorkflowNeedsDeclaredRights(t *testing.T) {
	peers := &v1alpha1.NetworkPartition{}
	peers.PeerNamespace = "shop"
	peers.PeerService = "web"
	for says, f := range map[string]v1alpha1.Fault{
		"rights.deletePods": {PodKill: &v1alpha1.PodKill{Unowned: true}},
		"rights.listPodsIn": {NetworkPartition: peers},
	} {
		w := newWorld(t)
		w.workflow([]v1alpha1.WorkflowStep{{Name: "s", Run: []string{"slow"}}}, func(s *v1alpha1.ChaosWorkflowSpec) {
			s.Rights = &v1alpha1.WorkflowRights{ListPodsIn: []string{"another"}}
		})
		var template v1alpha1.ChaosTemplate
		require.NoError(t, w.kube.Get(t.Context(), types.NamespacedName{Namespace: "db", Name: "slow"}, &template))
		template.Spec.Experiment.Fault = f
		require.NoError(t, w.kube.Update(t.Context(), &template))
		o, _ := w.march()
		require.Equal(t, v1alpha1.WorkflowFailed, o.Status.Phase)
		require.Contains(t, o.Status.Conditions[0].Message, says)
		require.Empty(t, w.born())
	}
}
