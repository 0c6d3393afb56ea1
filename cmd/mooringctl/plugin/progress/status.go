package progress

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/reports"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// PrintStatus prints the status of a resource, with one line per target, step or condition.
func PrintStatus(c *plugin.Client, r *Reporter, o client.Object) {
	switch x := o.(type) {
	case *v1alpha1.ChaosExperiment:
		r.Experiment(x)
		if resources.ExperimentFinished(x) {
			r.Summary(x)
			reports.PrintCanary(c.Out, reports.CanaryOf(x))
		}
	case *v1alpha1.InstanceResize:
		r.Resize(x)
	case *v1alpha1.ChaosWorkflow:
		if x.Status.Phase != "" {
			r.Workflow(x)
		}
	case *v1alpha1.DatabasePolicy:
		for _, in := range x.Status.Instances {
			ready := map[bool]string{true: "ready", false: "not ready"}[in.Ready]
			r.print("instance "+in.Pod, strings.TrimSuffix(fmt.Sprintf("%s on %s %s: %s", in.Pod, in.Node, ready, in.Message), ": "))
		}
		r.Conditions(x.Status.Conditions)
	case *v1alpha1.NodePool:
		for i, m := range x.Status.Moves {
			message := fmt.Sprintf("%s on %s %s from NUMA node %d to %d: %s", m.Instance, m.Node, strings.ToLower(string(m.State)), m.From,
				m.To, cmp.Or(m.Message, latencyImpact(&m)))
			r.print(fmt.Sprint("move ", i), strings.TrimSuffix(message, ": "))
		}
		r.Conditions(x.Status.Conditions)
	default:
		r.Conditions(resources.Conditions(o))
	}

	if len(r.lastLine) == 0 {
		fmt.Fprintf(c.Out, "no controller has processed this resource yet; run `%s status` to check the controller\n", c.Name)
	}
}

// latencyImpact formats the p99 latency before, during and after a NUMA move. It returns "" if none was measured.
func latencyImpact(m *v1alpha1.PoolMove) string {
	var parts []string
	for _, p := range []struct {
		took crdtypes.Duration
		when string
	}{{m.P99Before, "before"}, {m.P99During, "during"}, {m.P99After, "after"}} {
		if p.took != "" {
			parts = append(parts, string(p.took)+" "+p.when)
		}
	}

	if len(parts) == 0 {
		return ""
	}
	return "p99 " + strings.Join(parts, ", ")
}

// Experiment prints the changes in the status of an experiment.
func (r *Reporter) Experiment(x *v1alpha1.ChaosExperiment) {
	for _, t := range x.Status.Targets {
		what := fmt.Sprintf("%s on %s %s", t.Pod, t.Node, strings.ToLower(string(t.State)))
		if t.Role != "" {
			what += " (" + t.Role + ")"
		}
		if t.Reason != "" {
			what += ", " + t.Reason
		}

		r.printMessage("target "+t.Pod, what, t.Message)
		if t.Hits > 0 && t.State == v1alpha1.ChaosActive {
			r.print("effect "+t.Pod, t.Pod+" is affected: the kernel applied the fault")
		}
		if len(t.OtherPods) > 0 {
			r.print("other pods "+t.Pod,
				fmt.Sprintf("other pods on %s that lose their unflushed writes: %s", t.Node, strings.Join(t.OtherPods, ", ")))
		}
		if x.Spec.DryRun {
			for i, line := range t.Changes {
				r.print(fmt.Sprintf("change %s %d", t.Pod, i), t.Pod+" would change: "+line)
			}
		}
	}

	for _, m := range x.Status.Metrics {
		r.print("metric "+m.Name, fmt.Sprintf("monitoring %s: must be %s", m.Name, m.Limit))
	}

	for _, g := range x.Status.Guards {
		r.print("guard "+g.Pod+string(g.Figure), fmt.Sprintf("monitoring %s: %s, limit %s for %s", g.Pod, g.Figure, g.Limit, g.For))
	}

	r.Conditions(x.Status.Conditions)
	if p := resources.ExperimentPhase(x); x.Status.Phase != "" {
		r.print("phase", "phase "+string(p))
	}
}

// Summary prints the hits, duration and recovery of each target of a finished experiment.
func (r *Reporter) Summary(x *v1alpha1.ChaosExperiment) {
	for _, t := range x.Status.Targets {
		if t.StartedAt == nil {
			continue
		}
		lasted := ""
		if t.EndedAt != nil {
			lasted = fmt.Sprintf(", lasted %v", t.EndedAt.Sub(t.StartedAt.Time).Round(time.Millisecond))
		}
		fmt.Fprintf(r.out, "%s: %d hits%s, recovered %s\n", t.Pod, t.Hits, lasted, screen.YesNo(t.Recovered))
		for _, line := range t.Residue {
			fmt.Fprintf(r.out, "%s: not rolled back: %s\n", t.Pod, screen.OneLine(line))
		}
	}
}

// Resize prints the changes in the status of a resize.
func (r *Reporter) Resize(x *v1alpha1.InstanceResize) {
	for _, t := range x.Status.Targets {
		what := fmt.Sprintf("%s on %s %s", t.Pod, t.Node, strings.ToLower(string(t.State)))
		if t.Method != "" {
			what += " by " + t.Method
		}
		r.printMessage("target "+t.Pod, what, t.Message)
	}
	r.Conditions(x.Status.Conditions)
	if x.Status.Phase != "" {
		r.print("phase", strings.TrimSpace("phase "+string(x.Status.Phase)+" "+x.Status.Progress))
	}
}

// Workflow prints the changes in the status of a workflow.
func (r *Reporter) Workflow(w *v1alpha1.ChaosWorkflow) {
	for _, s := range w.Status.Steps {
		text := fmt.Sprintf("step %s %s", s.Name, strings.ToLower(string(s.State)))
		if s.EndedAt != nil {
			text += fmt.Sprintf(" after %s", units.ExactDuration(s.EndedAt.Sub(s.StartedAt.Time).Round(time.Second)))
		}
		r.printMessage("step "+s.Name, text, s.Message)
		for _, e := range s.Experiments {
			if e.Phase != "" {
				r.print("experiment "+e.Name, fmt.Sprintf("experiment %s %s", e.Name, strings.ToLower(string(e.Phase))))
			}
		}
	}
	r.printMessage("phase", fmt.Sprintf("%s %s", w.Status.Progress, w.Status.Phase), resources.WorkflowMessage(w))
}
