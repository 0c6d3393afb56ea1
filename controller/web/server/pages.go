package server

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/guard"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/web/page"
)

// maxNodes and maxExperiments limit the rows of a page.
const maxNodes, maxExperiments = 60, 200

// order sorts false before true.
func order(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// machines returns the problems and pool thresholds of the named node. An empty name means all nodes
// that have an agent.
func (w *Server) machines(ctx context.Context, only string) ([]page.Node, error) {
	names, err := w.inventory.AgentNodes(ctx, onNode(only))
	var all []page.Node
	for _, n := range names {
		x := page.Node{Name: n}
		s, err := w.agents.Status(n)
		if err != nil {
			x.Trouble = fleet.Text(err)
		}
		x.Lines = thresholdsAt(s.Reply, nil)
		all = append(all, x)
	}
	return all, err
}

// onNode returns a filter that matches the pods on a node, or all pods if the name is empty.
func onNode(name string) func(*corev1.Pod) bool {
	return func(pod *corev1.Pod) bool { return name == "" || pod.Spec.NodeName == name }
}

// nodesPage requires access to all namespaces, because any database can run on a node.
func (w *Server) nodesPage(ctx context.Context, v *viewer, only, after string) (page.Main, error) {
	if yes, err := w.auth.maySee(ctx, v, ""); err != nil || !yes {
		return page.Main{}, cmp.Or(err, errNoPage)
	}
	names, err := w.inventory.AgentNodes(ctx, onNode(only))
	if err != nil {
		return page.Main{}, err
	}
	if only != "" && len(names) == 0 {
		return page.Main{}, errNoPage
	}
	names = slices.DeleteFunc(names, func(n string) bool { return n <= after })
	more := ""
	if len(names) > maxNodes {
		names = names[:maxNodes]
		more = names[maxNodes-1]
	}
	var all []page.Node
	for _, n := range names {
		s, err := w.agents.Status(n)
		if s.Reply == nil {
			all = append(all, page.Node{Name: n, Trouble: fleet.Text(err)})
			continue
		}
		all = append(all, machine(n, s.Reply))
	}
	return page.Nodes(all, more), nil
}

func machine(name string, s *agentpb.StatusReply) page.Node {
	n := page.Node{Name: name, Version: s.GetVersion(), Lines: thresholdsAt(s, nil)}
	for _, z := range s.GetNodes() {
		n.Zones = append(n.Zones, page.Zone{ID: int(z.GetId()), CPUs: z.GetCpus(), Total: float64(z.GetTotalBytes()), Free: float64(z.GetFreeBytes()), Lines: thresholdsAt(s, &z.Id)})
	}
	for _, in := range inventory.ManagedInstances(s) {
		x := page.Instance{Namespace: in.GetNamespace(), Pod: cmp.Or(in.GetPod(), in.GetName()), Role: in.GetRole()}
		for _, f := range s.GetFaults() {
			if f.GetPhase() != "ended" && f.GetInstance() == in.GetId() {
				x.Faults = append(x.Faults, f.GetKind())
			}
		}
		i := slices.IndexFunc(n.Zones, func(z page.Zone) bool { return in.NumaNode != nil && z.ID == int(in.GetNumaNode()) })
		if i < 0 {
			n.Loose = append(n.Loose, x)
		} else {
			n.Zones[i].Instances = append(n.Zones[i].Instances, x)
		}
	}
	return n
}

// thresholdsAt returns the pool thresholds of one NUMA node, or of the whole machine if zone is nil.
func thresholdsAt(s *agentpb.StatusReply, zone *int32) []page.Line {
	var all []page.Line
	for _, p := range s.GetPool().GetPlaces() {
		if (p.NumaNode == nil) != (zone == nil) || zone != nil && *zone != p.GetNumaNode() || p.GetCapacity() <= 0 {
			continue
		}
		what := p.GetResource()
		if what == "cpu" {
			what = "CPU"
		}
		all = append(all, page.Line{What: what, Share: float64(p.GetCommitted()) / float64(p.GetCapacity()), Blue: p.GetBlue(), Yellow: p.GetYellow(), Red: p.GetRed(), Level: p.GetLevel()})
	}
	return all
}

func (w *Server) experimentsPage(ctx context.Context, v *viewer) (page.Main, error) {
	var list v1alpha1.ChaosExperimentList
	if err := w.kube.List(ctx, &list); err != nil {
		return page.Main{}, fmt.Errorf("list experiments: %w", err)
	}
	var all []page.Experiment
	for i := range list.Items {
		yes, err := w.auth.maySee(ctx, v, list.Items[i].Namespace)
		if err != nil {
			return page.Main{}, err
		}
		if yes {
			all = append(all, shownExperiment(&list.Items[i]))
		}
	}
	slices.SortFunc(all, func(a, b page.Experiment) int {
		return cmp.Or(order(a.Over, b.Over), b.Created.Compare(a.Created), cmp.Compare(a.Name, b.Name))
	})
	left := max(0, len(all)-maxExperiments)
	return page.Experiments(all[:len(all)-left], left), nil
}

func shownExperiment(e *v1alpha1.ChaosExperiment) page.Experiment {
	return page.Experiment{
		Namespace: e.Namespace, Name: e.Name, Fault: e.Status.Fault, Policy: e.Spec.Target.Policy,
		Phase: shownPhase(e), Created: e.CreationTimestamp.Time, Ended: kube.TimeOf(e.Status.EndedAt), Over: lifecycle.Finished(e.Status.Phase),
		Report: e.Status.Report != "", File: e.Status.ReportURL,
	}
}

// shownPhase returns an experiment's phase for display. It adds a warning to Recovered if, for example,
// the databases did not recover or the fault had no effect.
func shownPhase(e *v1alpha1.ChaosExperiment) string {
	phase := string(cmp.Or(e.Status.Phase, v1alpha1.ExperimentPending))
	if v := e.Status.Verdict; e.Status.Phase == v1alpha1.ExperimentRecovered && v != nil && v.Outcome == v1alpha1.OutcomeNotRecovered {
		return phase + ", but the databases did not recover"
	}
	if c := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.CutShort); e.Status.Phase == v1alpha1.ExperimentRecovered && c != nil {
		phase += " (cut short)"
	}
	if v := e.Status.Verdict; e.Status.Phase == v1alpha1.ExperimentRecovered && v != nil {
		switch {
		case v.SplitBrain:
			return phase + ", but with a split brain"
		case v.Canary == v1alpha1.CanaryResultFailed:
			return phase + ", but an objective was missed"
		case v.Canary == v1alpha1.CanaryResultUnknown:
			return phase + ", but the canary's result is unknown"
		}
	}
	c := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.EffectObserved)
	if e.Status.Phase == v1alpha1.ExperimentRecovered && c != nil && c.Status == metav1.ConditionFalse {
		phase += ", but " + c.Message
	}
	return phase
}

