package kube

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/controller/faults"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// workflowStory describes each step of a workflow, using the current version of its templates.
func (c *command) workflowStory(ctx context.Context, name string, w *v1alpha1.ChaosWorkflow, templates []*v1alpha1.ChaosTemplate) (story, error) {
	s := story{Name: name}
	experiments, lengths := map[string]story{}, map[string]time.Duration{}
	for i := range w.Spec.Experiments {
		x := &w.Spec.Experiments[i]
		t, err := c.workflowTemplate(ctx, w, x.Template, templates)
		if err != nil {
			return s, err
		}
		spec, err := faults.FromTemplate(t, x)
		if err != nil {
			return s, fmt.Errorf("experiment %q: %w", x.Name, err)
		}
		if experiments[x.Name], err = experimentStory("experiment "+x.Name, &spec); err != nil {
			return s, err
		}
		lengths[x.Name] = spec.Duration.Duration
	}
	s.say("Steps: %d, run in sequence", len(w.Spec.Steps))
	if w.Spec.OnFailure == v1alpha1.FailureContinue {
		s.say("On step failure: continue with the next step")
	} else {
		s.say("On step failure: stop the workflow")
	}
	if w.Spec.Suspend {
		s.say("Suspended: no step starts until spec.suspend is unset")
	}
	s.say("Controller unreachable: no step starts until it is back, and none more than %v late; active faults end as listed below", faults.LateStart)
	for i := range w.Spec.Steps {
		part, err := stepStory(&w.Spec.Steps[i], experiments)
		waits, wrong := faults.TurnOf(&w.Spec.Steps[i], lengths)
		if err = cmp.Or(err, wrong); err != nil {
			return s, fmt.Errorf("step %q: %w", w.Spec.Steps[i].Name, err)
		}
		if waits > 0 {
			part.say("Queue timeout: waits up to %v for other operations on its database clusters, then fails", waits)
			part.AtMost.Duration += waits
		}
		s.Parts = append(s.Parts, part)
		s.AtMost.Duration += part.AtMost.Duration
	}
	return s, nil
}

// stepStory describes what one step does or waits for.
func stepStory(step *v1alpha1.WorkflowStep, experiments map[string]story) (story, error) {
	s := story{Name: "step " + step.Name}
	switch {
	case len(step.Run) > 0:
		err := s.run(step, experiments)
		return s, err
	case step.Pause != nil:
		length, err := step.Pause.Parse()
		s.AtMost.Duration = length
		s.say("Pause: %v", length)
		return s, err
	case step.Approval != nil:
		limit, err := step.Approval.Timeout.Or(faults.ApprovedWithin)
		s.AtMost.Duration = limit
		s.say("Approval: %s", step.Approval.Question)
		s.say("Timeout: fails if not approved within %v", limit)
		return s, err
	case step.Settled != nil:
		err := s.settle(step.Settled)
		return s, err
	}
	s.say("Parallel: these steps start together, and all must finish")
	for i := range step.Parallel {
		part, err := stepStory(step.Parallel[i].Step(), experiments)
		if err != nil {
			return s, err
		}
		s.Parts = append(s.Parts, part)
		s.AtMost.Duration = max(s.AtMost.Duration, part.AtMost.Duration)
	}
	return s, nil
}

// run describes a step that runs experiments.
func (s *story) run(step *v1alpha1.WorkflowStep, experiments map[string]story) error {
	for _, name := range step.Run {
		x, known := experiments[name]
		if !known {
			return fmt.Errorf("experiment %q is not defined in the workflow", name)
		}
		s.Parts = append(s.Parts, x)
		s.AtMost.Duration = max(s.AtMost.Duration, x.AtMost.Duration)
	}
	s.AtMost.Duration += faults.VerdictWithin
	s.say("Runs: %s; waits for each to finish and get a verdict", strings.Join(step.Run, " and "))
	if step.Timeout == nil {
		s.say("Timeout: none; the step can exceed its max duration if a target's agent is unreachable, but faults do not last longer")
		return nil
	}
	limit, err := step.Timeout.Parse()
	s.AtMost.Duration = min(s.AtMost.Duration, limit+faults.VerdictWithin)
	s.say("Timeout: %v; unfinished experiments are then aborted and the step fails", limit)
	return err
}

// settle describes a step that waits for the databases to be healthy.
func (s *story) settle(w *v1alpha1.Settled) error {
	length, err := w.For.Or(faults.SettledFor)
	if err != nil {
		return err
	}
	limit, err := w.Timeout.Or(faults.SettledWithin)
	near := ""
	if w.MaxReplicationDelay != nil {
		near = fmt.Sprintf(", with replication lag of at most %s", *w.MaxReplicationDelay)
	}
	s.AtMost.Duration = limit + length
	s.say("Waits for: all databases of policy %s to be healthy for %v%s", w.Policy, length, near)
	s.say("Timeout: fails if they are not healthy within %v", limit)
	return err
}
