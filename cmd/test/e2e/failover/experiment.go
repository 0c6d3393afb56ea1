package failover

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// experiment is a ChaosExperiment that a drill has created.
type experiment struct {
	*suite
	// title starts the names of its figures.
	title string
	v1alpha1.ChaosExperiment
}

// start creates an experiment on d with flags of "kubectl mooring chaos run" and waits until its fault has started.
func (s *suite) start(ctx context.Context, title string, d *database, flags string) (*experiment, error) {
	// After a failover, the probes need a moment to agree with the labels, and guards need a baseline.
	const (
		attempts = 30
		pause    = 10 * time.Second
	)
	for attempt := 1; ; attempt++ {
		out, err := s.mooring(ctx, "chaos run --policy "+d.name+" "+flags+" -o name")
		if err != nil {
			return nil, err
		}

		e := &experiment{suite: s, title: title}
		e.Name = out[strings.LastIndexByte(out, '/')+1:]
		if err := e.await(ctx, "to start", func() bool { return e.Status.StartedAt != nil || e.over() }); err != nil {
			return nil, err
		}
		if e.Status.StartedAt != nil {
			return e, nil
		}

		err = fmt.Errorf("experiment %s is %s: %v", e.Name, e.Status.Phase, e.Status.Conditions)
		if e.Status.Phase != v1alpha1.ExperimentRefused || attempt == attempts {
			return nil, err
		}

		s.Say("%v", err)
		time.Sleep(pause)
	}
}

// await reads the experiment until done returns true.
func (e *experiment) await(ctx context.Context, what string, done func() bool) error {
	return eventually(ctx, "experiment "+e.Name+" "+what, func(ctx context.Context) error {
		var current v1alpha1.ChaosExperiment
		if err := e.get(ctx, e.Name, &current); err != nil {
			return err
		}

		e.ChaosExperiment = current
		if !done() {
			return fmt.Errorf("it is %s: %v", e.Status.Phase, e.Status.Conditions)
		}

		return nil
	})
}

func (e *experiment) over() bool {
	switch e.Status.Phase {
	case "", v1alpha1.ExperimentPending, v1alpha1.ExperimentActive, v1alpha1.ExperimentRecovering:
		return false
	}
	return true
}

// finish waits for the end of the experiment and checks its phase.
func (e *experiment) finish(ctx context.Context, want v1alpha1.ExperimentPhase) error {
	if err := e.await(ctx, "to end", e.over); err != nil {
		return err
	}
	for _, t := range e.Status.Targets {
		e.Say("%s is %s; %s: %s %s", e.Name, e.Status.Phase, t.Pod, t.State, t.Message)
	}
	e.check(e.title+": the experiment is "+string(want), e.Status.Phase == want)
	return nil
}

// measurements waits for the canary's results.
func (e *experiment) measurements(ctx context.Context) (*v1alpha1.CanaryStatus, error) {
	if err := e.await(ctx, "to have measurements", func() bool {
		return e.Status.Canary != nil && e.Status.Canary.Phase != v1alpha1.CanaryWriting
	}); err != nil {
		return nil, err
	}
	c := e.Status.Canary
	if c.Phase != v1alpha1.CanaryCompleted || c.Downtime == nil || c.LostCommits == nil {
		return nil, fmt.Errorf("the canary of %s is %s: %s", e.Name, c.Phase, c.Message)
	}
	return c, nil
}

// expectVerdict checks later that the report appears, and whether the experiment passes in a pipeline.
func (e *experiment) expectVerdict(passes bool) {
	e.verdicts = append(e.verdicts, func(ctx context.Context) error {
		if err := e.await(ctx, "to have a verdict", func() bool { return e.Status.Verdict != nil }); err != nil {
			return err
		}

		_, _ = e.mooring(ctx, "chaos report "+e.Name) // for the log
		junit, err := e.pipe(ctx, "", "mooring", "chaos", "report", e.Name, "-n", cluster.Namespace, "-o", "junit")
		// An emulated server can stall for so long that a split brain is not ruled out. The result must then be unknown.
		check := e.Status.Canary.SplitBrain
		unknown := passes && check != nil && len(check.Unobserved) > 0
		// A canary that passes does not make up for a target whose recovery was not measured.
		v := e.Status.Verdict
		unknown = unknown || passes && v.Outcome == v1alpha1.OutcomeUnknown && v.Server != v1alpha1.ImpactUnaffected
		e.check(fmt.Sprintf("%s: JUnit and the exit status say failed=%t, unknown=%t", e.title, !passes, unknown),
			strings.Contains(junit, "<testsuite") && strings.Contains(junit, "<failure") != passes &&
				(!unknown || strings.Contains(junit, "<error")) && (err == nil) == (passes && !unknown))
		if passes {
			e.check(e.title+": the database recovered", !e.Status.Canary.Unrecovered)
		}

		if slices.ContainsFunc(e.Status.Canary.Timeline, func(x v1alpha1.FailoverEvent) bool { return x.Step == v1alpha1.StepPromotion }) {
			e.check(e.title+": the verdict has the failover", v.Failover == v1alpha1.FailoverHappened)
		}
		return e.saveReport(ctx)
	})
}

func (e *experiment) saveReport(ctx context.Context) error {
	if e.Reports == "" {
		return nil
	}
	// The exit status repeats the verdict, so only a missing file is an error.
	file := filepath.Join(e.Reports, e.title+".html")
	err := os.MkdirAll(e.Reports, 0o755)
	_, failure := e.pipe(ctx, "", "mooring", "chaos", "report", e.Name, "-n", cluster.Namespace, "-o", "html", "--out", file)
	if _, missing := os.Stat(file); missing != nil {
		return errors.Join(err, failure, missing)
	}
	return nil
}
