package integration

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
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

// forge writes the status of an experiment as somebody does who may write that.
func (w *world) forge(change func(*v1alpha1.ChaosExperimentStatus)) {
	w.Helper()
	e := w.lag()
	change(&e.Status)
	require.NoError(w, w.kube.Status().Update(w.Context(), e))
	w.agents.calls = nil
}

func TestForgedStatusCannotAddTargets(t *testing.T) {
	for name, change := range map[string]func(*v1alpha1.ChaosExperimentStatus){
		"an instance of another namespace": func(s *v1alpha1.ChaosExperimentStatus) { s.Targets[0].Instance = "shop/pg-1/server" },
		"a pod without a uid": func(s *v1alpha1.ChaosExperimentStatus) {
			s.Targets[0].UID = ""
			s.Targets[0].FaultUID = experimentUID + "-"
		},
		"another experiment's fault": func(s *v1alpha1.ChaosExperimentStatus) {
			s.Targets[0].FaultUID = "f0000000-0000-4000-8000-000000000001-aaaaaaa1"
		},
		"a member of another namespace": func(s *v1alpha1.ChaosExperimentStatus) { s.Members[0].Namespace = "shop" },
		"a guard about somebody else": func(s *v1alpha1.ChaosExperimentStatus) {
			s.Guards = []crdtypes.GuardStatus{
				{Pod: "pg-1", Node: "n1", Instance: "shop/pg-1/server", Figure: "errors", Limit: "1%", For: "10s"},
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.experiment(named("pg-1"))
			w.chaos("lag")
			w.forge(change)
			w.after(renewEvery)
			w.chaos("lag")
			require.Equal(t, v1alpha1.ExperimentFailed, w.lag().Status.Phase)
			requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, "StatusForged",
				"not written by a Mooring controller")
			require.Empty(t, w.lag().Finalizers)

			w.forge(func(s *v1alpha1.ChaosExperimentStatus) {
				s.StartedAt = kube.MicroTime(w.clock)
				s.EndedAt = kube.MicroTime(w.clock)
			})
			w.after(5 * time.Minute)
			w.chaos("lag")
			require.Empty(t, w.agents.calls, "nor is there a report")
		})
	}
}

func TestForgedStatusCannotStartForbiddenFaults(t *testing.T) {
	tomorrow := func(w *world) *metav1.MicroTime { return kube.MicroTime(w.clock.Add(24 * time.Hour)) }
	for name, target := range map[string]func(*world, *v1alpha1.ChaosTargetStatus){
		"to begin": func(_ *world, x *v1alpha1.ChaosTargetStatus) { x.State = v1alpha1.ChaosPending },
		"in force": func(w *world, x *v1alpha1.ChaosTargetStatus) {
			x.StartedAt = tomorrow(w)
			x.State = v1alpha1.ChaosActive
		},
	} {
		for _, f := range []v1alpha1.Fault{{Freeze: &v1alpha1.Freeze{}}, {NodeIsolate: &v1alpha1.NodeFault{}}} {
			w := nodeWorld(t)
			// Of its own database, and of another one on the same node.
			for _, namespace := range []string{"db", "shop"} {
				var p v1alpha1.DatabasePolicy
				require.NoError(t, w.kube.Get(t.Context(), types.NamespacedName{Namespace: namespace, Name: "pg"}, &p))
				p.Spec.Chaos.AllowNode = false
				p.Spec.Chaos.Allow = namespace == "db" && lifecycle.NodeFault(&f)
				w.update(&p)
			}

			w.experiment(ofNode(f))
			w.forge(func(s *v1alpha1.ChaosExperimentStatus) {
				pod := w.pod(1)
				x := v1alpha1.ChaosTargetStatus{
					Pod:      pod.Name,
					UID:      string(pod.UID),
					Node:     "n1",
					Instance: "db/pg-1/server",
					FaultUID: lifecycle.FaultUID(experimentUID, string(pod.UID)),
				}
				target(w, &x)
				s.Phase = v1alpha1.ExperimentActive
				s.Deadline = kube.MicroTime(w.clock.Add(time.Minute))
				s.Targets = []v1alpha1.ChaosTargetStatus{x}
			})
			for range 3 {
				w.chaos("lag")
				w.after(renewEvery)
			}

			require.Empty(t, w.agents.inForce(), "%s: %+v", name, f)
			require.Zero(t, w.agents.called("fault"), "%s: %+v", name, f)
		}
	}
}

