package kube

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/faults"
	"github.com/mooring-dev/mooring/controller/report"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// awaitVerdict waits until a finished experiment with a canary has its verdict, and updates x. Unlike a missing
// report, a missing verdict is an error, because a pipeline must not pass on an unknown result.
func (c *command) awaitVerdict(ctx context.Context, s *session, x *v1alpha1.ChaosExperiment) error {
	if x.Status.Verdict != nil {
		return canaryWrong(x)
	}
	within := faults.VerdictWithin + faults.CanaryResultWithin(x.Spec.Canary)
	bounded, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	last := x.DeepCopy()
	seen := func(o client.Object) progress {
		if now, ok := o.(*v1alpha1.ChaosExperiment); ok {
			last = now.DeepCopy()
		}
		if last.Status.Verdict != nil || last.Status.Report != "" {
			return over
		}
		return going
	}
	err := c.follow(bounded, &follower{session: s, object: x, list: &v1alpha1.ChaosExperimentList{}, seen: seen})
	last.DeepCopyInto(x)
	again := fmt.Sprintf("%s wait experiment %s -n %s", c.name, x.Name, x.Namespace)
	switch {
	case err == nil:
		return canaryWrong(x)
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return late("experiment %s had no verdict within --timeout: run `%s` to keep waiting", x.Name, again)
	case ctx.Err() != nil:
		return failed("stopped waiting for the verdict of experiment %s: run `%s` to keep waiting", x.Name, again)
	case bounded.Err() != nil:
		return failed("experiment %s had no verdict within %v: run `%s status` to check the controller", x.Name, within, c.name)
	}
	return err
}

// followCanary is followReport for an experiment with a canary.
func (c *command) followCanary(ctx context.Context, s *session, x *v1alpha1.ChaosExperiment) error {
	fmt.Fprintln(c.out, "the fault has ended; waiting for recovery, the canary's result and the report (at least 90s)")
	err := c.awaitVerdict(ctx, s, x)
	printCanary(c.out, canaryOf(x))
	if v := x.Status.Verdict; v != nil && err == nil {
		fmt.Fprintf(c.out, "\n%s: %s\n", v.Outcome, oneLine(v.Message))
	}
	if x.Status.ReportURL != "" {
		fmt.Fprintf(c.out, "\nthe report is at %s\n", oneLine(x.Status.ReportURL))
	}
	if x.Status.Report != "" {
		fmt.Fprintf(c.out, "\nto save the report, run `%s chaos report %s -n %s -o html --out %[2]s.html`\n", c.name, x.Name, x.Namespace)
	}
	return err
}

// canaryWrong returns an error unless the verdict of an experiment with a canary is a pass.
func canaryWrong(x *v1alpha1.ChaosExperiment) error {
	v := verdict(x)
	if faults.CanaryResult(x) == v1alpha1.CanaryResultPassed && v.Outcome != v1alpha1.OutcomeNotRecovered && v.Outcome != v1alpha1.OutcomeFailed {
		return nil
	}
	if v.Canary == "" {
		return failed("the verdict of experiment %s has no canary result: run `kubectl mooring install` to upgrade the controller", x.Name)
	}
	return failed("experiment %s ended with verdict %s: %s", x.Name, v.Outcome, oneLine(v.Message))
}

// canaryOf returns the canary's final result, or nil if there is none yet.
func canaryOf(x *v1alpha1.ChaosExperiment) *report.Canary {
	v, s := x.Status.Verdict, x.Status.Canary
	if x.Status.EndedAt == nil || v == nil && (s == nil || s.Phase == v1alpha1.CanaryWriting) {
		return nil
	}
	c := report.CanaryOf(x)
	if c != nil && v != nil && v.Canary != "" { // the verdict is final, even if the canary reported later
		c.Result, c.Objectives = v.Canary, v.Objectives
	}
	return c
}

// printCanary prints the canary's measurements, objectives and timeline. c may be nil.
func printCanary(out io.Writer, c *report.Canary) {
	if c == nil {
		return
	}
	for _, s := range c.Sections() {
		fmt.Fprintf(out, "\n%s:\n", oneLine(s.Title))
		t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
		if len(s.Head) > 0 {
			fmt.Fprintf(t, "  %s\n", strings.ToUpper(strings.Join(s.Head, "\t")))
		}
		for _, cells := range s.Rows {
			for i, cell := range cells {
				cells[i] = cmp.Or(oneLine(cell), "-")
			}
			fmt.Fprintf(t, "  %s\n", strings.Join(cells, "\t"))
		}
		_ = t.Flush() // like the progress lines around it, this output is best effort
	}
}

// explainCanary adds the canary and its objectives to the explanation of an experiment.
func (s *story) explainCanary(c *v1alpha1.Canary) {
	s.say("Canary: writes through Service %s with Secret %s; adds up to %v before the fault and %v after it",
		c.Service, c.SecretRef.Name, faults.CanaryStartWithin, faults.CanaryResultWithin(c))
	if o := c.Objectives; o != nil && o.MaxDowntime != nil {
		s.say("Objective: write downtime of at most %s", *o.MaxDowntime)
	}
	if o := c.Objectives; o != nil && o.MaxLostCommits != nil {
		s.say("Objective: at most %d lost commits", *o.MaxLostCommits)
	}
}
