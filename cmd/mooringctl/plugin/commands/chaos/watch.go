package chaos

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/progress"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/reports"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

// watchExperiment prints the progress of an experiment and updates x to its last version. It returns
// nil only if the experiment ends in a wanted phase and is fully rolled back.
func watchExperiment(ctx context.Context, c *plugin.Client, s *plugin.Session, x *v1alpha1.ChaosExperiment, want ...v1alpha1.ExperimentPhase) error {
	above, r, bar := progress.WithBar(c)
	defer bar.Close()

	onUpdate := func(now *v1alpha1.ChaosExperiment) progress.State {
		if resources.ExperimentFinished(now) {
			r.ExpectError(resources.ExperimentError(now, want...))
		}
		r.Experiment(now)
		bar.Show(experimentProgress(c, now))
		switch {
		case resources.ExperimentFinished(now):
			return progress.Finished
		case now.Status.Phase == "" && len(now.Status.Conditions) == 0:
			return progress.Unprocessed
		}
		return progress.Running
	}

	last, err := progress.Watch(ctx, above, &progress.Watcher[*v1alpha1.ChaosExperiment]{
		Session:  s,
		Object:   x,
		List:     &v1alpha1.ChaosExperimentList{},
		OnUpdate: onUpdate,
		OnTick:   func(now *v1alpha1.ChaosExperiment) { bar.Show(experimentProgress(c, now)) },
	})
	last.DeepCopyInto(x)
	if err != nil {
		return progress.StoppedError(c, err, "experiment "+x.Name, fmt.Sprintf("stop it with `%s chaos abort %s -n %s`", c.Name, x.Name, x.Namespace))
	}
	r.Summary(x)
	return r.WithoutRepeat(resources.ExperimentError(x, want...))
}

// experimentProgress returns the elapsed percentage of the experiment's duration.
func experimentProgress(c *plugin.Client, x *v1alpha1.ChaosExperiment) screen.Progress {
	p := screen.Progress{Step: strings.ToLower(string(resources.ExperimentPhase(x)))}
	if resources.ExperimentFinished(x) {
		p.Percent = 100
	} else if started, ends := x.Status.StartedAt, x.Status.Deadline; started != nil && ends != nil {
		p.Step += screen.EndsSuffix(c.Now(), ends)
		p.Percent = int(100 * min(1, c.Now().Sub(started.Time).Seconds()/max(1, ends.Sub(started.Time).Seconds())))
	}
	return p
}

// reportTimeout is how long to wait for a report. The controller observes the databases for 90s after the
// experiment, and waits up to another minute for unresponsive agents.
const reportTimeout = 4 * time.Minute

// awaitReport waits for the report of a finished experiment and prints its location and verdict. It
// fails if the databases did not recover. A missing report is not an error.
func awaitReport(ctx context.Context, c *plugin.Client, s *plugin.Session, x *v1alpha1.ChaosExperiment) error {
	if x.Spec.Canary != nil {
		return awaitCanary(ctx, c, s, x)
	}
	show := fmt.Sprintf("%s chaos report %s -n %s", c.Name, x.Name, x.Namespace)
	fmt.Fprintln(c.Out, "experiment finished; observing the recovery for 90s before the report is written")
	waitCtx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()

	onUpdate := func(now *v1alpha1.ChaosExperiment) progress.State {
		if now.Status.Report != "" || now.Status.ReportURL != "" {
			return progress.Finished
		}
		return progress.Running
	}

	last, err := progress.Watch(waitCtx, c, &progress.Watcher[*v1alpha1.ChaosExperiment]{
		Session:  s,
		Object:   x,
		List:     &v1alpha1.ChaosExperimentList{},
		OnUpdate: onUpdate,
	})
	last.DeepCopyInto(x)
	if err != nil {
		fmt.Fprintf(c.ErrOut, "the report is not ready yet: run `%s` later to see the report, or why it is missing\n", show)
		return nil
	}
	if x.Status.ReportURL != "" {
		fmt.Fprintf(c.Out, "the report is at %s\n", screen.OneLine(x.Status.ReportURL))
	}
	if x.Status.Report == "" {
		return nil
	}
	fmt.Fprintf(c.Out, "the report is in ConfigMap %s: view it with `%s`, or add `-o html --out %s.html` to save it as HTML\n", x.Status.Report, show, x.Name)
	data, err := readReport(ctx, c, s.In(x.Namespace), x.Name)
	var r *report.Report
	if err == nil {
		r, err = report.Read(data)
	}
	if err != nil {
		fmt.Fprintf(c.ErrOut, "cannot show the verdict: %v\n", err)
		return nil
	}
	fmt.Fprintln(c.Out, screen.OneLine(r.Verdict.Text))
	if r.Verdict.Outcome == "notRecovered" || r.Verdict.Outcome == "failed" {
		return plugin.Failf("experiment %s ended with verdict %s", x.Name, r.Verdict.Outcome)
	}
	return nil
}

// awaitCanary is awaitReport for an experiment with a canary.
func awaitCanary(ctx context.Context, c *plugin.Client, s *plugin.Session, x *v1alpha1.ChaosExperiment) error {
	fmt.Fprintln(c.Out, "the fault has ended; waiting for recovery, the canary's result and the report (at least 90s)")
	err := progress.AwaitVerdict(ctx, c, s, x)
	reports.PrintCanary(c.Out, reports.CanaryOf(x))
	if v := x.Status.Verdict; v != nil && err == nil {
		fmt.Fprintf(c.Out, "\n%s: %s\n", v.Outcome, screen.OneLine(v.Message))
	}
	if x.Status.ReportURL != "" {
		fmt.Fprintf(c.Out, "\nthe report is at %s\n", screen.OneLine(x.Status.ReportURL))
	}
	if x.Status.Report != "" {
		fmt.Fprintf(c.Out, "\nto save the report, run `%s chaos report %s -n %s -o html --out %[2]s.html`\n", c.Name, x.Name, x.Namespace)
	}
	return err
}