// TestAForgedStatusGoesByTheRulesOfItsExperiment has targets put on record that were never admitted.
func TestAForgedStatusGoesByTheRulesOfItsExperiment(t *testing.T) {
	freeze := v1alpha1.Fault{Freeze: &v1alpha1.Freeze{}}
	podKill := v1alpha1.Fault{PodKill: &v1alpha1.PodKill{}}
	for name, c := range map[string]struct {
		fault   v1alpha1.Fault
		arrange func(*world)
		spec    func(*v1alpha1.ChaosExperimentSpec)
		begins  bool
	}{
		"a member":              {fault: freeze, begins: true},
		"a member's pod":        {fault: podKill, begins: true},
		"a stranger":            {fault: freeze, arrange: (*world).estrange},
		"a stranger's pod":      {fault: podKill, arrange: (*world).estrange},
		"under the kill switch": {fault: freeze, arrange: (*world).halt},
		"a dry run":             {fault: freeze, spec: func(s *v1alpha1.ChaosExperimentSpec) { s.DryRun = true }},
		"a suspended one":       {fault: podKill, spec: func(s *v1alpha1.ChaosExperimentSpec) { s.Suspend = true }},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.experiment(func(e *v1alpha1.ChaosExperiment) {
				e.Spec.Fault = c.fault
				if c.spec != nil {
					c.spec(&e.Spec)
				}
			})
			pod := w.pod(1)
			if c.arrange != nil {
				c.arrange(w)
			}

			w.forge(func(s *v1alpha1.ChaosExperimentStatus) {
				s.Phase = v1alpha1.ExperimentPending
				s.Deadline = kube.MicroTime(w.clock.Add(time.Minute))
				s.Targets = []v1alpha1.ChaosTargetStatus{{
					Pod: pod.Name, UID: string(pod.UID), Node: "n1", Instance: "db/pg-1/server", State: v1alpha1.ChaosPending,
					FaultUID: lifecycle.FaultUID(experimentUID, string(pod.UID)),
				}}
			})
			w.chaos("lag")
			err := w.kube.Get(t.Context(), types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name}, pod)
			require.Equal(t, c.begins, len(w.agents.inForce()) > 0 || err != nil)
		})
	}
}

// estrange takes the pod of the second member out of the policy.
func (w *world) estrange() {
	w.Helper()
	pod := w.pod(1)
	pod.Labels = map[string]string{"app": "another"}
	w.update(pod)
}

// halt sets the kill switch.
func (w *world) halt() {
	w.Helper()
	require.NoError(w, w.kube.Create(w.Context(), &v1alpha1.MooringConfig{
		ObjectMeta: metav1.ObjectMeta{Name: v1alpha1.ConfigName}, Spec: v1alpha1.MooringConfigSpec{Chaos: v1alpha1.ChaosConfig{Halt: true}},
	}))
}

// TestTransientCheckFailureDelaysTheStart has a controller take over that cannot read all at once.
func TestTransientCheckFailureDelaysTheStart(t *testing.T) {
	w := newWorld(t)
	w.experiment(func(e *v1alpha1.ChaosExperiment) { e.Spec.Fault = v1alpha1.Fault{Freeze: &v1alpha1.Freeze{}} })
	pod := w.pod(1)
	w.forge(func(s *v1alpha1.ChaosExperimentStatus) {
		s.Phase = v1alpha1.ExperimentPending
		s.Deadline = kube.MicroTime(w.clock.Add(w.lag().Spec.Duration.Duration + faultspec.StartAllowance))
		s.Targets = []v1alpha1.ChaosTargetStatus{{
			Pod: pod.Name, UID: string(pod.UID), Node: "n1", Instance: "db/pg-1/server", State: v1alpha1.ChaosPending,
			FaultUID: lifecycle.FaultUID(experimentUID, string(pod.UID)),
		}}
	})
	w.hooks.List = func(context.Context, client.WithWatch, client.ObjectList, ...client.ListOption) error {
		return errors.New("away")
	}
	w.chaos("lag")
	require.Empty(t, w.agents.inForce())
	w.hooks.List = nil
	w.after(time.Second)
	w.chaos("lag")
	require.Len(t, w.agents.inForce(), 1)
}

