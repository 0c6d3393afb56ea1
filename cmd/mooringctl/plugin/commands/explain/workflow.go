package explain

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// explainWorkflow describes each step of a workflow, using the current version of its templates.
func explainWorkflow(
	ctx context.Context, c *plugin.Client, name string, w *v1alpha1.ChaosWorkflow, templates []*v1alpha1.ChaosTemplate,
) (Explanation, error) {
	s := Explanation{Name: name}
	experiments := map[string]Explanation{}
	lengths := map[string]time.Duration{}
	for i := range w.Spec.Experiments {
		x := &w.Spec.Experiments[i]
		t, err := workflowTemplate(ctx, c, w, x.Template, templates)
		if err != nil {
			return s, err
		}
		spec, err := faultspec.FromTemplate(t, x)
		if err != nil {
			return s, fmt.Errorf("experiment %q: %w", x.Name, err)
		}

		experiments[x.Name], err = explainExperiment("experiment "+x.Name, &spec)
		if err != nil {
			return s, err
		}

		lengths[x.Name] = spec.Duration.Duration
	}
	s.addf("Steps: %d, run in sequence", len(w.Spec.Steps))
	if w.Spec.OnFailure == v1alpha1.FailureContinue {
		s.addf("On step failure: continue with the next step")
	} else {
		s.addf("On step failure: stop the workflow")
	}
	if w.Spec.Suspend {
		s.addf("Suspended: no step starts until spec.suspend is unset")
	}
	s.addf("Controller unreachable: no step starts until it is back, and none more than %v late; active faults end as listed below",
		faultspec.LateStart)
	for i := range w.Spec.Steps {
		part, err := explainStep(&w.Spec.Steps[i], experiments)
		waits, wrong := faultspec.TurnOf(&w.Spec.Steps[i], lengths)
		if err = cmp.Or(err, wrong); err != nil {
			return s, fmt.Errorf("step %q: %w", w.Spec.Steps[i].Name, err)
		}
		if waits > 0 {
			part.addf("Queue timeout: waits up to %v for other operations on its database clusters, then fails", waits)
			part.AtMost.Duration += waits
		}
		s.Parts = append(s.Parts, part)
		s.AtMost.Duration += part.AtMost.Duration
	}
	return s, nil
}

// explainStep describes what one step does or waits for.
func explainStep(step *v1alpha1.WorkflowStep, experiments map[string]Explanation) (Explanation, error) {
	s := Explanation{Name: "step " + step.Name}
	switch {
	case len(step.Run) > 0:
		err := s.explainRun(step, experiments)
		return s, err
	case step.Pause != nil:
		length, err := step.Pause.Parse()
		s.AtMost.Duration = length
		s.addf("Pause: %v", length)
		return s, err
	case step.Approval != nil:
		limit, err := step.Approval.Timeout.Or(faultspec.ApprovedWithin)
		s.AtMost.Duration = limit
		s.addf("Approval: %s", step.Approval.Question)
		s.addf("Timeout: fails if not approved within %v", limit)
		return s, err
	case step.Settled != nil:
		err := s.explainSettled(step.Settled)
		return s, err
	}

	s.addf("Parallel: these steps start together, and all must finish")
	for i := range step.Parallel {
		part, err := explainStep(step.Parallel[i].Step(), experiments)
		if err != nil {
			return s, err
		}
		s.Parts = append(s.Parts, part)
		s.AtMost.Duration = max(s.AtMost.Duration, part.AtMost.Duration)
	}
	return s, nil
}

// explainRun describes a step that runs experiments.
func (s *Explanation) explainRun(step *v1alpha1.WorkflowStep, experiments map[string]Explanation) error {
	for _, name := range step.Run {
		x, known := experiments[name]
		if !known {
			return fmt.Errorf("experiment %q is not defined in the workflow", name)
		}
		s.Parts = append(s.Parts, x)
		s.AtMost.Duration = max(s.AtMost.Duration, x.AtMost.Duration)
	}

	s.AtMost.Duration += faultspec.VerdictWithin
	s.addf("Runs: %s; waits for each to finish and get a verdict", strings.Join(step.Run, " and "))
	if step.Timeout == nil {
		s.addf("Timeout: none; the step can exceed its max duration if a target's agent is unreachable, but faults do not last longer")
		return nil
	}

	limit, err := step.Timeout.Parse()
	s.AtMost.Duration = min(s.AtMost.Duration, limit+faultspec.VerdictWithin)
	s.addf("Timeout: %v; unfinished experiments are then aborted and the step fails", limit)
	return err
}

// explainSettled describes a step that waits for the databases to be healthy.
func (s *Explanation) explainSettled(w *v1alpha1.Settled) error {
	length, err := w.For.Or(faultspec.SettledFor)
	if err != nil {
		return err
	}

	limit, err := w.Timeout.Or(faultspec.SettledWithin)
	near := ""
	if w.MaxReplicationDelay != nil {
		near = fmt.Sprintf(", with replication lag of at most %s", *w.MaxReplicationDelay)
	}

	s.AtMost.Duration = limit + length
	s.addf("Waits for: all databases of policy %s to be healthy for %v%s", w.Policy, length, near)
	s.addf("Timeout: fails if they are not healthy within %v", limit)
	return err
}
