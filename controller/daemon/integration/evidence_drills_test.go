package integration

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/report"
)

func drillEvidence() []evidenceCase {
	return []evidenceCase{
		{name: "a drill without a failover", arrange: drillWithoutFailover},
		{name: "a schedule that can never run", arrange: doomedSchedule},
		{name: "a template that would stop every replica", arrange: doomedTemplate},
	}
}

// storedDrills gives the pages the world's experiments, workflows and reports.
type storedDrills struct{ client.Reader }

func (d storedDrills) Experiments(ctx context.Context, namespace string) ([]v1alpha1.ChaosExperiment, error) {
	var all v1alpha1.ChaosExperimentList
	err := d.List(ctx, &all, client.InNamespace(namespace))
	return all.Items, err
}

func (d storedDrills) Workflows(ctx context.Context, namespace string) ([]v1alpha1.ChaosWorkflow, error) {
	var all v1alpha1.ChaosWorkflowList
	err := d.List(ctx, &all, client.InNamespace(namespace))
	return all.Items, err
}

func (d storedDrills) Report(ctx context.Context, namespace, name string) (map[string][]byte, error) {
	var stored corev1.ConfigMap
	err := d.Get(ctx, types.NamespacedName{Namespace: namespace, Name: name}, &stored)
	return stored.BinaryData, err
}

// failoverDrill is a workflow that has frozen the primary. Its report is written when a judge first needs it.
type failoverDrill struct {
	*user
	finished bool
}

const failoverExperiment = "payday.first.slow"

func newFailoverDrill(t *testing.T, promotedAfter int) *failoverDrill {
	w := newWorld(t)
	w.workflow([]v1alpha1.WorkflowStep{{Name: "first", Run: []string{"slow"}}})

	var template v1alpha1.ChaosTemplate
	require.NoError(t, w.kube.Get(t.Context(), types.NamespacedName{Namespace: "db", Name: "slow"}, &template))
	template.Spec.RequiresFailover = true
	template.Spec.Experiment.Target.Role = v1alpha1.Primary
	template.Spec.Experiment.AcceptRisks = []v1alpha1.Risk{v1alpha1.RiskUnconfirmedCopy}
	require.NoError(t, w.kube.Update(t.Context(), &template))

	w.march()
	w.chaos(failoverExperiment)

	roles := map[string][]any{"n0": {-300, "primary", 7, "", 62, "primary"}, "n1": {-300, "replica"}, "n2": {-300, "replica"}}
	if promotedAfter > 0 {
		roles["n0"] = []any{-300, "primary", 7, "", 62, "replica"}
		roles["n1"] = []any{-300, "replica", promotedAfter, "primary"}
	}
	w.agents.remember = past(w.clock, w.clock.Add(time.Minute))
	w.roles(w.clock, roles)

	w.after(time.Minute)
	w.agents.fault("n0").Hits = 1
	w.agents.endFault(w.agents.fault("n0"), "deadline")
	w.chaos(failoverExperiment)

	u := w.user()
	u.pages.Drills = storedDrills{w.kube}
	return &failoverDrill{user: u}
}

// forget returns an input whose removal changes the history that the agents return.
func (d *failoverDrill) forget(change func(node string, history *agentpb.HistoryReply) error) func() {
	return func() {
		remember := d.w.agents.remember
		d.w.agents.remember = func(node string, r *agentpb.HistoryRequest) (*agentpb.HistoryReply, error) {
			history, err := remember(node, r)
			if err != nil {
				return nil, err
			}
			return history, change(node, history)
		}
	}
}

func (d *failoverDrill) afterReport(judge func() bool) func() bool {
	return func() bool {
		if !d.finished {
			d.finished = true
			d.w.after(report.Watched)
			d.w.chaos(failoverExperiment)
			d.w.march()
			d.w.march()
			require.NotEmpty(d.w, d.w.payday().Status.Report)
		}
		return judge()
	}
}