func (w *Server) experimentPage(ctx context.Context, v *viewer, namespace, name string) (page.Main, error) {
	var e v1alpha1.ChaosExperiment
	if err := w.get(ctx, v, "experiment", namespace, name, &e); err != nil {
		return page.Main{}, err
	}
	c := courseOf(&e)
	for i := range c.Targets {
		c.Targets[i].Figures = w.currentMeasurements(&e.Status.Targets[i])
	}
	if c.Report {
		all, err := w.visibleReports(ctx, v, namespace)
		if err != nil {
			return page.Main{}, err
		}
		at := slices.IndexFunc(all, func(x page.Experiment) bool { return x.Name == name })
		c.Before = runBefore(all[at+1:], &c.Experiment)
	}
	return c.Main(w.now()), nil
}

// currentMeasurements returns a target's current measurements.
func (w *Server) currentMeasurements(t *v1alpha1.ChaosTargetStatus) guard.Figures {
	f := guard.Figures{}
	s, err := inventory.Connected(w.agents.Status(t.Node))
	if err != nil {
		return f // the page shows each as unknown
	}
	for _, in := range s.Reply.GetInstances() {
		if in.GetId() == t.Instance {
			addMeasurements(f, in)
		}
	}
	return f
}

func courseOf(e *v1alpha1.ChaosExperiment) *page.Course {
	st := &e.Status
	c := &page.Course{
		Experiment: shownExperiment(e), Began: kube.TimeOf(st.StartedAt), Deadline: kube.TimeOf(st.Deadline), Hits: st.Hits, Scenario: e.Spec.Scenario,
	}
	for i := range st.Targets {
		t := &st.Targets[i]
		c.Targets = append(c.Targets, page.Target{
			Pod: t.Pod, Node: t.Node, Role: t.Role, State: string(t.State), Message: t.Message, Hits: t.Hits, Began: kube.TimeOf(t.StartedAt), Ended: kube.TimeOf(t.EndedAt), Recovered: t.Recovered,
		})
	}
	for _, k := range st.Conditions {
		bad := k.Status == metav1.ConditionFalse && (k.Type == v1alpha1.SteadyState || k.Type == v1alpha1.WithinBlastRadius || k.Type == v1alpha1.RecoveryVerified && c.Over || k.Type == v1alpha1.TargetsResolved)
		c.Events = append(c.Events, page.Event{Time: k.LastTransitionTime.Time, Text: k.Type + ": " + k.Message, Bad: bad || k.Type == v1alpha1.CutShort})
	}
	slices.SortStableFunc(c.Events, func(a, b page.Event) int { return a.Time.Compare(b.Time) })
	return c
}

// get reads an object for a user. It returns errNoPage if the object does not exist or the user may not see it.
func (w *Server) get(ctx context.Context, v *viewer, kind, namespace, name string, o client.Object) error {
	if yes, err := w.auth.maySee(ctx, v, namespace); err != nil || !yes {
		return cmp.Or(err, errNoPage)
	}
	switch err := w.kube.Get(ctx, types.NamespacedName{Namespace: namespace, Name: name}, o); {
	case apierrors.IsNotFound(err):
		return errNoPage
	case err != nil:
		return fmt.Errorf("read %s: %w", kind, err)
	}
	return nil
}