// elsewhere makes an experiment in another namespace that a controller has begun a moment ago, and has
// somebody change its status.
func (w *world) elsewhere(forge func(*v1alpha1.ChaosExperimentStatus), change ...func(*v1alpha1.ChaosExperiment)) {
	w.Helper()
	const pod = "ccccccc2-0000-4000-8000-000000000000"
	e := w.experiment(append(change, func(e *v1alpha1.ChaosExperiment) {
		e.Namespace = "shop"
		e.Name = "other"
		e.UID = "f0000000-0000-4000-8000-000000000001"
	})...)
	e.Status.Phase = v1alpha1.ExperimentActive
	e.Status.Deadline = kube.MicroTime(w.clock.Add(e.Spec.Duration.Duration + faultspec.StartAllowance))
	e.Status.Targets = []v1alpha1.ChaosTargetStatus{
		{
			Pod:       "pg-2",
			UID:       pod,
			Node:      "n2",
			FaultUID:  lifecycle.FaultUID(e.UID, pod),
			State:     v1alpha1.ChaosActive,
			StartedAt: kube.MicroTime(w.clock),
		},
	}
	if forge != nil {
		forge(&e.Status)
	}
	require.NoError(w, w.kube.Status().Update(w.Context(), e))
}

// TestForgedStatusDoesNotBlockOthers is about what the whole cluster has only one place for.
func TestForgedStatusDoesNotBlockOthers(t *testing.T) {
	one := int32(1)
	active := v1alpha1.ChaosConfig{MaxActive: &one}
	hourly := v1alpha1.ChaosConfig{MaxPerHour: &one}
	delay := func(*v1alpha1.ChaosExperiment) {}
	node := ofNode(restart())
	ends := func(after time.Duration) func(*world, *v1alpha1.ChaosExperimentStatus) {
		return func(w *world, s *v1alpha1.ChaosExperimentStatus) { s.Deadline = kube.MicroTime(w.clock.Add(after)) }
	}
	for name, c := range map[string]struct {
		config v1alpha1.ChaosConfig
		fault  func(*v1alpha1.ChaosExperiment)
		forge  func(*world, *v1alpha1.ChaosExperimentStatus)
		waits  bool
	}{
		"one that is under way":  {active, delay, ends(time.Minute), true},
		"one without end":        {active, delay, ends(24 * 365 * time.Hour), false},
		"one whose time is over": {active, delay, ends(-time.Second), false},
		"one without a time":     {active, delay, func(_ *world, s *v1alpha1.ChaosExperimentStatus) { s.Deadline = nil }, false},
		"one whose time is over, but not by its agent": {active, delay, func(w *world, s *v1alpha1.ChaosExperimentStatus) {
			ends(-time.Second)(w, s)
			n := w.agents.nodes["n2"].reply
			n.Faults = append(n.Faults, &agentpb.Fault{Uid: s.Targets[0].FaultUID, Instance: "shop/pg-2/server", Phase: "stuck"})
		}, true},
		"one that has begun":             {hourly, delay, ends(time.Minute), true},
		"one that begins next year":      {hourly, delay, ends(24 * 365 * time.Hour), false},
		"a node that is broken":          {v1alpha1.ChaosConfig{}, node, ends(time.Minute), true},
		"a node that starts again":       {v1alpha1.ChaosConfig{}, node, ends(-lifecycle.PowerOnTimeout / 2), true},
		"a node that is broken for good": {v1alpha1.ChaosConfig{}, node, ends(24 * 365 * time.Hour), false},
	} {
		t.Run(name, func(t *testing.T) {
			w := nodeWorld(t)
			w.configured(c.config)
			w.elsewhere(func(s *v1alpha1.ChaosExperimentStatus) { c.forge(w, s) }, c.fault)
			w.experiment(named("pg-1"))
			w.chaos("lag")
			require.Equal(t, !c.waits, w.lag().Status.Phase == v1alpha1.ExperimentActive, "%+v", w.lag().Status)
		})
	}
}