func drillWithoutFailover(t *testing.T, random *rand.Rand, healthy bool) situation {
	promotedAfter := 0
	if healthy {
		promotedAfter = 15 + random.IntN(30)
	}
	d := newFailoverDrill(t, promotedAfter)

	without := func(lost string) func() {
		return d.forget(func(node string, _ *agentpb.HistoryReply) error {
			if node == lost {
				return errors.New("the agent is gone")
			}
			return nil
		})
	}
	inputs := map[string]func(){
		"the primary's agent": without("n0"),
		"a replica's agent":   without("n1"),
		"the login": d.forget(func(_ string, history *agentpb.HistoryReply) error {
			history.Roles = nil
			return nil
		}),
		"the baseline": d.forget(func(_ string, history *agentpb.HistoryReply) error {
			history.Steps = history.Steps[min(12, len(history.Steps)):]
			return nil
		}),
	}

	const ok = `class="badge ` + agentpb.HealthOK
	judges := map[string]func() bool{
		"wait":                  d.succeeds("wait", "experiment", failoverExperiment),
		"chaos list":            d.prints(`Recovered +(Recovered|Undisturbed)`, "chaos", "list"),
		"chaos report":          d.succeeds("chaos", "report", failoverExperiment, "-o", "junit"),
		"chaos compare":         d.prints(`outcome +(recovered|undisturbed)`, "chaos", "compare", failoverExperiment, failoverExperiment),
		"chaos workflow list":   d.prints(`payday .*Succeeded`, "chaos", "workflow", "list"),
		"chaos workflow watch":  d.succeeds("chaos", "workflow", "watch", "payday"),
		"chaos workflow report": d.succeeds("chaos", "workflow", "report", "payday", "-o", "junit"),
		"chaos run":             d.replays("chaos", "run", "--name=again", "--policy=pg", "--template=slow", "--watch"),
		"chaos rerun":           d.replays("chaos", "rerun", failoverExperiment, "--name=again", "--watch"),
		"chaos workflow run":    d.replays("chaos", "workflow", "run", "--watch", "-f", workflowFile(d.w)),
		"check drill":           d.prints(`"name": "drill",\s+"weight": \d+,\s+"result": "passed"`, "inspect", "-o", "json"),

		"page /experiments":                         d.sees("/experiments", ok),
		"page /experiments/{namespace}/{name}":      d.sees("/experiments/db/"+failoverExperiment, "card answer "+agentpb.HealthOK),
		"page /reports":                             d.sees("/reports", ok),
		"page /reports/{namespace}/{name}/{format}": d.offers("/reports/db/"+failoverExperiment+"/html", "verdict recovered"),
		"page /reports/{namespace}/{name}/beside/{other}": d.sees("/reports/db/"+failoverExperiment+"/beside/"+failoverExperiment,
			"<td>recovered"),
		"page /drills/{namespace}/{name}/{format}": d.offers("/drills/db/payday/html", "verdict recovered"),
	}
	for subject, judge := range judges {
		judges[subject] = d.afterReport(judge)
	}
	return situation{inputs: inputs, judges: judges}
}

func (d *failoverDrill) offers(address, class string) func() bool {
	return d.sees(address, `class="`+class+`"`)
}

// answering lets a test act as the controller on each object that a command creates.
type answering struct {
	client.WithWatch
	answer func(created client.Object)
}

func (a answering) Create(ctx context.Context, o client.Object, opts ...client.CreateOption) error {
	err := a.WithWatch.Create(ctx, o, opts...)
	if err == nil {
		a.answer(o.DeepCopyObject().(client.Object))
	}
	return err
}

// replays returns a judge of a command that starts a run, which ends as the drill did.
func (d *failoverDrill) replays(args ...string) func() bool {
	return func() bool {
		w := d.w
		u := w.user()
		u.WithWatch = answering{w.kube, func(created client.Object) {
			switch o := created.(type) {
			case *v1alpha1.ChaosExperiment:
				o.Status = w.born()[failoverExperiment].Status
			case *v1alpha1.ChaosWorkflow:
				o.Status = w.payday().Status
			}
			require.NoError(w, w.kube.Status().Update(w.Context(), created))
		}}

		good := u.succeeds(args...)()

		again := metav1.ObjectMeta{Namespace: "db", Name: "again"}
		for _, o := range []client.Object{&v1alpha1.ChaosExperiment{ObjectMeta: again}, &v1alpha1.ChaosWorkflow{ObjectMeta: again}} {
			require.NoError(w, client.IgnoreNotFound(w.kube.Delete(w.Context(), o)))
		}
		return good
	}
}

func workflowFile(w *world) string {
	return manifestFile(w, "ChaosWorkflow", w.payday().Spec)
}

func manifestFile(w *world, kind string, spec any) string {
	text, err := yaml.Marshal(map[string]any{
		"apiVersion": v1alpha1.GroupVersion().String(), "kind": kind, "metadata": map[string]string{"name": "again"}, "spec": spec,
	})
	require.NoError(w, err)

	file := filepath.Join(w.TempDir(), "manifest.yaml")
	require.NoError(w, os.WriteFile(file, text, 0o600))
	return file
}

// planner is a user whose temporary schedules the controller checks at once.
func (w *world) planner() *user {
	u := w.user()
	u.WithWatch = answering{w.kube, func(created client.Object) {
		_, err := w.r.reconcile(w.Context(), key{kindSchedule, "db", created.GetName()})
		require.NoError(w, err)
	}}
	return u
}

func doomedSchedule(t *testing.T, random *rand.Rand, healthy bool) situation {
	w := newWorld(t)
	w.drills(func(s *v1alpha1.ChaosScheduleSpec) {
		s.Experiment.Duration.Duration = time.Duration(20+random.IntN(40)) * time.Second
		if !healthy {
			s.Experiment.Target.Role = ""
			s.Experiment.Target.Pods = []string{"pg-1", "pg-2"}
			s.Experiment.Target.Count = new(intstr.FromInt32(2))
		}
	})
	u := w.planner()

	// silent returns a judge of whether a command is silent about the schedule.
	silent := func(complaint string, args ...string) func() bool {
		return func() bool {
			w.drill()
			out, _ := u.run(args...)
			return !strings.Contains(out, complaint) && !strings.Contains(out, "not checked: ")
		}
	}

	return situation{
		inputs: w.preflightInputs(),
		judges: map[string]func() bool{
			"get":      silent("cannot run", "get", "schedules"),
			"status":   silent("schedule db/nightly", "status"),
			"describe": silent("cannot run", "describe", "schedule", "nightly"),
			"plan": func() bool {
				s, _, _ := w.drill()
				return u.succeeds("plan", manifestFile(w, "ChaosSchedule", s.Spec))()
			},
		},
	}
}

func doomedTemplate(t *testing.T, random *rand.Rand, healthy bool) situation {
	w := newWorld(t)
	template := &v1alpha1.ChaosTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "pause"}}
	x := &template.Spec.Experiment
	x.Target.Role = v1alpha1.Replica
	x.Fault.Freeze = &v1alpha1.Freeze{}
	x.Duration.Duration = time.Duration(20+random.IntN(40)) * time.Second
	if !healthy {
		x.Target.Count = new(intstr.FromInt32(2))
	}
	require.NoError(t, w.kube.Create(t.Context(), template))

	return situation{
		inputs: w.preflightInputs(),
		judges: map[string]func() bool{"chaos templates": w.user().prints(`yes +\S+ +pause `, "chaos", "templates", "--policy=pg")},
	}
}

func (w *world) preflightInputs() map[string]func() {
	remove := func(o client.Object) func() {
		return func() { require.NoError(w, w.kube.Delete(w.Context(), o)) }
	}

	return map[string]func(){
		"an agent":   func() { w.agents.nodes["n1"].err = &fleet.Error{Node: "n1", Reason: fleet.Unreachable} },
		"the policy": remove(&v1alpha1.DatabasePolicy{ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "pg"}}),
		"a pod":      remove(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "pg-2"}}),
	}
}
